#include "broker/admin/streams/merged_page.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/page.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/admin/streams/stream_info.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/auth/publisher.h"
#include "broker/mqtt/topic.h"
#include "broker/session/streams/stream_subscriptions.h"
#include "broker/streams/subscription.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A record may become readable this long after its time: commit latency, and the nodes' clocks.
constexpr std::uint64_t kLateRecordUs = 1'000'000;

struct MergeCursor {
  std::uint64_t uid = 0;
  std::uint64_t from_us = 0;
  std::uint64_t to_us = streams::kNever;
  std::vector<std::uint64_t> offsets = {};
  std::vector<bool> is_by_time = {};  // `from_us` applies to the partition

  [[nodiscard]] std::string Encode() const {
    FieldWriter out;
    for (const std::uint64_t number : {uid, from_us, to_us}) out.Put(number);
    for (const std::uint64_t offset : offsets) out.Put(offset);
    if (from_us != 0 && std::count(is_by_time.begin(), is_by_time.end(), false) != 0) {
      for (const bool each : is_by_time) out.Put(static_cast<std::uint64_t>(each));
    }
    return CursorText(out.Take());
  }

  Outcome Decode(const std::string& text, const streams::Stream& stream) {
    const auto bytes = ParseCursor(text).value_or(std::vector<std::uint8_t>());
    FieldReader in(bytes);
    for (std::uint64_t* number : {&uid, &from_us, &to_us}) *number = in.Get<std::uint64_t>();
    while (in.left() != 0) offsets.push_back(in.Get<std::uint64_t>());
    if (!in.ok()) return {Outcome::Kind::kInvalid, "cursor: expected next or resume of a page"};
    is_by_time.assign(stream.partitions, true);
    if (offsets.size() == 2 * is_by_time.size()) {
      is_by_time.assign(offsets.begin() + stream.partitions, offsets.end());
      offsets.resize(stream.partitions);
    }
    if (uid == stream.uid && offsets.size() == stream.partitions) return {};
    return {Outcome::Kind::kConflict,
            "cursor: it belongs to another stream, or the stream was recreated or restored"};
  }
};

Outcome MakeFirstCursor(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                        const streams::Stream& stream, const v1::ReadStreamRequest& request,
                        MergeCursor& cursor) {
  const std::uint64_t now_us = session::ReadWallTimeUs();
  const std::vector<streams::ReaderStart> starts = streams::ParseStart(
      request.from().empty() ? "earliest" : request.from(), stream.partitions, now_us);
  if (starts.empty()) return {Outcome::Kind::kInvalid, std::string("from: ") + streams::kStartRule};
  const auto to = streams::ParseTime(request.to().empty() ? "latest" : request.to(), now_us);
  if (!to) return {Outcome::Kind::kInvalid, std::string("to: ") + streams::kTimeRule};
  cursor = {stream.uid, 0, *to};
  for (const streams::ReaderStart& start : starts) {
    cursor.from_us = std::max(cursor.from_us, start.time_us);
    cursor.offsets.push_back(start.offset);
    cursor.is_by_time.push_back(start.kind == streams::ReaderStart::Kind::kTime);
  }
  if (cursor.from_us > cursor.to_us) return {Outcome::Kind::kInvalid, "to: it is before from"};
  if (request.to() != "latest") return {};
  // By the records' own times, which this node's clock may not have reached.
  const StreamStatus status = FetchStreamStatus(node, catalog, &stream);
  cursor.to_us = 0;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const streams::PartitionStatus* const part = status.Find(stream, partition);
    if (part == nullptr) return TooSlow();
    cursor.to_us = std::max(cursor.to_us, part->end.time_us);
  }
  return {};
}

// The records of one partition that were fetched and not yet merged.
struct MergeInput {
  StreamReply reply;
  std::uint64_t fetched_us = 0;
  std::span<const std::uint8_t> rest;
  streams::Record head;
  bool has_head = false;

  // Returns the offset from which nothing has been merged.
  std::uint64_t Advance() {
    has_head = streams::TakeRecord(rest, head);
    if (!has_head && !reply->records.bytes().empty()) {
      // Frees the page.
      reply = std::make_shared<const streams::Reply>(streams::Reply{
          .next = reply->next, .has_more = reply->has_more, .age_clock_ms = reply->age_clock_ms});
    }
    return has_head ? head.position.offset : reply->next.offset;
  }

  // No remaining record is older than this. A time that is later than the record's age allows comes
  // from a clock that was ahead, and must not hide the records behind it.
  [[nodiscard]] std::uint64_t GetTimeBound() const {
    if (reply == nullptr) return 0;
    if (!has_head && !reply->has_more) return streams::kNever;
    const std::uint64_t time_us = has_head ? head.GetTimeUs() : reply->next.time_us;
    const std::uint64_t stored_ms = (has_head ? head.position : reply->next).shard_ms;
    if (reply->age_clock_ms == 0) return time_us;
    const std::uint64_t age_us =
        (reply->age_clock_ms - std::min(reply->age_clock_ms, stored_ms)) * 1000;
    const std::uint64_t aged_us = fetched_us - std::min(fetched_us, age_us);
    if (time_us <= aged_us + streams::kClockSkewUs) return time_us;
    return aged_us - std::min(aged_us, streams::kClockSkewUs);
  }

  void ShowHead(std::uint32_t payload_bytes_max, v1::StreamMessage& shown) const {
    const mqtt::MessageView& message = head.message;
    *shown.mutable_time() = ShowRecordTime(head.GetTimeUs());
    shown.set_offset(head.position.offset);
    shown.set_topic(std::string(message.topic));
    shown.set_qos(static_cast<std::uint32_t>(message.qos));
    shown.set_payload(std::string(AsText(message.payload).substr(0, payload_bytes_max)));
    shown.set_payload_bytes(static_cast<std::uint32_t>(message.payload.size()));
    ShowProperties(message.properties, shown);
    const std::uint32_t left_s = head.GetSecondsLeft(reply->message_ms);
    if (left_s != mqtt::kNoExpiry) shown.set_expires_in_s(left_s);
    const auth::Names names = auth::ReadPublisher(message.publisher);
    shown.set_publisher(std::string(names.client_id));
    shown.set_user_name(std::string(names.user_name));
    shown.set_reason(std::string(head.reason));
    if (!head.reason.empty())
      *shown.mutable_original_time() = ShowRecordTime(head.GetOriginalTimeUs());
    shown.set_attempts(head.details.attempts);
  }
};

// Fetches for all partitions that have run out of records. False on a timeout.
bool RefillMergeInputs(NodeCalls& node, const streams::Stream& stream, streams::call::Read read,
                       MergeCursor& cursor, std::vector<MergeInput>& inputs,
                       const MergeInput& oldest) {
  std::vector<streams::Call> calls;
  std::vector<std::uint32_t> partitions;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const StreamReply& last = inputs[partition].reply;
    if (last != nullptr && last->next_bytes != 0 && &inputs[partition] != &oldest) continue;
    if (inputs[partition].has_head || inputs[partition].GetTimeBound() >= cursor.to_us) continue;
    read.key = {stream.id, partition};
    read.from = {.offset = cursor.offsets[partition],
                 .time_us = cursor.is_by_time[partition] ? cursor.from_us : 0};
    read.is_by_time = HasFormat13(node);
    // A large record is fetched only when it is the oldest.
    const bool is_oldest = &inputs[partition] == &oldest && oldest.reply != nullptr;
    read.record_bytes_max = HasFormat13(node) && !is_oldest ? read.bytes_max : UINT32_MAX;
    calls.push_back({0, stream.ShardOf(partition, node.store().map().shards), read});
    partitions.push_back(partition);
  }
  const std::vector<StreamReply> replies = CallShards(node, std::move(calls));
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (replies[i] == nullptr) return false;
    MergeInput& input = inputs[partitions[i]];
    input.reply = replies[i];
    input.fetched_us = session::ReadWallTimeUs();
    input.rest = input.reply->records.bytes();
    cursor.offsets[partitions[i]] = input.Advance();
  }
  return true;
}

}  // namespace

Outcome ReadMergedPage(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                       const streams::Stream& stream, const v1::ReadStreamRequest& request,
                       v1::ReadStreamResponse& response) {
  if (const char* rule =
          request.filter().empty() ? nullptr : mqtt::TopicFilterRule(request.filter())) {
    return {Outcome::Kind::kInvalid, std::string("filter: ") + rule};
  }
  MergeCursor cursor;
  Outcome begun = request.cursor().empty() ? MakeFirstCursor(node, catalog, stream, request, cursor)
                                           : cursor.Decode(request.cursor(), stream);
  if (!begun.done()) return begun;
  const bool is_past_end = session::ReadWallTimeUs() - kLateRecordUs >= cursor.to_us;
  const std::uint32_t limit = Page::ClampLimit(request.limit());
  streams::call::Read read{.key = {},
                           .filter = QualifyStreamFilter(stream.name, request.filter()),
                           .records_max = limit};
  read.bytes_max = std::clamp<std::uint32_t>(std::uint32_t{kExportBytes} / stream.partitions, 4096,
                                             read.bytes_max);

  std::vector<MergeInput> inputs(stream.partitions);
  const auto deadline = ScanClock::now() + Page::kTimeMax;
  for (std::size_t bytes = 0, refills = 0;;) {
    const auto oldest = std::ranges::min_element(inputs, {}, &MergeInput::GetTimeBound);
    if (oldest->GetTimeBound() >= cursor.to_us) break;
    // The first refill may only find which large record is the oldest. A page that ended there
    // would leave the cursor where it was.
    const bool is_out_of_time = !oldest->has_head && refills > 1 && ScanClock::now() > deadline;
    if (std::cmp_equal(response.messages_size(), limit) || bytes >= kExportBytes ||
        is_out_of_time) {
      response.set_next(cursor.Encode());
      break;
    }
    if (!oldest->has_head) {
      if (!RefillMergeInputs(node, stream, read, cursor, inputs, *oldest)) return TooSlow();
      ++refills;
      continue;
    }
    const auto partition = static_cast<std::uint32_t>(oldest - inputs.begin());
    if (oldest->head.GetTimeUs() < cursor.to_us) {
      v1::StreamMessage& shown = *response.add_messages();
      shown.set_partition(partition);
      oldest->ShowHead(request.max_payload_bytes() == 0 ? UINT32_MAX : request.max_payload_bytes(),
                       shown);
      bytes += shown.ByteSizeLong();
    }
    cursor.offsets[partition] = oldest->Advance();
  }
  if (!response.next().empty() || !is_past_end) response.set_resume(cursor.Encode());
  return {};
}

}  // namespace tern::admin
