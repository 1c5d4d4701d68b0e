// How a bridge of this node uses a Client for its durable session (broker/bridge/README.md).
//
// There is no CONNECT and no CONNACK. Afterwards the connection carries MQTT 5.0 like any other.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/auth/identity.h"
#include "broker/mqtt/protocol.h"
#include "broker/session/bridge_claim.h"
#include "broker/session/message.h"
#include "broker/session/store.h"

namespace tern::session {

// A stored message may grow by so much when it is encoded for 5.0.
inline constexpr std::uint32_t kBridgePacketSlack = 16;

struct BridgeLogin {
  // Its client_id is the session's, qualified with the bridge's tenant.
  std::shared_ptr<const auth::Identity> identity;
  BridgeClaim claim;
  std::uint16_t send_window = 0;      // 0: no message leaves the queue
  std::uint16_t receive_maximum = 1;  // reading pauses at so many unanswered publishes
  MessageRef will = {};
};

// Called on the client's reactor.
class BridgeObserver {
 public:
  // After a refusal (ClaimAnswer::runner_definition) the client may log in again.
  virtual void OnClaimed(const ClaimAnswer& answer) = 0;
  virtual void OnSubscribed(std::span<const mqtt::Reason> codes) = 0;
  // The answer to Store::ScanRetained() with the client's handle.
  virtual void OnRetainedPage(std::span<const MessageRef> messages,
                              const std::optional<std::string>& next) = 0;
  // The client has ended; the observer must stop observing it.
  virtual void OnClientClosed(std::string_view why) = 0;

 protected:
  ~BridgeObserver() = default;
};

}  // namespace tern::session
