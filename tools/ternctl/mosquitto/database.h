// Reads Mosquitto's persistence file, mosquitto.db, in format versions 5 and 6 (FORMAT.md).
//
// Nothing is copied: all strings are views into the file's bytes, which must outlive the Database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace tern::ctl::mosquitto {

struct Message {
  std::string_view topic;  // a valid topic name
  std::string_view payload;
  std::string_view properties;  // MQTT 5.0 encoding without the length prefix; not validated
  std::string_view publisher_id;
  std::string_view publisher_user;
  std::int64_t expires_at_s = 0;  // Unix time; 0: never
  std::uint16_t publisher_port = 0;
  std::uint8_t qos = 0;
  bool retain = false;
  bool has_packet_id = false;  // a client sent it in a PUBLISH with QoS 1 or 2
};

// A message in one session.
struct Delivery {
  enum class Stage : std::uint8_t {
    kQueued,
    kSent,      // QoS 1 or 2: the client may have it
    kReceived,  // QoS 2: the client has sent PUBREC
  };

  std::size_t message = 0;            // index for Database::GetMessage()
  std::uint32_t subscription_id = 0;  // 0: none
  std::uint16_t packet_id = 0;
  std::uint8_t qos = 0;
  Stage stage = Stage::kQueued;
  bool retain = false;
};

struct Subscription {
  std::string_view filter;       // a valid topic filter
  std::uint32_t identifier = 0;  // 0: none
  std::uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;
};

struct Session {
  std::string_view client_id;
  std::string_view user_name;
  // The file does not tell the user reliably: version 5 has none, and version 6 may repeat the name
  // of an earlier session for an anonymous one.
  bool user_uncertain = false;
  std::uint16_t listener_port = 0;  // 0: unknown
  std::uint32_t expiry_interval_s = 0;
  std::int64_t expires_at_s = 0;  // Unix time; 0: the interval had not started
  std::vector<Subscription> subscriptions;
  std::vector<Delivery> outgoing;  // in delivery order
  std::vector<Delivery> incoming;  // QoS 2 messages that await PUBREL; not routed yet
};

// Well-formed, but more likely the result of damage than of normal operation.
struct Anomaly {
  enum class Kind : std::uint8_t { kSubscriptionWithoutSession, kMessageWithoutRetainRecord };

  Kind kind;
  std::size_t offset;
};

struct Database {
  std::string_view file;
  std::uint32_t version = 0;
  std::uint64_t last_message_id = 0;  // opaque; differs between files with different messages
  bool saved_at_shutdown = false;
  std::vector<std::size_t> message_offsets;
  std::vector<Session> sessions;
  std::vector<std::size_t> retained;      // indexes for GetMessage()
  std::size_t unreferenced_messages = 0;  // neither retained nor in a session of the file
  std::vector<Anomaly> anomalies;

  [[nodiscard]] Message GetMessage(std::size_t index) const;
};

class FormatError : public std::runtime_error {
 public:
  using runtime_error::runtime_error;
};

// Validates the whole file. Throws FormatError, which names the offset of any damage.
[[nodiscard]] Database ParseDatabase(std::string_view file);

}  // namespace tern::ctl::mosquitto
