#include "broker/replica/store_worker.h"

#include <algorithm>
#include <utility>

#include "broker/accounts/replica.h"

namespace tern::replica {

namespace {

// The groups' reports wake the loop; this is in case that one is missed.
constexpr int kPatienceMs = 20;

std::unique_ptr<ClusterStore> MakeCluster(const ClusterEnvironment* environment,
                                          const ClusterStore::Parts& parts) {
  return environment == nullptr ? nullptr : std::make_unique<ClusterStore>(*environment, parts);
}

}  // namespace

StoreWorker::StoreWorker(const Environment& environment, const MakeHosting& make_hosting)
    : loop_(0, "store", environment.loop),
      group_commit_(loop_, environment.pacing, environment.cluster != nullptr),
      cluster_(
          MakeCluster(environment.cluster,
                      {loop_, environment.index, GetPublisher(environment, 0), frames_, counters_,
                       events_, environment.slice_items, environment.loop, environment.workers})),
      hosting_(make_hosting(loop_, cluster_ == nullptr ? nullptr : &cluster_->transport())),
      standalone_(MakeStandalone(environment)),
      node_store_(cluster_ != nullptr ? static_cast<NodeStore&>(*cluster_) : *standalone_),
      leaders_(MakeLeaders(environment), hosting_->shards()),
      queue_memory_(environment.queue_memory),
      reader_(environment.epochs.Register()),
      timer_(*this) {
  if (cluster_ != nullptr) {
    cluster_->Attach(leaders_, *hosting_);
    cluster_->AddNodesTo(outbox_);
  } else {
    standalone_->Attach(leaders_, hosting_->host());
  }
  for (std::size_t section = 0; section < publishers_.size(); ++section) {
    StoreLeader& leader = *leaders_.sections()[section];
    // A leader's own messages do not pass the gate: it drains its outbox while that is closed.
    publishers_[section]->Wire(leader, node_store_.router());
    publishers_[section]->TraceWith(leader.tracer());
  }
  if (environment.pacing.interval_ns != 0) loop_.CreateAlarm();
  loop_.AddTurnHook(*this);
}

session::Publisher& StoreWorker::GetPublisher(const Environment& environment, std::uint32_t set) {
  if (set == publishers_.size()) {
    const auto strategy =
        static_cast<routing::SharedStrategy>(environment.settings.shared_subscriptions.strategy);
    publishers_.push_back(
        std::make_unique<session::Publisher>(StoreLeader::Self(set), environment.index, strategy,
                                             environment.seed + set, outbox_, counters_));
  }
  return *publishers_[set];
}

std::unique_ptr<StandaloneStore> StoreWorker::MakeStandalone(const Environment& environment) {
  if (cluster_ != nullptr) return nullptr;
  // The store publishes wills as soon as it leads, and their owners are checked.
  const auto has_accounts = [this] { return !has_account_group_ || accounts_->is_leader(); };
  return std::make_unique<StandaloneStore>(
      StandaloneStore::Environment{environment.index, counters_, events_, hosting_->shards(),
                                   environment.workers, has_accounts});
}

StoreLeaders::Sections StoreWorker::MakeLeaders(const Environment& environment) {
  StoreLeaders::Sections sections;
  const std::uint32_t sets = node_store_.layout().sets;
  const std::size_t slice_items = DivideSlice(environment.slice_items, sets);
  for (std::uint32_t set = 0; set < sets; ++set) {
    sections.push_back(std::make_unique<StoreLeader>(LeaderEnvironment{
        node_store_.answers(set), environment.index, environment.settings,
        GetPublisher(environment, set), frames_, counters_, *hosting_, hosting_->shards(),
        Incarnation(hosting_->boot()), environment.queue_memory / sets, set, sets, slice_items,
        node_store_.layout().retained_stride, &group_commit_.pacer(), environment.wall_offset_ms}));
  }
  return sections;
}

StoreWorker::~StoreWorker() {
  if (open_) Join();
}

void StoreWorker::Guard(const auth::Gate::Environment& access) {
  gate_ = std::make_unique<auth::Gate>(access);
  for (const auto& section : leaders_.sections()) section->Guard(*gate_);
}

void StoreWorker::UseAccess(std::shared_ptr<const auth::AccessSet> access) {
  loop_.PostCall([this, access = std::move(access)]() mutable {
    gate_->Use(std::move(access));
    for (const auto& section : leaders_.sections()) section->RefreshAccess();
  });
}

void StoreWorker::RefreshAccounts() {
  gate_->RefreshAccounts();
  for (const auto& section : leaders_.sections()) section->RefreshAccess();
}

void StoreWorker::HostAccounts(accounts::Replica& accounts, bool has_group) {
  accounts_ = &accounts;
  has_account_group_ = has_group;
}

void StoreWorker::AddAccountGroup() {
  if (cluster_ == nullptr)
    return hosting_->AddDirectory(accounts_->MakeMachine(*hosting_->host(), nullptr));
  ControlLoop& control = cluster_->control();
  std::unique_ptr<group::Machine> machine = control.controller().MakeMachine();
  if (accounts_ != nullptr)
    machine = accounts_->MakeMachine(*control.hosting().host(), std::move(machine));
  control.AddGroup(std::move(machine));
}

void StoreWorker::AddReactor(session::Sessions& sessions) {
  events_.AddReactor(sessions.reactor(), sessions);
  outbox_.AddReactor(sessions.reactor(), sessions.fanout());
  if (cluster_ != nullptr) cluster_->AddNodesTo(sessions.outbox());
}

void StoreWorker::AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox) {
  events_.AddReactor(loop, events);
  if (cluster_ != nullptr) cluster_->AddNodesTo(outbox);
}

void StoreWorker::Open() {
  for (std::uint32_t shard = 0; shard < hosting_->shards(); ++shard) {
    hosting_->Add(shard, leaders_.OfShard(shard).MakeMachine(
                             shard, cluster_ == nullptr ? 1 : cluster_->founding_sets()));
  }
  if (cluster_ != nullptr || has_account_group_) AddAccountGroup();
  // Adding may throw, and Join() needs every group.
  open_ = true;
  if (cluster_ != nullptr) {
    cluster_->TakeSeats();
    return;
  }
  // This thread turns the loop until the loop has its own.
  while (!standalone_->leads()) loop_.RunTurn(kPatienceMs);
}

void StoreWorker::Start() {
  if (cluster_ != nullptr) cluster_->control().loop().Start();
  loop_.Start();
}

void StoreWorker::Join() {
  open_ = false;
  loop_.Join();
  // From here on this thread turns the loop, and nobody asks for anything any more.
  for (const auto& section : leaders_.sections()) section->LogAll();
  hosting_->scheduler().RequestSweep();
  loop_.RunTurn(0);
  hosting_->BeginStop();
  // Even if a failed host has stopped at once: this turn ends the snapshot transfers, which must
  // not outlive the tables.
  loop_.RunTurn(0);
  if (cluster_ != nullptr) StopControlLoop();
  while (!hosting_->Stopped()) loop_.RunTurn(kPatienceMs);
}

void StoreWorker::StopControlLoop() {
  ControlLoop& control = cluster_->control();
  control.loop().RequestStop();
  control.loop().Join();
  control.hosting().BeginStop();
  control.loop().RunTurn(0);  // As in Join().
  while (!control.hosting().Stopped()) {
    control.loop().RunTurn(0);
    loop_.RunTurn(1);
  }
}

void StoreWorker::BeforeInbox() {
  group_commit_.pacer().SetTime(loop_.now_ns());
  // A reactor that runs this turn must not wait for workers.
  if (node_store_.MayFork() && !loop_.has_guest()) node_store_.executor().BeginTurn();
}

bool StoreWorker::OnTurn(std::uint64_t now_ms) {
  Advance(now_ms);
  group_commit_.BeginTurn();
  node_store_.executor().RunTurn(now_ms);
  hosting_->Receive(now_ms);
  node_store_.Receive();
  RunSets(now_ms);
  if (group_commit_.EndTurn()) hosting_->host()->HastenLazy();
  hosting_->Submit();
  if (hosting_->scheduler().is_sweep()) ReportMemoryUse();
  node_store_.Send();
  // Messages before answers: what a publisher's acknowledgement promises is on its way first.
  outbox_.Flush();
  events_.Flush();
  limit_log_.ReportLoopDrops(counters_, now_ms);
  reader_.Quiet();
  return ScheduleNextTurn(now_ms);
}

void StoreWorker::RunSets(std::uint64_t now_ms) {
  SetScheduler& scheduler = hosting_->scheduler();
  if (cluster_ == nullptr) scheduler.RequestSweep();
  scheduler.Schedule(node_store_.layout().sets, now_ms);
  if (scheduler.is_sweep()) ApplyResourcePressure();
  node_store_.RunSets();
  const auto& leaders = leaders_.sections();
  for (const std::uint32_t set : scheduler.scheduled()) leaders[set]->Flush();
  node_store_.Flush();
  if (scheduler.is_sweep()) leaders_.ShareQueueMemory(queue_memory_);
  for (const std::uint32_t set : scheduler.scheduled()) leaders[set]->LetGo();
}

bool StoreWorker::ScheduleNextTurn(std::uint64_t now_ms) {
  SetScheduler& scheduler = hosting_->scheduler();
  bool is_busy = scheduler.has_unscheduled() || node_store_.busy();
  std::uint64_t due_ms = scheduler.is_sweep() ? UINT64_MAX : scheduler.sweep_due_ms();
  for (const std::uint32_t set : scheduler.scheduled()) {
    const StoreLeader& leader = *leaders_.sections()[set];
    if (const std::int64_t deadline = leader.NextDeadline().value_or(INT64_MAX);
        deadline != INT64_MAX) {
      due_ms = std::min(due_ms, static_cast<std::uint64_t>(std::max<std::int64_t>(deadline, 0)));
    }
    if (!leader.busy()) continue;
    scheduler.Mark(set);
    is_busy = true;
  }
  if (due_ms != UINT64_MAX) {
    scheduler.RequestSweep(due_ms);
    loop_.timers().Arm(timer_, std::max(due_ms, now_ms + 1));
  }
  return is_busy;
}

void StoreWorker::Advance(std::uint64_t now_ms) {
  if (std::exchange(advanced_ms_, now_ms) == now_ms) return;
  for (const auto& section : leaders_.sections()) {
    section->Advance(static_cast<std::int64_t>(now_ms));
  }
}

void StoreWorker::ApplyResourcePressure() {
  if (memory_ == nullptr) return;
  const std::uint64_t reclaim_bytes = memory_->reclaim_bytes();
  const auto& sections = leaders_.sections();
  for (const auto& section : sections) {
    section->SetResourcePressure(reclaim_bytes / sections.size(), disk_->full());
  }
  hosting_->host()->SetReclaimBytes(reclaim_bytes);
}

void StoreWorker::ReportMemoryUse() {
  if (memory_ == nullptr) return;
  std::uint64_t backlog_bytes = 0;
  for (const auto& section : leaders_.sections()) backlog_bytes += section->CountBacklogBytes();
  const group::Host& host = *hosting_->host();
  memory_->backlog_bytes.Set(static_cast<std::int64_t>(backlog_bytes));
  memory_->log_bytes.Set(host.log_bytes().Value());
  memory_->log_backlogged.Set(host.backlogged() ? 1 : 0);
}

void StoreWorker::AfterSleep() {
  reader_.Online();
  Advance(loop_.now_ms());
}

void StoreWorker::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;  // The turn that the timer woke does the work.
}

}  // namespace tern::replica
