// What a CONNECT asks for and what the broker makes of it, before anybody is asked who the client
// is.
//
// Pure: a decoded packet and the settings in, the terms of the connection or a refusal out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/settings.h"
#include "broker/mqtt/packets.h"
#include "broker/mqtt/protocol.h"

namespace tern::auth {
struct Accounts;
}  // namespace tern::auth

namespace tern::session {

// The terms of one network connection, agreed by CONNECT and CONNACK.
struct Terms {
  mqtt::Version version = mqtt::Version::k311;
  bool clean_start : 1 = true;
  bool bridge : 1 = false;              // mqtt::Connect::bridge
  bool client_id_assigned : 1 = false;  // by the broker [MQTT-3.1.3-6]
  bool request_problem_information : 1 = true;
  bool request_response_information : 1 = false;
  bool keep_alive_changed : 1 = false;      // the client must be told [MQTT-3.1.2-21]
  bool session_expiry_changed : 1 = false;  // the client must be told [MQTT-3.2.2-21 of the limit]
  bool send_window_grows : 1 = false;       // nobody has chosen its size; see SendWindow
  std::uint16_t keep_alive_s = 0;           // 0: none
  std::uint32_t session_expiry_s = 0;
  std::uint32_t max_packet_size = 0;  // largest packet that the client takes
  std::uint16_t send_window = 0;      // most deliveries of QoS > 0 unacknowledged at once
  std::uint16_t alias_maximum = 0;    // topic aliases that the broker may set
};

struct Refusal {
  mqtt::Reason reason;
  const char* why;        // a static sentence
  const char* rule = "";  // the setting that decided, where one did; static
};

// A Session Expiry Interval within mqtt.max_session_expiry.
[[nodiscard]] std::uint32_t LimitExpiry(std::uint32_t wanted_s, const config::Mqtt& settings);

// Fills `terms`, or says why the client cannot connect on them.
[[nodiscard]] std::optional<Refusal> Negotiate(const mqtt::Connect& connect,
                                               const config::Mqtt& settings, std::uint8_t max_qos,
                                               const auth::Accounts* accounts, Terms& terms);

// The properties of the CONNACK that accepts `terms`. Views into `client_id` and `settings`.
[[nodiscard]] mqtt::ConnackProperties ConnackProperties(const Terms& terms,
                                                        const config::Mqtt& settings,
                                                        std::uint8_t max_qos,
                                                        std::uint32_t max_packet_size,
                                                        std::string_view client_id);

}  // namespace tern::session
