#include "broker/store/loop/shard_loops.h"

#include <algorithm>
#include <utility>

#include "broker/accounts/replica.h"
#include "broker/admission/allocator.h"
#include "broker/store/loop/batches.h"
#include "broker/store/membership/standalone_membership.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

ShardMap MakeShardMap(const ShardLoop::Environment& environment) {
  const std::uint32_t at_start = std::max(environment.shards, environment.capacity.at_start);
  return {environment.shards,
          environment.cluster == nullptr ? 1U : environment.cluster->record.retained_stride(),
          at_start, std::max(at_start, environment.capacity.capacity)};
}

// A shard that has not split yet shares its loop with its child.
std::uint32_t CountLoops(const ShardLoop::Environment& environment) {
  const ShardMap map = MakeShardMap(environment);
  return std::min({environment.loops, directory::GetLastDoubling(map.shards, map.at_start),
                   life::ShardRange::kLoopsMax});
}

}  // namespace

ShardLoops::ShardLoops(const Environment& environment, const ShardLoop::MakeHosting& make_hosting)
    : shared_(environment.index, MakeShardMap(environment), CountLoops(environment),
              environment.store.leader.slice_items) {
  const auto wake = [this](std::uint32_t loop) { loops_[loop]->loop().PostCall([] {}); };
  shared_.ledger.SetWake(wake);
  shared_.post = std::bind_front(&ShardLoops::Post, this);
  if (environment.cluster != nullptr) {
    control_ = MakeControlLoop(*environment.cluster, environment.loop, shared_.GetRange(0),
                               environment.capacity.stored, wake);
  }
  std::vector<group::Host*> hosts;
  while (loops_.size() < shared_.loops) {
    ShardLoop& made = *loops_.emplace_back(std::make_unique<ShardLoop>(
        environment, shared_, [&](net::Loop& loop) { return MakeMembership(environment, loop); },
        make_hosting));
    if (control_ != nullptr) first().cluster()->AddNodesTo(made.outbox_);
    if (made.hosting().host() != nullptr) hosts.push_back(made.hosting().host());
  }
  for (group::Host* const host : hosts) host->ShareCheckpoints(hosts);
}

std::unique_ptr<Membership> ShardLoops::MakeMembership(const Environment& environment,
                                                       net::Loop& loop) {
  if (control_ != nullptr) {
    return std::make_unique<ClusterMembership>(*environment.cluster, *control_, loop,
                                               shared_.GetRange(loop.id()));
  }
  // A leader publishes wills at once, and their owners are checked. Only Open() gets here.
  return std::make_unique<StandaloneMembership>(environment.format, [this, &loop] {
    return !has_account_group_ || (accounts_->is_leader() && loop.inbox_depth() == 0);
  });
}

void ShardLoops::WatchResources(admission::PressureGauge& memory,
                                const admission::DiskGauge& disk) {
  for (const auto& each : loops_) {
    each->memory_ = &memory;
    each->disk_ = &disk;
  }
}

void ShardLoops::Guard(const std::function<auth::Gate::Environment(net::Loop&)>& get_access) {
  for (const auto& each : loops_) {
    each->gate_ = std::make_unique<auth::Gate>(get_access(each->loop()));
    each->store().SetAccess(each->gate());
  }
}

void ShardLoops::HostAccounts(accounts::Replica& accounts, bool has_group) {
  accounts_ = &accounts;
  has_account_group_ = has_group;
}

void ShardLoops::AddAccountGroup() {
  ShardHosting& hosting = first().hosting();
  hosting.AddDirectory(accounts_->MakeMachine(*hosting.host(), nullptr));
}

void ShardLoops::AddReactor(session::Sessions& sessions) {
  for (const auto& each : loops_) each->outbox_.AddReactor(sessions.reactor(), sessions.fanout());
  AddAsker(sessions.reactor(), sessions.events(), sessions.outbox());
}

void ShardLoops::AddAsker(net::Loop& loop, session::StoreEvents& events, session::Outbox& outbox) {
  for (const auto& each : loops_) each->events_.AddReactor(loop, events);
  if (control_ != nullptr) first().cluster()->AddNodesTo(outbox);
}

// ---- Start and stop ---------------------------------------------------------------------------

void ShardLoops::Open() {
  for (const auto& each : loops_) {
    admission::UseShardThreadArena(each->loop().id());
    each->store().AddGroups();
  }
  if (control_ == nullptr) {
    if (has_account_group_) AddAccountGroup();
    is_open_ = true;  // Adding may throw, and Stop() needs every group.
    while (!std::ranges::all_of(shared_.stores, &Store::ServesAllShards)) RunTurns();
    return;
  }
  std::unique_ptr<group::Machine> machine = control_->controller().MakeMachine();
  if (accounts_ != nullptr) {
    machine = accounts_->MakeMachine(*control_->hosting().host(), std::move(machine));
  }
  control_->AddGroup(std::move(machine));
  is_open_ = true;
  for (const auto& each : loops_) each->cluster()->Open();
}

void ShardLoops::Start() {
  if (std::exchange(is_started_, true)) return;
  if (control_ != nullptr) control_->loop().Start();
  PostToAll([](ShardLoop& each) { admission::UseShardThreadArena(each.loop().id()); });
  for (const auto& each : loops_) each->loop().Start();
}

void ShardLoops::Stop() {
  if (!std::exchange(is_open_, false)) return;
  for (const auto& each : loops_) each->loop().RequestStop();
  for (const auto& each : loops_) each->loop().Join();
  // From here on this thread turns the loops, and no request comes any more.
  for (Store* const store : shared_.stores) store->BeginStop();
  RunTurns();
  if (control_ == nullptr) FinishRequests();
  StopGroups();
}

void ShardLoops::RunTurns() {
  const bool is_busy = std::ranges::any_of(loops_, [](const auto& each) {
    return each->store().is_busy() || each->loop().inbox_depth() != 0;
  });
  for (const auto& each : loops_) {
    admission::UseShardThreadArena(each->loop().id());
    each->loop().RunTurn(is_busy || each != loops_.front() ? 0 : 1);
  }
}

// No other node could take over the ends that wait in the proxies. The outboxes are emptied too,
// so that retained wills and presence events are in place when the node is ready again.
void ShardLoops::FinishRequests() {
  constexpr std::uint64_t kStallMs = 1000;  // The disk may be full.
  std::size_t before = 0;
  for (std::uint64_t waited_ms = 0; waited_ms < kStallMs;) {
    std::size_t left = 0;
    for (const auto& each : loops_) {
      left += each->store().CountUnanswered() + each->store().router().held_ends();
      for (const ShardView& shard : each->view().own())
        left += shard.state().outbox().items().size();
      if (each->hosting().host() != nullptr) each->hosting().host()->HastenLazy();
    }
    if (left == 0) return;
    const std::uint64_t began_ms = first().loop().now_ms();
    RunTurns();
    waited_ms = std::exchange(before, left) != left
                    ? 0
                    : waited_ms + std::max<std::uint64_t>(first().loop().now_ms() - began_ms, 1);
  }
  log::Warn("stopping with unsent wills or QoS 2 messages; they are sent at the next start",
            {{"unfinished", before}});
}

// Each loop gets a turn even if its host has failed, and so stops at once. That turn ends the
// snapshot transfers, which must not outlive the tables.
void ShardLoops::StopGroups() {
  std::vector<ShardHosting*> hostings;
  hostings.reserve(loops_.size());
  for (const auto& each : loops_) hostings.push_back(&each->hosting());
  if (control_ != nullptr) {
    control_->loop().RequestStop();
    control_->loop().Join();
    hostings.push_back(&control_->hosting());
  }
  for (ShardHosting* const hosting : hostings) hosting->BeginStop();
  do {
    if (control_ != nullptr) control_->loop().RunTurn(0);
    RunTurns();
  } while (!std::ranges::all_of(hostings, &ShardHosting::Stopped));
}

// ---- Any thread -------------------------------------------------------------------------------

void ShardLoops::Post(std::uint32_t loop, ShardBatch&& batch) {
  ShardLoop& to = *loops_[loop];
  const bool is_brief = batch.size() <= kBriefRequests;
  auto task = MakeTask([&to, own = std::move(batch)]() mutable { to.store().Receive(own); });
  if (is_brief) return to.loop().PostBrief(std::move(task));
  to.loop().Post(std::move(task));
}

void ShardLoops::PostToAll(const std::function<void(ShardLoop&)>& function) {
  for (const auto& each : loops_) each->loop().PostCall([function, &to = *each] { function(to); });
}

void ShardLoops::UseAccess(const std::shared_ptr<const auth::AccessSet>& access) {
  PostToAll([access](ShardLoop& each) {
    each.gate().Use(access);
    each.store().SetAccess(each.gate());
  });
}

void ShardLoops::RefreshAccounts() {
  PostToAll([](ShardLoop& each) {
    each.gate().RefreshAccounts();
    each.store().SetAccess(each.gate());
  });
}

std::int64_t ShardLoops::CountUnanswered() const {
  std::int64_t count = shared_.held_requests.Value();
  for (const Store* const store : shared_.stores) count += store->CountUnanswered();
  return count;
}

}  // namespace tern::replica
