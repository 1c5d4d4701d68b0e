#include "tests/sim/cluster/node.h"

#include <stdlib.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <thread>
#include <utility>

#include "broker/store/protocol/shard_map.h"
#include "broker/store/request_count.h"
#include "broker/store/upgrade/directory_upgrade.h"
#include "cluster/raft/describe.h"
#include "storage/base/check.h"
#include "storage/base/log.h"
#include "tests/sim/cluster/stream_auditor.h"
#include "tests/sim/cluster/stream_faults.h"
#include "tests/sim/cluster/tenant_rig.h"
#include "tests/sim/mqtt/sockets.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::cluster {
namespace {

using mqtt::SetVirtualTime;
using mqtt::VirtualTime;

// Small: a crash copies all segments. A sixth must hold the entries of a turn, which streams
// and tenants multiply.
std::uint64_t GetSegmentBytes(const NodeOptions& options) {
  return (options.streams.revision == 0 && !options.has_tenants ? 128U : 768U) << 10U;
}

// What happens while a process stands still that has just read its clock.
thread_local std::function<void()> at_next_look;
std::uint64_t turn_began_ms = 0;

std::uint64_t FreshClock() noexcept {
  const std::uint64_t now_ms = mqtt::VirtualClockMs();
  if (const auto meanwhile = std::exchange(at_next_look, nullptr)) meanwhile();
  return now_ms;
}

std::int64_t turn_clock_error_ms = 0;  // of the node whose shard loop has its turn

std::int64_t ReadWallOffsetMs() {
  constexpr std::int64_t kJune2025Ms = 1'750'000'000'000;
  return kJune2025Ms + turn_clock_error_ms;
}

std::uint64_t ReadWallClockUs() {
  return mqtt::VirtualClockNs() / 1000 + static_cast<std::uint64_t>(ReadWallOffsetMs()) * 1000;
}

// Fault::kClockReadBefore.
std::uint64_t ClockOfTurn() noexcept {
  static_cast<void>(FreshClock());
  return turn_began_ms;
}

home::Options DirectoryOptions(const Disk& disk, const node::Membership& membership,
                               const NodeOptions& node, Rng& rng) {
  home::Options options;
  options.folder = disk.folder;
  options.node = membership.self.name;
  options.shards = membership.record.shards;
  options.membership = {membership.self.disk, membership.record.cluster};
  options.journal.segment_bytes = GetSegmentBytes(node);
  options.journal.on_fatal = [](const Status&) {};  // of a process that is gone
  options.journal.random_seed = rng.Next() | 1U;
  options.journal.by_hand = true;
  if (node.fault == Fault::kAnswerBeforeSync) {
    options.journal.sync = journal::SyncMode::kInterval;
    options.journal.interval = std::chrono::hours(1);
  }
  options.tables.memory_bytes = 8U << 20U;
  options.tables.free_bytes_min = 0;
  return options;
}

std::unique_ptr<peer::Channel> OpenPort(peer::SimulatedNet& net, const node::Membership& membership,
                                        const journal::Boot& boot) {
  const life::Record& record = membership.record;
  const directory::NodeId id = record.IdAt(*record.PlaceOf(membership.self.name));
  peer::ChannelOptions options;
  options.self = {home::ToText(record.cluster),
                  membership.self.name,
                  peer::Incarnation(record.OfFounders() ? 1 : id.raw()),
                  {boot.number, boot.nonce}};
  options.listen = membership.self.address;
  return net.NewChannel(options);
}

// The store's view of the lease only; the reactors keep the real one.
replica::ClusterEnvironment ReplaceLease(const replica::ClusterEnvironment& real,
                                         const net::Licence& lease) {
  return {real.channel,  real.record,  real.name,         real.boot,        lease,
          real.on_lease, real.on_end,  real.routes_known, real.desk,        real.replication_factor,
          real.formats,  real.on_duty, real.on_left,      real.body_limits, real.placement};
}

// Fault::kOnlyTemplatesSent.
void DropPlainRoutes(replica::LeaderOutput& output) {
  std::erase_if(output.route_changes, [](const auto& change) { return change.id_level == 0; });
}

// Fault::kOnlyNewRoutesSent.
void DropRepeatedRoutes(replica::LeaderOutput& output) {
  std::erase_if(output.route_changes, [](const auto& change) { return change.is_repeat; });
}

}  // namespace

Disk::Disk(const std::string& node) {
  std::string name = (std::filesystem::temp_directory_path() / (node + "-XXXXXX")).string();
  TERN_CHECK(mkdtemp(name.data()) != nullptr, "there is room for a temporary folder");
  folder = name;
}

Disk::~Disk() {
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
}

class Node::Afterlife final : private net::TurnHook {
 public:
  explicit Afterlife(Node& node) : node_(node) { node_.store_->first().loop().AddTurnHook(*this); }

 private:
  bool OnTurn(std::uint64_t now_ms) override {
    (void)now_ms;
    SetVirtualTime(VirtualTime() + 10 * kMillisecond);
    node_.data_->journal().Turn();
    node_.io_.RunOne();
    return true;
  }

  Node& node_;
};

Node::Node(peer::SimulatedNet& net, Disk& disk, const node::Membership& membership,
           const NodeOptions& options, Rng rng)
    : disk_(disk),
      name_(membership.self.name),
      options_(options),
      rng_(rng),
      index_(epochs_),
      authority_(config::Auth{}, std::make_shared<const auth::AccessSet>(), &at_once_),
      io_(0),
      endless_lease_(&FreshClock) {
  const Status opened = home::DataDirectory::Open(
      disk_.files, DirectoryOptions(disk, membership, options, rng_), data_);
  if (!opened.ok()) log::Error(opened.sentence());
  TERN_CHECK(opened.ok(), "what a crash leaves can be opened");
  const journal::Boot& boot = data_->journal().boot();
  node::ClusterNode::Options cluster;
  cluster.keepers = static_cast<std::uint8_t>(membership.record.founders.size());
  if (options_.replication_factor != 0) cluster.keepers = options_.replication_factor;
  cluster.placement = options_.placement;
  cluster.placement.is_factor_exact = membership.record.shards > 1;
  if (Lacks(Fault::kNoRepair)) cluster.placement.replace_after_ms = 0;
  if (Lacks(Fault::kZonesIgnored)) cluster.placement.zone.clear();
  if (Lacks(Fault::kArbiterLeads)) cluster.placement.arbiter = false;
  cluster_ = std::make_unique<node::ClusterNode>(
      [&](life::FrontDesk& desk) {
        desk_ = &desk;
        return OpenPort(net, membership, boot);
      },
      std::move(cluster), membership, boot,
      Lacks(Fault::kClockReadBefore) ? &ClockOfTurn : &FreshClock);
  endless_lease_.SetUntil(UINT64_MAX);
  replica::ClusterEnvironment environment =
      Lacks(Fault::kOutboxWithoutLease) ? ReplaceLease(cluster_->environment(), endless_lease_)
                                        : cluster_->environment();
  environment.formats = options_.formats;
  environment.body_limits = options_.body_limits;
  if (Lacks(Fault::kClientsKept)) environment.on_end = [] {};
  environment.on_duty = [this, on_duty = environment.on_duty](directory::Node::Duty duty) {
    if (!gone_) on_duty(duty);
  };
  environment.on_left = [this] {
    if (!gone_) disk_.left = left_ = true;
  };
  replica::StoreOptions store{{.seed = rng_.Next(),
                               .slice_items = options_.slice_items,
                               .bodies = options_.stored_bodies,
                               .routes_before_template = options_.routes_before_template},
                              options_.queue_memory};
  if (options_.has_jumping_clock) {
    store.leader.wall_offset_ms = &ReadWallOffsetMs;
    store.leader.read_wall_us = &ReadWallClockUs;
    turn_clock_error_ms = 0;
  }
  const auto loop_count = static_cast<std::uint32_t>(
      options_.loops_max == 1 ? 1 : rng_.Between(options_.loops_min, options_.loops_max));
  store_ = std::make_unique<replica::ShardLoops>(
      replica::ShardLoops::Environment{
          epochs_, index_, options_.settings, membership.record.shards, loop_count, store,
          OnItsClock(), options_.pacing, &environment, life::kUnderstood,
          replica::PlanShardCapacity(*data_, options_.configured_shards, /*is_standalone=*/false)},
      [this](net::Loop& loop, group::Transport* transport) { return MakeGroups(loop, transport); });
  stalled_until_.resize(loops());
  order_.resize(loops() + options_.reactors);
  std::iota(order_.begin(), order_.end(), 0U);
  for (replica::Store* const each : store_->shared().stores) {
    each->node().on_sink_reply = [](const auto& /*reply*/) {};
    if (Lacks(Fault::kRoutesDropped)) each->node().before_route_removal = nullptr;
    if (Lacks(Fault::kOnlyNewRoutesSent))
      each->shard_environment().edit_output = &DropRepeatedRoutes;
    if (Lacks(Fault::kOnlyTemplatesSent)) each->shard_environment().edit_output = &DropPlainRoutes;
  }
  if (options_.streams.revision != 0) store_->shared().catalog_source.Publish(options_.streams);
  if (options_.has_tenants) {
    accounts_.Publish(DefineTenants());
    authority_.UseAccounts(accounts_);
  }
  store_->Guard([this](net::Loop& loop) { return authority_.GateOn(loop); });
  for (std::uint32_t number = 0; number < options_.reactors; ++number) AddReactor(number);
  std::vector<session::Sessions*> all;
  for (const auto& sessions : sessions_) all.push_back(sessions.get());
  for (std::uint32_t number = 0; number < options_.reactors; ++number) {
    sessions_[number]->Wire(*links_[number], all);
    store_->AddReactor(*sessions_[number]);
    cluster_->AddReactor(*reactors_[number], *sessions_[number]);
  }
  if (options_.bridge != nullptr) MakeBridges(all);
  store_->Open();
  cluster_->Start();
}

void Node::MakeBridges(std::span<session::Sessions* const> reactors) {
  dialer_ = std::make_unique<SimulatedDialer>(options_.bridge->remote, name_);
  const auto make_pipe_pair = [this]() -> bridge::PipePair {
    if (gone_) return {};
    const auto [first, second] = mqtt::sockets::MakePair();
    return {mqtt::sockets::MakePipe(first), mqtt::sockets::MakePipe(second)};
  };
  bridges_ = std::make_unique<bridge::Bridges>(
      reactors, bridge::Environment{*dialer_, "simulated", rng_.Next(),
                                    [this] { return WhyBridgesAreBlocked(); }, make_pipe_pair});
}

std::string_view Node::WhyBridgesAreBlocked() const {
  if (gone_ || draining() || options_.bridge->blocked.contains(name_)) return "not on this node";
  return {};
}

std::unique_ptr<replica::ShardGroups> Node::MakeGroups(net::Loop& loop,
                                                       group::Transport* transport) {
  group::CheckpointOptions checkpoints;
  checkpoints.interval_ms = options_.checkpoint_ms;
  raft::Limits limits;
  limits.proposed_bytes = limits.unstored_bytes = limits.append_bytes =
      GetSegmentBytes(options_) / 6;
  const replica::Backing backing{*data_, io_, checkpoints, limits};
  const replica::GroupPeers seats{*transport, cluster_->environment().record, cluster_->id()};
  std::unique_ptr<RewritingGroups> groups =
      Lacks(Fault::kOutboxUnnumbered) || Lacks(Fault::kLeadersTime) || Lacks(Fault::kLocalLimits) ||
              Lacks(Fault::kStatesUncompared) || IsStreamFault(options_.fault)
          ? std::make_unique<CarelessGroups>(loop, backing, seats, options_.fault)
          : std::make_unique<RewritingGroups>(loop, backing, seats, options_.old_release,
                                              options_.fault);
  if (options_.auditor != nullptr) {
    groups->Observe(
        [this](std::uint32_t shard, const raft::Entry& command, const replica::Shard& state) {
          if (!gone_) options_.auditor->Audit(shard, command, state);
        });
  }
  return groups;
}

void Node::AddReactor(std::uint32_t number) {
  net::ReactorOptions options;
  options.loop = OnItsClock();
  options.limits.output_high_water = options_.settings.output_high_water;
  options.limits.output_low_water = options_.settings.output_high_water / 4;
  options.limits.output_bytes_max = options_.settings.max_output_bytes;
  if (!Lacks(Fault::kNoLease)) options.licence = &cluster_->licence();
  const replica::NodeNumber place(directory::PlaceOf(cluster_->id()));
  const std::uint32_t first = replica::FirstReactorOf(place);
  net::Reactor& reactor =
      *reactors_.emplace_back(std::make_unique<net::Reactor>(first + number, options));
  HastyStoreLink* hasty_link = nullptr;
  BridgeStoreLink* bridge_link = nullptr;
  if (Lacks(Fault::kRetainedUnstored)) {
    auto link = std::make_unique<HastyStoreLink>(reactor, *store_);
    hasty_link = link.get();
    links_.push_back(std::move(link));
  } else if (Lacks(Fault::kRetainedUnordered)) {
    links_.push_back(std::make_unique<UnorderedStoreLink>(reactor, *store_));
  } else if (Lacks(Fault::kEndUnfenced)) {
    links_.push_back(std::make_unique<UnfencedStoreLink>(reactor, *store_));
  } else if (IsStreamFault(options_.fault)) {
    links_.push_back(std::make_unique<FaultyStreamLink>(reactor, *store_, options_.fault));
  } else if (IsTenantFault(options_.fault)) {
    links_.push_back(std::make_unique<FaultyTenantLink>(reactor, *store_, options_.fault));
  } else if (options_.bridge != nullptr) {
    auto link = std::make_unique<BridgeStoreLink>(reactor, *store_, *options_.bridge, name_,
                                                  options_.fault);
    bridge_link = link.get();
    links_.push_back(std::move(link));
  } else {
    auto link = std::make_unique<RetainedWatchLink>(reactor, *store_);
    watch_links_.push_back(link.get());
    links_.push_back(std::move(link));
  }
  links_.back()->UseGroupCommit();
  route_links_.push_back(std::make_unique<replica::RouteLink>(reactor, store_->first().loop(),
                                                              *store_->first().cluster()));
  session::Sessions::Environment environment{
      reactor,     options_.settings,         epochs_, index_, authority_.GateOn(reactor),
      rng_.Next(), auth::ListenerPolicy{true}};
  environment.presence = &options_.presence;
  environment.routes = route_links_.back().get();
  if (Lacks(Fault::kNoBarrier) || Lacks(Fault::kOnlyFirstWaits)) {
    hasty_.push_back(
        std::make_unique<HastyRoutes>(*environment.routes, reactor, Lacks(Fault::kOnlyFirstWaits)));
    environment.routes = hasty_.back().get();
  }
  sessions_.push_back(std::make_unique<session::Sessions>(environment));
  if (options_.has_tenants) AddTenantListeners(*sessions_.back());
  if (!hasty_.empty()) hasty_.back()->Serve(*sessions_.back());
  if (hasty_link != nullptr) hasty_link->Serve(*sessions_.back());
  if (bridge_link != nullptr) bridge_link->Serve(*sessions_.back());
  if (!watch_links_.empty()) {
    watch_links_.back()->Watch(*sessions_.back(), [this](const RetainedWrite& write) {
      if (!gone_) options_.on_unconfirmed(write, stops_);
    });
  }
}

// What whoever asks why a cluster hangs wants to know first.
void Node::LogLastState() const {
  for (std::uint64_t number = 0; number <= store_->map().capacity; ++number) {
    const raft::Core& core = GetGroup(raft::GroupId(number)).core();
    log::Info("last state", {{"node", name_},
                             {"group", number},
                             {"replica", core.config().self.raw()},
                             {"is", raft::Describe(core.GetStatus())},
                             {"of", raft::Describe(core.LatestMembership())}});
  }
}

Node::~Node() {
  LogLastState();
  const Micros now = VirtualTime();
  disk_.files.SetHook([](disk::MemoryFiles::Step, const std::string&) -> Status {
    return {Status::Kind::kIo, "the process is gone"};
  });
  gone_ = true;
  if (dialer_ != nullptr) dialer_->Stop();
  for (const auto& sessions : sessions_) sessions->DropAll("the process is gone");
  // A real node's reactors have ended before Stop(). These turn on, and may have a drain to begin.
  for (const auto& reactor : reactors_) reactor->RunTurn(0);
  cluster_->Stop();
  const Afterlife afterlife(*this);
  for (int turn = 0; turn < 6; ++turn) {
    for (const auto& reactor : reactors_) reactor->RunTurn(0);
    for (const auto& each : store_->all()) each->loop().RunTurn(0);
  }
  store_->Stop();
  io_.Stop();
  data_->Close();
  SetVirtualTime(now);
}

int Node::Open(std::string_view tenant) {
  const std::size_t at = rng_.Below(reactors_.size());
  return ConnectToTenant(*reactors_[at], *sessions_[at], tenant);
}

void Node::DefineStreams(const streams::Definitions& definitions) {
  store_->shared().catalog_source.Publish(definitions);
  store_->Wake();
}

// It takes the route of a sink's calls, which needs no connection.
void Node::CallStream(streams::Call call) {
  replica::ShardLoop& home = store_->OfShard(call.shard);
  home.loop().PostCall([&to = home.store(), call = std::move(call)]() mutable {
    to.router().CallStream(replica::SinksOf(to.node().nodes.self()), std::move(call));
  });
}

// Its error is within what counts as agreement, a little beyond that, or minutes.
void Node::MaybeSetWallClock() {
  if (VirtualTime() < next_clock_jump_) return;
  next_clock_jump_ = VirtualTime() + rng_.Below(10 * kSecond);
  constexpr std::uint64_t kErrorsMs[] = {400, 3000, 300'000};
  const std::uint64_t error_ms = kErrorsMs[rng_.Below(std::size(kErrorsMs))];
  clock_error_ms_ = static_cast<std::int64_t>(rng_.Below(2 * error_ms) - error_ms);
}

void Node::Turn() {
  if (options_.has_jumping_clock) MaybeSetWallClock();
  const std::uint64_t of_another = std::exchange(turn_began_ms, mqtt::VirtualClockMs());
  if (!(IsStalled(0) && Lacks(Fault::kLeaseOnStoreThread)) && rng_.Chance(0.9))
    store_->first().cluster()->control().loop().RunTurn(0);
  if (Lacks(Fault::kClosesWithoutLease) && !std::exchange(had_lease_, serves()) && !serves()) {
    for (const auto& sessions : sessions_) sessions->DropAll("the serving lease expired");
  }
  const std::uint64_t requests_before = replica::requests_executed;
  TurnLoopsAndReactors();
  for (RetainedWatchLink* const link : watch_links_) link->ForgetAnswered();
  requests_executed_ += replica::requests_executed - requests_before;
  if (!leaves_) lives_ended_ = store_->shared().generation + member().is_reported_down();
  turn_began_ms = of_another;
  if (rng_.Chance(options_.disk_turns)) TurnJournal();
  if (rng_.Chance(options_.disk_turns)) io_.RunOne();
  const bool listened = listens_;
  listens_ = !stops_ && (listens_ || Lacks(Fault::kNoLease) || serves());
  if (bridges_ != nullptr && listens_ && !listened) {
    bridges_->Apply({&options_.bridge->definition, 1});
  }
  const bool empty =
      std::ranges::all_of(reactors_, [](const auto& reactor) { return reactor->load() == 0; });
  if (stops_ && empty && !std::exchange(leaves_, true)) {
    for (const auto& each : store_->all()) each->cluster()->Leave();
  }
}

void Node::TurnLoopsAndReactors() {
  for (std::size_t left = order_.size(); options_.loops_max > 1 && left > 1; --left) {
    std::swap(order_[left - 1], order_[rng_.Below(left)]);
  }
  // Other nodes and the clock go on during a pause in this turn.
  const bool has_threads = options_.has_threads && !meanwhile_;
  std::vector<std::jthread> running;
  for (const std::uint32_t number : order_) {
    if (number >= loops()) {
      at_next_look = std::exchange(meanwhile_, nullptr);
      if (at_next_look || rng_.Chance(0.8)) reactors_[number - loops()]->RunTurn(0);
    } else if (!IsStalled(number) && rng_.Chance(0.8)) {
      const auto turn = [this, number] { TurnLoop(*store_->all()[number]); };
      if (has_threads) {
        running.emplace_back(turn);
      } else {
        turn();
      }
    }
  }
}

void Node::StallStore(Micros until, std::optional<std::uint32_t> loop) {
  for (std::uint32_t each = 0; each < loops(); ++each) {
    if (loop.value_or(each) == each) stalled_until_[each] = until;
  }
}

bool Node::IsStalled(std::uint32_t loop) const {
  return VirtualTime() < stalled_until_[loop];
}

void Node::TurnJournal() {
  const Micros now = VirtualTime();
  if (now < disk_.slow_until) {
    const bool is_writing =
        std::ranges::any_of(store_->all(),
                            [](const auto& loop) {
                              return loop->hosting().host()->write_timer().has_pending_write();
                            }) ||
        directory_host().write_timer().has_pending_write();
    if (!sync_started_ && is_writing) sync_started_ = now;
    if (!sync_started_ || now < *sync_started_ + disk_.sync_time) return;
  }
  sync_started_.reset();
  data_->journal().Turn();
}

void Node::BeginStop() {
  if (std::exchange(stops_, true)) return;
  for (const auto& reactor : reactors_) reactor->RequestStop();
}

bool Node::stopped() const {
  return leaves_ && std::ranges::all_of(store_->all(),
                                        [](const auto& loop) { return loop->cluster()->Gone(); });
}

life::Admission Node::Receive(const life::Newcomer& newcomer) {
  return *life::DecodeAdmission(desk_->Answer(life::EncodeNewcomer(newcomer)));
}

void Node::Dismiss(const std::string& name) {
  static_cast<void>(store_->first().cluster()->Ask(name, directory::Node::Duty::kLeaving));
}

void Node::ReportForStalledLoops(replica::ClusterMembership& running) const {
  life::StoreReport report;
  report.applied = running.member().view().applied;
  report.incarnation = running.member().incarnation();
  report.is_up = true;
  for (std::uint32_t loop = 0; loop < loops(); ++loop) {
    if (IsStalled(loop)) running.control().controller().reports(loop).Put(report);
  }
}

void Node::TurnLoop(replica::ShardLoop& loop) {
  if (options_.has_jumping_clock) turn_clock_error_ms = clock_error_ms_;
  for (const auto& shard : loop.store().own_shards()) {
    if (Lacks(Fault::kDoorsOpen)) shard->leader().FinishFailover();
    if (Lacks(Fault::kNoShardBarrier)) shard->leader().ConfirmRoutes(UINT64_MAX);
  }
  loop.loop().RunTurn(0);
  if (const std::uint32_t child = store_->map().shards; Lacks(Fault::kSplitLosesQueues) &&
                                                        loop.view().shards() > child &&
                                                        loop.view().range().Contains(child)) {
    for (const auto& [client_id, record] : loop.view().shard(child).sessions().all()) {
      if (!record->connected() && !record->queue.messages().empty()) LoseQueueOf(record->client_id);
    }
  }
  if (Lacks(Fault::kSplitWithoutCopies)) index_.SetRoutedShards(options_.configured_shards);
  if (Lacks(Fault::kHungLoopUnnoticed)) ReportForStalledLoops(*loop.cluster());
  if (Lacks(Fault::kQueuePushesBack) || Lacks(Fault::kUnreleasedPushBack)) PushBack("client");
  for (std::uint32_t shard = 0; Lacks(Fault::kNoCatchAll) && shard < store_->shards(); ++shard) {
    index_.Apply(routing::Change::Remove(
        "#", session::DestinationOf(shard, session::SectionName::kCatchAll)));
  }
}

UpgradeStep Node::GetUpgradeStep() const {
  const directory::Directory& directory = member().directory();
  if (replica::GetDirectoryUpgradeStep(directory)) return UpgradeStep::kOld;
  std::vector<std::uint32_t> seals;
  for (std::uint32_t shard = 0; shard < store_->shards(); ++shard) {
    seals.push_back(store_->OfShard(shard).view().shard(shard).sealed_attempt());
  }
  const auto [lowest, highest] = std::ranges::minmax(seals);
  if (lowest >= replica::GetRequiredSeal(directory)) return UpgradeStep::kComplete;
  if (highest >= replica::GetRequiredSeal(directory)) return UpgradeStep::kOneShardSealed;
  return highest != 0 ? UpgradeStep::kOneShardBegun : UpgradeStep::kDirectoryConverted;
}

SplitStep Node::GetSplitStep() const {
  using Stage = replica::ShardSplit::Stage;
  const std::uint32_t child = store_->map().shards;
  const std::optional<replica::ShardSplit>& split = store_->first().view().shard(0).split();
  const raft::Core& core = GetGroup(raft::GroupId(child + 1ULL)).core();
  if (split && split->stage == Stage::kDone) return SplitStep::kDone;
  if (split && split->stage == Stage::kForgetting) return SplitStep::kForgetting;
  if (store_->shards() > child) return SplitStep::kServing;
  if (core.GetStatus().leader != raft::kNoReplica) return SplitStep::kElected;
  if (!core.IsEmpty()) return SplitStep::kSeeded;
  if (split) return SplitStep::kFrozen;
  return store_->target_shards() > child ? SplitStep::kPlaced : SplitStep::kNone;
}

group::HostedGroup& Node::GetGroup(raft::GroupId group) const {
  if (group == directory::kGroup) return *directory_host().Find(group);
  return *store_->OfShard(static_cast<std::uint32_t>(group.raw() - 1))
              .hosting()
              .host()
              ->Find(group);
}

raft::Term Node::GetTerm(raft::GroupId group) const {
  return GetGroup(group).core().GetStatus().term;
}

void Node::PushBack(const std::string& client_id) {
  const replica::ShardView& leader = store_->OfClient(client_id).view().OfClient(client_id);
  const replica::SessionRecord* const record = leader.FindSession(client_id);
  net::Connection* const connection = reactors_.front()->Find(leader.ConnectionOf(client_id));
  if (record == nullptr || connection == nullptr) return;
  const bool full = Lacks(Fault::kQueuePushesBack)
                        ? record->queue.messages().size() >= options_.settings.max_queued_messages
                        : record->received.size() >= options_.settings.receive_maximum;
  if (full) {
    connection->PauseReading(net::PauseCause::kRate);
  } else {
    connection->ResumeReading(net::PauseCause::kRate);
  }
}

net::LoopOptions Node::OnItsClock() const {
  net::LoopOptions options = mqtt::OnVirtualTime();
  if (options_.restarts_an_hour_ahead && data_->journal().boot().number > 1) {
    options.clock_ns = []() noexcept { return mqtt::VirtualClockNs() + 3600 * kSecond * 1000; };
  }
  return options;
}

void Node::ForgetOwnerOf(const std::string& client_id) {
  replica::ShardReplica& shard =
      store_->OfClient(client_id).store().shard(store_->ShardOfClient(client_id));
  if (const net::ConnectionHandle owner = shard.leader().view().ConnectionOf(client_id)) {
    shard.leader().Step(replica::request::End{
        {.connection = owner, .publish_will = false, .expiry_s = {}, .sent_up_to = 0}});
    shard.MarkDue();
  }
}

void Node::LoseQueueOf(const std::string& client_id) {
  const replica::StoreView& store = store_->OfClient(client_id).view();
  const replica::SessionRecord* const record = store.FindSession(client_id);
  TERN_CHECK(record != nullptr && !record->queue.messages().empty(), "there is something to lose");
  replica::AcknowledgeEntry lost;
  for (const replica::QueuedMessage& message : record->queue.messages()) {
    lost.items.push_back(
        {record->id, message.sequence, replica::AcknowledgeEntry::What::kFinished});
  }
  raft::Entry entry;
  entry.data = SharedBytes::Copy(replica::EncodeEntry({0, lost}));
  const raft::GroupId group(store.ShardOfClient(client_id) + 1ULL);
  GetGroup(group).machine().Apply(entry, group::Tag(0));
}

std::uint64_t Node::CountEntries() const {
  std::uint64_t entries = 0;
  for (std::uint64_t number = 0; number <= store_->shards(); ++number) {
    entries += GetGroup(raft::GroupId(number)).core().GetStatus().last.raw();
  }
  return entries;
}

std::uint64_t Node::CountMisrouted() const {
  std::uint64_t count = 0;
  for (const auto& sessions : sessions_) count += sessions->counters().outside_mount.Value();
  return count;
}

std::uint64_t Node::CountLedShards() const {
  std::int64_t count = 0;
  for (const auto& loop : store_->all()) count += loop->cluster()->leads().Value();
  return static_cast<std::uint64_t>(count);
}

}  // namespace tern::sim::cluster
