// The one bridge of a simulated cluster: its definition, its remote broker, and the parts that a
// node uses in place of the real dialer and store link.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/bridge_settings.h"
#include "broker/net/dial/dialer.h"
#include "broker/net/reactor.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/store_link.h"
#include "tests/sim/cluster/fault.h"
#include "tests/sim/cluster/remote_broker.h"

namespace tern::sim::cluster {

// What a runner asks of the store while it connects (broker/bridge/README.md, "Steps").
enum class BridgeRequest : std::uint8_t { kPark, kMark, kActivate, kRelease, kUnmark };

// Shared by all nodes, and outlives them.
struct BridgeRig {
  static constexpr const char* kOutboundFilter = "out/#";
  static constexpr const char* kInboundFilter = "in/#";

  BridgeRig(mqtt::Stage& stage, config::BridgeVersion version, Fault fault);

  config::Bridge definition;
  RemoteBroker remote;
  std::set<std::string> blocked;                                  // nodes that may not compete
  std::map<std::pair<std::string, BridgeRequest>, int> requests;  // counts, by node
};

// Connects to the remote broker at once.
class SimulatedDialer final : public net::Dialer {
 public:
  SimulatedDialer(RemoteBroker& remote, std::string node)
      : remote_(remote), node_(std::move(node)) {}

  void Dial(const config::Bridge& bridge, std::size_t address, Done done) override;
  // The process is gone: no dial ends any more.
  void Stop() { stopped_ = true; }

 private:
  RemoteBroker& remote_;
  const std::string node_;
  bool stopped_ = false;
};

// Counts the bridge's requests, and plants the Fault::kBridge... that concern the store.
class BridgeStoreLink final : public replica::StoreLink {
 public:
  BridgeStoreLink(net::Reactor& reactor, replica::ShardLoops& store, BridgeRig& rig,
                  std::string node, Fault fault)
      : StoreLink(reactor, store),
        reactor_(reactor),
        rig_(rig),
        node_(std::move(node)),
        fault_(fault) {}
  void Serve(session::Sessions& sessions) { sessions_ = &sessions; }

  void Claim(session::ClaimRequest request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
  void Publish(routing::Destination shard, const tern::mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, std::span<const std::string> skipped,
               routing::Stamp stamp, session::Ticket ticket) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;

 private:
  void Count(BridgeRequest request) { ++rig_.requests[{node_, request}]; }

  net::Reactor& reactor_;
  BridgeRig& rig_;
  const std::string node_;
  const Fault fault_;
  session::Sessions* sessions_ = nullptr;
  net::ConnectionHandle bridge_;  // of the last claim
};

}  // namespace tern::sim::cluster
