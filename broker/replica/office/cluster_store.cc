#include "broker/replica/office/cluster_store.h"

#include <algorithm>
#include <utility>

#include "broker/replica/leader/placement.h"
#include "cluster/directory/placement.h"
#include "cluster/life/duties.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kMessages};

// How often this node looks whether groups are led where they should be.
constexpr std::uint64_t kAlignMs = 50;
// How long a node that ends waits at most for others to lead what it led.
constexpr std::uint64_t kHandOverMs = 1000;

// Numbers of nodes only rise: the directory has that one, or has had it.
bool HasComeTo(const directory::Nodes& nodes, directory::NodeId id) {
  return !nodes.all().empty() && id <= nodes.all().rbegin()->first;
}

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
      member_(
          {environment.record,
           environment.name,
           environment.boot,
           {},
           environment.keepers,
           environment.formats,
           environment.desk,
           environment.placement},
          [this](const std::string& node, SharedBytes bytes) {
            transport_->SendLife(node, std::move(bytes));
          },
          *this),
      balancer_(MakeBalancer()),
      clients_(MakeClients()),
      migration_(MakeMigration()) {
  bodies_.limits = environment.body_limits;
  bodies_.pool.SetFirstTag(environment.boot.nonce ^ std::hash<std::string>()(environment.name));
  MakeSections();
  wire::GroupTransport::Options options;
  options.post = [this](peer::Batch batch) {
    parts_.loop.PostCall([this, shared = std::make_shared<peer::Batch>(std::move(batch))] {
      transport_->Receive(*shared,
                          [this](raft::Message message) { host_->Step(std::move(message)); });
    });
  };
  options.on_life = [this](const std::string& node, const SharedBytes& bytes) {
    member_.Receive(node, bytes, environment_.licence.NowMs());
  };
  options.on_notice = [this](const std::string& node, const SharedBytes& bytes) {
    if (retained_usage_.ReadReport(bytes.bytes())) return;
    log::Error("cannot decode a report of retained messages from a peer", {{"node", node}});
  };
  options.on_down = [this](const std::string& node) {
    parts_.loop.PostCall([this, node] {
      balancer_.OnLinkDown(node, environment_.licence.NowMs());
      aligned_ms_ = 0;
    });
  };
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
      transport_->SetReplica(id, ReplicaOf(record.IdAt(place), id, record),
                             record.founders[place].name);
    }
  }
}

ClusterStore::~ClusterStore() = default;

void ClusterStore::Attach(StoreLeaders& leaders, group::Host& host, SetScheduler& scheduler) {
  scheduler_ = &scheduler;
  host_ = &host;
  leaders_ = &leaders;
  balancer_.Attach(host);
  migration_.Attach(leaders);
  member_.Attach(host);
  transfers_ = std::make_unique<snapshot::Transfers>(
      environment_.channel, *transport_, host,
      [this](std::function<void()> task) { parts_.loop.PostCall(std::move(task)); });
  const auto published = [this](const session::Ticket& ticket) {
    if (ticket.connection) return parts_.clients.OnPublished(ticket, true);
    // The store may be in the middle of publishing it.
    reached_.push_back(ticket);
  };
  const auto led = [this](std::uint32_t section, const std::string& node, std::uint64_t term) {
    if (!balancer_.FollowsDirectory(section)) sections_[section]->Follow(node, term);
  };
  neighbours_ = std::make_unique<Neighbours>(Neighbours::Environment{
      self_, port_, parts_.index, parts_.publisher, parts_.frames, parts_.counters, bodies_,
      published, led, sections(), parts_.slice_items});
  AttachSections(0);
}

std::int64_t ClusterStore::unanswered() const {
  std::int64_t sum = migration_.gate().held().Value();
  for (const auto& section : all_sections_) sum += section->proxy().unanswered().Value();
  return sum;
}

void ClusterStore::AddNodesTo(session::Outbox& outbox) {
  for (const auto& messages : messages_) outbox.AddNode(parts_.loop, *messages);
}

// ---- Turns ------------------------------------------------------------------------------------

void ClusterStore::Receive() {
  const std::uint64_t now_ms = environment_.licence.NowMs();
  member_.Turn(now_ms);
  transfers_->Turn(now_ms);
  port_.SetDirectoryIndex(host_->Find(directory::kGroup)->core().GetStatus().applied.raw());
  migration_.Turn(now_ms);
  balancer_.RankNodes();
  if (now_ms >= aligned_ms_ + kAlignMs) {
    aligned_ms_ = now_ms;
    Align();
    scheduler_->RequestSweep();
  }
  if (!migration_.is_complete() || migration_.busy()) scheduler_->RequestSweep();
}

void ClusterStore::RunSets() {
  // Whoever has no life in the cluster cannot speak to the others.
  const bool lives = member_.incarnation() != directory::Incarnation(0);
  for (const std::uint32_t number : scheduler_->scheduled()) {
    const bool home = balancer_.FollowsDirectory(number)
                          ? member_.leads()
                          : balancer_.GetPreferredLeader(number) == member_.self();
    sections_[number]->store().SetMayLead(lives && home && migration_.AreLeadersCurrent());
  }
  if (balancer_.FollowsDirectory(0)) SeekOffice();
  if (scheduler_->is_sweep()) leads_.Set(std::ranges::count_if(sections_, &Section::leads));
  const bool has_lease = environment_.licence.NowMs() < environment_.licence.until_ms();
  for (const std::uint32_t number : scheduler_->scheduled()) sections_[number]->Run(has_lease);
}

void ClusterStore::Flush() {
  const std::uint64_t now_ms = environment_.licence.NowMs();
  bodies_.pool.EvictExpired(now_ms, bodies_.limits);
  neighbours_->Flush(now_ms);
  FlushFloorReads(now_ms);
  for (const session::Ticket& ticket : std::exchange(reached_, {})) {
    sections_[SectionOf(ticket)]->store().Reached(ticket);
  }
  for (const std::uint32_t number : scheduler_->scheduled()) {
    Section& section = *sections_[number];
    section.Flush(now_ms);
    if (section.busy()) scheduler_->Mark(number);
  }
  port_.ReleaseDelayedAnswers(now_ms);
  ReportRetainedUsage(now_ms);
}

bool ClusterStore::busy() const {
  return neighbours_->busy() || migration_.busy() ||
         std::ranges::any_of(scheduler_->scheduled(),
                             [this](std::uint32_t set) { return sections_[set]->busy(); });
}

void ClusterStore::Send() {
  port_.Flush();
  transport_->Flush();
}

void ClusterStore::Align() {
  ApplyFormats();
  // Whoever has a wrong state decides nothing by it.
  if (member_.leads() && transfers_->compared().mending.Value() != 0) {
    static_cast<void>(member_.HandOver());
  }
  if (leaving_) {
    GoOnLeaving();
  } else if (duty_ == directory::Node::Duty::kLeaving && member_.MayGo()) {
    environment_.on_left();
  }
  balancer_.Balance(aligned_ms_);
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
  for (const auto& [connection, left] : std::exchange(ending_, {})) *left = 0;
  asked_.clear();
  client_sections_.clear();
  migration_.DropRequests();
  scanner_.Clear();
  floors_.Clear();
  neighbours_->Begin(0);
}

void ClusterStore::OnNodes() {
  const directory::Directory& directory = member_.directory();
  if (!directory.founded()) return;
  aligned_ms_ = 0;  // Who is to lead what may have changed.
  balancer_.UpdatePlacement();
  migration_.UpdateLayout();
  const auto& nodes = directory.nodes().all();
  for (const auto& [id, node] : nodes) {
    if (node.Gone()) continue;
    for (std::uint64_t number = 0; number <= environment_.record.shards; ++number) {
      const raft::GroupId group(number);
      const raft::ReplicaId replica = balancer_.FindReplica(id, group);
      if (replica != raft::kNoReplica) transport_->SetReplica(group, replica, node.name);
    }
  }
  SetPeers();
  const directory::Node* const self = directory.nodes().Find(member_.self());
  if (self == nullptr) return;
  if (std::exchange(duty_, self->duty) == self->duty) return;
  if (environment_.on_duty) environment_.on_duty(self->duty);
}

void ClusterStore::HearOf(const life::Record& record) {
  const directory::Nodes& nodes = member_.directory().nodes();
  bool news = false;
  for (const life::Founder& node : record.founders) {
    if (node.id == member_.self() || HasComeTo(nodes, node.id)) continue;
    news |= heard_of_.emplace(node.id, node).second;
    transport_->SetReplica(directory::kGroup, raft::ReplicaId(node.id.raw()), node.name);
  }
  if (news) SetPeers();
}

void ClusterStore::SetPeers() {
  const directory::Nodes& nodes = member_.directory().nodes();
  std::map<std::string, peer::Peer> by_name;
  if (nodes.Find(member_.self()) == nullptr) {
    // A log may not have come to this node's admission yet. The peers that it was told then are
    // newer, and whoever sends it the rest may be among those alone.
    for (const life::Founder& node : environment_.record.founders) {
      by_name[node.name] = {node.name, node.address, {}};
    }
  } else {
    for (const auto& [id, node] : nodes.all()) {
      if (node.Gone()) continue;
      // The disk that had the name before may come back.
      const bool second = std::ranges::any_of(nodes.all(), [&node = node](const auto& other) {
        return other.second.Gone() && other.second.name == node.name;
      });
      by_name[node.name] = {node.name, node.address, peer::Incarnation(second ? id.raw() : 0)};
    }
  }
  std::erase_if(heard_of_, [&nodes](const auto& node) { return HasComeTo(nodes, node.first); });
  for (const auto& [id, node] : heard_of_) {
    const bool replaces = nodes.FindName(node.name) != nullptr;
    by_name[node.name] = {node.name, node.address, peer::Incarnation(replaces ? id.raw() : 0)};
  }
  by_name.erase(environment_.name);
  std::vector<peer::Peer> peers;
  for (auto& [name, peer] : by_name) peers.push_back(std::move(peer));
  environment_.channel.SetPeers(std::move(peers));
}

std::string ClusterStore::Ask(std::string_view name, directory::Node::Duty duty) {
  const directory::Node* const node = member_.directory().nodes().FindName(name);
  const directory::NodeId id = node == nullptr ? directory::NodeId(0) : node->id;
  std::string why_not = life::WhyNot(member_.directory(), id, duty, environment_.record.sections);
  if (why_not.empty()) member_.Ask(id, duty);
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

// ---- The end ----------------------------------------------------------------------------------

void ClusterStore::Leave() {
  leaving_ = true;
}

void ClusterStore::GoOnLeaving() {
  if (member_.over() && over_ms_ == 0) over_ms_ = aligned_ms_;
  if (!member_.leads()) return member_.Farewell();
  if (led_in_ == raft::Term(0)) led_in_ = member_.term();
  // It was handed back by one that ends, too, and would be for ever.
  if (led_in_ != member_.term()) member_.Farewell();
  last_ = !member_.HandOver();
}

// When its life is over, it hands over what it still leads (Align), so that nobody has to
// elect anybody.
bool ClusterStore::Gone() const {
  if (!leaving_ || last_) return leaving_;
  return over_ms_ != 0 &&
         (!balancer_.HasLeadershipToTransfer() || aligned_ms_ >= over_ms_ + kHandOverMs);
}

}  // namespace tern::replica
