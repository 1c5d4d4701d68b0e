#include "broker/store/store.h"

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/store/shard_machine.h"
#include "cluster/directory/entry.h"

namespace tern::replica {
namespace {

// A shard's output may be another one's input. So many rounds run in one turn, so that their
// entries share a write to the journal.
constexpr int kRoundsMax = 4;

template <typename Number>
void RaiseTo(std::atomic<Number>& shared, Number value) {
  Number known = shared;
  while (known < value && !shared.compare_exchange_weak(known, value)) {
  }
}

}  // namespace

Store::Store(const Environment& environment, const StoreOptions& options)
    : shared_(environment.shared),
      hosting_(environment.hosting),
      membership_(environment.membership),
      setup_(membership_.GetSetup()),
      links_(*this, shared_.GetRange(static_cast<std::uint32_t>(shared_.stores.size()))),
      node_{shared_,
            shared_.index,
            environment.settings,
            environment.outbox,
            environment.counters,
            shared_.map,
            options.leader,
            LiveNodes(setup_.self, /*is_standalone=*/setup_.port == nullptr),
            directory::kOldestWrittenFormat},
      bodies_{{}, {}, shared_.bodies},
      publisher_(session::DestinationOf(0, session::SectionName::kSelf), node_.index,
                 static_cast<routing::SharedStrategy>(node_.settings.shared_subscriptions.strategy),
                 options.leader.seed - 1, node_.outbox, node_.counters),
      router_(*this, node_, links_, environment.clients),
      shard_environment_{
          node_,          membership_,
          hosting_,       router_,
          shared_.routes, range().is_first() ? routes_ : shared_.stores.front()->routes(),
          bodies_,        scheduler_,
          links_,         splitter_,
          setup_.port} {
  shared_.stores.push_back(this);
  node_.queue_memory = options.queue_memory;
  node_.before_route_removal = std::bind_front(&RouteTable::KeepOwnRoute, &shared_.routes);
  for (const std::uint32_t number : range().List()) {
    shards_.push_back(std::make_unique<ShardReplica>(shard_environment_, number));
    view_.Add(shards_.back()->leader().view());
    shared_.counters[number] = &view_.OfShard(number).counters();
  }
  publisher_.TraceWith(shards_.front()->leader().Edit().tracer());
  membership_.Attach(*this, hosting_);
}

RouteExchange::Environment Store::MakeRouteEnvironment() {
  const auto on_published = [this](const session::Ticket& ticket) {
    router_.Deliver({ticket.connection, event::Published{ticket.number, true}});
  };
  const auto on_leader = [this](std::uint32_t shard, const std::string& node, std::uint64_t term) {
    CallShard(shard, [node, term](ShardReplica& replica) { replica.Follow(node, term); });
  };
  return {setup_.self,    setup_.port, node_.index,
          shared_.routes, publisher_,  node_.frames,
          node_.counters, bodies_,     node_.delivered_items,
          on_published,   on_leader,   node_.options.slice_items};
}

void Store::AddGroups() {
  const SessionLimits limits = GetUnloggedLimits(node_.settings);
  for (const std::uint32_t number : range().List()) {
    hosting_.Add(number,
                 std::make_unique<ShardMachine>(
                     ShardLimits{limits.queue, limits.subscriptions, setup_.bootstrap_leaders},
                     shard(number), range().loop));
  }
}

// ---- Turns ------------------------------------------------------------------------------------

void Store::Tick(std::uint64_t now_ms) {
  if (std::exchange(ticked_ms_, now_ms) == now_ms) return;
  for (const auto& shard : shards_) shard->Tick(static_cast<std::int64_t>(now_ms));
}

bool Store::IsCurrent(std::uint64_t generation) {
  if (shared_.generation > generation_) membership_.CatchUp();
  return generation == generation_;
}

void Store::Receive(ShardBatch& batch) {
  membership_.CatchUp();
  if (batch.generation != generation_) return;
  for (const auto& call : batch.calls) call(*this);
  for (Event& event : batch.events) router_.Deliver(std::move(event));
  for (RoutedRequest& each : batch.requests) router_.SubmitTo(each.shard, std::move(each.request));
}

void Store::Run(std::uint64_t now_ms) {
  membership_.Poll();
  if (shared_.catalog_source.Refresh(node_.catalog)) {
    if (range().is_first()) usage_.UpdateStreams();
    for (const auto& each : shards_) each->MarkDue();
  }
  const bool had_lease = std::exchange(has_lease_, membership_.HasLease());
  if (has_lease_ && !had_lease) RequestSweep();
  scheduler_.BeginTurn(now_ms);
  if (scheduler_.is_sweep()) ShareQueueMemory();
  RunShards(now_ms);
  usage_.Collect(scheduler_, now_ms);
  if (range().is_first()) RunNodeTasks(now_ms);
  // These mark only their own shard, which is active already.
  for (const std::uint32_t number : scheduler_.active()) {
    ShardReplica& active = shard(number);
    active.FlushStreams(now_ms);
    if (active.is_busy()) active.MarkDue();
  }
}

void Store::RunShards(std::uint64_t now_ms) {
  is_unsettled_ = true;
  for (int round = 0; round < kRoundsMax && is_unsettled_; ++round) {
    if (knows_all_shards_ == shared_.routes.has_catch_all()) {
      knows_all_shards_ = !knows_all_shards_;
      for (const auto& each : shards_) each->MarkDue();
      links_.WakeOthers();
    }
    if (range().is_first()) routes_.ReleaseWaiters(now_ms);
    router_.Flush(now_ms);
    is_unsettled_ = scheduler_.has_due();
    for (const std::uint32_t number : scheduler_.TakeDue()) {
      shard(number).Run(has_lease_);
      splitter_.Run(number, now_ms);
    }
  }
}

void Store::RunNodeTasks(std::uint64_t now_ms) {
  for (const auto& [to, report] : shared_.ledger.Poll(now_ms)) {
    membership_.SendUsageReport(Incarnation(to), report);
  }
  bodies_.pool->EvictExpired(now_ms, bodies_.limits);
  routes_.Flush(now_ms);
}

// The reactors get their messages first. Whoever is told that those have arrived may send the next
// ones through another thread (G4).
void Store::Flush() {
  node_.delivered_items.Flush();
  membership_.Flush();
}

bool Store::is_busy() const {
  return scheduler_.has_due() || is_unsettled_ || (range().is_first() && routes_.busy()) ||
         shared_.ledger.HasUncounted(range().loop);
}

std::uint64_t Store::GetNextTurnMs() const {
  return std::min(scheduler_.GetNextTurnMs(),
                  range().is_first() ? shared_.ledger.next_due_ms() : UINT64_MAX);
}

// Each shard may keep an equal part, and whatever the others leave unused.
void Store::ShareQueueMemory() {
  const std::int64_t used = shared_.Sum(&StoreCounters::queue_memory);
  for (std::uint32_t number = range().first; number < node_.shards;
       number = range().GetNext(number)) {
    const auto others =
        static_cast<std::uint64_t>(used - shared_.counters[number]->queue_memory.Value());
    const std::uint64_t left = node_.queue_memory - std::min(node_.queue_memory, others);
    shard(number).SetQueueMemory(std::max(left, node_.queue_memory / node_.shards));
  }
}

// ---- Nodes ------------------------------------------------------------------------------------

void Store::AddNode(NodeNumber number, const LiveNodes::Node& node) {
  LiveNodes& nodes = node_.nodes;
  nodes.Add(number, node);
  for (const auto& each : shards_) each->OnNodeAdded(number);
  if (!range().is_first()) return;
  usage_.UpdateNodes(ticked_ms_);
  if (number == nodes.self()) {
    routes_.Begin(node.stream_incarnation);
    for (const auto& [other, known] : nodes.all()) {
      if (other != number) routes_.Add(other, known.name, known.stream_incarnation, known.is_up);
    }
  } else if (nodes.all().contains(nodes.self())) {
    routes_.Add(number, node.name, node.stream_incarnation, /*up=*/false);
  }
}

void Store::SetNodeUp(NodeNumber number) {
  node_.nodes.SetUp(number);
  RequestSweep();
  if (!range().is_first()) return;
  usage_.UpdateNodes(ticked_ms_);
  routes_.SetUp(number);
}

void Store::RemoveNode(NodeNumber number) {
  const Incarnation incarnation = node_.nodes.GetIncarnation(number);
  node_.nodes.Remove(number);
  for (const auto& each : shards_) each->OnNodeRemoved(number, incarnation);
  if (!range().is_first()) return;
  usage_.UpdateNodes(ticked_ms_);
  routes_.Remove(number);
}

void Store::BeginGeneration(std::uint64_t generation) {
  generation_ = generation;
  RaiseTo(shared_.generation, generation);
  for (const auto& each : shards_) each->ForgetClients();
  router_.DropRequests();
  if (range().is_first()) routes_.Begin(0);
  links_.Clear();
}

// ---- Settings ---------------------------------------------------------------------------------

void Store::SetShards(std::uint32_t count, bool is_next_placed) {
  if (count < node_.shards || (count == node_.shards && is_next_placed == is_splitting())) return;
  splitter_.SetPlaced(is_next_placed);
  RequestSweep();
  shared_.routes.SetShards(count);
  shared_.ledger.SetShards(count);
  while (node_.shards < count) {
    const std::uint32_t child = node_.shards;
    if (range().Contains(child)) shard(node_.map.GetAncestor(child, child)).PrepareSplit();
    view_.SetShards(++node_.shards);
    if (range().Contains(child)) router_.Divide(child);
    if (range().is_first()) log::Info("a shard has split", {{"shards", node_.shards}});
  }
  const std::uint32_t doubled = directory::GetLastDoubling(node_.map.shards, count);
  RaiseTo(shared_.target_shards, is_next_placed || doubled < count ? 2 * doubled : count);
  RaiseTo(shared_.shards, count);
}

void Store::SetFormat(directory::FormatVersion format, std::uint32_t required_seal) {
  node_.required_seal = required_seal;
  node_.shared.format = format;
  node_.shared.catalog_source.SetFormat13(format >= life::kUpgradesStreams);
  if (format >= life::kChargesTenants) node_.shared.ledger.UseFormat13();
  const bool followed =
      life::ShardFollowsDirectory(node_.map.shards, std::exchange(node_.format, format));
  // A node that learns of the format later may first follow a newer leader of the directory. The
  // terms of the shard's own elections are above all of those, so it needs to hear of one.
  if (followed && !life::ShardFollowsDirectory(node_.map.shards, format)) shard(0).EndLeadership();
}

void Store::SetAccess(const auth::Gate& gate) {
  node_.gate = &gate;
  if (gate.accounts() != nullptr) shared_.ledger.UseAccounts(*gate.accounts());
  RefreshAccess();
}

void Store::RefreshAccess() {
  for (const auto& shard : shards_) shard->leader().RefreshAccess();
  RequestSweep();
}

void Store::SetResourcePressure(std::uint64_t reclaim_bytes, bool is_disk_full,
                                std::uint64_t disk_bytes) {
  node_.disk_share_bytes = disk_bytes / node_.shards;
  if (std::exchange(node_.is_disk_full, is_disk_full) != is_disk_full) RequestSweep();
  const std::uint64_t share = reclaim_bytes / node_.shards;
  if (std::exchange(node_.reclaim_bytes, share) != share) RequestSweep();
}

void Store::BeginStop() {
  node_.is_stopping = true;
  RequestSweep();
}

// ---- Lookups ----------------------------------------------------------------------------------

bool Store::ServesAllShards() const {
  return std::ranges::all_of(view_.ListOwn(),
                             [this](std::uint32_t number) { return shard(number).is_local(); });
}

std::int64_t Store::CountUnanswered() const {
  std::int64_t count = 0;
  for (const auto& shard : shards_) count += shard->proxy().unanswered().Value();
  return count;
}

ShardEditor Store::EditShardOf(std::string_view client_id) {
  ShardReplica& home = shard(view_.ShardOfClient(client_id));
  home.MarkDue();
  return home.leader().Edit();
}

}  // namespace tern::replica
