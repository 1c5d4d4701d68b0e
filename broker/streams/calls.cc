#include "broker/streams/calls.h"

#include "broker/streams/fields.h"

namespace tern::streams {

// clang-format off
namespace call {

auto ListFields(Is<Cancel> auto& /*v*/) { return std::tie(); }
auto ListFields(Is<Read> auto& v) {
  return std::tie(v.key, v.from, v.before_offset, v.filter, v.records_max, v.bytes_max, v.waits,
                  v.includes_hidden);
}
auto ListFields(Is<Work::Result> auto& v) { return std::tie(v.job, v.outcome); }
auto ListFields(Is<Work> auto& v) {
  return std::tie(v.key, v.client_id, v.scope, v.room, v.results, v.held);
}
auto ListFields(Is<SavePositions> auto& v) { return std::tie(v.subscription, v.times_us); }
auto ListFields(Is<Describe> auto& v) { return std::tie(v.stream, v.lists_jobs); }
auto ListFields(Is<WatchFlags> auto& v) { return std::tie(v.known); }
auto ListFields(Is<Purge> auto& v) { return std::tie(v.key, v.is_queue); }
auto ListFields(Is<Retry> auto& v) { return std::tie(v.key, v.before_offset); }
auto ListFields(Is<Import> auto& v) { return std::tie(v.key, v.records); }
auto ListFields(Is<SetQueue> auto& v) { return std::tie(v.key, v.next_offset, v.jobs); }
auto ListFields(Is<FollowSink> auto& v) { return std::tie(v.key, v.generation); }
auto ListFields(Is<AdvanceSink> auto& v) {
  return std::tie(v.key, v.generation, v.next_offset, v.written);
}
auto ListFields(Is<BuryForSink> auto& v) { return std::tie(v.key, v.generation, v.records); }

}  // namespace call

auto ListFields(Is<PartitionStatus> auto& v) { return std::tie(v.key, v.first, v.end, v.is_full); }
auto ListFields(Is<QueueStatus::Member> auto& v) { return std::tie(v.client_id, v.in_flight); }
auto ListFields(Is<QueueStatus> auto& v) {
  return std::tie(v.key, v.next_offset, v.jobs, v.lag, v.oldest_time_us, v.retrying, v.is_blocked,
                  v.members, v.finished, v.lost, v.dead_letters, v.sink);
}
auto ListFields(Is<Reply> auto& v) {
  return std::tie(v.id, v.records, v.message_ms, v.next, v.has_more, v.is_wakeup, v.count, v.jobs,
                  v.flagged, v.partitions, v.queues);
}
// clang-format on

namespace {

template <typename... Kinds>
void ReadCallBody(FieldReader& in, std::variant<Kinds...>& body) {
  const unsigned kind = in.Get<std::uint8_t>();
  in.Demand(kind < sizeof...(Kinds));
  unsigned each = 0;
  ((each++ == kind ? GetField(in, body.template emplace<Kinds>()) : void()), ...);
}

}  // namespace

void WriteCall(FieldWriter& out, const Call& call) {
  PutFields(out, call.id, static_cast<std::uint8_t>(call.body.index()));
  std::visit([&out](const auto& body) { PutField(out, body); }, call.body);
}

Call ReadCall(FieldReader& in) {
  Call call{in.Get<std::uint64_t>()};
  ReadCallBody(in, call.body);
  return call;
}

void WriteReply(FieldWriter& out, const Reply& reply) {
  PutField(out, reply);
}

Reply ReadReply(FieldReader& in) {
  Reply reply;
  GetField(in, reply);
  return reply;
}

}  // namespace tern::streams
