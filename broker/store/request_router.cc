#include "broker/store/request_router.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <variant>

#include "broker/store/protocol/visit.h"
#include "broker/store/retained/floor_selection.h"
#include "broker/store/shard_replica.h"

namespace tern::replica {
namespace {

// Null unless the request is a publish or a retained write.
net::ConnectionHandle GetPublisher(const Request& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    return publish->origin.connection;
  if (const auto* const append = std::get_if<request::Append>(&request))
    return append->ticket.connection;
  const auto* const write = std::get_if<request::SetRetained>(&request);
  return write == nullptr ? net::ConnectionHandle() : write->ticket.connection;
}

bool IsForEverybody(const session::SlotPick& pick) {
  return pick.member == session::SlotPick::kEverybody;
}

}  // namespace

RequestRouter::RequestRouter(NodeContext& node, const ShardReplicas& shards, RouteExchange& routes,
                             EventSink& clients)
    : node_(node),
      shards_(shards),
      routes_(routes),
      clients_(clients),
      store_(StoreOf(node.nodes.self())),
      scanner_(
          node.nodes.self(),
          [this](std::uint32_t shard, request::ScanRetained&& scan) {
            SubmitTo(shard, std::move(scan));
          },
          scanned_pages_),
      floors_(node.counters) {}

void RequestRouter::Submit(Request&& request) {
  // Its client may have reconnected elsewhere, and this must not follow its newer messages (G4).
  if (!orphans_.empty() && orphans_.contains(GetPublisher(request))) [[unlikely]] {
    return node_.counters.Drop(session::DropReason::kLeaderChanged);
  }
  Forward(std::move(request));
}

void RequestRouter::Forward(Request&& request) {
  const Target shard = Visit([this](auto& kind) { return this->Route(kind); }, request);
  if (shard != kNoShard) SubmitTo(shard, std::move(request));
}

void RequestRouter::SubmitFromLeader(std::uint32_t shard, Request&& request) {
  const auto replace_sender = [this, shard](auto& kind) {
    if constexpr (requires { kind.ticket; }) {
      if (kind.ticket.number != 0) {
        leader_tickets_[++last_ticket_] = {shard, kind.ticket.number};
        kind.ticket = {store_, last_ticket_};
      }
    } else if constexpr (requires { kind.scan; }) {
      kind.connection = store_;
    }
  };
  Visit(replace_sender, request);
  Forward(std::move(request));
}

void RequestRouter::SubmitTo(std::uint32_t shard, Request&& request) {
  shards_[shard]->Submit(std::move(request));
}

void RequestRouter::Flush(std::uint64_t now_ms) {
  partition_flags_.Follow(node_.catalog);
  floors_.Expire(now_ms);
  if (!floors_.has_unsent()) return;
  floors_.Flush(node_.map, now_ms, [this](std::uint32_t shard, std::uint64_t number) {
    SubmitTo(shard, request::ReadRetainedFloor{{store_, number}, {}});
  });
}

void RequestRouter::DropRequests() {
  for (const auto& [connection, left] : std::exchange(ending_, {})) *left = 0;
  leader_tickets_.clear();
  orphans_ = std::exchange(connections_, {});
  high_used_.clear();
  scanner_.Clear();
  floors_.Clear();
  partition_flags_.Clear();
}

// ---- Connections ------------------------------------------------------------------------------

RequestRouter::Target RequestRouter::Route(request::Claim& request) {
  const net::ConnectionHandle connection = request.claim->connection;
  if (!routes_.AwaitsPlaceOf(connection)) return AddConnection(*request.claim);
  routes_.AwaitMessagesOf(connection,
                          [this, request] { SubmitTo(AddConnection(*request.claim), request); });
  return kNoShard;
}

std::uint32_t RequestRouter::AddConnection(const session::ClaimRequest& claim) {
  const std::uint32_t shard = node_.map.ShardOfClient(claim.client_id);
  connections_[claim.connection] = {static_cast<std::uint16_t>(shard), 0};
  return shard;
}

std::uint32_t RequestRouter::FindHome(net::ConnectionHandle connection) const {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? 0 : static_cast<std::uint32_t>(found->second.home);
}

bool RequestRouter::NoteWrite(net::ConnectionHandle connection, std::uint32_t shard) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return false;
  if (shard >= Client::kUsedBits) {
    high_used_[connection].insert(shard);
  } else {
    found->second.used |=
        (std::uint64_t{1} << shard) & ((std::uint64_t{1} << Client::kUsedBits) - 1);
  }
  return true;
}

// The client's next connection, on any node, must not overtake this one's messages (G4).
RequestRouter::Target RequestRouter::Route(request::End& request) {
  const net::ConnectionHandle connection = request.end.connection;
  scanner_.Cancel(connection);
  floors_.FinishNow(connection);
  routes_.AwaitMessagesOf(
      connection, [this, request] { SubmitTo(FindHome(request.end.connection), request); },
      EndInOtherShards(connection));
  return kNoShard;
}

std::shared_ptr<std::size_t> RequestRouter::EndInOtherShards(net::ConnectionHandle connection) {
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return nullptr;
  const Client client = found->second;
  std::size_t count = 0;
  const auto end_in = [&](std::uint32_t shard) {
    if (shard == client.home || shards_[shard]->HasTakenAll(connection)) return;
    SubmitTo(shard, request::End{{connection, false, {}, 0}});
    ++count;
  };
  for (std::uint64_t used = client.used; used != 0; used &= used - 1) {
    end_in(static_cast<std::uint32_t>(std::countr_zero(used)));
  }
  if (const auto high = high_used_.extract(connection))
    std::ranges::for_each(high.mapped(), end_in);
  if (count == 0) return nullptr;
  return ending_[connection] = std::make_shared<std::size_t>(count);
}

// ---- Subscriptions ----------------------------------------------------------------------------

RequestRouter::Target RequestRouter::Route(request::Subscribe& request) {
  const net::ConnectionHandle connection = request.connection;
  floors_.FinishNow(connection);  // Keeps the connection's requests in order.
  if (!NeedsRetainedFloor()) return FindHome(connection);
  std::vector<std::string> filters = ListReplayedFilters(request.subscriptions);
  if (filters.empty()) return FindHome(connection);
  floors_.Read(
      connection, std::move(filters),
      [this, connection, waiting = std::move(request)](session::RetainedFloor floor) mutable {
        AttachFloor(std::move(floor), waiting.subscriptions);
        SubmitTo(FindHome(connection), std::move(waiting));
      });
  return kNoShard;
}

RequestRouter::Target RequestRouter::Route(request::Unsubscribe& request) {
  floors_.FinishNow(request.connection);
  return FindHome(request.connection);
}

RequestRouter::Target RequestRouter::Route(request::ScanRetained& request) {
  scanner_.Scan(node_.map, request.connection, request.scan, request.filter, request.cursor,
                request.count);
  return kNoShard;
}

RequestRouter::Target RequestRouter::Route(request::ReadRetainedFloor& request) {
  if (request.filters.empty()) request.filters.emplace_back("#");
  floors_.Read(request.ticket.connection, std::move(request.filters),
               [this, ticket = request.ticket](const session::RetainedFloor& floor) {
                 clients_.OnRetainedFloor(ticket, floor);
               });
  return kNoShard;
}

// ---- Messages ---------------------------------------------------------------------------------

RequestRouter::Target RequestRouter::Route(request::Publish& request) {
  if (request.to.kind() == routing::Destination::Kind::kNode) {
    routes_.Publish(request);
    return kNoShard;
  }
  if (session::IsCatchAll(request.to) || !std::ranges::all_of(request.slots, IsForEverybody))
    NameRecipients(request);
  const std::uint32_t shard = session::SectionOf(request.to);
  if (request.ticket.connection != store_) NoteWrite(request.origin.connection, shard);
  return shard;
}

// Slots mean nothing to another node, and the index reuses them.
void RequestRouter::NameRecipients(request::Publish& publish) const {
  Recipients recipients = publish.recipients != nullptr ? *publish.recipients : Recipients();
  recipients.every_group = session::IsCatchAll(publish.to);
  recipients.plain = std::ranges::any_of(publish.slots, IsForEverybody);
  for (const session::SlotPick& pick : publish.slots) {
    if (IsForEverybody(pick)) continue;
    std::string name = node_.index.GroupAt(pick.slot, publish.stamp);
    if (!name.empty())
      (pick.shared() ? recipients.groups : recipients.skipped).push_back(std::move(name));
  }
  publish.recipients = std::make_shared<const Recipients>(std::move(recipients));
}

RequestRouter::Target RequestRouter::Route(request::SetRetained& request) {
  const mqtt::MessageView& message = request.message->view();
  const std::uint32_t shard = node_.map.ShardOfRetained(message.topic);
  // The client's will and its next connection may write the same topic (G4, G7).
  const bool is_from_client = NoteWrite(request.ticket.connection, shard);
  request.may_repeat =
      request.ticket.number != 0 && (message.qos != mqtt::QoS::k0 || !is_from_client);
  return shard;
}

RequestRouter::Target RequestRouter::Route(request::Append& request) {
  NoteWrite(request.ticket.connection, request.shard);
  return request.shard;
}

RequestRouter::Target RequestRouter::Route(request::StreamCall& request) const {
  const bool is_of_session =
      std::holds_alternative<streams::call::SavePositions>(request.call->body);
  return is_of_session ? FindHome(request.connection) : request.call->shard;
}

// ---- Events -----------------------------------------------------------------------------------

template <typename Body>
bool RequestRouter::Intercept(Event& event, Body& body) {
  if constexpr (requires { body.ticket; }) {
    if (event.connection != store_) return false;
    if (const auto asked = leader_tickets_.extract(body.ticket)) {
      body.ticket = asked.mapped().number;
      shards_[asked.mapped().shard]->Receive(event);
    }
    return true;
  } else {
    return false;
  }
}

bool RequestRouter::Intercept(Event& event, event::Ended& /*body*/) {
  if (const auto ending = ending_.find(event.connection); ending != ending_.end()) {
    if (--*ending->second == 0) ending_.erase(ending);
    return true;
  }
  connections_.erase(event.connection);
  orphans_.erase(event.connection);
  return false;
}

bool RequestRouter::Intercept(Event& /*event*/, event::RetainedFloor& body) {
  floors_.TakeResponse(body.ticket, body.floor);
  return true;
}

bool RequestRouter::Intercept(Event& event, event::RetainedPage& body) {
  if (scanner_.TakePage(event.connection, body.scan, body.messages, body.next)) return true;
  if (event.connection != store_) return false;
  body.UnshareMessages();  // The two shards may run on different workers.
  shards_[QueueDispatcher::ShardOf(body.scan)]->Receive(event);
  return true;
}

bool RequestRouter::Intercept(Event& event, event::StreamReply& body) {
  if (event.connection == SinksOf(node_.nodes.self())) {
    node_.on_sink_reply(body.reply);
    return true;
  }
  if (event.connection != store_) return false;
  partition_flags_.TakeReply(*body.reply);
  return true;
}

void RequestRouter::Deliver(Event&& event) {
  if (!Visit([&](auto& body) { return this->Intercept(event, body); }, event.body))
    clients_.Submit(std::move(event));
}

}  // namespace tern::replica
