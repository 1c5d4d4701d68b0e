// What ShardProxy notes of the leader's events, and which of them reach the clients.
#include <algorithm>
#include <variant>

#include "broker/store/forward/shard_proxy.h"

#include "broker/store/protocol/visit.h"

namespace tern::replica {

// Each call returns whether the client still waits for the event.
struct ShardProxy::EventFilter {
  [[nodiscard]] bool Complete(Response response, std::uint64_t number = 0) const {
    return proxy.Complete({handle, response, number});
  }

  bool operator()(const event::Subscribed& /*e*/) const { return Complete(Response::kSubscribed); }
  bool operator()(const event::Unsubscribed& /*e*/) const {
    return Complete(Response::kUnsubscribed);
  }
  bool operator()(const event::Published& e) const {
    return Complete(Response::kPublished, e.ticket);
  }
  bool operator()(const event::Appended& e) const {
    return Complete(Response::kAppended, e.ticket);
  }
  bool operator()(const event::StreamReply& e) const {
    return proxy.stream_calls_.Accept(handle, *e.reply);
  }
  bool operator()(const event::RetainedSet& e) const {
    return Complete(Response::kRetained, e.ticket);
  }
  bool operator()(const event::RetainedStored& e) const {
    return Complete(Response::kRetained, e.ticket);
  }
  bool operator()(const event::RetainedFloor& e) const {
    return Complete(Response::kFloor, e.ticket);
  }
  bool operator()(const event::RetainedPage& e) const { return Complete(Response::kPage, e.scan); }
  bool operator()(const event::Picks& e) const { return Complete(Response::kPicks, e.ticket); }
  bool operator()(const event::Qos2Released& e) const {
    if (proxy.CompleteRelease(handle, e)) return true;
    // Every PUBREL gets a PUBCOMP [MQTT-4.3.3-11].
    Connection* const to = proxy.Find(handle);
    if (to == nullptr || to->EditDetails().repeated_releases < e.count) return false;
    to->details->repeated_releases -= e.count;
    return true;
  }

  bool operator()(const event::Claimed& e) const {
    Connection* const connection = proxy.Find(handle);
    if (connection == nullptr || !Complete(Response::kClaimed)) return false;
    connection->is_granted = !e.answer.is_refused();
    connection->is_resumed = true;
    connection->is_durable = e.answer.durable;
    return true;
  }

  bool operator()(const event::TakenOver& /*e*/) const {
    if (proxy.Find(handle) == nullptr) return false;
    // A waiting claim is not repeated to the next leader. A granted one is resumed until the
    // connection has ended, or its client ID would be given away while it is connected (G5).
    proxy.Complete({handle, Response::kClaimed});
    return true;
  }

  bool operator()(const event::Ended& /*e*/) const {
    proxy.ends_.OnEnded([this](const Request& request) { proxy.leader_->Send(request); });
    if (!Complete(Response::kEnded)) return false;
    proxy.connections_.erase(handle);
    proxy.last_connection_ = nullptr;
    proxy.last_pending_ = nullptr;
    if (auto left = proxy.by_connection_.extract(handle)) {
      for (const PendingRef& each : left.mapped().others) proxy.Forget(each.order);
      for (const PendingRef& each : left.mapped().releases) proxy.Forget(each.order);
    }
    return true;
  }

  bool operator()(const event::Delivery& e) const {
    Connection* const to = proxy.Find(handle);
    if (to != nullptr && e.delivery.sequence != 0) {
      Details& details = to->EditDetails();
      details.unfinished.Append().sequence = e.delivery.sequence;
      details.sent_up_to = e.delivery.sequence;
    }
    return to != nullptr;
  }

  bool operator()(const event::Release& e) const {
    Connection* const to = proxy.Find(handle);
    if (to == nullptr) return false;
    Details& details = to->EditDetails();
    const auto at = details.LowerBound(e.sequence);
    if (at != details.unfinished.end() && at->sequence == e.sequence) return true;
    // The client has completed it meanwhile, with the previous leader.
    if (e.sequence <= details.sent_up_to) return false;
    // The message was delivered on an earlier connection.
    details.unfinished.Append() = {e.sequence, true};
    details.sent_up_to = e.sequence;
    return true;
  }

  ShardProxy& proxy;
  net::ConnectionHandle handle;
};

bool ShardProxy::Accept(const Event& event) {
  return Visit(EventFilter{*this, event.connection}, event.body);
}

}  // namespace tern::replica
