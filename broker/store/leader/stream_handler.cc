#include "broker/store/leader/stream_handler.h"

#include <algorithm>
#include <utility>
#include <variant>
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Scanned by one shard in a turn.
constexpr std::int64_t kStreamBytesPerTurn = std::int64_t{512} << 10U;
constexpr std::int64_t kOvertakenWarningIntervalMs = 10'000;
// How far the position of a reader with a filter, and so its lag, may be out of date.
constexpr std::int64_t kReadReportMs = 5000;

}  // namespace

void StreamHandler::Handle(const request::StreamCall& request) {
  UpdateQueues();
  const CallKey call{request.connection.raw(), request.call->id};
  std::visit([this, call](const auto& body) { this->Serve(call, body); }, request.call->body);
}

void StreamHandler::LoseNode(NodeNumber node) {
  const auto cancel_all = [this, node](const auto& calls) {
    for (auto next = calls.begin(); next != calls.end();) {
      const CallKey call = (next++)->first;
      if (NodeOf(call.handle()) == node) this->Serve(call, streams::call::Cancel());
    }
  };
  cancel_all(reads_);
  cancel_all(members_);
  cancel_all(watches_);
  cancel_all(sinks_);
}

void StreamHandler::StepDown() {
  pager_.Clear();
  shares_.Clear();
  trimmer_.Clear();
  catalog_.reset();
  queues_.clear();
  reads_.clear();
  members_.clear();
  watches_.clear();
  sinks_.clear();
  tails_.clear();
  has_all_members_ = has_proposed_upgrade_ = false;
  deadline_ms_ = INT64_MAX;
}

void StreamHandler::Flush() {
  if (context_.node.format >= life::kUpgradesStreams && !context_.state->streams().is_upgraded() &&
      !std::exchange(has_proposed_upgrade_, true)) {
    proposals_.Add(UpgradeStreamsEntry{}, OtherProposal{});
  }
  UpdateQueues();
  AnswerSinks();
  std::erase_if(tails_, [this](const auto& tail) {
    if (GetLog(tail.first).end().offset == tail.second.end_offset &&
        context_.now_ms < tail.second.due_ms) {
      return tail.second.reads.empty();
    }
    for (const CallKey call : tail.second.reads) ContinueRead(call);
    return true;
  });
  // Without a lease the catalog may be outdated, and another leader may give out the same jobs.
  const bool is_current = context_.conditions.knows_routes;
  std::int64_t budget = kStreamBytesPerTurn;
  do {
    pager_.Run(budget);
    deadline_ms_ = INT64_MAX;
    if (!is_current) return;
    deadline_ms_ = shares_.Run();
    deadline_ms_ = std::min(deadline_ms_, trimmer_.Run(clock_.now_ms()));
    for (auto& [key, queue] : queues_) {
      deadline_ms_ = std::min(deadline_ms_, queue.Run(has_all_members_));
    }
  } while (pager_.is_busy() && budget > 0);
  deadline_ms_ = std::min(deadline_ms_, shares_.Run());  // The queues may have dropped jobs.
  for (const auto& [key, tail] : tails_) deadline_ms_ = std::min(deadline_ms_, tail.due_ms);
  AnswerWatches();
}

void StreamHandler::AnswerWatches() {
  if (watches_.empty()) return;
  std::vector<streams::PartitionKey> flagged = trimmer_.full();
  shares_.AddFlags(flagged);
  for (const auto& [key, position] : context_.state->streams().queues()) {
    const streams::Queue* const queue = catalog_->FindQueue(key.id);
    if (queue != nullptr && queue->starts_at_latest) flagged.push_back(key);
  }
  std::ranges::sort(flagged);
  std::erase_if(watches_, [this, &flagged](const auto& watch) {
    if (watch.second.known == flagged) return false;
    SendStreamReply(context_, watch.first, {.flagged = flagged});
    return true;
  });
}

void StreamHandler::Serve(CallKey call, const streams::call::Cancel& /*cancel*/) {
  if (const auto read = reads_.extract(call)) tails_[read.mapped()->read.key].reads.erase(call);
  if (const auto member = members_.extract(call)) {
    const auto queue = queues_.find(member.mapped());
    if (queue != queues_.end()) queue->second.RemoveMember(call);
  }
  watches_.erase(call);
  sinks_.erase(call);
}

// ---- Readers ----------------------------------------------------------------------------------

void StreamHandler::Serve(CallKey call, const streams::call::Read& read) {
  const std::uint64_t first = GetLog(read.key).first().offset;
  const streams::Stream* const stream = catalog_->FindStream(read.key.id);
  if (read.records_max != 0 && read.from.offset != 0 && read.from.offset < first &&
      stream != nullptr && context_.now_ms >= next_warning_ms_) {
    next_warning_ms_ = context_.now_ms + kOvertakenWarningIntervalMs;
    log::Warn("a reader skips messages that its stream has already deleted",
              {{"stream", stream->name},
               {"partition", read.key.partition},
               {"skipped", first - read.from.offset}});
  }
  auto& open = reads_[call] =
      std::make_shared<OpenRead>(OpenRead{read, context_.now_ms + kReadReportMs});
  if (read.from.offset == streams::kNever) open->read.from = GetLog(read.key).end();
  ContinueRead(call);
}

void StreamHandler::ContinueRead(CallKey call) {
  const auto found = reads_.find(call);
  if (found == reads_.end()) return;
  const auto take_page = [this, call, weak = std::weak_ptr(found->second)](const StreamScan& scan) {
    const std::shared_ptr<OpenRead> open = weak.lock();
    if (open == nullptr) return;  // cancelled
    streams::call::Read& read = open->read;
    streams::Position next = scan.next();
    next.offset = scan.from().offset;
    next.time_us = std::max(next.time_us, read.from.time_us);
    open->trimmed += scan.trimmed();
    open->has_passed_records = open->has_passed_records || next.offset > read.from.offset;
    const std::int64_t due_ms = open->has_passed_records ? open->report_ms : INT64_MAX;
    const std::uint64_t end = GetLog(read.key).end().offset;
    if (read.waits && scan.records().empty() && next.offset >= end && context_.now_ms < due_ms) {
      read.from.offset = next.offset;
      Tail& tail = tails_[read.key];
      tail.end_offset = end;
      tail.due_ms = std::min(tail.due_ms, due_ms);
      tail.reads.insert(call);
      return;
    }
    SendStreamReply(context_, call,
                    {.records = SharedBytes::Copy(scan.records()),
                     .next = next,
                     .has_more = next.offset < std::min(end, read.before_offset),
                     .count = open->trimmed,
                     .next_bytes = scan.next_bytes()});
    reads_.erase(call);
  };
  pager_.Read(found->second->read, take_page);
}

void StreamHandler::Serve(CallKey call, const streams::call::SavePositions& save) {
  const LedSession* const session = gate_.FindSession(call.handle());
  if (session == nullptr) return SendStreamReply(context_, call);
  proposals_.Add(PositionsEntry{session->id, save.subscription, save.position},
                 BarrierProposal{[this, call] { SendStreamReply(context_, call); }});
}

// ---- Queues -----------------------------------------------------------------------------------

void StreamHandler::Serve(CallKey call, const streams::call::Work& work) {
  // The member's node learns of the deletion by itself.
  if (work.key.id <= catalog_->definitions().last_id && !queues_.contains(work.key)) return;
  members_[call] = work.key;
  GetQueue(work.key).Work(call, work);
}

void StreamHandler::UpdateQueues() {
  if (catalog_ == context_.node.catalog) return;
  catalog_ = context_.node.catalog;
  std::erase_if(queues_, [this](const auto& queue) {
    return queue.first.id <= catalog_->definitions().last_id &&
           catalog_->FindQueue(queue.first.id) == nullptr;
  });
  for (const auto& [id, queue] : catalog_->definitions().queues) {
    for (const std::uint32_t partition : ListPartitions(*catalog_->FindStream(queue.stream))) {
      GetQueue({id, partition}).Define(queue);
    }
  }
}

WorkQueue& StreamHandler::GetQueue(streams::PartitionKey key) {
  return queues_.try_emplace(key, context_, proposals_, appender_, pager_, key).first->second;
}

std::vector<std::uint32_t> StreamHandler::ListPartitions(const streams::Stream& stream) const {
  std::vector<std::uint32_t> partitions;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    if (stream.ShardOf(partition, context_.node.map.shards) == context_.shard) {
      partitions.push_back(partition);
    }
  }
  return partitions;
}

}  // namespace tern::replica
