#include "tests/sim/cluster/bridge_rig.h"

#include <algorithm>
#include <chrono>

#include "broker/bridge/session_plan.h"
#include "tests/sim/mqtt/sockets.h"

namespace tern::sim::cluster {
namespace {

bool IsResyncMarker(const std::string& filter) {
  return filter == bridge::MakeResyncMarker("$bridge/edge");
}

}  // namespace

BridgeRig::BridgeRig(mqtt::Stage& stage, config::BridgeVersion version, Fault fault)
    : remote(stage, fault == Fault::kBridgeResumeIgnored) {
  definition.name = definition.client_id = "edge";
  definition.addresses.emplace_back().url = "mqtt://remote";
  definition.version = version;
  definition.state.topic = RemoteBroker::kStateTopic;
  definition.keepalive = std::chrono::seconds(4);
  definition.reconnect = {std::chrono::milliseconds(100), std::chrono::milliseconds(400)};
  definition.topics = {{kOutboundFilter, config::BridgeDirection::kOut, 2},
                       {kInboundFilter, config::BridgeDirection::kIn, 2}};
  if (fault == Fault::kBridgeCleanStart) definition.session_expiry = {};
}

void SimulatedDialer::Dial(const config::Bridge& /*bridge*/, std::size_t /*address*/, Done done) {
  if (stopped_) return;
  const auto [own, other] = mqtt::sockets::MakePair();
  remote_.Accept(other, node_);
  net::DialResult result;
  result.pipe = mqtt::sockets::MakePipe(own);
  done(std::move(result));
}

void BridgeStoreLink::Claim(session::ClaimRequest request) {
  if (request.bridge) {
    bridge_ = request.connection;
    Count(request.window == 0 ? BridgeRequest::kPark : BridgeRequest::kActivate);
    if (fault_ == Fault::kBridgePlainClaim) request.bridge.reset();
  }
  StoreLink::Claim(std::move(request));
}

void BridgeStoreLink::Subscribe(net::ConnectionHandle connection,
                                std::vector<session::Subscription> subscriptions) {
  for (session::Subscription& subscription : subscriptions) {
    if (connection == bridge_ && fault_ == Fault::kBridgeNoReplay) {
      subscription.options.retain_handling = session::RetainHandling::kDoNotSend;
    }
    if (!IsResyncMarker(subscription.text)) continue;
    Count(BridgeRequest::kMark);
    if (fault_ == Fault::kBridgeNoMarker) subscription.filter = subscription.text += "-lost";
  }
  StoreLink::Subscribe(connection, std::move(subscriptions));
}

void BridgeStoreLink::Unsubscribe(net::ConnectionHandle connection,
                                  std::vector<std::string> filters) {
  if (std::ranges::any_of(filters, IsResyncMarker)) Count(BridgeRequest::kUnmark);
  StoreLink::Unsubscribe(connection, std::move(filters));
}

void BridgeStoreLink::Publish(routing::Destination shard, const tern::mqtt::MessageView& message,
                              const SharedBytes& shared_payload, const session::Origin& origin,
                              std::span<const session::SlotPick> slots,
                              std::span<const std::string> skipped, routing::Stamp stamp,
                              session::Ticket ticket) {
  StoreLink::Publish(shard, message, shared_payload, origin, slots, skipped, stamp, ticket);
  if (fault_ != Fault::kBridgeAcksEarly || ticket.connection != bridge_) return;
  reactor_.PostCall([this, ticket] { sessions_->events().OnPublished(ticket, true); });
}

// A remote session without a subscription has sent no PUBREL, so the release is the bridge's own.
void BridgeStoreLink::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  const bool stale = connection == bridge_ && !rig_.remote.subscribed();
  if (stale) Count(BridgeRequest::kRelease);
  if (!stale || fault_ != Fault::kBridgeIdsKept) {
    return StoreLink::ReleaseQos2(connection, packet_id);
  }
  reactor_.PostCall([this, connection, packet_id] {
    sessions_->events().OnQos2Released(connection, packet_id, tern::mqtt::Reason::kSuccess);
  });
}

}  // namespace tern::sim::cluster
