#include "tests/store/forward/proxied_store.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/store/forward/request_codec.h"
#include "broker/store/forward/shard_proxy.h"
#include "broker/store/retained/retained_scanner.h"
#include "broker/store/state/batch.h"
#include "broker/store/state/limits.h"
#include "tests/store/forward/event_sinks.h"

namespace tern::replica {

// The state of a shard and its leader.
struct ProxiedStore::Replica {
  Replica(NodeContext& node, std::uint32_t shard, const SessionLimits& limits)
      : state(ShardLimits{limits.queue, limits.subscriptions, 1}), leader(node, shard) {
    leader.SetState(state);
  }

  void Apply(const SharedBytes& command, group::Tag tag) {
    const BatchReader batch(command.bytes());
    ASSERT_TRUE(batch.status().ok());
    for (std::size_t i = 0; i < batch.size(); ++i) {
      ASSERT_TRUE(state.Apply(command, batch[i], applied).ok());
      leader.Apply(tag, applied, /*ends_batch=*/i + 1 == batch.size());
    }
  }

  Shard state;
  ShardLeader leader;
  Applied applied;
};

// A node's proxy for one shard, and the codecs between it and the leader. A request arrives at
// once, an event with ReadAnswers().
class ProxiedStore::Link final : public ShardProxy::Transport {
 public:
  Link(ProxiedStore& owner, NodeNumber node, std::uint32_t shard)
      : owner_(owner), shard_(shard), proxy_(node, accepted_, owner.environment_.counters) {}

  void Send(const Request& request) override {
    OperationWriter out;
    EncodeRequest(out, request);
    const auto step = [this](Request&& decoded) { owner_.leader(shard_).Step(decoded); };
    EXPECT_TRUE(DecodeRequests(out.Take(), step));
    owner_.needs_flush_ = true;
  }
  [[nodiscard]] std::vector<Event> ReadAnswers() {
    EXPECT_TRUE(ReadEvents(answers_.Take(), decoded_));
    return std::exchange(accepted_, {});
  }

  [[nodiscard]] ShardProxy& proxy() { return proxy_; }
  [[nodiscard]] EventWriter& answers() { return answers_; }

 private:
  void Accept(Event&& event) {
    if (proxy_.Accept(event)) accepted_.push_back(std::move(event));
  }

  ProxiedStore& owner_;
  const std::uint32_t shard_;
  std::vector<Event> accepted_;
  ShardProxy proxy_;
  EventWriter answers_;
  EventHandler<Link, &Link::Accept> decoded_{*this};
};

// Chooses the shard of each request of one node, as ShardChooser does. It reads no floors.
class ProxiedStore::Router final : public RequestSink {
 public:
  Router(ProxiedStore& owner, NodeNumber node, std::function<void(Event&&)> deliver)
      : owner_(owner),
        deliver_(std::move(deliver)),
        scanner_(
            node,
            [this](std::uint32_t shard, request::ScanRetained&& scan) {
              links_[shard]->proxy().Submit(std::move(scan));
            },
            scanned_pages_) {
    for (std::uint32_t shard = 0; shard < owner.map_.shards; ++shard) {
      links_.push_back(std::make_unique<Link>(owner, node, shard));
    }
  }

  void Submit(Request&& request) override {
    if (const auto* const scan = std::get_if<request::ScanRetained>(&request)) {
      return scanner_.Scan(owner_.map_, *scan);
    }
    const std::uint32_t shard = std::visit([this](auto& kind) { return Route(kind); }, request);
    links_[shard]->proxy().Submit(std::move(request));
  }

  // Returns the turns that the slowest shard took after the first.
  int Connect() {
    int turns_max = 0;
    for (const auto& link : links_) {
      ShardProxy& proxy = link->proxy();
      proxy.SetLeader(link.get());
      int turns = 0;
      for (; proxy.CanContinueResume(); ++turns) proxy.ContinueResume();
      turns_max = std::max(turns_max, turns);
    }
    return turns_max;
  }
  // The answers that are under way are lost.
  void Disconnect() {
    for (const auto& link : links_) {
      link->proxy().SetLeader(nullptr);
      static_cast<void>(link->answers().Take());
    }
  }
  void Clear() {
    for (const auto& link : links_) link->proxy().Clear();
    scanner_.Clear();
  }

  void WriteAnswer(std::uint32_t shard, Event&& event) {
    links_[shard]->answers().Submit(std::move(event));
  }
  void ReadAnswers() {
    for (const auto& link : links_) {
      for (Event& event : link->ReadAnswers()) Deliver(std::move(event));
    }
  }
  [[nodiscard]] bool has_answers() const {
    return std::ranges::any_of(links_, [](const auto& link) { return !link->answers().empty(); });
  }

 private:
  std::uint32_t Route(request::Claim& r) {
    return homes_[r.claim->connection] =
               owner_.map_.ShardOfClient(r.claim->client_id, owner_.map_.shards);
  }
  std::uint32_t Route(request::End& r) { return homes_[r.end.connection]; }
  std::uint32_t Route(request::ReceiveQos2& r) { return homes_[r.origin.connection]; }
  std::uint32_t Route(request::SetRetained& r) {
    r.may_repeat = r.ticket.number != 0;
    return owner_.map_.ShardOfRetained(r.message->view().topic);
  }
  std::uint32_t Route(request::Publish& r) {
    if (std::ranges::any_of(r.slots, &session::SlotPick::shared)) {
      Recipients recipients{.plain = !std::ranges::all_of(r.slots, &session::SlotPick::shared)};
      for (const session::SlotPick& pick : r.slots) {
        if (pick.shared()) {
          recipients.groups.push_back(owner_.environment_.index.GroupAt(pick.slot, r.stamp));
        }
      }
      r.recipients = std::make_shared<const Recipients>(std::move(recipients));
    }
    return session::SectionOf(r.to);
  }
  template <typename Kind>
  std::uint32_t Route(Kind& r) {
    if constexpr (requires { r.connection; }) {
      return homes_[r.connection];
    } else {
      ADD_FAILURE() << "ProxiedStore cannot route this kind of request";
      return 0;
    }
  }

  void Deliver(Event&& event) {
    const auto* const page = std::get_if<event::RetainedPage>(&event.body);
    const bool is_taken = page != nullptr && scanner_.TakePage(event.connection, page->scan,
                                                               page->messages, page->next);
    if (!is_taken) deliver_(std::move(event));
  }

  ProxiedStore& owner_;
  const std::function<void(Event&&)> deliver_;
  EventHandler<Router, &Router::Deliver> scanned_pages_{*this};
  RetainedScanner scanner_;
  std::vector<std::unique_ptr<Link>> links_;
  ConnectionMap<std::uint32_t> homes_;  // the shard of each connection's client ID
};

ProxiedStore::ProxiedStore(const Environment& environment, std::uint32_t shards)
    : environment_(environment), map_{shards} {
  client_router_ = std::make_unique<Router>(*this, kClientNode,
                                            std::bind_front(&ProxiedStore::DeliverToClient, this));
  Lead();
}

ProxiedStore::~ProxiedStore() = default;

ShardLeader& ProxiedStore::leader(std::uint32_t shard) {
  return replicas_[shard]->leader;
}

const StoreCounters& ProxiedStore::store_counters() const {
  using C = StoreCounters;
  StoreCounters& sums = counter_sums_.emplace();
  for (const auto& replica : replicas_) {
    const StoreCounters& part = replica->leader.view().counters();
    const auto add = [&](auto... member) { ((sums.*member).Add((part.*member).Value()), ...); };
    add(&C::sessions, &C::subscriptions, &C::queued, &C::claims_queued, &C::claims_behind_wills,
        &C::claims_behind_events, &C::retained, &C::presence_retained, &C::retained_bytes,
        &C::retained_deferred, &C::queue_memory, &C::pages, &C::bodies, &C::body_pending_bytes,
        &C::wills_published, &C::presence_events, &C::presence_not_retained, &C::sessions_expired);
  }
  return sums;
}

// ---- Leadership -------------------------------------------------------------------------------

int ProxiedStore::Lead() {
  const config::Mqtt& settings = environment_.settings;
  proposed_.clear();
  leader_tickets_.clear();
  replicas_.clear();
  knows_routes_ = false;
  node_.reset();
  shared_.emplace(map_);
  node_.reset(new NodeContext{*shared_, environment_.index, settings, outbox_,
                              environment_.counters, map_, LeaderOptions(),
                              LiveNodes(kLeaderNode, /*is_standalone=*/false)});
  node_->nodes.Add(kLeaderNode, {"leader", Incarnation(++term_)});
  node_->nodes.Add(kClientNode, {"clients", client_incarnation_});
  leader_router_ = std::make_unique<Router>(*this, kLeaderNode,
                                            std::bind_front(&ProxiedStore::DeliverToLeader, this));
  for (std::uint32_t shard = 0; shard < map_.shards; ++shard) {
    replicas_.push_back(std::make_unique<Replica>(*node_, shard, GetUnloggedLimits(settings)));
  }
  Advance(now_ms_);
  for (const Command& command : committed_) {
    replicas_[command.shard]->Apply(command.bytes, group::Tag(0));
  }
  BecomeLeader();
  while (busy()) Flush();
  EXPECT_TRUE(leads());
  knows_routes_ = true;
  leader_router_->Connect();
  const int turns = client_router_->Connect();
  for (const auto& replica : replicas_) replica->leader.FinishFailover();
  return turns;
}

void ProxiedStore::BecomeLeader() {
  for (const auto& replica : replicas_) replica->leader.BecomeLeader(raft::Term(term_));
}

void ProxiedStore::StepDown() {
  for (const auto& replica : replicas_) replica->leader.StepDown();
}

bool ProxiedStore::leads() const {
  return std::ranges::all_of(replicas_,
                             [](const auto& replica) { return replica->leader.GetStatus().leads; });
}

bool ProxiedStore::busy() const {
  return std::ranges::any_of(
      replicas_, [](const auto& replica) { return replica->leader.GetStatus().is_busy; });
}

int ProxiedStore::FailOver() {
  client_router_->Disconnect();
  return Lead();
}

void ProxiedStore::ForgetClients() {
  client_router_->Clear();
}

void ProxiedStore::LoseClients() {
  client_router_->Clear();
  node_->nodes.Remove(kClientNode);
  for (const auto& replica : replicas_) replica->leader.LoseNode(kClientNode, client_incarnation_);
  const auto is_losing = [](const auto& replica) { return replica->leader.IsLosing(kClientNode); };
  do {
    Flush();
  } while (std::ranges::any_of(replicas_, is_losing));
  client_router_->Disconnect();
  client_incarnation_ = Incarnation(client_incarnation_.raw() + 1);
  node_->nodes.Add(kClientNode, {"clients", client_incarnation_});
  client_router_->Connect();
}

// ---- Turns ------------------------------------------------------------------------------------

void ProxiedStore::Advance(std::int64_t now_ms) {
  now_ms_ = now_ms;
  for (const auto& replica : replicas_) replica->leader.Tick(now_ms);
}

std::optional<std::int64_t> ProxiedStore::NextDeadline() const {
  std::int64_t next = INT64_MAX;
  for (const auto& replica : replicas_) next = std::min(next, replica->leader.GetNextDeadline());
  return next == INT64_MAX ? std::nullopt : std::optional(next);
}

void ProxiedStore::Flush() {
  leader_router_->ReadAnswers();
  needs_flush_ = false;
  for (std::uint32_t shard = 0; shard < map_.shards; ++shard) {
    leader(shard).SetConditions({.knows_routes = knows_routes_});
    leader(shard).Flush();
    leader(shard).Propose([&](std::span<const SharedBytes> commands, group::Tag tag, auto) {
      for (const SharedBytes& command : commands) {
        proposed_.push_back({shard, tag, command});
        ++tag;
      }
      return raft::Refusal::kNone;
    });
    DrainOutput(shard);
  }
}

bool ProxiedStore::ApplyOne() {
  if (proposed_.empty()) return false;
  const Command& command = committed_.emplace_back(std::move(proposed_.front()));
  proposed_.pop_front();
  replicas_[command.shard]->Apply(command.bytes, command.tag);
  DrainOutput(command.shard);
  return true;
}

// Routes and read indexes are confirmed at once.
void ProxiedStore::DrainOutput(std::uint32_t shard) {
  LeaderOutput output;
  leader(shard).TakeOutput(output);
  for (Event& event : output.events) {
    const bool is_for_leader = NodeOf(event.connection) == kLeaderNode;
    (is_for_leader ? leader_router_ : client_router_)->WriteAnswer(shard, std::move(event));
  }
  if (output.route_barrier != 0) leader(shard).ConfirmRoutes(output.route_barrier);
  if (output.read_index != 0) leader(shard).ConfirmRead(raft::ReadId(output.read_index));
  for (Request& request : output.requests) SubmitFromLeader(shard, std::move(request));
  EXPECT_TRUE(output.page_reads.empty()) << "all queued messages are in memory";
  needs_flush_ = needs_flush_ || output.route_barrier != 0 || output.read_index != 0 ||
                 leader_router_->has_answers();
}

void ProxiedStore::SubmitFromClient(Request&& request) {
  const auto* const publish = std::get_if<request::Publish>(&request);
  if (publish != nullptr && publish->ticket.number != 0) {
    ++awaited_shards_[{publish->ticket.connection, publish->ticket.number}];
  }
  const bool is_scan = std::holds_alternative<request::ScanRetained>(request);
  client_router_->Submit(std::move(request));
  while (is_scan && (needs_flush_ || client_router_->has_answers())) {
    Flush();
    client_router_->ReadAnswers();
  }
}

// As on a reactor, a publish is complete when all of its shards have answered.
void ProxiedStore::DeliverToClient(Event&& event) {
  if (const auto* const published = std::get_if<event::Published>(&event.body)) {
    const auto awaited = awaited_shards_.find({event.connection, published->ticket});
    if (awaited != awaited_shards_.end()) {
      if (--awaited->second > 0) return;
      awaited_shards_.erase(awaited);
    }
  }
  DispatchEvent(event, environment_.events);
}

void ProxiedStore::SubmitFromLeader(std::uint32_t shard, Request&& request) {
  const auto set_sender = [this, shard](auto& kind) {
    if constexpr (requires { kind.ticket; }) {
      if (kind.ticket.number == 0) return;
      leader_tickets_.push_back({shard, kind.ticket.number});
      kind.ticket = {StoreOf(kLeaderNode), leader_tickets_.size()};
    } else if constexpr (requires { kind.scan; }) {
      kind.connection = StoreOf(kLeaderNode);
    }
  };
  std::visit(set_sender, request);
  leader_router_->Submit(std::move(request));
}

void ProxiedStore::DeliverToLeader(Event&& event) {
  const auto deliver = [this, &event](auto& body) {
    if constexpr (requires { body.ticket; }) {
      const LeaderTicket asked = leader_tickets_.at(body.ticket - 1);
      body.ticket = asked.number;
      leader(asked.shard).Receive(event);
    } else if constexpr (requires { body.scan; }) {
      leader(QueueDispatcher::ShardOf(body.scan)).Receive(event);
    }
  };
  std::visit(deliver, event.body);
}

void ProxiedStore::Settle() {
  do {
    client_router_->ReadAnswers();
    Flush();
  } while (ApplyOne() || client_router_->has_answers() || needs_flush_ || busy());
}

void ProxiedStore::ApplyOnly(std::size_t entries) {
  Flush();
  for (; entries > 0 && ApplyOne(); --entries) {
    client_router_->ReadAnswers();
    do {
      Flush();
    } while (needs_flush_);
  }
}

void ProxiedStore::ApplyUnheard() {
  do {
    Flush();
  } while (ApplyOne() || needs_flush_ || busy());
}

std::unique_ptr<TestedStore> MakeProxiedStore(const TestedStore::Environment& environment) {
  return std::make_unique<ProxiedStore>(environment, ProxiedStore::kShards);
}

std::unique_ptr<TestedStore> MakeOneShardProxiedStore(const TestedStore::Environment& environment) {
  return std::make_unique<ProxiedStore>(environment, 1);
}

}  // namespace tern::replica
