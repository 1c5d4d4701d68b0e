#include "broker/store/shard_replica.h"

#include <algorithm>
#include <functional>
#include <variant>

#include "broker/store/request_count.h"
#include "broker/store/split/shard_splitter.h"
#include "broker/store/store.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// The buffers of a burst are given back after this time.
constexpr std::int64_t kTrimIntervalMs = 1000;

// The last field repeats the shard under the name that release 0.7 gave it.
void LogLeadership(std::string_view event, std::uint32_t shard, std::string_view leader,
                   std::uint64_t stream_term) {
  const std::uint64_t term = stream_term & ~kOwnElectionsTermBit;
  if (leader.empty()) {
    log::Info(event, {{"shard", shard}, {"term", term}, {"section", shard}});
  } else {
    log::Info(event, {{"shard", shard}, {"node", leader}, {"term", term}, {"section", shard}});
  }
}

}  // namespace

ShardReplica::ShardReplica(const Environment& environment, std::uint32_t shard)
    : environment_(environment),
      nodes_(environment.node.nodes),
      shard_(shard),
      leader_(environment.node, shard),
      proxy_(nodes_.self(), client_events_, environment.node.counters,
             DivideSlice(environment.node.options.slice_items, environment.node.map.capacity),
             DivideBacklog(environment.node.map.capacity)),
      streams_(shard, environment.node.map.shards, environment.port, *this, environment.bodies),
      server_(streams_, environment.node.counters, DivideBacklog(environment.node.map.capacity)) {}

// ---- Input ------------------------------------------------------------------------------------

void ShardReplica::Take(const std::string& node, const stream::Record& record) {
  MarkDue();
  ReadRecord(node, record);
  // The sender of a body waits for the answers to its chunks.
  if (record.bytes.size() < environment_.bodies.limits.chunk_bytes)
    return environment_.port->AnswerLater(node, record);
  environment_.port->Applied(node, record.stream, record.number);
}

void ShardReplica::ReadRecord(const std::string& node, const stream::Record& record) {
  const bool is_valid =
      record.stream == streams_.events
          ? remote_ == nullptr || remote_->ReadRecord(record, remote_events_)
          : server_.ReadRecord(node, record, [this](Request&& request) { Send(request); });
  if (!is_valid) log::Error("cannot decode a session store message from a peer", {{"node", node}});
}

void ShardReplica::AcceptRemoteEvent(Event&& event) {
  if (proxy_.Accept(event)) client_events_.push_back(std::move(event));
}

void ShardReplica::Send(const Request& request) {
  ++requests_executed;
  if (const auto* const resumed = std::get_if<request::Resumed>(&request))
    resumed_.set(resumed->node.raw());
  leader_.Step(request);
  MarkDue();
}

void ShardReplica::TakePage(const Status& status, const MessagePage& page) {
  leader_.TakePage(status, page);
  MarkDue();
}

// ---- Turns ------------------------------------------------------------------------------------

void ShardReplica::Tick(std::int64_t now_ms) {
  leader_.Tick(now_ms);
  if (now_ms < trimmed_ms_ + kTrimIntervalMs) return;
  trimmed_ms_ = now_ms;
  for (auto* const events : {&output_.events, &client_events_, &delivering_})
    events->shrink_to_fit();
  output_.requests.shrink_to_fit();
  proxy_.ShrinkToFit();
}

void ShardReplica::Run(bool has_lease) {
  may_lead_ = environment_.membership.MayLead(shard_) &&
              (is_elected_ || MayBeginLeading(has_lease)) &&
              environment_.splitter.MayLead(shard_, leader_.view().state().split());
  UpdateRole();
  ConnectProxy();
  const bool leads = leader_.GetStatus().leads;
  if (leads) ServeNodes();
  proxy_.ContinueResume();
  if (is_serving_ && !is_failover_finished_ && HaveAllNodesResumed()) {
    is_failover_finished_ = true;
    leader_.FinishFailover();
  }
  // Without a lease this node may have been declared down, and SUBACKs no longer wait for it to
  // learn their routes. It still leads its shards, so their outboxes must wait (G1).
  leader_.SetConditions({leads && has_lease && KnowsAllRoutes(), queue_memory_});
  DrainOutput();

  environment_.scheduler.MarkDone(shard_);
  leader_.Flush();
  Propose();
  DrainOutput();
  if (output_.read_index != 0 &&
      environment_.host.RequestReadIndex(shard_, raft::ReadId(output_.read_index)) ==
          raft::Refusal::kNone) {
    output_.read_index = 0;
  }
  if (!leads && leader_.GetStatus().leads) MarkDue();
  if (const std::int64_t deadline_ms = leader_.GetNextDeadline(); deadline_ms != INT64_MAX) {
    environment_.scheduler.RequestSweep(
        static_cast<std::uint64_t>(std::max<std::int64_t>(deadline_ms, 0)));
  }
}

void ShardReplica::FlushStreams(std::uint64_t now_ms) {
  // The acknowledgements of chunks make room for the next ones, and mark nothing.
  bool is_sending = server_.Flush(now_ms);
  if (remote_ != nullptr) is_sending = remote_->Flush(now_ms) || is_sending;
  if (is_sending) environment_.scheduler.KeepActive(shard_);
  if (remote_ == nullptr || !remote_->is_broken()) return;
  proxy_.SetLeader(nullptr);
  remote_->Reconnect();
  ConnectProxy();
  MarkDue();
}

// ---- Output -----------------------------------------------------------------------------------

void ShardReplica::Propose() {
  leader_.Propose(
      [this](std::span<const SharedBytes> commands, group::Tag tag, group::Urgency urgency) {
        return environment_.host.Propose(shard_, commands, tag, urgency);
      });
}

void ShardReplica::DispatchEvents() {
  leader_.TakeOutput(output_);
  if (environment_.edit_output != nullptr) environment_.edit_output(output_);
  if (output_.events.empty()) return;
  auto kept = output_.events.begin();
  for (Event& event : output_.events) {
    if (nodes_.GetNode(event.connection) != nodes_.self()) {
      server_.Send(std::move(event));
    } else if (remote_ == nullptr && proxy_.Accept(event)) {
      if (&*kept != &event) *kept = std::move(event);
      ++kept;
    }
  }
  output_.events.erase(kept, output_.events.end());
  MoveItems(output_.events, client_events_);
}

// The barrier follows the changes through the same queue (G3).
void ShardReplica::AdvertiseRoutes() {
  const std::uint64_t barrier = std::exchange(output_.route_barrier, 0);
  if (nodes_.is_standalone()) return ConfirmRoutes(barrier);
  environment_.links.Call(0, [shard = shard_, barrier,
                              changes = std::exchange(output_.route_changes, {})](Store& first) {
    for (const auto& [share, filter, is_repeat, id_level] : changes) {
      if (is_repeat) {
        first.routes().RepeatRoute(shard, {share, filter, id_level});
      } else {
        first.routes().StoreRouteChanged(shard, {share, filter, id_level});
      }
    }
    if (barrier == 0) return;
    first.routes().Await([&first, shard, barrier] {
      first.CallShard(shard, [barrier](ShardReplica& own) { own.ConfirmRoutes(barrier); });
    });
  });
}

void ShardReplica::DrainOutput() {
  DispatchEvents();
  if (!output_.route_changes.empty() || output_.route_barrier != 0) AdvertiseRoutes();
  for (Request& request : output_.requests)
    environment_.router.SubmitFromLeader(shard_, std::move(request));
  output_.requests.clear();
  for (const PageWanted& page : output_.page_reads) environment_.host.ReadPage(shard_, page, *this);
  output_.page_reads.clear();
  if (std::exchange(output_.wants_checkpoint, false)) {
    const bool has_checkpoints = environment_.host.RequestCheckpoint();
    if (std::exchange(environment_.node.chunk_load.has_checkpoints, has_checkpoints) !=
        has_checkpoints)
      MarkDue();
  }
  for (const Hash& hash : hashes_)
    environment_.membership.ReportHash(shard_, hash.index, hash.value, hash.part);
  hashes_.clear();

  delivering_.swap(client_events_);  // The router may cause further ones.
  for (Event& event : delivering_) environment_.router.Deliver(std::move(event));
  delivering_.clear();
}

// ---- Leadership -------------------------------------------------------------------------------

void ShardReplica::SetRaftTerm(std::optional<raft::Term> term) {
  raft_term_ = term;
  MarkDue();
  if (!term) UpdateRole();
}

// A node that was declared down can win the group before it hears of that. It would take its own
// incarnation for alive (G2), and newer ones for dead (G6). A node with a lease is up, and no other
// is marked up before this one knows it.
bool ShardReplica::MayBeginLeading(bool has_lease) const {
  if (has_lease) return true;
  // No other node may lead a shard that follows the directory's leader, and joining can take that
  // one minutes. It has had no clients yet, and has the newest directory.
  const NodeContext& node = environment_.node;
  return life::ShardFollowsDirectory(node.map.shards, node.format) &&
         !nodes_.all().at(nodes_.self()).is_up;
}

void ShardReplica::EndLeadership() {
  may_lead_ = false;
  UpdateRole();
  MarkDue();
}

void ShardReplica::PrepareSplit() {
  EndLeadership();
  DrainOutput();
  LeaveRemoteLeader();
}

void ShardReplica::Split(ShardReplica& child, const ShardProxy::Division& division) {
  proxy_.Split(child.proxy_, division);
  child.MarkDue();
}

void ShardReplica::UpdateRole() {
  const bool should_lead = may_lead_ && raft_term_.has_value();
  if (std::exchange(is_elected_, should_lead) == should_lead) return;
  if (should_lead) return leader_.BecomeLeader(*raft_term_);
  DrainOutput();
  Resign();
  leader_.StepDown();
  output_.read_index = 0;
}

void ShardReplica::Announce() {
  const std::uint64_t term =
      environment_.membership.GetLeaderTerm(raft_term_.value_or(raft::Term()));
  if (term == 0 || term < term_) return;
  if (term > term_) LeaveRemoteLeader();
  term_ = term;
  RouteTable& routes = environment_.routes;
  if (remote_ != nullptr || !routes.BecomeLeader(shard_, term, streams_.incarnation)) return;
  is_announced_ = true;
  if (!nodes_.is_standalone()) LogLeadership("became store leader", shard_, {}, term_);
  environment_.links.Call(
      0, [shard = shard_, term, count = routes.CountStepDowns(shard_)](Store& first) {
        first.routes().BecomeLeader(shard, term, count);
      });
}

void ShardReplica::ServeNodes() {
  if (!is_announced_) Announce();
  // A node that lacks a shard's routes publishes to all shards, and only the first one with members
  // of a shared group may choose one (G2). So this one must know the routes of the others.
  if (is_announced_ && !is_serving_ && remote_ == nullptr && exists() &&
      !environment_.routes.has_catch_all()) {
    is_local_ = is_serving_ = has_unserved_nodes_ = true;
    resumed_.reset();
    proxy_.SetLeader(this);
  }
  if (!is_serving_ || !std::exchange(has_unserved_nodes_, false)) return;
  for (const auto& [number, node] : nodes_.all()) {
    if (number == nodes_.self() || server_.IsOpen(number)) continue;
    if (leader_.IsLosing(number)) {
      has_unserved_nodes_ = true;
    } else {
      server_.Open(number, node.name, term_);
    }
  }
}

void ShardReplica::Resign() {
  if (!std::exchange(is_announced_, false)) return;
  LogLeadership("lost store leadership", shard_, {}, term_);
  is_local_ = is_serving_ = is_failover_finished_ = false;
  // The next leader may be known before the Raft group has heard of it.
  if (remote_ == nullptr) proxy_.SetLeader(nullptr);
  environment_.routes.StepDown(shard_);
  server_.CloseAll();
}

void ShardReplica::Follow(const std::string& node, std::uint64_t term) {
  if (term <= term_) return;
  // All this is from and for the previous leader.
  DispatchEvents();
  LeaveRemoteLeader();
  term_ = term;
  // Other terms are those of the directory, whose leader may not have the shard yet.
  if ((term & kOwnElectionsTermBit) != 0) leader_.NoteRemoteLeader();
  is_local_ = false;
  remote_ = std::make_unique<RemoteLeader>(streams_, node, term);
  ConnectProxy();
  MarkDue();
  LogLeadership("following a new store leader", shard_, node, term);
}

// A shard forgets the request numbers of an incarnation that has ended, and its next leader may not
// have heard of that end. So requests are repeated only under a lease (G2).
void ShardReplica::ConnectProxy() {
  if (remote_ == nullptr || proxy_.has_leader() || !exists()) return;
  if (proxy_.unanswered().Value() == 0 || environment_.membership.HasLease())
    proxy_.SetLeader(remote_.get());
}

void ShardReplica::LeaveRemoteLeader() {
  proxy_.SetLeader(nullptr);
  if (remote_ != nullptr) remote_->Close();
  remote_.reset();
}

// Two shards that do not know each other's members of a shared group would each choose one (G2).
bool ShardReplica::KnowsAllRoutes() const {
  return !environment_.routes.has_catch_all() &&
         std::ranges::all_of(nodes_.all(), [this](const auto& entry) {
           return !entry.second.is_up || entry.first == nodes_.self() ||
                  environment_.peers.Heard(entry.first);
         });
}

bool ShardReplica::HaveAllNodesResumed() const {
  return std::ranges::all_of(nodes_.all(), [this](const auto& entry) {
    return !entry.second.is_up || resumed_.test(entry.first.raw());
  });
}

// ---- Nodes ------------------------------------------------------------------------------------

void ShardReplica::OnNodeAdded(NodeNumber node) {
  if (node == nodes_.self()) streams_.incarnation = nodes_.all().at(node).stream_incarnation;
  resumed_.reset(node.raw());
  has_unserved_nodes_ = true;
  MarkDue();
}

void ShardReplica::OnNodeRemoved(NodeNumber node, Incarnation incarnation) {
  leader_.LoseNode(node, incarnation);
  // The node's next incarnation must get no event of this one's connections.
  DispatchEvents();
  server_.Close(node);
  MarkDue();
  if (node != nodes_.self()) return;
  EndLeadership();
  // The router must see the accepted events before it forgets the connections.
  DrainOutput();
}

void ShardReplica::ForgetClients() {
  LeaveRemoteLeader();
  proxy_.Clear();
  term_ = 0;
}

// ---- Lookups ----------------------------------------------------------------------------------

SharedBytes ShardReplica::FindPayload(std::size_t size) const {
  SharedBytes own = proxy_.FindUnansweredPayload(size);
  return own ? own : environment_.bodies.pool->FindComplete(size);
}

net::ConnectionHandle ShardReplica::ConnectionOf(std::string_view client_id) const {
  if (!is_local() || !is_failover_finished_) return proxy_.ConnectionOf(client_id);
  const net::ConnectionHandle owner = leader_.view().ConnectionOf(client_id);
  return nodes_.GetNode(owner) == nodes_.self() ? owner : net::ConnectionHandle();
}

}  // namespace tern::replica
