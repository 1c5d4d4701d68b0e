// The role and the turns of a ShardLeader.
#include "broker/store/leader/shard_leader.h"

#include <algorithm>

namespace tern::replica {
namespace {

// Expired retained messages leave the memory of readers this often.
constexpr std::int64_t kExpireMs = 60'000;
// The same where they take room from other shards, which cannot remove them.
constexpr std::int64_t kSharedExpireMs = 1000;
// A shard compares one slice this often, and less often if there are many shards.
constexpr std::int64_t kCompareMs = 300;
constexpr std::uint32_t kShardsAtFullRate = 8;
// Chunks that wait for a checkpoint are looked at this often.
constexpr std::int64_t kChunkRetryMs = 10;

}  // namespace

ShardLeader::ShardLeader(NodeContext& node, std::uint32_t shard) : context_(node, shard) {
  context_.publisher.Wire(publishes_, outbox_publisher_);
}

void ShardLeader::SetState(Shard& state) {
  context_.state = &state;
  context_.tenant_counts = &state.tenant_counts();
  body_writer_.SetShard(state);
  pager_.SetShard(state);
  message_clock_.ObserveLog();
}

// ---- Role -------------------------------------------------------------------------------------

void ShardLeader::BecomeLeader(raft::Term term) {
  // No two leaders choose the same body IDs: a forced recovery may keep entries of both.
  context_.last_body_id = std::max(context_.last_body_id, BodyId{term.raw()} << 32U);
  context_.retained_clock.SetTerm(term.raw());
  is_elected_ = true;
  ContinueRoleChange();
}

void ShardLeader::ContinueRoleChange() {
  Slice slice(DivideSlice(context_.node.options.slice_items, context_.node.shards));
  if (role_ == Role::kClearing) {
    if (!owners_.Abandon(slice) || !context_.retained.Clear(slice)) return;
    role_ = Role::kFollower;
    retained_writer_.Count();
  }
  if (role_ == Role::kFollower && is_elected_ && stale_commands_ == 0) {
    role_ = Role::kRestoring;
    clock_.Start();
  }
  if (role_ == Role::kRestoring && Restore(slice)) BeginLeading();
}

bool ShardLeader::Restore(Slice& slice) {
  if (!owners_.Restore(slice) || !subscribes_.RestoreFloors(slice)) return false;
  const auto& values = context_.state->retained().values();
  auto next = values.upper_bound(restored_topic_);
  for (; next != values.end() && !slice.spent(); ++next) {
    const auto& [topic, value] = *next;
    context_.retained.Put(topic, value.message, clock_.MessageLoopTime(value.expires_at_ms));
    restored_topic_ = topic;
    slice.Spend(1);
  }
  return next == values.end();
}

void ShardLeader::BeginLeading() {
  const Shard& state = *context_.state;
  role_ = Role::kLeader;
  context_.leads = true;
  context_.retained.SetLed(true);
  retained_writer_.Count();
  gate_.BecomeLeader();
  publishes_.BecomeLeader();
  expiry_sweeper_.BecomeLeader();
  comparer_.Begin();
  proposals_.SetTime(clock_.now_ms());
  const SessionLimits limits = GetSessionLimits(context_.settings);
  if (state.logged_limits() != limits) proposals_.Add(LimitsEntry{limits}, OtherProposal{});
  UpdateTime();
  body_writer_.BecomeLeader();
  context_.earlier_picks.Add(state);
  outbox_.Restore();
  // The previous leader's last write may be recent.
  if (state.retained_sequence().last() != 0) context_.retained_clock.NoteWrite(context_.now_ms);
  for (const Incarnation incarnation : state.Lives()) {
    if (!context_.node.nodes.IsAlive(incarnation)) owners_.LoseIncarnation(incarnation);
  }
  BeginUpgrade();
}

void ShardLeader::StepDown() {
  is_elected_ = false;
  if (role_ != Role::kRestoring && role_ != Role::kLeader) return;
  role_ = Role::kClearing;
  context_.leads = context_.is_draining = false;
  ++context_.leadership;
  stale_commands_ += proposals_.Clear();
  restored_topic_.clear();
  upgrade_.reset();
  clock_.Stop();
  body_writer_.StepDown();
  subscribes_.StepDown();
  dispatcher_.Abandon();
  outbox_.Abandon();
  pager_.Abandon();
  retained_reader_.StepDown();
  retained_writer_.StepDown();
  gate_.StepDown();
  streams_.StepDown();
  context_.waiters = Waiters();
  context_.bodies = LeaderBodies();
  context_.earlier_picks.Forget();
  context_.retained.SetLed(false);
  context_.retained.Forget();
  context_.store_counters.retained_deferred.Set(0);
  ContinueRoleChange();
}

void ShardLeader::FinishFailover() {
  if (!context_.leads) return;
  gate_.Open();
  streams_.FinishFailover();
}

void ShardLeader::LoseNode(NodeNumber node, Incarnation incarnation) {
  if (!context_.leads) return;
  gate_.LoseNode(node, incarnation);
  streams_.LoseNode(node);
}

bool ShardLeader::IsDrained() const {
  return outbox_.is_idle() && proposals_.is_idle() && !body_writer_.is_holding() &&
         context_.bodies.pending_bytes == 0;
}

ShardLeader::Status ShardLeader::GetStatus() const {
  const bool is_changing = role_ != (is_elected_ ? Role::kLeader : Role::kFollower);
  const bool awaits_log = role_ == Role::kFollower && stale_commands_ != 0;
  return {context_.leads, (is_changing && !awaits_log) || gate_.busy() || streams_.is_busy()};
}

// ---- Conversion of old data -------------------------------------------------------------------

void ShardLeader::BeginUpgrade() {
  const std::uint32_t sealed = context_.state->sealed_attempt();
  const std::uint32_t required = context_.node.required_seal;
  context_.is_upgrading = sealed < required;
  if (!context_.is_upgrading) return;
  if (sealed == 0 && required > ShardUpgrade::kProvisionalSeal) {
    proposals_.Add(SealEntry{ShardUpgrade::kProvisionalSeal}, OtherProposal{});
  }
  upgrade_.emplace(*context_.state, context_.shard, context_.node.shards);
  for (const std::uint32_t other : upgrade_->awaited()) {
    context_.output.requests.emplace_back(
        request::ReadPicks{{{}, other + 1ULL}, context_.shard, other});
  }
  MaybeFinishUpgrade();
}

void ShardLeader::MaybeFinishUpgrade() {
  if (!upgrade_ || !upgrade_->awaited().empty()) return;
  const ShardOutbox& outbox = context_.state->outbox();
  if (!outbox.items().empty() && !context_.conditions.knows_routes) return;
  for (const PickEntry& entry : upgrade_->ListMissingPicks(outbox, context_.node.index)) {
    proposals_.Add(entry, OtherProposal{});
  }
  upgrade_.reset();
  proposals_.Add(SealEntry{context_.node.required_seal},
                 BarrierProposal{[this] { context_.is_upgrading = false; }});
}

// ---- Turns ------------------------------------------------------------------------------------

void ShardLeader::Tick(std::int64_t now_ms) {
  context_.now_ms = std::max(context_.now_ms, now_ms);
  if (!context_.leads) return;
  UpdateTime();
  context_.lists.floors().Expire(static_cast<std::uint64_t>(context_.now_ms));
  const std::int64_t interval_ms = context_.retained.shares_budget() ? kSharedExpireMs : kExpireMs;
  if (context_.now_ms - expired_ms_ < interval_ms) return;
  expired_ms_ = context_.now_ms;
  context_.retained.Expire(context_.now_ms);
  retained_writer_.Count();
}

void ShardLeader::UpdateTime() {
  appender_.EndTurn();
  const std::uint64_t shard_ms = clock_.now_ms();
  proposals_.SetTime(shard_ms);
  message_clock_.Update(shard_ms);
  context_.message_ms = shard_ms + message_clock_.downtime_ms();
  clock_.MaybePassTime();
}

std::int64_t ShardLeader::GetNextDeadline() const {
  if (!context_.leads) return INT64_MAX;
  return std::min(
      {clock_.GetNextDeadline(), message_clock_.GetNextDeadline(),
       retained_writer_.GetNextDeadline(), dispatcher_.GetNextDeadline(),
       body_writer_.GetNextDeadline(), streams_.GetNextDeadline(),
       expiry_sweeper_.GetNextDeadline(), retained_reader_.GetNextDeadline(),
       context_.bodies.pending_bytes == 0 ? INT64_MAX : context_.now_ms + kChunkRetryMs});
}

void ShardLeader::Flush() {
  retained_reader_.queue().RunConfirmed();
  if (role_ != Role::kLeader && (role_ != Role::kFollower || is_elected_)) ContinueRoleChange();
  if (context_.leads) {
    gate_.Flush();
    retained_reader_.Flush();
    retained_writer_.Flush();
    expiry_sweeper_.MaybeSweep();
    MaybeFinishUpgrade();
    if (!outbox_.is_idle()) outbox_.Flush();
    if (context_.node.compares_replicas) MaybeCompareReplicas();
    body_writer_.ProposeChunks();
    // A delivery may begin the replay of a large retained value.
    do {
      FlushDeliveries();
    } while (body_writer_.ProposeChunks());
  }
  EvictMessages();
}

void ShardLeader::FlushDeliveries() {
  if (!owners_.is_idle() || !context_.state->outbox().items().empty()) owners_.Flush();
  if (!body_writer_.is_idle()) body_writer_.Release();
  if (!dispatcher_.is_idle()) dispatcher_.Flush();
  if (!streams_.is_idle()) streams_.Flush();
  appender_.EndTurn();
  if (!body_writer_.is_idle()) body_writer_.Flush();
  context_.bodies.finished_reads.clear();
}

void ShardLeader::MaybeCompareReplicas() {
  const std::int64_t interval_ms =
      kCompareMs * std::max(context_.node.shards / kShardsAtFullRate, 1U);
  if (context_.now_ms < compared_ms_ + interval_ms) return;
  compared_ms_ = context_.now_ms;
  comparer_.Propose(*context_.state);
}

void ShardLeader::EvictMessages() {
  const std::uint64_t limit = context_.queue_memory_limit();
  const std::uint64_t body_bytes = body_writer_.EvictBodies(limit / 2);
  const std::uint64_t& queued_bytes = context_.state->totals().queued_bytes;
  if (body_bytes + queued_bytes > limit) pager_.EvictMessages(limit);
  context_.store_counters.queue_memory.Set(static_cast<std::int64_t>(body_bytes + queued_bytes));
}

}  // namespace tern::replica
