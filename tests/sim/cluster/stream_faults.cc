#include "tests/sim/cluster/stream_faults.h"

#include <memory>
#include <span>
#include <utility>
#include <variant>

namespace tern::sim::cluster {

void PlantStreamFault(Fault fault, streams::Definitions& definitions) {
  for (auto& [id, stream] : definitions.streams) {
    if (fault == Fault::kWillsUnappended) std::erase(stream.filters, "w/#");
  }
  for (auto& [id, queue] : definitions.queues) {
    if (fault == Fault::kAckTimeoutEarly) queue.ack_timeout_ms = 400;
    if (fault == Fault::kTopicOrderIgnored) queue.orders_by_topic = false;
    if (fault == Fault::kExtraAttempt) ++queue.attempts;
  }
}

void PlantStreamFault(Fault fault, replica::ShardEntry& entry) {
  if (auto* const append = std::get_if<replica::AppendEntry>(&entry.fields)) {
    constexpr streams::Id kUndefined = 99;
    if (fault == Fault::kAppendDropped && entry.time_ms % 7 == 0) append->targets = {{kUndefined}};
    if (fault == Fault::kAppendUnnumbered) append->source = {};
    if (fault == Fault::kDeadJobKept) append->cause = replica::AppendEntry::Cause::kPublish;
    streams::Record kept;
    if (auto bytes = append->message.payload;
        append->cause == replica::AppendEntry::Cause::kKeep && streams::TakeRecord(bytes, kept)) {
      const replica::TrimStreamEntry trim{append->targets.front(), kept.GetEnd()};
      if (fault == Fault::kKeepSkipped) append->targets = {{kUndefined}};
      if (fault == Fault::kKeepTrims) entry.fields = trim;
    }
  }
  auto* const settle = std::get_if<replica::SettleEntry>(&entry.fields);
  if (settle != nullptr && fault == Fault::kFailuresUnlogged) settle->failed.clear();
}

void PlantStreamFault(Fault fault, streams::call::Retry& retry) {
  if (fault == Fault::kRetryUnfiltered) retry.filter = retry.reason = "";
}

void FaultyStreamLink::Submit(replica::Request&& request) {
  if (auto* const call = std::get_if<replica::request::StreamCall>(&request)) {
    const auto edited = std::make_shared<streams::Call>(*call->call);
    EditCall(*edited);
    call->call = edited;
  }
  const auto* const append = std::get_if<replica::request::Append>(&request);
  // Only QoS 0, for which nobody waits.
  const bool swaps =
      fault_ == Fault::kAppendsSwapped && append != nullptr && append->ticket.number == 0;
  if (swaps && !delayed_) {
    delayed_ = std::move(request);
    return;
  }
  StoreLink::Submit(std::move(request));
  if (swaps) StoreLink::Submit(*std::exchange(delayed_, std::nullopt));
}

void FaultyStreamLink::EditCall(streams::Call& call) {
  if (auto* const read = std::get_if<streams::call::Read>(&call.body)) {
    if (fault_ == Fault::kReadMisdirected && read->filter.starts_with("n/")) {
      read->key.id += 2;  // dead letters, which are in the same shard
      read->filter.clear();
    }
    if (read->from.offset == 0 || read->from.offset == streams::kNever || ++reads_ % 5 != 0) return;
    if (fault_ == Fault::kReadSkips) ++read->from.offset;
    if (fault_ == Fault::kReadRepeats) read->from = {read->from.offset - 1};
  }
  auto* const save = std::get_if<streams::call::SavePositions>(&call.body);
  if (save != nullptr && fault_ == Fault::kPositionsAhead) {
    // See EncodePosition(): the offsets follow the sequence numbers.
    const std::size_t partitions = (save->position.size() - 4) / 2;
    for (std::uint64_t& offset : std::span(save->position).subspan(partitions, partitions)) {
      if (offset < streams::kNever - 1) offset += 5;
    }
  }
  auto* const work = std::get_if<streams::call::Work>(&call.body);
  if (work == nullptr) return;
  if (fault_ == Fault::kRoomUnannounced) work->room = 0;
  for (streams::call::Work::Result& result : work->results) {
    if (result.outcome != streams::Outcome::kFailed) continue;
    if (fault_ == Fault::kFailureFinishes) result.outcome = streams::Outcome::kFinished;
    if (fault_ == Fault::kFailureRejects) result.outcome = streams::Outcome::kRejected;
  }
}

}  // namespace tern::sim::cluster
