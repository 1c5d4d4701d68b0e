// What a shard does with the entries of its split.

#include <algorithm>

#include "broker/store/state/shard.h"

namespace tern::replica {

void Shard::Do(const SplitEntry& entry) {
  using Stage = ShardSplit::Stage;
  const bool is_new = !split_ || split_->child < entry.child;
  // An item of the outbox would be overtaken by what its client does in the child (G4, G6).
  const bool fits = entry.forgets == 0
                        ? is_new && outbox_.items().empty()
                        : is_new || (split_->child == entry.child && split_->stage != Stage::kDone);
  if (!fits) {
    applied_->outcome = Applied::Outcome::kStale;
    return;
  }
  if (is_new) split_ = ShardSplit{entry.bootstrap_shards, entry.child, entry.term};
  // Even a cluster's only shard now gets late repeats from another leader.
  sealed_attempt_ = std::max(sealed_attempt_, 1U);
  if (entry.forgets == 0) return;

  // No record has an empty client ID.
  const auto& records = sessions_.all();
  auto next = records.upper_bound(split_->last_seen);
  for (std::uint32_t seen = 0; next != records.end() && seen < entry.forgets; ++seen) {
    SessionRecord& record = *(next++)->second;
    split_->last_seen = record.client_id;
    if (split_->Moves(record.client_id)) ForgetSession(record);
  }
  split_->stage = next == records.end() ? Stage::kDone : Stage::kForgetting;
  if (split_->stage == Stage::kDone) split_->last_seen.clear();
}

void Shard::ForgetSession(SessionRecord& record) {
  streams_.ErasePositions(record.id);
  // SessionQueue::Clear() leaves these rows to the outbox.
  for (const QueuedMessage& queued : record.queue.messages()) {
    if (!queued.grouped || !queued.away()) continue;
    young_.Delete(table::Table::kQueues, table::QueueKey(NumberOf(record), queued.sequence));
  }
  sessions_.Forget(record);
}

}  // namespace tern::replica
