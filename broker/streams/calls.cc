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
auto ListFields(Is<SavePositions> auto& v) { return std::tie(v.subscription, v.position); }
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
auto ListFields(Is<ListReaders> auto& v) { return std::tie(v.stream, v.from_session); }
auto ListFields(Is<RevokeCopies> auto& v) {
  return std::tie(v.key, v.generation, v.start, v.stream, v.from_offset);
}

// The fields that format 13 has added.
template <typename Body>
  requires(!Is<Body, Read> && !Is<Body, Retry> && !Is<Body, AdvanceSink>)
auto ListExtension(Body& /*v*/) { return std::tie(); }
auto ListExtension(Is<Read> auto& v) { return std::tie(v.is_by_time, v.record_bytes_max); }
auto ListExtension(Is<Retry> auto& v) {
  return std::tie(v.from_offset, v.filter, v.reason, v.deletes);
}
auto ListExtension(Is<AdvanceSink> auto& v) { return std::tie(v.skipped, v.cursor, v.has_revoked); }

}  // namespace call

auto ListFields(Is<PartitionStatus> auto& v) { return std::tie(v.key, v.first, v.end, v.is_full); }
auto ListFields(Is<QueueStatus::Member> auto& v) { return std::tie(v.client_id, v.in_flight); }
auto ListFields(Is<QueueStatus> auto& v) {
  return std::tie(v.key, v.next_offset, v.jobs, v.lag, v.oldest_time_us, v.retrying, v.is_blocked,
                  v.members, v.finished, v.lost, v.dead_letters, v.sink);
}
auto ListFields(Is<ReaderStatus> auto& v) {
  return std::tie(v.client_id, v.subscription, v.is_connected, v.position);
}
auto ListExtension(Is<PartitionStatus> auto& v) {
  return std::tie(v.kept_records, v.kept_bytes, v.removed_records, v.first_lead_us, v.end_lead_us);
}
// clang-format on

namespace {

// In a call's kind, and in a reply's wakeup flag: the fields of format 13 follow the others.
constexpr unsigned kExtensionBit = 0x80;
// In a reply's wakeup flag: each queue's SinkHistory follows.
constexpr unsigned kSinkHistoryBit = 0x40;

void PutExtension(FieldWriter& out, const auto& value) {
  std::apply([&out](const auto&... fields) { PutFields(out, fields...); }, ListExtension(value));
}

void GetExtension(FieldReader& in, auto& value) {
  std::apply([&in](auto&... fields) { GetFields(in, fields...); }, ListExtension(value));
}

template <typename Body>
bool HasExtension(const Body& body) {
  const Body plain{};
  return ListExtension(body) != ListExtension(plain);
}

template <typename... Kinds>
void EmplaceCallBody(unsigned kind, std::variant<Kinds...>& body) {
  unsigned each = 0;
  ((each++ == kind ? void(body.template emplace<Kinds>()) : void()), ...);
}

}  // namespace

void WriteCall(FieldWriter& out, const Call& call) {
  std::visit(
      [&](const auto& body) {
        const bool is_extended = HasExtension(body);
        const std::size_t kind = call.body.index() | (is_extended ? kExtensionBit : 0U);
        PutFields(out, call.id, static_cast<std::uint8_t>(kind), body);
        if (is_extended) PutExtension(out, body);
      },
      call.body);
}

Call ReadCall(FieldReader& in) {
  Call call{in.Get<std::uint64_t>()};
  const unsigned kind = in.Get<std::uint8_t>();
  EmplaceCallBody(kind & ~kExtensionBit, call.body);
  in.Demand(call.body.index() == (kind & ~kExtensionBit));
  std::visit(
      [&](auto& body) {
        GetField(in, body);
        if ((kind & kExtensionBit) == 0) return;
        GetExtension(in, body);
        in.Demand(HasExtension(body));
      },
      call.body);
  return call;
}

void WriteReply(FieldWriter& out, const Reply& reply) {
  const bool is_extended = reply.age_clock_ms != 0;
  const bool has_history = std::ranges::any_of(
      reply.queues, [](const QueueStatus& queue) { return queue.sink.has_history(); });
  const unsigned flags = (reply.is_wakeup ? 1U : 0U) | (is_extended ? kExtensionBit : 0U) |
                         (has_history ? kSinkHistoryBit : 0U);
  PutFields(out, reply.id, reply.records, reply.message_ms, reply.next, reply.has_more,
            static_cast<std::uint8_t>(flags), reply.count, reply.jobs, reply.flagged,
            reply.partitions, reply.queues);
  for (const QueueStatus& queue : reply.queues) {
    if (has_history) PutField(out, queue.sink.history);
  }
  if (!is_extended) return;
  PutFields(out, reply.age_clock_ms, reply.next_bytes, reply.expired, reply.readers);
  for (const PartitionStatus& partition : reply.partitions) PutExtension(out, partition);
}

Reply ReadReply(FieldReader& in) {
  Reply reply;
  std::uint8_t flags = 0;
  GetFields(in, reply.id, reply.records, reply.message_ms, reply.next, reply.has_more, flags,
            reply.count, reply.jobs, reply.flagged, reply.partitions, reply.queues);
  reply.is_wakeup = (flags & 1U) != 0;
  in.Demand((flags & ~(kExtensionBit | kSinkHistoryBit)) <= 1);
  if ((flags & kSinkHistoryBit) != 0) {
    for (QueueStatus& queue : reply.queues) GetField(in, queue.sink.history);
    in.Demand(std::ranges::any_of(reply.queues, &SinkPosition::has_history, &QueueStatus::sink));
  }
  if ((flags & kExtensionBit) == 0) return reply;
  GetFields(in, reply.age_clock_ms, reply.next_bytes, reply.expired, reply.readers);
  in.Demand(reply.age_clock_ms != 0);
  for (PartitionStatus& partition : reply.partitions) GetExtension(in, partition);
  return reply;
}

}  // namespace tern::streams
