#include "broker/store/request_router.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "broker/store/protocol/visit.h"
#include "broker/store/retained/floor_selection.h"
#include "broker/store/shard_chooser.h"
#include "broker/store/store.h"
#include "cluster/life/admission.h"

namespace tern::replica {

RequestRouter::RequestRouter(Store& store, NodeContext& node, ShardLinks& links, EventSink& clients)
    : store_(store),
      node_(node),
      links_(links),
      range_(links.range()),
      clients_(clients),
      self_(StoreOf(node.nodes.self())),
      scanner_(node.nodes.self(), std::bind_front(&RequestRouter::SubmitTo, this), scanned_pages_,
               range_.loop, range_.loops),
      floors_(node.counters),
      partition_flags_(range_, std::bind_front(&RequestRouter::CallStream, this, self_)) {}

void RequestRouter::Submit(std::uint32_t shard, Request&& request) {
  if (shard == ShardChooser::kOrphaned) [[unlikely]] {
    if (FindMessage(request) != nullptr) node_.counters.Drop(session::DropReason::kLeaderChanged);
  } else if (Visit([&](auto& kind) { return this->Prepare(shard, kind); }, request)) {
    SubmitTo(shard, std::move(request));
  }
}

void RequestRouter::SubmitFromLeader(std::uint32_t shard, Request&& request) {
  const auto address = [this, shard]<typename Kind>(Kind& kind) {
    if constexpr (requires { kind.ticket; }) {
      if (kind.ticket.number != 0) {
        const session::Ticket own =
            std::exchange(kind.ticket, MakeTicket(leader_tickets_.next_number()));
        leader_tickets_.Add(LeaderTicket{shard, own.number});
      }
    }
    if constexpr (std::is_same_v<Kind, request::ScanRetained>) kind.connection = self_;
    if constexpr (std::is_same_v<Kind, request::Publish>) return GetTarget(kind);
    if constexpr (std::is_same_v<Kind, request::SetRetained>) {
      return node_.map.ShardOfRetained(kind.message->view().topic);
    }
    if constexpr (requires { kind.shard; }) return kind.shard;
    return shard;
  };
  const std::uint32_t target = Visit(address, request);
  Submit(target, std::move(request));
}

void RequestRouter::SubmitTo(std::uint32_t shard, Request&& request) {
  if (range_.Contains(shard)) return splits_.Submit(shard, std::move(request));
  const std::uint32_t loop = range_.LoopOf(shard);
  const bool is_for_self = shard == kToPeers && std::get<request::Publish>(request).to.number() ==
                                                    node_.nodes.self().raw();
  if (loop != range_.loop && !is_for_self) return links_.Submit(loop, shard, std::move(request));
  store_.routes().Publish(std::get<request::Publish>(request));
}

void RequestRouter::CallStream(net::ConnectionHandle sender, streams::Call&& call) {
  const auto shared = std::make_shared<const streams::Call>(std::move(call));
  SubmitTo(shared->shard, request::StreamCall{sender, shared});
}

void RequestRouter::Divide(std::uint32_t child) {
  splits_.Divide(
      child, [this](net::ConnectionHandle connection) { return held_ends_.contains(connection); });
}

void RequestRouter::Flush(std::uint64_t now_ms) {
  partition_flags_.Follow(node_.catalog);
  floors_.Expire(now_ms);
  if (!floors_.has_unsent()) return;
  floors_.Flush(node_.map, now_ms, [this](std::uint32_t shard, std::uint64_t number) {
    SubmitTo(shard, request::ReadRetainedFloor{MakeTicket(number), {}});
  });
}

void RequestRouter::DropRequests() {
  held_ends_.clear();
  fences_.clear();
  leader_tickets_.Clear();
  scanner_.Clear();
  floors_.Clear();
  partition_flags_.Clear();
  splits_.Clear();
}

// ---- Connections ------------------------------------------------------------------------------

// Neither the will nor the client's next connection, on any node, may overtake its messages (G4).
bool RequestRouter::Prepare(std::uint32_t shard, request::End& request) {
  const net::ConnectionHandle connection = request.end.connection;
  splits_.DropWaiting(connection);
  if (shard != request.home) return PrepareFence(shard, connection, request.home);
  scanner_.Cancel(connection);
  floors_.FinishNow(connection);
  if (request.fences == 0) return true;
  held_ends_[connection].request = request;
  MaybeReleaseEnd(connection);
  return false;
}

bool RequestRouter::PrepareFence(std::uint32_t shard, net::ConnectionHandle connection,
                                 std::uint32_t home) {
  if (shard == kToPeers) {
    store_.routes().AwaitMessagesOf(connection, [=, this, generation = store_.generation()] {
      if (generation == store_.generation()) ReportFence(connection, home);
    });
    return false;
  }
  // In the shard that has the session for now, a fence would end it. The End itself follows there.
  if (shard >= node_.shards || shard == node_.map.GetAncestor(home, node_.shards) ||
      store_.shard(shard).HasTakenAll(connection)) {
    ReportFence(connection, home);
    return false;
  }
  ++fences_.try_emplace(connection, OpenFences{home}).first->second.count;
  return true;
}

void RequestRouter::ReportFence(net::ConnectionHandle connection, std::uint32_t home) {
  links_.Call(range_.LoopOf(home), [connection](Store& store) {
    ++store.router().held_ends_[connection].passed;
    store.router().MaybeReleaseEnd(connection);
  });
}

void RequestRouter::MaybeReleaseEnd(net::ConnectionHandle connection) {
  const auto [request, passed] = held_ends_.at(connection);
  if (!request || passed < request->fences) return;
  held_ends_.erase(connection);
  SubmitTo(request->home, *request);
}

// ---- Subscriptions ----------------------------------------------------------------------------

bool RequestRouter::Prepare(std::uint32_t shard, request::Subscribe& request) {
  const net::ConnectionHandle connection = request.connection;
  floors_.FinishNow(connection);  // Keeps the connection's requests in order.
  if (!store_.shared().NeedsRetainedFloor()) return true;
  std::vector<std::string> filters = ListReplayedFilters(request.subscriptions);
  if (filters.empty()) return true;
  floors_.Read(connection, std::move(filters),
               [this, shard, waiting = std::move(request)](session::RetainedFloor floor) mutable {
                 AttachFloor(std::move(floor), waiting.subscriptions);
                 SubmitTo(shard, std::move(waiting));
               });
  return false;
}

bool RequestRouter::Prepare(std::uint32_t /*shard*/, request::Unsubscribe& request) {
  floors_.FinishNow(request.connection);
  return true;
}

bool RequestRouter::Prepare(std::uint32_t /*shard*/, request::ScanRetained& request) {
  if (node_.format < life::kScansWithFloor) request.floor.clear();
  scanner_.Scan(node_.map, std::move(request));
  return false;
}

bool RequestRouter::Prepare(std::uint32_t /*shard*/, request::ReadRetainedFloor& request) {
  if (request.filters.empty()) request.filters.emplace_back("#");
  floors_.Read(request.ticket.connection, std::move(request.filters),
               [this, ticket = request.ticket](const session::RetainedFloor& floor) {
                 clients_.OnRetainedFloor(ticket, floor);
               });
  return false;
}

// ---- Messages ---------------------------------------------------------------------------------

bool RequestRouter::Prepare(std::uint32_t shard, request::Publish& request) const {
  if (shard == kToPeers) return true;
  if (session::IsCatchAll(request.to) ||
      std::ranges::any_of(request.slots, &session::SlotPick::shared))
    NameRecipients(request);
  return true;
}

// Slots mean nothing to another node, and the index reuses them.
void RequestRouter::NameRecipients(request::Publish& publish) const {
  Recipients recipients = publish.recipients != nullptr ? *publish.recipients : Recipients();
  recipients.every_group = session::IsCatchAll(publish.to);
  recipients.plain = !std::ranges::all_of(publish.slots, &session::SlotPick::shared);
  for (const session::SlotPick& pick : publish.slots) {
    if (!pick.shared()) continue;
    std::string name = node_.index.GroupAt(pick.slot, publish.stamp);
    if (!name.empty()) recipients.groups.push_back(std::move(name));
  }
  publish.recipients = std::make_shared<const Recipients>(std::move(recipients));
}

// ---- Events -----------------------------------------------------------------------------------

bool RequestRouter::ForwardEvent(std::uint64_t loop, Event& event) {
  if (loop == range_.loop) return false;
  links_.Deliver(static_cast<std::uint32_t>(loop), std::move(event));
  return true;
}

template <typename Body>
bool RequestRouter::Intercept(Event& event, Body& body) {
  if constexpr (requires { body.ticket; }) {
    if (event.connection != self_) return false;
    // A division takes longer than the rest.
    const std::uint64_t number = range_.loops == 1 ? body.ticket : body.ticket / range_.loops;
    if (ForwardEvent(body.ticket - number * range_.loops, event)) return true;
    if (const LeaderTicket* const asked = leader_tickets_.Find(number)) {
      body.ticket = asked->number;
      store_.shard(asked->shard).Receive(event);
      leader_tickets_.Erase(number);
    }
    return true;
  } else {
    return false;
  }
}

bool RequestRouter::Intercept(Event& event, event::Ended& /*body*/) {
  const auto open = fences_.find(event.connection);
  if (open == fences_.end()) return false;
  const std::uint32_t home = open->second.home;
  if (--open->second.count == 0) fences_.erase(open);
  ReportFence(event.connection, home);
  return true;
}

bool RequestRouter::Intercept(Event& event, event::RetainedFloor& body) {
  if (!ForwardEvent(body.ticket % range_.loops, event)) {
    floors_.TakeResponse(body.ticket / range_.loops, body.floor);
  }
  return true;
}

bool RequestRouter::Intercept(Event& event, event::RetainedPage& body) {
  if (const auto loop = scanner_.FindLoop(event.connection, body.scan)) {
    return ForwardEvent(*loop, event) ||
           scanner_.TakePage(event.connection, body.scan, body.messages, body.next);
  }
  if (event.connection != self_) return false;
  const std::uint32_t shard = QueueDispatcher::ShardOf(body.scan);
  if (!ForwardEvent(range_.LoopOf(shard), event)) store_.shard(shard).Receive(event);
  return true;
}

bool RequestRouter::Intercept(Event& event, event::StreamReply& body) {
  if (event.connection == SinksOf(node_.nodes.self())) {
    if (!ForwardEvent(0, event)) node_.on_sink_reply(body.reply);
    return true;
  }
  if (event.connection != self_) return false;
  partition_flags_.TakeReply(*body.reply);
  return true;
}

void RequestRouter::Deliver(Event&& event) {
  if (splits_.Absorb(event)) return;
  if (!Visit([&](auto& body) { return this->Intercept(event, body); }, event.body))
    clients_.Submit(std::move(event));
}

}  // namespace tern::replica
