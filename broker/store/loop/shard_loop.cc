#include "broker/store/loop/shard_loop.h"

#include <algorithm>
#include <utility>

#include "broker/accounts/replica.h"
#include "broker/store/membership/standalone_membership.h"

namespace tern::replica {
namespace {

// The groups' reports wake the loop; this is in case that one is missed.
constexpr int kPatienceMs = 20;

}  // namespace

ShardLoop::ShardLoop(const Environment& environment, const MakeHosting& make_hosting)
    : loop_(0, "store", environment.loop),
      group_commit_(loop_, environment.pacing, environment.cluster != nullptr),
      membership_(MakeMembership(environment)),
      hosting_(make_hosting(loop_, membership_->GetSetup().transport)),
      store_({environment.index, environment.settings, outbox_, counters_, events_, *hosting_,
              *membership_},
             MakeStoreOptions(environment)),
      reader_(environment.epochs.Register()) {
  membership_->AddNodesTo(outbox_);
  store_.node().ledger.SetWake([this] { loop_.PostCall([] {}); });
  if (environment.pacing.interval_ns != 0) loop_.CreateAlarm();
  loop_.AddTurnHook(*this);
}

ShardLoop::~ShardLoop() {
  if (is_open_) Join();
}

std::unique_ptr<Membership> ShardLoop::MakeMembership(const Environment& environment) {
  if (environment.cluster == nullptr) {
    // A leader publishes wills at once, and their owners are checked.
    const auto has_accounts = [this] { return !has_account_group_ || accounts_->is_leader(); };
    return std::make_unique<StandaloneMembership>(environment.format, has_accounts);
  }
  auto cluster = std::make_unique<ClusterMembership>(*environment.cluster, loop_, environment.loop);
  cluster_ = cluster.get();
  return cluster;
}

StoreOptions ShardLoop::MakeStoreOptions(const Environment& environment) {
  StoreOptions options = environment.store;
  options.leader.pacer = &group_commit_.pacer();
  return options;
}

void ShardLoop::Guard(const auth::Gate::Environment& access) {
  gate_ = std::make_unique<auth::Gate>(access);
  store_.SetAccess(*gate_);
}

void ShardLoop::UseAccess(std::shared_ptr<const auth::AccessSet> access) {
  loop_.PostCall([this, access = std::move(access)]() mutable {
    gate_->Use(std::move(access));
    store_.SetAccess(*gate_);
  });
}

void ShardLoop::RefreshAccounts() {
  gate_->RefreshAccounts();
  store_.SetAccess(*gate_);
}

void ShardLoop::HostAccounts(accounts::Replica& accounts, bool has_group) {
  accounts_ = &accounts;
  has_account_group_ = has_group;
}

void ShardLoop::AddGroupZero(bool has_accounts) {
  membership_->AddGroupZero(
      [this](group::Host& host, std::unique_ptr<group::Machine> directory) {
        if (accounts_ == nullptr) return directory;
        return accounts_->MakeMachine(host, std::move(directory));
      },
      has_accounts);
}

void ShardLoop::AddReactor(session::Sessions& sessions) {
  outbox_.AddReactor(sessions.reactor(), sessions.fanout());
  AddAsker(sessions.reactor(), sessions, sessions.outbox());
}

void ShardLoop::AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox) {
  events_.AddReactor(loop, events);
  membership_->AddNodesTo(outbox);
}

// ---- Start and stop ---------------------------------------------------------------------------

void ShardLoop::Open() {
  store_.AddGroups();
  AddGroupZero(has_account_group_);
  // Adding may throw, and Join() needs every group.
  is_open_ = true;
  membership_->Open(loop_);
}

void ShardLoop::Start() {
  if (std::exchange(is_started_, true)) return;
  membership_->StartThread();
  loop_.Start();
}

void ShardLoop::Join() {
  is_open_ = false;
  loop_.Join();
  // From here on this thread turns the loop, and no request comes any more.
  store_.BeginStop();
  loop_.RunTurn(0);
  membership_->FinishRequests(loop_);
  hosting_->BeginStop();
  // Even if a failed host has stopped at once: this turn ends the snapshot transfers, which must
  // not outlive the tables.
  loop_.RunTurn(0);
  membership_->JoinThread(loop_);
  while (!hosting_->Stopped()) loop_.RunTurn(kPatienceMs);
}

// ---- Turns ------------------------------------------------------------------------------------

void ShardLoop::AfterSleep() {
  reader_.Online();
  store_.Tick(loop_.now_ms());
}

void ShardLoop::BeforeInbox() {
  group_commit_.pacer().SetTime(loop_.now_ns());
  // A reactor that runs this turn must not wait for workers.
  if (!loop_.has_guest()) store_.AllowFork();
}

bool ShardLoop::OnTurn(std::uint64_t now_ms) {
  store_.Tick(now_ms);
  group_commit_.BeginTurn();
  store_.executor().RunTurn(now_ms);
  hosting_->Receive(now_ms);
  ApplyResourcePressure();
  store_.Run(now_ms);
  if (group_commit_.EndTurn()) hosting_->host()->HastenLazy();
  hosting_->Submit();
  if (store_.is_sweep()) ReportMemoryUse();
  membership_->Flush();
  // Messages before events: what a publisher's acknowledgement promises is sent first.
  outbox_.Flush();
  events_.Flush();
  if (store_.catalog().Refresh(catalog_)) events_.WakeReactors();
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
  store_.SetResourcePressure(reclaim_bytes, disk_->full());
  hosting_->host()->SetReclaimBytes(reclaim_bytes);
}

void ShardLoop::ReportMemoryUse() {
  if (memory_ == nullptr) return;
  std::uint64_t backlog_bytes = 0;
  for (const ShardView& shard : view().all()) backlog_bytes += shard.CountBacklogBytes();
  const group::Host& host = *hosting_->host();
  memory_->backlog_bytes.Set(static_cast<std::int64_t>(backlog_bytes));
  memory_->log_bytes.Set(host.log_bytes().Value());
  memory_->log_backlogged.Set(host.backlogged() ? 1 : 0);
}

}  // namespace tern::replica
