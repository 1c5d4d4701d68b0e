#include "broker/store/loop/shard_loop.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/store/loop/batches.h"
#include "broker/store/shard_chooser.h"

namespace tern::replica {
namespace {

std::string NameThread(std::size_t loop) {
  return loop == 0 ? "store" : "store-" + std::to_string(loop);
}

// The loops tick together, so the publishes of all share a sync.
PacingOptions DividePacing(PacingOptions options, std::uint32_t loops) {
  options.publishes_min = (options.publishes_min + loops - 1) / loops;
  return options;
}

StoreOptions AddPacer(StoreOptions options, CommitPacer& pacer) {
  options.leader.pacer = &pacer;
  return options;
}

}  // namespace

ShardLoop::ShardLoop(const Environment& environment, SharedState& shared,
                     const MakeMembership& make_membership, const MakeHosting& make_hosting)
    : loop_(static_cast<std::uint32_t>(shared.stores.size()), NameThread(shared.stores.size()),
            environment.loop),
      group_commit_(loop_, DividePacing(environment.pacing, shared.loops),
                    environment.cluster != nullptr),
      membership_(make_membership(loop_)),
      hosting_(make_hosting(loop_, membership_->GetSetup().transport)),
      store_({shared, environment.settings, outbox_, counters_, events_, *hosting_, *membership_},
             AddPacer(environment.store, group_commit_.pacer())),
      reader_(environment.epochs.Register()) {
  if (environment.pacing.interval_ns != 0) loop_.CreateAlarm();
  loop_.AddTurnHook(*this);
}

void ShardLoop::Receive(RequestBatch& batch) {
  if (!store_.IsCurrent(batch.generation)) {
    for (RoutedRequest& each : batch.requests) each.shard = ShardChooser::kOrphaned;
  }
  VisitBatch(batch.requests, [&router = store_.router()](RoutedRequest& each) {
    router.Submit(each.shard, std::move(each.request));
  });
  counters_.Drop(session::DropReason::kHandoffFull, batch.dropped);
}

void ShardLoop::AfterSleep() {
  reader_.Online();
  store_.Tick(loop_.now_ms());
}

bool ShardLoop::OnTurn(std::uint64_t now_ms) {
  store_.Tick(now_ms);
  group_commit_.BeginTurn();
  hosting_->Receive(now_ms);
  ApplyResourcePressure();
  store_.Run(now_ms);
  if (group_commit_.EndTurn()) hosting_->host()->HastenLazy();
  hosting_->Submit();
  if (store_.is_sweep()) ReportMemoryUse();
  // Messages before events: what a publisher's acknowledgement promises is sent first.
  store_.Flush();
  events_.Flush();
  store_.FlushLinks();
  if (loop_.id() == 0 && store_.shared().catalog_source.Refresh(catalog_)) events_.WakeReactors();
  limit_log_.ReportLoopDrops(counters_, now_ms);
  reader_.Quiet();

  // Any shard may be waiting for room in the log.
  if (hosting_->host() != nullptr && hosting_->host()->backlogged()) store_.RequestSweep();
  if (const std::uint64_t due_ms = store_.GetNextTurnMs(); due_ms != UINT64_MAX) {
    loop_.timers().Arm(timer_, std::max(due_ms, now_ms + 1));
  }
  return store_.is_busy();
}

void ShardLoop::ApplyResourcePressure() {
  if (memory_ == nullptr) return;
  const std::uint64_t reclaim_bytes = memory_->reclaim_bytes();
  // Publishes of QoS 1 may be taking their part of the reserve at the same time.
  store_.SetResourcePressure(reclaim_bytes, disk_->any_full(), disk_->payload_bytes_max() / 4);
  hosting_->host()->SetReclaimBytes(reclaim_bytes);
}

void ShardLoop::ReportMemoryUse() {
  if (memory_ == nullptr) return;
  std::uint64_t backlog_bytes = 0;
  for (const ShardView& shard : view().own()) backlog_bytes += shard.CountBacklogBytes();
  const group::Host* host = hosting_->host();
  TERN_CHECK(host != nullptr, "only a loop with Raft groups reports its memory");
  const MemoryUse before =
      std::exchange(reported_, {static_cast<std::int64_t>(backlog_bytes), host->log_bytes().Value(),
                                host->backlogged() ? 1 : 0});
  memory_->backlog_bytes.AddShared(reported_.backlog_bytes - before.backlog_bytes);
  memory_->log_bytes.AddShared(reported_.log_bytes - before.log_bytes);
  memory_->log_backlogged.AddShared(reported_.log_backlogged - before.log_backlogged);
}

}  // namespace tern::replica
