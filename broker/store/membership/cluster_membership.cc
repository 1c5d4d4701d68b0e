#include "broker/store/membership/cluster_membership.h"

#include <algorithm>
#include <utility>

#include "broker/store/protocol/shard_map.h"
#include "broker/store/upgrade/directory_upgrade.h"
#include "cluster/directory/placement.h"
#include "cluster/life/duties.h"
#include "storage/base/fatal.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kMessages};

// How often this node looks whether groups are led where they should be.
constexpr std::uint64_t kBalanceMs = 50;
// And whether a node has failed, unless a link or the directory has changed.
constexpr std::uint64_t kRankMs = 5;

}  // namespace

NodeNumber NumberOf(directory::NodeId node) {
  return NodeNumber(directory::PlaceOf(node));
}

Incarnation IncarnationOf(directory::NodeId node, directory::Incarnation incarnation) {
  return Incarnation(node.raw() << 48U | incarnation.raw());
}

raft::ReplicaId ReplicaOf(directory::NodeId node, raft::GroupId group, const life::Record& record) {
  if (group == directory::kGroup || !record.OfFounders()) return raft::ReplicaId(node.raw());
  const std::size_t nodes = record.founders.size();
  const std::size_t first = (group.raw() - 1) % nodes;
  return raft::ReplicaId((node.raw() - 1 + nodes - first) % nodes + 1);
}

// What any loop of this node has for the clients of another one.
class ClusterMembership::Messages final : public session::HandoffReceiver {
 public:
  Messages(ClusterMembership& membership, NodeNumber to) : membership_(membership), to_(to) {}

  void Receive(const session::HandoffBatch& batch) override {
    session::HandoffReader reader(batch);
    session::HandoffRecord record;
    while (reader.Next(record)) {
      membership_.store_->routes().Publish(
          request::Publish{routing::Destination::Node(to_.raw()),
                           batch.stamp,
                           session::MessageRef(record.message, record.shared_payload),
                           record.origin,
                           {record.slots.begin(), record.slots.end()},
                           {}});
    }
  }

 private:
  ClusterMembership& membership_;
  const NodeNumber to_;
};

std::unique_ptr<ControlLoop> MakeControlLoop(const ClusterEnvironment& environment,
                                             const net::LoopOptions& options,
                                             const life::ShardRange& range,
                                             std::uint32_t stored_shards,
                                             std::function<void(std::uint32_t)> wake_store) {
  return std::make_unique<ControlLoop>(
      life::MemberOptions{environment.record,
                          environment.name,
                          environment.boot,
                          {},
                          environment.replication_factor,
                          environment.formats,
                          environment.desk,
                          environment.placement,
                          GetDirectoryUpgradeStep,
                          environment.disk_alarm,
                          stored_shards},
      ControlLoop::Environment{environment.channel, environment.licence, environment.on_lease,
                               std::move(wake_store), range, options});
}

ClusterMembership::ClusterMembership(const ClusterEnvironment& environment, ControlLoop& control,
                                     net::Loop& loop, const life::ShardRange& range)
    : environment_(environment),
      control_(control),
      loop_(loop),
      range_(range),
      channel_(control.GetChannel(range.loop)),
      self_(NumberOf(environment.record.IdAt(*environment.record.PlaceOf(environment.name)))),
      port_(channel_, kLane,
            [this](std::function<void()> task) { loop_.PostCall(std::move(task)); }),
      member_(
          control_.controller(), range,
          [this](std::function<void()> task) { control_.loop().PostCall(std::move(task)); },
          [this](const std::string& node, SharedBytes bytes) {
            transport_->SendLife(node, std::move(bytes));
          },
          *this),
      balancer_(MakeBalancer()) {
  transport_ = std::make_unique<wire::GroupTransport>(channel_, MakeTransportOptions());
  for (std::uint32_t node = 0; node < kNodesMax && range.is_first(); ++node) {
    messages_.push_back(std::make_unique<Messages>(*this, NodeNumber(node)));
  }
  // Until the directory says more. A node that has joined learns of the shards from the directory.
  const life::Record& record = environment.record;
  const std::uint64_t last = record.OfFounders() ? record.shards : 0;
  for (std::size_t place = 0; place < record.founders.size(); ++place) {
    for (std::uint64_t group = 0; group <= last; ++group) {
      const raft::GroupId id(group);
      SetReplica(id, ReplicaOf(record.IdAt(place), id, record), record.founders[place].name);
    }
  }
}

life::LeaderBalancer ClusterMembership::MakeBalancer() {
  return life::LeaderBalancer({member_, [this](directory::NodeId node) { return IsLinked(node); },
                               [this] { return transfers_->compared().mending.Value() != 0; }});
}

wire::GroupTransport::Options ClusterMembership::MakeTransportOptions() {
  wire::GroupTransport::Options options;
  options.post = [this](peer::Batch batch) {
    loop_.PostCall([this, own = std::move(batch)] {
      if (member_.view().connectivity.IsQuarantined(own.from().node)) return;
      transport_->Receive(own, [this](raft::Message message) { host_->Step(std::move(message)); });
    });
  };
  options.on_life = [this](const std::string& /*node*/, const SharedBytes& bytes) {
    member_.ReceiveDiskReport(*life::DecodeDiskReport(bytes), environment_.licence.NowMs());
  };
  options.on_notice = std::bind_front(&ClusterMembership::ReadNotice, this);
  options.on_down = [this](const std::string& node) {
    loop_.PostCall([this, node] {
      balancer_.OnLinkDown(node, environment_.licence.NowMs());
      balanced_ms_ = 0;
    });
  };
  options.on_snapshot = [this](raft::Message message) { transfers_->Send(std::move(message)); };
  return options;
}

ClusterMembership::~ClusterMembership() = default;

Membership::Setup ClusterMembership::GetSetup() {
  const life::Record& record = environment_.record;
  return {self_, record.sections, &port_, transport_.get()};
}

void ClusterMembership::Attach(Store& store, ShardHosting& hosting) {
  store_ = &store;
  host_ = hosting.host();
  store.bodies().limits = environment_.body_limits;
  store.bodies().pool->SetFirstTag(environment_.boot.nonce ^
                                   std::hash<std::string>()(environment_.name));
  store.bodies().limits.loops = range_.loops;
  store.shared().NoteVersionedWrite();  // Other nodes may have had one.
  balancer_.Attach(*host_);
  member_.Attach(*host_);
  transfers_ = std::make_unique<snapshot::Transfers>(
      channel_, *transport_, *host_,
      [this](std::function<void()> task) { loop_.PostCall(std::move(task)); });
  if (range_.is_first()) control_.Attach(hosting);
}

void ClusterMembership::Open() {
  member_.TakeSeats();
  if (range_.is_first()) UpdatePeers();
}

void ClusterMembership::UpdatePeers() {
  std::vector<peer::Peer> peers = roster_.ListPeers();
  RestrictPeers(member_.directory(), environment_.record, member_.self(), peers);
  environment_.channel.SetPeers(std::move(peers));
}

std::string ClusterMembership::GetShardLeader(std::uint32_t shard) const {
  const ShardReplica& replica = store_->shard(shard);
  return replica.leads() ? environment_.name : replica.GetRemoteLeader();
}

void ClusterMembership::AddNodesTo(session::Outbox& outbox) {
  for (const auto& messages : messages_) outbox.AddNode(loop_, *messages);
}

// ---- Turns ------------------------------------------------------------------------------------

void ClusterMembership::Poll() {
  polled_ms_ = environment_.licence.NowMs();
  member_.Turn(polled_ms_);
  transfers_->Turn(polled_ms_);
  port_.SetDirectoryIndex(member_.view().applied.raw());
  if (polled_ms_ >= std::min(ranked_ms_ + kRankMs, balanced_ms_ + kBalanceMs)) {
    ranked_ms_ = polled_ms_;
    if (balancer_.RankNodes()) balanced_ms_ = 0;
  }
  if (balancer_.follows_directory()) FollowDirectoryLeader();
  if (polled_ms_ < balanced_ms_ + kBalanceMs) return;
  balanced_ms_ = polled_ms_;
  BalanceLeaders();
  store_->RequestSweep();
}

// At format 12, a cluster's only shard is led by the directory's leader, in the directory's term.
void ClusterMembership::FollowDirectoryLeader() {
  ShardReplica& shard = store_->shard(0);
  shard.MarkDue();  // MayLead() may be false for one turn only.
  const std::uint64_t term = member_.term().raw();
  const directory::NodeId leader = member_.leader();
  if (leader.raw() == 0 || term <= followed_term_ || member_.incarnation().raw() == 0) return;
  const std::string name = member_.NameOf(leader);
  if (name.empty()) return;
  followed_term_ = term;
  balancer_.OnDirectoryLeader(leader);
  balanced_ms_ = 0;
  if (leader != member_.self()) shard.Follow(name, term);
}

bool ClusterMembership::MayLead(std::uint32_t shard) {
  // A node that is not registered cannot speak to the others.
  return balancer_.DecideToLead(shard) && member_.incarnation().raw() != 0;
}

std::uint64_t ClusterMembership::GetLeaderTerm(raft::Term term) const {
  if (!balancer_.follows_directory()) return term.raw() | kOwnElectionsTermBit;
  return member_.leads() ? member_.term().raw() : 0;
}

void ClusterMembership::ReportSplit(std::uint32_t child, bool finishes) {
  member_.SendToLeader(
      directory::SplitStep{directory::ShardNumber(static_cast<std::uint16_t>(child)), finishes});
}

raft::Membership ClusterMembership::GetFirstMembers(std::uint32_t child) const {
  return life::GetFirstMembers(member_.directory().placement().shards().at(child));
}

void ClusterMembership::ReportHash(std::uint32_t shard, raft::LogIndex index, std::uint64_t hash,
                                   const std::string& part) {
  transfers_->Compare(raft::GroupId(ShardMap::GroupOf(shard)), index, hash, part);
}

void ClusterMembership::Flush() {
  if (store_->is_sweep())
    leads_.Set(std::ranges::count_if(store_->own_shards(), &ShardReplica::leads));
  port_.ReleaseDelayedAnswers(polled_ms_);
  ReportRetainedUsage(polled_ms_);
  port_.Flush();
  transport_->Flush();
}

void ClusterMembership::ReadNotice(const std::string& node, const SharedBytes& bytes) {
  if (store_->retained_usage().ReadReport(bytes.bytes())) {
    for (std::uint32_t loop = 1; loop < range_.loops; ++loop) {
      store_->links().Call(loop, [bytes](Store& store) {
        static_cast<void>(store.retained_usage().ReadReport(bytes.bytes()));
      });
    }
  } else if (!store_->shared().ledger.ReadReport(bytes.bytes(), loop_.now_ms())) {
    log::Error("cannot decode a usage report from a peer", {{"node", node}});
  }
}

void ClusterMembership::ReportRetainedUsage(std::uint64_t now_ms) {
  const std::vector<std::uint8_t> report = store_->retained_usage().TakeReport(now_ms);
  if (report.empty()) return;
  const SharedBytes bytes = SharedBytes::Copy(report);
  for (const auto& [number, node] : store_->node().nodes.all()) {
    if (number != self_) transport_->SendNotice(node.name, bytes);
  }
}

void ClusterMembership::SendUsageReport(Incarnation to, std::span<const std::uint8_t> report) {
  for (const auto& [number, node] : store_->node().nodes.all()) {
    if (node.incarnation == to) transport_->SendNotice(node.name, SharedBytes::Copy(report));
  }
}

void ClusterMembership::BalanceLeaders() {
  // Whoever has a wrong state decides nothing by it.
  if (member_.leads() && transfers_->compared().mending.Value() != 0) {
    member_.TransferLeadership();
  }
  if (departure_.has_begun()) {
    departure_.Advance(balanced_ms_);
  } else if (duty_ == directory::Node::Duty::kLeaving && member_.MayGo()) {
    environment_.on_left();
  }
  balancer_.Balance(balanced_ms_, departure_.has_begun());
}

// ---- Nodes ------------------------------------------------------------------------------------

void ClusterMembership::OnAlive(directory::NodeId node, const std::string& name,
                                directory::Incarnation incarnation) {
  store_->AddNode(NumberOf(node), {name, IncarnationOf(node, incarnation), incarnation.raw()});
}

void ClusterMembership::OnUp(directory::NodeId node) {
  store_->SetNodeUp(NumberOf(node));
  store_->retained_usage().ScheduleFullReport();
}

void ClusterMembership::OnEnded(directory::NodeId node, directory::Incarnation incarnation) {
  const NodeNumber number = NumberOf(node);
  if (range_.is_first()) {
    log::Info("node down", {{"node", store_->node().nodes.all().at(number).name},
                            {"incarnation", incarnation.raw()}});
  }
  store_->RemoveNode(number);
}

void ClusterMembership::OnGeneration(std::uint64_t generation) {
  followed_term_ = 0;
  store_->BeginGeneration(generation);
  environment_.on_end();
}

void ClusterMembership::OnReportedDown() {
  if (!range_.is_first()) return;
  log::Warn("a peer reports that this node was declared down; disconnecting its clients");
  environment_.on_end();
}

void ClusterMembership::OnNodes() {
  const directory::Directory& directory = member_.directory();
  if (!directory.founded()) return;
  const directory::Placement& placement = directory.placement();
  if (placement.GetTargetShards() > range_.shards) {
    log::Fatal(ExitCode::kConfiguration,
               "the cluster has more shards than this node has room for; set cluster.shards to "
               "their number and start it again",
               {{"shards", placement.GetTargetShards()}});
  }
  store_->SetShards(placement.CountServingShards(), placement.is_splitting());
  balanced_ms_ = 0;  // Who is to lead what may have changed.
  balancer_.UpdatePlacement();
  links_.clear();
  store_->SetFormat(directory.GetFormat(), GetRequiredSeal(directory));
  store_->node().compares_replicas = directory.nodes().Up().size() > 1;
  const auto& nodes = directory.nodes().all();
  for (const auto& [id, node] : nodes) {
    if (node.Gone()) continue;
    for (std::uint64_t number = 0; number <= placement.shards().size(); ++number) {
      const raft::GroupId group(number);
      const raft::ReplicaId replica = balancer_.FindReplica(id, group);
      if (replica != raft::kNoReplica) SetReplica(group, replica, node.name);
    }
  }
  if (!range_.is_first()) return;
  UpdatePeers();
  const directory::Node* const self = directory.nodes().Find(member_.self());
  if (self == nullptr) return;
  if (std::exchange(duty_, self->duty) == self->duty) return;
  if (environment_.on_duty) environment_.on_duty(self->duty);
}

void ClusterMembership::SetReplica(raft::GroupId group, raft::ReplicaId replica,
                                   const std::string& node) {
  if (group == directory::kGroup) {
    if (range_.is_first()) control_.SetReplica(replica, node);
  } else if (range_.LoopOf(group.raw() - 1) == range_.loop) {
    transport_->SetReplica(group, replica, node);
  }
}

void ClusterMembership::HearOf(const life::Record& record) {
  const std::vector<life::Founder> added = roster_.AddAnnounced(record);
  for (const life::Founder& node : added) {
    SetReplica(directory::kGroup, raft::ReplicaId(node.id.raw()), node.name);
  }
  if (!added.empty()) UpdatePeers();
}

std::string ClusterMembership::Ask(std::string_view name, directory::Node::Duty duty) {
  const directory::Node* const node = member_.directory().nodes().FindName(name);
  const directory::NodeId id = node == nullptr ? directory::NodeId(0) : node->id;
  std::string why_not = life::WhyNot(member_.directory(), id, duty);
  if (why_not.empty()) member_.SendToLeader(life::Order{id, duty});
  return why_not;
}

bool ClusterMembership::IsLinked(directory::NodeId node) const {
  std::shared_ptr<peer::Link>& link = links_[node];
  // The channel may have replaced a link that is down.
  if (!link || !link->Up(kLane)) link = environment_.channel.Find(member_.NameOf(node));
  const std::optional<peer::Boot> boot = link ? link->FindPeerBoot(kLane) : std::nullopt;
  if (!boot || member_.view().connectivity.IsQuarantined(link->node())) return false;
  // A node that is down exchanges no routes, and stays down while one of its threads hangs. The
  // other threads must still transfer their shards.
  if (member_.incarnation().raw() == 0) return true;
  // A node that restarts quickly is still listed as up, and cannot serve until it has registered.
  const directory::Node* const listed = member_.directory().nodes().Find(node);
  if (listed == nullptr || listed->boot != directory::BootId{boot->number, boot->nonce})
    return false;
  // In both directions, or a node would be marked up and then down, because its peers lack its
  // routes.
  return store_->shard_environment().peers.IsSynced(NumberOf(node));
}

void ClusterMembership::AwaitRoutes(net::ConnectionHandle connection) {
  store_->routes().Await([this, connection] { environment_.routes_known(connection); });
}

}  // namespace tern::replica
