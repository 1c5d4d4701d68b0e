// The calls of a sink's writer to a StreamHandler.

#include <algorithm>

#include "broker/store/leader/stream_handler.h"

namespace tern::replica {

void StreamHandler::AnswerSinks() {
  std::erase_if(sinks_, [this](const auto& open) {
    const auto& [call, follow] = open;
    const WorkQueue* const queue = FindStartedQueue(follow.key);
    if (queue == nullptr ||
        context_.state->streams().FindQueue(follow.key)->sink.generation == follow.generation) {
      return false;
    }
    SendStreamReply(context_, call, {.queues = {queue->Describe()}});
    return true;
  });
}

bool StreamHandler::AdmitWriter(CallKey call) {
  if (context_.node.nodes.GetNode(call.handle()) == context_.node.nodes.self()) return true;
  SendStreamReply(context_, call);
  return false;
}

std::function<void()> StreamHandler::MakeSinkReply(CallKey call, streams::PartitionKey key) {
  return [this, call, key] {
    streams::Reply reply;
    if (const WorkQueue* const queue = FindStartedQueue(key)) reply.queues = {queue->Describe()};
    SendStreamReply(context_, call, std::move(reply));
  };
}

void StreamHandler::Serve(CallKey call, const streams::call::AdvanceSink& advance) {
  if (!AdmitWriter(call)) return;
  proposals_.Add(AdvanceSinkEntry{advance}, BarrierProposal{MakeSinkReply(call, advance.key)});
}

void StreamHandler::Serve(CallKey call, const streams::call::RewindSink& rewind) {
  if (!AdmitWriter(call)) return;
  // The target's generation is higher than the shard's if the broker has gone back.
  const auto after_target = static_cast<std::uint32_t>(rewind.cursor.generation + 1);
  proposals_.Add(RewindSinkEntry{rewind, std::max(MakeSinkGeneration(context_), after_target)},
                 BarrierProposal{MakeSinkReply(call, rewind.key)});
}

void StreamHandler::Serve(CallKey call, const streams::call::BuryForSink& bury) {
  // A writer of release 0.8 would take a refusal for a commit.
  const bool is_upgraded = context_.state->streams().is_upgraded();
  if (is_upgraded && !AdmitWriter(call)) return;
  const streams::Id dead_letters = streams::Queue{bury.key.id}.dead_letters();
  streams::Record record;
  for (auto rest = bury.records.bytes(); streams::TakeRecord(rest, record);) {
    const bool is_copy = is_upgraded && record.only_for == bury.key.id;
    appender_.Move(record, {.targets = {{dead_letters, bury.key.partition}},
                            .cause = is_copy ? AppendEntry::Cause::kSinkDeadCopy
                                             : AppendEntry::Cause::kSinkDeadLetter,
                            .moved_from = bury.key.id,
                            .reason = record.reason,
                            .generation = bury.generation});
  }
  appender_.Await(MakeSinkReply(call, bury.key));
}

void StreamHandler::Serve(CallKey call, const streams::call::RevokeCopies& revoke) {
  if (!AdmitWriter(call)) return;
  pager_.Read({.key = {revoke.stream, revoke.key.partition},
               .from = {revoke.from_offset},
               .bytes_max = 512U << 10U,
               .includes_hidden = true},
              std::bind_front(&StreamHandler::RevokePage, this, call, revoke));
}

void StreamHandler::RevokePage(CallKey call, const streams::call::RevokeCopies& revoke,
                               const StreamScan& scan) {
  const QueuePosition* const sink = context_.state->streams().FindQueue(revoke.key);
  if (sink == nullptr || sink->sink.generation != revoke.generation ||
      sink->sink.history.unrevoked_end <= revoke.start.offset) {
    return SendStreamReply(context_, call);
  }
  RemoveRecordsEntry removed{scan.key()};
  streams::Record record;
  for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
    const bool is_copy = revoke.stream != sink->stream || record.only_for == revoke.key.id;
    if (is_copy && record.original_time_us >= revoke.start.time_us) {
      removed.offsets.push_back(record.position.offset);
    }
  }
  const auto reply = [this, call, key = revoke.key, log = scan.key(), next = scan.from().offset] {
    streams::Reply page{.next = {next}, .has_more = next < GetLog(log).end().offset};
    if (const WorkQueue* const queue = FindStartedQueue(key)) page.queues = {queue->Describe()};
    SendStreamReply(context_, call, std::move(page));
  };
  if (removed.offsets.empty()) return reply();
  proposals_.Add(
      NoteSinkEntry{revoke.key, 0, {revoke.generation, revoke.start.offset, revoke.start.time_us}},
      OtherProposal{});
  proposals_.Add(removed, BarrierProposal{reply});
}

}  // namespace tern::replica
