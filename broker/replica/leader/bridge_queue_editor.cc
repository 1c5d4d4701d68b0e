#include "broker/replica/leader/bridge_queue_editor.h"

#include <algorithm>
#include <utility>

#include "broker/replica/leader/shard_leader.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

MessageList::Iterator FindFirstUndelivered(const SessionRecord& record) {
  return std::ranges::find(record.queue.messages(), false, &QueuedMessage::received);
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
  Feeder& feeder = client.shard.feeder();
  if (session_.feed.open && session_.feed.window > 0) {
    if (!disconnect) return SkipResult::kSending;
    feeder.Close(session_);
    if (client.waiting == nullptr) worker_.events.OnTakenOver(client.owner);
  }
  feeder.Discard(session_, sequence);
  return SkipResult::kProposed;
}

SessionImport BridgeQueueEditor::BeginAppend() {
  ShardLeader& shard = session_.client.shard;
  return {shard.proposals(), shard.body_writer(), session_, record_, worker_.settings};
}

void BridgeQueueEditor::AwaitCommit(std::function<void()> done) {
  BarrierProposal barrier{[done = std::move(done)] { WorkerPool::RunSerially(done); }};
  session_.client.shard.proposals().Add(AcknowledgeEntry{}, std::move(barrier));
}

}  // namespace tern::replica
