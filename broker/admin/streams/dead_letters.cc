#include "broker/admin/streams/dead_letters.h"

#include <algorithm>
#include <array>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/admin/streams/stream_info.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/mqtt/topic.h"
#include "broker/streams/subscription.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr auto kRetryTimeMax = std::chrono::seconds(3);
constexpr std::size_t kSelectedOffsetsMax = 100;
constexpr std::size_t kSelectedReasonBytesMax = 1000;
constexpr std::array<std::string_view, 6> kQueueReasons = {
    "rejected", "failed", "too_large", "ack_timeout", "connection_lost", "expired"};

// What is left to do in one partition. Its calls run in turn, so that each sees how full the queue
// has become.
struct DeadLetterWork {
  std::uint32_t shard = 0;
  std::uint64_t unhandled = 0;  // dead letters, whether selected or not
  std::deque<streams::call::Retry> ranges = {};
  bool is_queue_full = false;

  void TakeReply(const streams::Reply& reply) {
    unhandled -= std::min(unhandled, reply.count + reply.expired);
    if (!reply.has_more) return ranges.pop_front();
    const std::uint64_t asked = std::exchange(ranges.front().from_offset, reply.next.offset);
    is_queue_full = reply.count == 0 && reply.next.offset == asked;
  }

  [[nodiscard]] std::uint64_t CountRemaining() const {
    std::uint64_t offsets = 0;
    for (const auto& range : ranges) offsets += range.before_offset - range.from_offset;
    return std::min(offsets, unhandled);
  }
};

bool IsSelective(const v1::DeadLetterSelection& selection) {
  return selection.has_filter() || selection.has_reason() || selection.has_offsets();
}

// A field that is present but empty is an error, so that an unset shell variable selects nothing.
Outcome CheckFilterAndReason(const streams::Queue& queue,
                             const v1::DeadLetterSelection& selection) {
  if (const char* rule =
          selection.has_filter() ? mqtt::TopicFilterRule(selection.filter()) : nullptr) {
    return {Outcome::Kind::kInvalid, std::string("filter: ") + rule};
  }
  if (!selection.has_reason()) return {};
  const std::string_view reason = selection.reason();
  if (!queue.is_sink && std::ranges::count(kQueueReasons, reason) == 0) {
    return {
        Outcome::Kind::kInvalid,
        "reason: expected rejected, failed, too_large, ack_timeout, connection_lost or expired"};
  }
  if (!reason.empty() && reason.size() <= kSelectedReasonBytesMax) return {};
  return {Outcome::Kind::kInvalid, "reason: expected a part of the error, of 1 to 1000 bytes"};
}

// Returns the offsets in each partition; nothing if `text` is malformed.
std::vector<std::set<std::uint64_t>> ParseOffsets(std::string_view text, std::uint32_t partitions) {
  std::vector<std::set<std::uint64_t>> offsets(partitions);
  for (std::size_t begin = 0, count = 1; begin <= text.size(); ++count) {
    const std::string_view item = text.substr(begin, text.find(',', begin) - begin);
    begin += item.size() + 1;
    const std::vector<streams::ReaderStart> starts = streams::ParseStart(item, partitions, 0);
    const auto named = std::ranges::find_if(starts, [](const streams::ReaderStart& start) {
      return start.kind == streams::ReaderStart::Kind::kOffset && start.offset != streams::kLatest;
    });
    if (named == starts.end() || count > kSelectedOffsetsMax) return {};
    offsets[static_cast<std::size_t>(named - starts.begin())].insert(named->offset);
  }
  return offsets;
}

Outcome PlanDeadLetterWork(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                           const streams::Queue& queue, const v1::DeadLetterSelection& selection,
                           bool deletes, std::vector<DeadLetterWork>& plan) {
  if (Outcome checked = CheckFilterAndReason(queue, selection); !checked.done()) return checked;
  const streams::Stream& dead = *catalog->FindStream(queue.dead_letters());
  const auto offsets = ParseOffsets(selection.offsets(), dead.partitions);
  if (selection.has_offsets() && offsets.empty()) {
    return {Outcome::Kind::kInvalid,
            "offsets: expected up to 100 of PARTITION:OFFSET, separated by commas, with a "
            "partition below " +
                std::to_string(dead.partitions)};
  }
  const StreamStatus status = FetchStreamStatus(node, catalog, &dead);
  // A shard of an older format would delete the dead letters that it passes over.
  if (IsSelective(selection) && !(HasFormat13(node) && status.has_format_13)) {
    return {Outcome::Kind::kConflict,
            "selecting dead letters needs data format 13; finish the upgrade of all nodes first"};
  }
  const std::string filter = QualifyStreamFilter(queue.name, selection.filter());
  for (std::uint32_t partition = 0; partition < dead.partitions; ++partition) {
    const streams::PartitionStatus* const part = status.Find(dead, partition);
    if (part == nullptr) return TooSlow();
    if (part->CountRecords() == 0) continue;
    DeadLetterWork work{dead.ShardOf(partition, catalog->shards()), part->CountRecords()};
    const auto add_range = [&](std::uint64_t from, std::uint64_t before) {
      if (before > part->end.offset) return;
      work.ranges.push_back(
          {{queue.id, partition}, before, from, filter, selection.reason(), deletes});
    };
    if (selection.has_offsets()) {
      for (const std::uint64_t offset : offsets[partition]) add_range(offset, offset + 1);
    } else {
      add_range(0, part->end.offset);
    }
    plan.push_back(std::move(work));
  }
  return {};
}

// `totals.retried` also counts deletions.
Outcome HandleDeadLetters(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                          const streams::Queue& queue, const v1::DeadLetterSelection& selection,
                          bool deletes, v1::RetryQueueResponse& totals) {
  std::vector<DeadLetterWork> plan;
  Outcome planned = PlanDeadLetterWork(node, catalog, queue, selection, deletes, plan);
  if (!planned.done()) return planned;
  for (const auto deadline = ScanClock::now() + kRetryTimeMax; ScanClock::now() < deadline;) {
    std::vector<streams::Call> calls;
    std::vector<DeadLetterWork*> asked;
    for (DeadLetterWork& work : plan) {
      if (work.ranges.empty() || work.is_queue_full) continue;
      calls.push_back({0, work.shard, work.ranges.front()});
      asked.push_back(&work);
    }
    if (calls.empty()) break;
    const std::vector<StreamReply> replies = CallShards(node, std::move(calls));
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (replies[i] == nullptr) return TooSlow();
      totals.set_retried(totals.retried() + replies[i]->count);
      totals.set_expired(totals.expired() + replies[i]->expired);
      asked[i]->TakeReply(*replies[i]);
    }
  }
  for (const DeadLetterWork& work : plan) {
    totals.set_remaining(totals.remaining() + work.CountRemaining());
    totals.set_full(totals.full() || work.is_queue_full);
  }
  if (!IsSelective(selection) || totals.retried() + totals.expired() + totals.remaining() != 0) {
    return {};
  }
  return {Outcome::Kind::kConflict,
          "nothing was changed: no dead letter of " + queue.name + " matches the selection"};
}

}  // namespace

Outcome RetryDeadLetters(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                         const streams::Queue& queue, const v1::DeadLetterSelection& selection,
                         v1::RetryQueueResponse& response) {
  if (node.disk().any_full())
    return {Outcome::Kind::kUnavailable, "cannot retry: the disk is full"};
  return HandleDeadLetters(node, catalog, queue, selection, /*deletes=*/false, response);
}

Outcome DiscardDeadLetters(NodeCalls& node, const std::shared_ptr<const streams::Catalog>& catalog,
                           const streams::Queue& queue, const v1::DeadLetterSelection& selection,
                           v1::DiscardResponse& response) {
  if (!IsSelective(selection)) {
    return {Outcome::Kind::kInvalid,
            "select dead letters by filter, reason or offsets; to delete all, purge the stream " +
                queue.name + ".dead"};
  }
  v1::RetryQueueResponse totals;
  Outcome outcome = HandleDeadLetters(node, catalog, queue, selection, /*deletes=*/true, totals);
  response.set_discarded(totals.retried());
  response.set_remaining(totals.remaining());
  return outcome;
}

}  // namespace tern::admin
