#include "broker/session/handshake/negotiation.h"

#include <algorithm>

#include "broker/auth/tenant_access.h"
#include "broker/mqtt/control_characters.h"
#include "broker/session/reserved_ids.h"

namespace tern::session {

namespace {

// Mosquitto completes but discards QoS 2 messages beyond its max_inflight_messages.
constexpr std::uint16_t kIncomingBridgeWindow = 20;

void NegotiateSession(const mqtt::Connect& connect, const config::Mqtt& settings, Terms& terms) {
  // Before 5.0 a session is kept until a clean connect [MQTT-3.1.2-5 of 3.1.1], here as long as any
  // session may be kept.
  const std::uint32_t wanted = connect.version == mqtt::Version::k5
                                   ? connect.properties.session_expiry_s
                               : connect.clean_start ? 0
                                                     : mqtt::kSessionNeverExpires;
  terms.session_expiry_s = LimitExpiry(wanted, settings);
  terms.session_expiry_changed = terms.session_expiry_s != wanted;
  terms.clean_start = connect.clean_start;
}

void NegotiateKeepAlive(const mqtt::Connect& connect, const config::Mqtt& settings, Terms& terms) {
  terms.keep_alive_s = connect.keep_alive_s;
  const auto min = static_cast<std::uint16_t>(settings.min_keepalive.count());
  const auto max = static_cast<std::uint16_t>(settings.max_keepalive.count());
  if (max != 0 && (terms.keep_alive_s == 0 || terms.keep_alive_s > max)) terms.keep_alive_s = max;
  if (terms.keep_alive_s != 0) terms.keep_alive_s = std::max(terms.keep_alive_s, min);
  terms.keep_alive_changed = terms.keep_alive_s != connect.keep_alive_s;
  if (connect.version != mqtt::Version::k5 && terms.keep_alive_s < connect.keep_alive_s) {
    // Only 5.0 has words for a keep alive that the broker chose; an older client keeps its own.
    terms.keep_alive_s = connect.keep_alive_s;
  }
}

std::optional<Refusal> CheckWill(const mqtt::Will& will, const config::Mqtt& settings,
                                 std::uint8_t max_qos, const auth::Accounts* accounts) {
  if (static_cast<std::uint8_t>(will.qos) > max_qos) {
    return Refusal{mqtt::Reason::kQosNotSupported,
                   "the will's QoS is above the broker's maximum [MQTT-3.2.2-12]"};
  }
  if (will.retain && !settings.retain_available) {
    return Refusal{mqtt::Reason::kRetainNotSupported,
                   "the will is retained, which the broker does not allow [MQTT-3.2.2-13]"};
  }
  if (auth::CountLocalLevels(accounts, will.topic) > settings.max_topic_levels) {
    return Refusal{mqtt::Reason::kTopicNameInvalid, "the will's topic has too many levels"};
  }
  if (settings.reject_control_characters &&
      mqtt::HasControlCharacter(will.topic, will.properties)) {
    return Refusal{mqtt::Reason::kMalformedPacket,
                   "the will has a character that mqtt.reject_control_characters forbids"};
  }
  if (settings.ExceedsPayloadLimit(will.payload.size())) {
    return Refusal{mqtt::Reason::kPacketTooLarge,
                   "the will's payload exceeds mqtt.max_payload_size"};
  }
  if (will.properties.user_properties.size() > settings.max_user_properties) {
    return Refusal{mqtt::Reason::kQuotaExceeded, "the will has too many user properties"};
  }
  return std::nullopt;
}

}  // namespace

std::uint32_t LimitExpiry(std::uint32_t wanted_s, const config::Mqtt& settings) {
  const auto limit = static_cast<std::uint64_t>(settings.max_session_expiry.count());
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(wanted_s, limit));
}

std::optional<Refusal> Negotiate(const mqtt::Connect& connect, const config::Mqtt& settings,
                                 std::uint8_t max_qos, const auth::Accounts* accounts,
                                 Terms& terms) {
  if (IsReservedClientId(connect.client_id)) {
    return Refusal{mqtt::Reason::kClientIdentifierNotValid,
                   "client identifiers that start with $bridge/ or $kafka/ are reserved for the "
                   "broker; choose another"};
  }
  if (settings.reject_control_characters && mqtt::HasControlCharacter(connect.client_id)) {
    return Refusal{
        mqtt::Reason::kClientIdentifierNotValid,
        "the client identifier has a character that mqtt.reject_control_characters forbids"};
  }
  const mqtt::ConnectProperties& wants = connect.properties;
  if (wants.user_properties.size() > settings.max_user_properties) {
    return Refusal{mqtt::Reason::kQuotaExceeded, "CONNECT has too many user properties"};
  }
  if (connect.will) {
    if (const auto refusal = CheckWill(*connect.will, settings, max_qos, accounts)) return refusal;
  }

  terms.version = connect.version;
  terms.bridge = connect.bridge;
  NegotiateSession(connect, settings, terms);
  NegotiateKeepAlive(connect, settings, terms);
  terms.client_id_assigned = connect.client_id.empty();
  terms.request_problem_information = wants.request_problem_information;
  terms.request_response_information = wants.request_response_information;
  if (connect.version == mqtt::Version::k5) {
    terms.max_packet_size = wants.maximum_packet_size;
    terms.alias_maximum = std::min(wants.topic_alias_maximum, settings.topic_alias_maximum);
    // 65,535 is what a client has that gives no limit (section 3.1.2.11.3).
    terms.send_window =
        wants.receive_maximum == UINT16_MAX ? settings.max_inflight : wants.receive_maximum;
  } else {
    terms.max_packet_size = mqtt::kMaxPacketSize;
    terms.send_window = settings.max_inflight;
    if (connect.bridge && settings.max_grown_inflight != 0) {
      terms.send_window = std::min(terms.send_window, kIncomingBridgeWindow);
    }
  }
  // Another broker's bridge may discard what exceeds a limit that MQTT 3 cannot announce.
  terms.send_window_grows = settings.max_grown_inflight > settings.max_inflight &&
                            wants.receive_maximum == UINT16_MAX && !connect.bridge;
  return std::nullopt;
}

mqtt::ConnackProperties ConnackProperties(const Terms& terms, const config::Mqtt& settings,
                                          std::uint8_t max_qos, std::uint32_t max_packet_size,
                                          std::string_view client_id) {
  mqtt::ConnackProperties properties;
  if (terms.session_expiry_changed) properties.session_expiry_s = terms.session_expiry_s;
  properties.receive_maximum = settings.receive_maximum;
  properties.maximum_qos = static_cast<mqtt::QoS>(max_qos);
  properties.retain_available = settings.retain_available;
  properties.maximum_packet_size = max_packet_size;
  // Paho for Python rejects a value above the largest Remaining Length. The protocol's own limit
  // is not sent at all.
  if (max_packet_size < mqtt::kMaxPacketSize) {
    properties.maximum_packet_size = std::min(max_packet_size, mqtt::kMaxRemainingLength);
  }
  if (terms.client_id_assigned) properties.assigned_client_id = client_id;
  properties.topic_alias_maximum = settings.topic_alias_maximum;
  if (terms.keep_alive_changed) properties.server_keep_alive_s = terms.keep_alive_s;
  return properties;
}

}  // namespace tern::session
