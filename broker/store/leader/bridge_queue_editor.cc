#include "broker/store/leader/bridge_queue_editor.h"
#include "broker/store/leader/queue_dispatcher.h"

#include <algorithm>
#include <utility>

namespace tern::replica {

MessageList::Iterator FindFirstUndelivered(const SessionRecord& record) {
  return std::ranges::find_if(record.queue.messages(),
                              [](const QueuedMessage& each) { return !each.received; });
}

BridgeQueueEditor::SkipResult BridgeQueueEditor::Skip(SessionId session, std::uint64_t sequence,
                                                      bool disconnect) {
  const auto first = FindFirstUndelivered(record_);
  if (record_.id != session || !first || first->sequence != sequence) {
    return SkipResult::kNotFirst;
  }
  LedClient& client = session_.client;
  // A claim that is granted before the removal is applied would send the message again.
  if (client.in_log > 0 || (client.owner && !client.open)) return SkipResult::kBusy;
  QueueDispatcher& dispatcher = shard_.dispatcher_;
  if (session_.feed.open && session_.feed.window > 0) {
    if (!disconnect) return SkipResult::kSending;
    dispatcher.Close(session_);
    if (client.waiting == nullptr) shard_.context_.events.OnTakenOver(client.owner);
  }
  dispatcher.Discard(session_, sequence);
  return SkipResult::kProposed;
}

SessionImport BridgeQueueEditor::BeginAppend() {
  return {shard_.proposals_, shard_.body_writer_, session_, record_, shard_.context_.settings};
}

void BridgeQueueEditor::AwaitCommit(std::function<void()> done) {
  shard_.proposals_.Add(AcknowledgeEntry{}, BarrierProposal{std::move(done)});
}

}  // namespace tern::replica
