// The calls of a sink's writer to a StreamHandler.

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

void StreamHandler::Serve(CallKey call, const streams::call::AdvanceSink& advance) {
  // A deposed writer would take the position back.
  if (context_.node.nodes.GetNode(call.handle()) != context_.node.nodes.self()) {
    return SendStreamReply(context_, call);
  }
  proposals_.Add(AdvanceSinkEntry{advance}, BarrierProposal{[this, call, key = advance.key] {
                   streams::Reply reply;
                   if (const WorkQueue* const queue = FindStartedQueue(key))
                     reply.queues = {queue->Describe()};
                   SendStreamReply(context_, call, std::move(reply));
                 }});
}

void StreamHandler::Serve(CallKey call, const streams::call::BuryForSink& bury) {
  const streams::Id dead_letters = streams::Queue{bury.key.id}.dead_letters();
  streams::Record record;
  for (auto rest = bury.records.bytes(); streams::TakeRecord(rest, record);) {
    appender_.Move(record, {.targets = {{dead_letters, bury.key.partition}},
                            .cause = AppendEntry::Cause::kSinkDeadLetter,
                            .moved_from = bury.key.id,
                            .reason = record.reason,
                            .generation = bury.generation});
  }
  appender_.Await([this, call] { SendStreamReply(context_, call); });
}

}  // namespace tern::replica
