// What StoreProxy notes of each request, and which response it then waits for.
#include <algorithm>
#include <utility>

#include "broker/replica/leader/placement.h"
#include "broker/replica/office/store_proxy.h"

namespace tern::replica {

// Each call gets the alternative that `value` holds, and may change it before it is sent.
struct StoreProxy::RequestForwarder {
  void operator()(request::Subscribe& r) const {
    proxy.SendOwed(value, r.connection, Answer::kSubscribed, 0);
  }
  void operator()(request::Unsubscribe& r) const {
    proxy.SendOwed(value, r.connection, Answer::kUnsubscribed, 0);
  }
  void operator()(request::ForwardQos2& r) const {
    proxy.SendOwed(value, r.ticket.connection, Answer::kPublished, r.ticket.number);
  }
  void operator()(request::ReleaseQos2& r) const {
    proxy.SendOwed(value, r.connection, Answer::kReleased, r.packet_id);
  }
  void operator()(request::ScanRetained& r) const {
    proxy.SendOwed(value, r.connection, Answer::kPage, r.scan);
  }
  void operator()(request::ReadRetainedFloor& r) const {
    proxy.SendOwed(value, r.ticket.connection, Answer::kFloor, r.ticket.number);
  }
  void operator()(request::ReadPicks& r) const {
    proxy.SendOwed(value, r.ticket.connection, Answer::kPicks, r.ticket.number);
  }
  // Requests that were held for the new leader follow the resumed connections.
  void operator()(request::Resume& /*r*/) const { proxy.way_->Send(proxy.Encode(value)); }
  void operator()(request::Resumed& /*r*/) const { proxy.Pass(proxy.Encode(value), false); }

  void operator()(request::Claim& r) const {
    session::ClaimRequest& claim = *r.claim;
    Connection& connection = proxy.connections_[claim.connection];
    connection = {};
    connection.client_id = claim.client_id;
    connection.window = claim.window;
    if (claim.protects_sessions) connection.user = HashUserName(claim.user_name);
    connection.has_presence = claim.presence.has_value();
    proxy.SendOwed(value, claim.connection, Answer::kClaimed, 0);
  }

  void operator()(request::End& r) const {
    // The reason matters only for presence.
    const Connection* const from = proxy.Find(r.end.connection);
    if (from == nullptr || !from->has_presence) r.end.reason = session::DisconnectReason::kUnknown;
    proxy.SendOwed(value, r.end.connection, Answer::kEnded, 0);
  }

  void operator()(request::ForwardPublish& r) const {
    if (r.ticket.number != 0) return SendNumbered(r.ticket, r.number, Answer::kPublished);
    if (r.message.qos == mqtt::QoS::k0 && proxy.IsBacklogFull(r.shared_payload)) {
      return proxy.counters_.Drop(session::DropReason::kHandoffFull);
    }
    proxy.Send(value, r.origin.connection);
  }

  void operator()(request::ForwardRetained& r) const {
    if (r.ticket.number != 0) return SendNumbered(r.ticket, r.number, Answer::kRetainedSet);
    proxy.SetRetainedOnce(r.message, r.ticket, r.shared_payload);
  }

  void operator()(request::Finished& r) const {
    Connection* const from = proxy.Find(r.connection);
    if (from == nullptr) return;
    const auto done =
        std::ranges::find(from->unfinished, r.sequence, &ResumeRequest::Unfinished::sequence);
    if (done != from->unfinished.end()) from->unfinished.erase(done);
    if (!proxy.AwaitsResume(*from)) proxy.Send(value, r.connection);
  }

  void operator()(request::Received& r) const {
    Connection* const from = proxy.Find(r.connection);
    if (from == nullptr) return;
    for (auto& each : from->unfinished) each.received |= each.sequence == r.sequence;
    if (!proxy.AwaitsResume(*from)) proxy.Send(value, r.connection);
  }

  void SendNumbered(const session::Ticket& ticket, RequestNumber& number, Answer answer) const {
    const bool needs_number = number.number == 0;
    if (needs_number) number = proxy.NextNumber(ticket);
    proxy.SendOwed(value, ticket.connection, answer, ticket.number, needs_number);
  }

  StoreProxy& proxy;
  const LeaderRequest& value;
};

void StoreProxy::Forward(LeaderRequest&& request) {
  std::visit(RequestForwarder{*this, request}, request);
}

void StoreProxy::Submit(const StoreRequest& request, Sender sender) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    if (sender == Sender::kOtherSet) Remember(publish->origin.connection);
    Forward(request::ForwardPublish{publish->message->view(),
                                    publish->message->shared_payload(),
                                    publish->origin,
                                    {},
                                    publish->ticket});
  } else if (const auto* const finished = std::get_if<request::Finished>(&request)) {
    Forward(*finished);
  } else if (const auto* const received = std::get_if<request::Received>(&request)) {
    Forward(*received);
  } else if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request)) {
    Forward(request::ForwardQos2{qos2->message->view(), qos2->message->shared_payload(),
                                 qos2->origin, qos2->packet_id, qos2->ticket});
  } else if (const auto* const release = std::get_if<request::ReleaseQos2>(&request)) {
    Forward(*release);
  } else {
    const auto& [message, ticket] = std::get<request::SetRetained>(request);
    if (message->view().qos != mqtt::QoS::k0 || sender == Sender::kNoSession) {
      return Forward(request::ForwardRetained{message->view(), message->shared_payload(), ticket});
    }
    // The connection's end must follow a write that is not answered, too: the client's will and
    // its next connection may write the same topic (G4, G7).
    if (sender == Sender::kOtherSet) Remember(ticket.connection);
    SetRetainedOnce(message->view(), ticket, message->shared_payload());
  }
}

RequestNumber StoreProxy::NextNumber(const session::Ticket& ticket) const {
  if (ticket.number == 0) return {};
  const std::uint64_t next = last_order_ + 1;
  return {next, waiting_.empty() ? next : waiting_.begin()->first};
}

bool StoreProxy::IsBacklogFull(const SharedBytes& payload) const {
  return way_ != nullptr && ends_.bytes() + way_->GetBacklog(payload) > backlog_max_;
}

void StoreProxy::SetRetainedOnce(const mqtt::MessageView& message, session::Ticket ticket,
                                 const SharedBytes& shared_payload) {
  // Its publisher does not wait for long, so nothing else bounds it. A deletion has no payload.
  const bool is_full = !message.payload.empty() && IsBacklogFull(shared_payload);
  if (is_full) counters_.Drop(session::DropReason::kHandoffFull);
  if (is_full || way_ == nullptr) {
    if (ticket.number != 0) clients_.OnRetainedSet(ticket, mqtt::Reason::kServerUnavailable);
    return;
  }
  if (ticket.number != 0 && unrepeated_.emplace(ticket.connection.raw(), ticket.number).second) {
    unanswered_.Add(1);
  }
  Send(request::ForwardRetained{message, shared_payload, ticket}, ticket.connection);
}

}  // namespace tern::replica
