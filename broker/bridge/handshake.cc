#include "broker/bridge/handshake.h"

#include <algorithm>

#include "broker/mqtt/decoder.h"
#include "storage/base/fields.h"

namespace tern::bridge {

namespace {

// A 3.1.1 broker cannot state its receive maximum. This is Mosquitto's, which drops or delays
// QoS 2 messages beyond it.
constexpr std::uint16_t kQos2WindowBefore5 = 20;
constexpr std::uint8_t kUnacceptableVersionBefore5 = 1;

}  // namespace

mqtt::MessageView MakeStateMessage(const config::Bridge& definition, bool connected) {
  mqtt::MessageView message;
  message.topic = definition.state.topic;
  message.payload = AsBytes(connected ? std::string_view("1") : std::string_view("0"));
  message.qos = mqtt::QoS::k1;
  message.retain = true;
  return message;
}

mqtt::Connect MakeConnect(const config::Bridge& definition, Dialect dialect,
                          const std::optional<std::string>& password) {
  mqtt::Connect connect;
  connect.version = dialect.version;
  connect.bridge = dialect.bridge_bit;
  connect.clean_start = definition.session_expiry.count() == 0;
  connect.keep_alive_s = static_cast<std::uint16_t>(definition.keepalive.count());
  connect.client_id = definition.client_id;
  if (!definition.user_name.empty()) connect.user_name = definition.user_name;
  if (password && (connect.user_name || dialect.version == mqtt::Version::k5)) {
    connect.password = AsBytes(*password);
  }
  if (definition.state.remote) {
    const mqtt::MessageView state = MakeStateMessage(definition, false);
    mqtt::Will& will = connect.will.emplace();
    will.topic = state.topic;
    will.payload = state.payload;
    will.qos =
        std::min({state.qos, static_cast<mqtt::QoS>(definition.remote.max_qos), dialect.max_qos});
    will.retain = definition.remote.retain && dialect.retain;
  }
  connect.properties.session_expiry_s = static_cast<std::uint32_t>(
      std::min<std::int64_t>(definition.session_expiry.count(), mqtt::kSessionNeverExpires));
  connect.properties.receive_maximum = definition.remote.max_inflight;
  // No Maximum Packet Size: the remote broker would discard larger messages without a trace here,
  // and Mosquitto 2.0 loses a slot of its window for each, until it sends nothing.
  return connect;
}

mqtt::Result<mqtt::Connack> DecodeRemoteConnack(const mqtt::Frame& frame, mqtt::Version version) {
  mqtt::Result<mqtt::Connack> connack = mqtt::DecodeConnack(frame, version);
  if (connack || frame.body.size() < 2) return connack;
  constexpr mqtt::Reason kRefusal = mqtt::Reason::kUnsupportedProtocolVersion;
  const std::uint8_t code = frame.body[1];
  if (code == kUnacceptableVersionBefore5 || code == static_cast<std::uint8_t>(kRefusal)) {
    connack = {};
    connack.value().reason = kRefusal;
  }
  return connack;
}

RemoteTerms NegotiateTerms(const config::Bridge& definition, Dialect dialect,
                           const mqtt::Connack& connack) {
  const config::BridgeRemote& remote = definition.remote;
  const mqtt::ConnackProperties& offered = connack.properties;
  RemoteTerms terms;
  terms.version = dialect.version;
  // A 3.1 CONNACK has no such flag. The bridge treats that session as one that may be new.
  terms.session_present = dialect.version == mqtt::Version::k31
                              ? definition.session_expiry.count() != 0
                              : connack.session_present;
  terms.max_qos =
      std::min({static_cast<mqtt::QoS>(remote.max_qos), offered.maximum_qos, dialect.max_qos});
  terms.retain = remote.retain && dialect.retain && offered.retain_available;
  terms.max_packet_size = offered.maximum_packet_size;
  if (remote.max_packet_size != 0) {
    terms.max_packet_size = std::min(terms.max_packet_size, remote.max_packet_size);
  }
  terms.keep_alive_s = offered.server_keep_alive_s.value_or(
      static_cast<std::uint16_t>(definition.keepalive.count()));

  terms.window = std::min(remote.max_inflight, offered.receive_maximum);
  const bool sends_qos2 = terms.max_qos == mqtt::QoS::k2 &&
                          std::ranges::any_of(definition.topics, [](const auto& rule) {
                            return rule.sends() && rule.qos == 2;
                          });
  if (sends_qos2 && terms.version != mqtt::Version::k5) {
    terms.window = std::min(terms.window, kQos2WindowBefore5);
  }
  // With QoS 1 the state message needs a place in the window.
  terms.state_qos = terms.window > 1 ? std::min(mqtt::QoS::k1, terms.max_qos) : mqtt::QoS::k0;
  if (definition.state.remote && terms.state_qos != mqtt::QoS::k0) --terms.window;
  // Acknowledgements of inbound messages wait behind what the rate holds back: a second at most.
  if (remote.rate != 0 && remote.rate < terms.window) {
    terms.window = static_cast<std::uint16_t>(remote.rate);
  }
  return terms;
}

}  // namespace tern::bridge
