// What StoreProxy notes of the leader's events, and which of them reach the clients.
#include <algorithm>
#include <utility>

#include "broker/replica/office/store_proxy.h"

namespace tern::replica {

// Each call returns whether the client still waits for the event.
struct StoreProxy::EventFilter {
  bool operator()(const event::Subscribed& /*e*/) const {
    return proxy.Answered(handle, Answer::kSubscribed, 0);
  }
  bool operator()(const event::Unsubscribed& /*e*/) const {
    return proxy.Answered(handle, Answer::kUnsubscribed, 0);
  }
  bool operator()(const event::Published& e) const {
    return proxy.Answered(handle, Answer::kPublished, e.ticket);
  }
  bool operator()(const event::RetainedFloor& e) const {
    return proxy.Answered(handle, Answer::kFloor, e.ticket);
  }
  bool operator()(const event::Picks& e) const {
    return proxy.Answered(handle, Answer::kPicks, e.ticket);
  }
  bool operator()(const event::Qos2Released& e) const {
    return proxy.Answered(handle, Answer::kReleased, e.packet_id);
  }
  bool operator()(const event::RetainedPage& e) const {
    return proxy.Answered(handle, Answer::kPage, e.scan);
  }
  bool operator()(const event::RetainedSet& e) const { return CompleteRetainedWrite(e.ticket); }
  bool operator()(const event::RetainedStored& e) const { return CompleteRetainedWrite(e.ticket); }

  bool operator()(const event::Claimed& e) const {
    if (!proxy.Answered(handle, Answer::kClaimed, 0)) return false;
    Connection& connection = *proxy.Find(handle);
    connection.granted = !e.answer.runner_definition && !e.answer.belongs_to_other_user;
    connection.leader_epoch = proxy.leader_epoch_;
    connection.durable = e.answer.durable;
    return true;
  }

  bool operator()(const event::TakenOver& /*e*/) const {
    if (proxy.Find(handle) == nullptr) return false;
    // A waiting claim is not repeated to the next leader. A granted one is resumed until the
    // connection has ended, or its client ID would be given away while it is connected (G5).
    proxy.Answered(handle, Answer::kClaimed, 0);
    return true;
  }

  bool operator()(const event::Ended& /*e*/) const {
    proxy.ends_.Answered([this](const Operation& request) { proxy.way_->Send(request); });
    if (!proxy.Answered(handle, Answer::kEnded, 0)) return false;
    // It is absent if this node was declared down in between.
    if (const auto ended = proxy.connections_.extract(handle)) {
      for (const Owed& owed : ended.mapped().owed) proxy.waiting_.erase(owed.order);
      proxy.unanswered_.Add(-std::ssize(ended.mapped().owed));
    }
    return true;
  }

  bool operator()(const event::Delivery& e) const {
    Connection* const to = proxy.Find(handle);
    if (to != nullptr && e.delivery.sequence != 0) {
      to->unfinished.push_back({e.delivery.sequence, false});
      to->sent_up_to = e.delivery.sequence;
    }
    return to != nullptr;
  }

  bool operator()(const event::Release& e) const {
    Connection* const to = proxy.Find(handle);
    if (to == nullptr) return false;
    const auto at = std::ranges::lower_bound(to->unfinished, e.sequence, {},
                                             &ResumeRequest::Unfinished::sequence);
    if (at != to->unfinished.end() && at->sequence == e.sequence) return true;
    // The client has completed it meanwhile, with the previous leader.
    if (e.sequence <= to->sent_up_to) return false;
    // The message was delivered on an earlier connection.
    to->unfinished.insert(at, {e.sequence, true});
    to->sent_up_to = e.sequence;
    return true;
  }

  [[nodiscard]] bool CompleteRetainedWrite(std::uint64_t ticket) const {
    if (proxy.unrepeated_.erase({handle.raw(), ticket}) == 0)
      return proxy.Answered(handle, Answer::kRetainedSet, ticket);
    proxy.unanswered_.Add(-1);
    return true;
  }

  StoreProxy& proxy;
  net::ConnectionHandle handle;
};

void StoreProxy::Submit(StoreEvent&& event) {
  if (std::visit(EventFilter{*this, event.connection}, event.body))
    clients_.Submit(std::move(event));
}

}  // namespace tern::replica
