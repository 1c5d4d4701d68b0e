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

}  // namespace

Store::Store(const Environment& environment, const StoreOptions& options)
    : hosting_(environment.hosting),
      membership_(environment.membership),
      setup_(membership_.GetSetup()),
      node_{environment.index,
            environment.settings,
            environment.outbox,
            environment.counters,
            {hosting_.shards(), setup_.retained_stride},
            options.leader,
            LiveNodes(setup_.self, /*is_standalone=*/setup_.port == nullptr),
            directory::kOldestWrittenFormat},
      scheduler_(node_.map.shards),
      publisher_(session::DestinationOf(0, session::SectionName::kSelf), node_.index,
                 static_cast<routing::SharedStrategy>(node_.settings.shared_subscriptions.strategy),
                 options.leader.seed - 1, node_.outbox, node_.counters),
      routes_(MakeRouteEnvironment()),
      router_(node_, shards_, routes_, environment.clients),
      gate_(router_, node_.index, routes_.routes(), node_.counters),
      executor_(options.workers, shards_, node_.map.shards, hosting_.host(), setup_.transport),
      shard_environment_{node_,   membership_, hosting_,         router_,    routes_,
                         bodies_, scheduler_,  executor_.load(), setup_.port} {
  node_.queue_memory = options.queue_memory;
  node_.before_route_removal = std::bind_front(&RouteExchange::KeepOwnRoute, &routes_);
  for (std::uint32_t shard = 0; shard < node_.map.shards; ++shard) {
    shards_.push_back(std::make_unique<ShardReplica>(shard_environment_, shard));
    view_.Add(shards_.back()->leader().view());
  }
  publisher_.TraceWith(shards_.front()->leader().Edit().tracer());
  membership_.Attach(*this, hosting_);
}

RouteExchange::Environment Store::MakeRouteEnvironment() {
  const auto on_published = [this](const session::Ticket& ticket) {
    router_.Deliver({ticket.connection, event::Published{ticket.number, true}});
  };
  const auto on_leader = [this](std::uint32_t shard, const std::string& node, std::uint64_t term) {
    // The membership reports the leader of a cluster's only shard.
    if (shards_.size() > 1) shards_[shard]->Follow(node, term);
  };
  return {setup_.self,  setup_.port,    node_.index,      publisher_,
          node_.frames, node_.counters, bodies_,          node_.delivered_items,
          on_published, on_leader,      node_.map.shards, node_.options.slice_items};
}

void Store::AddGroups() {
  const SessionLimits limits = GetUnloggedLimits(node_.settings);
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    hosting_.Add(shard,
                 std::make_unique<ShardMachine>(
                     ShardLimits{limits.queue, limits.subscriptions, setup_.bootstrap_leaders},
                     *shards_[shard]));
  }
}

// ---- Turns ------------------------------------------------------------------------------------

void Store::Tick(std::uint64_t now_ms) {
  if (std::exchange(ticked_ms_, now_ms) == now_ms) return;
  for (const auto& shard : shards_) shard->Tick(static_cast<std::int64_t>(now_ms));
}

void Store::Run(std::uint64_t now_ms) {
  membership_.Poll();
  if (node_.catalog_source.Refresh(node_.catalog)) {
    usage_.UpdateStreams();
    for (const auto& shard : shards_) shard->MarkDue();
  }
  gate_.Release(node_.options.slice_items, now_ms);
  scheduler_.BeginTurn(now_ms);
  if (scheduler_.is_sweep()) ShareQueueMemory();
  const bool has_lease = membership_.HasLease();
  is_unsettled_ = true;
  for (int round = 0; round < kRoundsMax && is_unsettled_; ++round) {
    if (std::exchange(knows_all_shards_, routes_.KnowsAllShards()) != routes_.KnowsAllShards()) {
      for (const auto& shard : shards_) shard->MarkDue();
    }
    routes_.ReleaseWaiters(now_ms);
    router_.Flush(now_ms);
    is_unsettled_ = scheduler_.has_due();
    for (const std::uint32_t shard : scheduler_.TakeDue()) shards_[shard]->Run(has_lease);
  }
  usage_.Collect(scheduler_, now_ms);
  for (const auto& [to, report] : node_.ledger.Poll(now_ms)) {
    membership_.SendUsageReport(Incarnation(to), report);
  }
  bodies_.pool.EvictExpired(now_ms, bodies_.limits);
  routes_.Flush(now_ms);
  // These mark only their own shard, which is active already.
  for (const std::uint32_t number : scheduler_.active()) {
    ShardReplica& shard = *shards_[number];
    shard.FlushStreams(now_ms);
    if (shard.is_busy()) shard.MarkDue();
  }
}

// Each shard may keep an equal part, and whatever the others leave unused.
void Store::ShareQueueMemory() {
  const auto used = static_cast<std::uint64_t>(view_.Sum(&StoreCounters::queue_memory));
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    const auto own =
        static_cast<std::uint64_t>(view_.OfShard(shard).counters().queue_memory.Value());
    const std::uint64_t left = node_.queue_memory - std::min(node_.queue_memory, used - own);
    shards_[shard]->SetQueueMemory(
        std::max<std::uint64_t>(left, node_.queue_memory / shards_.size()));
  }
}

// ---- Nodes ------------------------------------------------------------------------------------

void Store::AddNode(NodeNumber number, const LiveNodes::Node& node) {
  LiveNodes& nodes = node_.nodes;
  nodes.Add(number, node);
  usage_.UpdateNodes(ticked_ms_);
  if (number == nodes.self()) {
    routes_.Begin(node.stream_incarnation);
    for (const auto& [other, known] : nodes.all()) {
      if (other != number) routes_.Add(other, known.name, known.stream_incarnation, known.is_up);
    }
  } else if (nodes.all().contains(nodes.self())) {
    routes_.Add(number, node.name, node.stream_incarnation, /*up=*/false);
  }
  for (const auto& shard : shards_) shard->OnNodeAdded(number);
}

void Store::SetNodeUp(NodeNumber number) {
  node_.nodes.SetUp(number);
  usage_.UpdateNodes(ticked_ms_);
  routes_.SetUp(number);
  RequestSweep();
}

void Store::RemoveNode(NodeNumber number, const std::function<void()>& on_stepped_down) {
  const Incarnation incarnation = node_.nodes.GetIncarnation(number);
  node_.nodes.Remove(number);
  usage_.UpdateNodes(ticked_ms_);
  for (const auto& shard : shards_) shard->OnNodeRemoved(number, incarnation);
  if (number != node_.nodes.self()) return routes_.Remove(number);
  on_stepped_down();
  for (const auto& shard : shards_) shard->ForgetClients();
  router_.DropRequests();
  gate_.Clear();
  routes_.Begin(0);
}

// ---- Settings ---------------------------------------------------------------------------------

void Store::SetFormat(directory::FormatVersion format, std::uint32_t required_seal) {
  node_.required_seal = required_seal;
  if (std::exchange(node_.format, format) != format) RefreshAccess();
}

void Store::SetAccess(const auth::Gate& gate) {
  node_.gate = &gate;
  if (gate.accounts() != nullptr) node_.ledger.UseAccounts(*gate.accounts());
  RefreshAccess();
}

void Store::RefreshAccess() {
  for (const auto& shard : shards_) shard->leader().RefreshAccess();
  RequestSweep();
}

void Store::SetResourcePressure(std::uint64_t reclaim_bytes, bool is_disk_full) {
  node_.is_disk_full = is_disk_full;
  const std::uint64_t share = reclaim_bytes / shards_.size();
  if (std::exchange(node_.reclaim_bytes, share) != share) RequestSweep();
}

void Store::BeginStop() {
  node_.is_stopping = true;
  RequestSweep();
}

// ---- Lookups ----------------------------------------------------------------------------------

bool Store::ServesAllShards() const {
  return std::ranges::all_of(shards_, &ShardReplica::is_local);
}

std::int64_t Store::CountUnanswered() const {
  std::int64_t count = gate_.held().Value();
  for (const auto& shard : shards_) count += shard->proxy().unanswered().Value();
  return count;
}

ShardEditor Store::EditShardOf(std::string_view client_id) {
  ShardReplica& shard = *shards_[node_.map.ShardOfClient(client_id)];
  shard.MarkDue();
  return shard.leader().Edit();
}

std::optional<SessionImport> Store::ImportFor(net::ConnectionHandle connection) {
  ShardReplica& shard = *shards_[router_.FindHome(connection)];
  shard.MarkDue();
  return shard.leader().Edit().ImportFor(connection);
}

}  // namespace tern::replica
