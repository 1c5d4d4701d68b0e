#include "broker/replica/office/cluster_store.h"

#include <algorithm>
#include <utility>

#include "broker/replica/leader/placement.h"
#include "broker/store/upgrade/directory_upgrade.h"
#include "cluster/directory/placement.h"
#include "cluster/life/duties.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kMessages};

// How often this node looks whether groups are led where they should be.
constexpr std::uint64_t kAlignMs = 50;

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
class ClusterStore::Messages final : public session::HandoffReceiver {
 public:
  Messages(ClusterStore& store, NodeNumber to) : store_(store), to_(to) {}

  void Receive(const session::HandoffBatch& batch) override {
    session::HandoffReader reader(batch);
    session::HandoffRecord record;
    while (reader.Next(record)) {
      store_.neighbours_->Publish(to_, record.message, record.origin, record.slots, batch.stamp, {},
                                  {}, record.shared_payload);
    }
  }

 private:
  ClusterStore& store_;
  const NodeNumber to_;
};

ClusterStore::ClusterStore(const ClusterEnvironment& environment, const Parts& parts)
    : environment_(environment),
      parts_(parts),
      self_(replica::NumberOf(
          environment.record.IdAt(*environment.record.PlaceOf(environment.name)))),
      port_(environment.channel, kLane,
            [this](std::function<void()> task) { parts_.loop.PostCall(std::move(task)); }),
      control_({environment.record,
                environment.name,
                environment.boot,
                {},
                environment.keepers,
                environment.formats,
                environment.desk,
                environment.placement,
                GetDirectoryUpgradeStep},
               {environment.channel, environment.licence, environment.on_lease, parts.loop,
                parts.control_loop}),
      member_(
          control_.controller(),
          [this](std::function<void()> task) { control_.loop().PostCall(std::move(task)); },
          [this](const std::string& node, SharedBytes bytes) {
            transport_->SendLife(node, std::move(bytes));
          },
          *this),
      balancer_(MakeBalancer()),
      router_({self_, parts.index, parts.counters, parts.clients}) {
  bodies_.limits = environment.body_limits;
  bodies_.pool.SetFirstTag(environment.boot.nonce ^ std::hash<std::string>()(environment.name));
  MakeSections();
  wire::GroupTransport::Options options;
  options.post = [this](peer::Batch batch) {
    control_.TakeFrames(batch);
    if (batch.frames().empty()) return;
    parts_.loop.PostCall([this, shared = std::make_shared<peer::Batch>(std::move(batch))] {
      transport_->Receive(*shared,
                          [this](raft::Message message) { host_->Step(std::move(message)); });
    });
  };
  options.on_life = [this](const std::string& /*node*/, const SharedBytes& bytes) {
    member_.ReceiveDiskReport(*life::DecodeDiskReport(bytes), environment_.licence.NowMs());
  };
  options.on_notice = [this](const std::string& node, const SharedBytes& bytes) {
    if (retained_usage_.ReadReport(bytes.bytes())) return;
    log::Error("cannot decode a report of retained messages from a peer", {{"node", node}});
  };
  options.on_down = [this](const std::string& node) {
    parts_.loop.PostCall([this, node] {
      executor_.RunQueued();  // Its last messages must not revive a leader that is gone.
      balancer_.OnLinkDown(node, environment_.licence.NowMs());
      aligned_ms_ = 0;
    });
  };
  options.divert = std::bind_front(&ShardExecutor::QueueRaftMessage, &executor_);
  options.on_snapshot = [this](raft::Message message) { transfers_->Send(std::move(message)); };
  transport_ = std::make_unique<wire::GroupTransport>(environment.channel, std::move(options));
  for (std::uint32_t node = 0; node < kNodesMax; ++node) {
    messages_.push_back(std::make_unique<Messages>(*this, NodeNumber(node)));
  }
  // Until the directory says more. Who came later hears of the shards when it knows the directory.
  const life::Record& record = environment.record;
  const std::uint64_t last = record.OfFounders() ? record.shards : 0;
  for (std::size_t place = 0; place < record.founders.size(); ++place) {
    for (std::uint64_t group = 0; group <= last; ++group) {
      const raft::GroupId id(group);
      SetReplica(id, ReplicaOf(record.IdAt(place), id, record), record.founders[place].name);
    }
  }
}

ClusterStore::~ClusterStore() = default;

void ClusterStore::Attach(StoreLeaders& leaders, ShardHosting& hosting) {
  group::Host& host = *hosting.host();
  scheduler_ = &hosting.scheduler();
  host_ = &host;
  leaders_ = &leaders;
  balancer_.Attach(host);
  member_.Attach(host);
  transfers_ = std::make_unique<snapshot::Transfers>(
      environment_.channel, *transport_, host,
      [this](std::function<void()> task) { parts_.loop.PostCall(std::move(task)); });
  control_.Attach(hosting, *transfers_);
  const auto published = [this](const session::Ticket& ticket) {
    router_.CompleteForwarded(ticket);
  };
  const auto led = [this](std::uint32_t section, const std::string& node, std::uint64_t term) {
    if (!balancer_.follows_directory()) sections_[section]->Follow(node, term);
  };
  neighbours_ = std::make_unique<Neighbours>(Neighbours::Environment{
      self_, port_, parts_.index, parts_.publisher, parts_.frames, parts_.counters, bodies_,
      published, led, sections(), parts_.slice_items});
  gate_.SetRoutes(neighbours_->routes());
  router_.Attach(*neighbours_, sections_, layout());
  executor_.Attach(ListSets(sections_), &host, transport_.get());
  AttachSections();
}

void ClusterStore::TakeSeats() {
  member_.TakeSeats();
  UpdatePeers();
}

void ClusterStore::UpdatePeers() {
  std::vector<peer::Peer> peers = roster_.ListPeers();
  RestrictPeers(member_.directory(), environment_.record, member_.self(), peers);
  environment_.channel.SetPeers(std::move(peers));
}

std::int64_t ClusterStore::unanswered() const {
  std::int64_t sum = gate_.held().Value();
  for (const auto& section : sections_) sum += std::as_const(*section).proxy().unanswered().Value();
  return sum;
}

std::string ClusterStore::LeaderOf(std::string_view client_id) const {
  return GetShardLeader(ShardOf(client_id, environment_.record.shards));
}

std::string ClusterStore::GetShardLeader(std::uint32_t shard) const {
  const Section& section = *sections_[shard % sections()];
  return section.leads() ? environment_.name : section.leader();
}

net::ConnectionHandle ClusterStore::ConnectionOf(std::string_view client_id) const {
  return sections_[layout().SetOfClient(client_id)]->proxy().ConnectionOf(client_id);
}

void ClusterStore::AddNodesTo(session::Outbox& outbox) {
  for (const auto& messages : messages_) outbox.AddNode(parts_.loop, *messages);
}

// ---- Turns ------------------------------------------------------------------------------------

void ClusterStore::Receive() {
  const std::uint64_t now_ms = environment_.licence.NowMs();
  member_.Turn(now_ms);
  transfers_->Turn(now_ms);
  port_.SetDirectoryIndex(member_.view().applied.raw());
  gate_.Release(parts_.slice_items, now_ms);
  balancer_.RankNodes();
  if (now_ms >= aligned_ms_ + kAlignMs) {
    aligned_ms_ = now_ms;
    Align();
    scheduler_->RequestSweep();
  }
  if (gate_.busy()) scheduler_->RequestSweep();
}

void ClusterStore::RunSets() {
  // Whoever has no life in the cluster cannot speak to the others.
  const bool lives = member_.incarnation() != directory::Incarnation(0);
  for (const std::uint32_t number : scheduler_->scheduled()) {
    const bool home = balancer_.DecideToLead(number);
    sections_[number]->store().SetMayLead(lives && home);
  }
  if (balancer_.follows_directory()) SeekOffice();
  if (scheduler_->is_sweep()) leads_.Set(std::ranges::count_if(sections_, &Section::leads));
  const bool has_lease = environment_.licence.NowMs() < environment_.licence.until_ms();
  for (const std::uint32_t number : scheduler_->scheduled()) sections_[number]->Run(has_lease);
}

void ClusterStore::Flush() {
  const std::uint64_t now_ms = environment_.licence.NowMs();
  bodies_.pool.EvictExpired(now_ms, bodies_.limits);
  neighbours_->Flush(now_ms);
  router_.Flush(now_ms);
  for (const std::uint32_t number : scheduler_->scheduled()) {
    Section& section = *sections_[number];
    section.Flush(now_ms);
    if (section.busy()) scheduler_->Mark(number);
  }
  port_.ReleaseDelayedAnswers(now_ms);
  ReportRetainedUsage(now_ms);
}

void ClusterStore::ReportRetainedUsage(std::uint64_t now_ms) {
  const std::vector<std::uint8_t> report = retained_usage_.TakeReport(now_ms);
  if (report.empty()) return;
  const SharedBytes bytes = SharedBytes::Copy(report);
  for (const auto& [number, node] : nodes_) {
    if (number != self_) transport_->SendNotice(node.name, bytes);
  }
}

bool ClusterStore::busy() const {
  return neighbours_->busy() || gate_.busy() ||
         std::ranges::any_of(scheduler_->scheduled(),
                             [this](std::uint32_t set) { return sections_[set]->busy(); });
}

void ClusterStore::Send() {
  port_.Flush(executor_.has_forked());
  transport_->Flush(executor_.has_forked());
}

void ClusterStore::Align() {
  // Whoever has a wrong state decides nothing by it.
  if (member_.leads() && transfers_->compared().mending.Value() != 0) {
    member_.TransferLeadership();
  }
  if (departure_.has_begun()) {
    departure_.Advance(aligned_ms_);
  } else if (duty_ == directory::Node::Duty::kLeaving && member_.MayGo()) {
    environment_.on_left();
  }
  balancer_.Balance(aligned_ms_);
  executor_.AssignShards();
}

// ---- Nodes ------------------------------------------------------------------------------------

void ClusterStore::OnAlive(directory::NodeId id, const std::string& name,
                           directory::Incarnation incarnation) {
  const NodeNumber number = replica::NumberOf(id);
  Node& node = nodes_[number];
  node = {};
  node.id = id;
  node.name = name;
  node.incarnation = incarnation.raw();
  for (const auto& section : sections_) {
    section->store().lives().Begin(number, IncarnationOf(id, incarnation));
    if (number == self_) section->BeginLife(incarnation.raw());
  }
  if (number == self_) {
    neighbours_->Begin(incarnation.raw());
    for (const auto& [other, known] : nodes_) {
      if (other != self_) neighbours_->Add(other, known.name, known.incarnation, known.up);
    }
  } else if (member_.incarnation() != directory::Incarnation(0)) {
    neighbours_->Add(number, name, incarnation.raw(), false);
  }
  for (const auto& section : sections_) section->Begin(number, name);
}

void ClusterStore::OnUp(directory::NodeId id) {
  const NodeNumber number = replica::NumberOf(id);
  nodes_[number].up = true;
  neighbours_->SetUp(number);
  retained_usage_.ScheduleFullReport();
  for (const auto& section : sections_) section->SetUp(number);
}

void ClusterStore::OnEnded(directory::NodeId id, directory::Incarnation incarnation) {
  const NodeNumber number = replica::NumberOf(id);
  const auto ended = nodes_.extract(number);
  log::Info("node down", {{"node", ended.empty() ? "" : ended.mapped().name},
                          {"incarnation", incarnation.raw()}});
  for (const auto& section : sections_) {
    section->store().lives().End(number);
    section->store().LoseNode(number, IncarnationOf(id, incarnation));
    section->End(number);
  }
  if (number != self_) return neighbours_->Remove(number);
  // Whoever is connected here was let go by the others. Where a section is led here, its office
  // begins anew with the next life, and everybody tells it again who is connected.
  for (const auto& section : sections_) section->store().SetMayLead(false);
  environment_.on_end();
  for (const auto& section : sections_) section->EndLife();
  router_.DropRequests();
  gate_.Clear();
  neighbours_->Begin(0);
}

void ClusterStore::OnNodes() {
  const directory::Directory& directory = member_.directory();
  if (!directory.founded()) return;
  aligned_ms_ = 0;  // Who is to lead what may have changed.
  balancer_.UpdatePlacement();
  ApplyFormats();
  const auto& nodes = directory.nodes().all();
  for (const auto& [id, node] : nodes) {
    if (node.Gone()) continue;
    for (std::uint64_t number = 0; number <= environment_.record.shards; ++number) {
      const raft::GroupId group(number);
      const raft::ReplicaId replica = balancer_.FindReplica(id, group);
      if (replica != raft::kNoReplica) SetReplica(group, replica, node.name);
    }
  }
  UpdatePeers();
  const directory::Node* const self = directory.nodes().Find(member_.self());
  if (self == nullptr) return;
  if (std::exchange(duty_, self->duty) == self->duty) return;
  if (environment_.on_duty) environment_.on_duty(self->duty);
}

void ClusterStore::SetReplica(raft::GroupId group, raft::ReplicaId replica,
                              const std::string& node) {
  if (group == directory::kGroup) return control_.SetReplica(replica, node);
  transport_->SetReplica(group, replica, node);
}

void ClusterStore::HearOf(const life::Record& record) {
  const std::vector<life::Founder> added = roster_.AddAnnounced(record);
  for (const life::Founder& node : added) {
    SetReplica(directory::kGroup, raft::ReplicaId(node.id.raw()), node.name);
  }
  if (!added.empty()) UpdatePeers();
}

std::string ClusterStore::Ask(std::string_view name, directory::Node::Duty duty) {
  const directory::Node* const node = member_.directory().nodes().FindName(name);
  const directory::NodeId id = node == nullptr ? directory::NodeId(0) : node->id;
  std::string why_not = life::WhyNot(member_.directory(), id, duty);
  if (why_not.empty()) member_.SendToLeader(life::Order{id, duty});
  return why_not;
}

bool ClusterStore::IsLinked(directory::NodeId node) const {
  const std::shared_ptr<peer::Link> link = environment_.channel.Find(member_.NameOf(node));
  // Both ways, or a node would be brought up and then let go, because others have not heard it yet.
  return link && link->Up(kLane) && neighbours_->Acquainted(replica::NumberOf(node));
}

void ClusterStore::AwaitRoutes(net::ConnectionHandle connection) {
  neighbours_->Await([this, connection] { environment_.routes_known(connection); });
}

}  // namespace tern::replica
