// A bridge's CONNECT, and the terms that follow from the remote broker's CONNACK. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/bridge/redial.h"
#include "broker/config/bridge_settings.h"
#include "broker/mqtt/frame.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/packets.h"
#include "broker/mqtt/result.h"

namespace tern::bridge {

struct RemoteTerms {
  mqtt::Version version = mqtt::Version::k5;
  mqtt::QoS max_qos = mqtt::QoS::k2;
  bool retain = true;
  std::uint32_t max_packet_size = mqtt::kMaxPacketSize;
  std::uint16_t window = 1;  // queued messages in flight
  std::uint16_t keep_alive_s = 0;
  mqtt::QoS state_qos = mqtt::QoS::k1;  // of the state message
  bool session_present = false;
  // For this connection's subscriptions; 0 if the remote broker takes none.
  std::uint32_t subscription_id = 0;
};

// The result points into the arguments.
[[nodiscard]] mqtt::Connect MakeConnect(const config::Bridge& definition, Dialect dialect,
                                        const std::optional<std::string>& password);
// Brokers that do not know the version answer in the form of their own, or in a mixture of both.
[[nodiscard]] mqtt::Result<mqtt::Connack> DecodeRemoteConnack(const mqtt::Frame& frame,
                                                              mqtt::Version version);
[[nodiscard]] RemoteTerms NegotiateTerms(const config::Bridge& definition, Dialect dialect,
                                         const mqtt::Connack& connack);

// The retained "1" or "0" on the state topic.
[[nodiscard]] mqtt::MessageView MakeStateMessage(const config::Bridge& definition, bool connected);

}  // namespace tern::bridge
