#include "broker/store/leader/shard_view.h"

#include "broker/store/leader/session_owners.h"
#include "broker/store/leader/shard_clock.h"
#include "broker/store/leader/stream_handler.h"

namespace tern::replica {

const Shard& ShardView::state() const {
  return *context_->state;
}

bool ShardView::leads() const {
  return context_->leads;
}

const StoreCounters& ShardView::counters() const {
  return context_->store_counters;
}

const session::ClientHistory& ShardView::history() const {
  return context_->history;
}

std::int64_t ShardView::now_ms() const {
  return context_->now_ms;
}

std::int64_t ShardView::LoopTime(std::uint64_t shard_ms) const {
  return clock_->LoopTime(shard_ms);
}

std::int64_t ShardView::MessageLoopTime(std::uint64_t message_ms) const {
  return clock_->MessageLoopTime(message_ms);
}

net::ConnectionHandle ShardView::ConnectionOf(std::string_view client_id) const {
  return owners_->ConnectionOf(client_id);
}

const SessionRecord* ShardView::FindSession(std::string_view client_id) const {
  const SessionRecord* const record = state().sessions().FindClient(client_id);
  return record != nullptr && record->durable ? record : nullptr;
}

std::vector<StuckSession> ShardView::ListStuckSessions() const {
  if (!leads()) return {};
  return context_->stuck_sessions.List(state(), now_ms());
}

bool ShardView::ExceedsRetainedShare(std::string_view topic, std::uint64_t payload_bytes) const {
  mqtt::MessageView empty;
  empty.topic = topic;
  return leads() && payload_bytes != 0 && context_->node.shared.ledger.has_tenants() &&
         context_->node.map.ShardOfRetained(topic) == context_->shard &&
         context_->retained.ExceedsShare(topic, RetainedStore::CostOf(empty) + payload_bytes);
}

std::string_view ShardView::FindJammingTopic() const {
  if (!leads() || context_->settings.reject_control_characters) return {};
  return context_->retained.FindTopicWithControlCharacter();
}

std::uint64_t ShardView::CountBacklogBytes() const {
  constexpr std::uint64_t kPackedEntryBytes = 3;
  const ShardTotals& totals = state().totals();
  return static_cast<std::uint64_t>(counters().queue_memory.Value()) +
         (totals.queued - totals.packed) * sizeof(QueuedMessage) +
         totals.packed * kPackedEntryBytes;
}

streams::Reply ShardView::DescribeStreams() const {
  return streams_->Describe({});
}

}  // namespace tern::replica
