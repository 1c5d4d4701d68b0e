// The definition of one bridge, as plain values. Defaults are those of the configuration reference.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace tern::config {

enum class QueueFull : std::uint8_t { kRejectNewest, kDropOldest };

enum class TlsVersion : std::uint8_t { k12, k13 };

// A parsed URL such as mqtts://a.example.org:8883 or wss://b.example.org/mqtt.
struct BridgeAddress {
  std::string url;   // as configured
  std::string host;  // a name or a numeric address, without brackets
  std::uint16_t port = 0;
  std::string path;  // WebSocket only, with the query
  bool tls = false;
  bool websocket = false;

  bool operator==(const BridgeAddress&) const = default;
};

enum class BridgeDirection : std::uint8_t { kOut, kIn, kBoth };

// Each side is subscribed with its prefix followed by `filter`.
struct BridgeTopic {
  std::string filter;
  BridgeDirection direction = BridgeDirection::kOut;
  std::uint8_t qos = 0;
  std::string local_prefix = {};
  std::string remote_prefix = {};

  [[nodiscard]] bool sends() const { return direction != BridgeDirection::kIn; }
  [[nodiscard]] bool receives() const { return direction != BridgeDirection::kOut; }
  bool operator==(const BridgeTopic&) const = default;
};

enum class BridgeVersion : std::uint8_t { kAuto, k311, k5 };

struct BridgeTls {
  std::string ca;  // empty: the system's CAs
  std::string cert;
  std::string key;
  std::vector<std::string> alpn;
  std::string server_name;   // empty: the address's host
  std::string psk_file;      // one line, IDENTITY:HEXKEY
  std::string psk_identity;  // with psk, instead of psk_file
  std::string psk;           // hexadecimal
  TlsVersion min_version = TlsVersion::k12;
  bool verify_name = true;

  bool operator==(const BridgeTls&) const = default;
};

struct BridgeReconnect {
  std::chrono::milliseconds min = std::chrono::seconds(1);
  std::chrono::milliseconds max = std::chrono::seconds(30);

  bool operator==(const BridgeReconnect&) const = default;
};

struct BridgeQueue {
  std::uint32_t messages = 1'000'000;
  std::uint64_t bytes = std::uint64_t{1} << 30U;
  QueueFull full = QueueFull::kRejectNewest;
  bool keep_qos0 = false;
  bool keep_offline = true;  // false: what is published while the remote is away is discarded

  bool operator==(const BridgeQueue&) const = default;
};

// What the remote broker accepts. Its CONNACK can only lower these.
struct BridgeRemote {
  std::uint8_t max_qos = 2;
  bool retain = true;
  std::uint32_t max_packet_size = 0;  // 0: no limit
  std::uint16_t max_inflight = 256;
  std::uint32_t rate = 0;  // messages per second; 0: no limit

  bool operator==(const BridgeRemote&) const = default;
};

struct BridgeState {
  std::string topic;  // Load() sets $SYS/broker/connection/CLIENT_ID/state if it is not given
  bool remote = true;

  bool operator==(const BridgeState&) const = default;
};

struct Bridge {
  std::string name;
  std::vector<BridgeAddress> addresses;
  bool round_robin = false;
  BridgeVersion version = BridgeVersion::kAuto;
  bool try_private = true;
  bool loop_guard = true;
  std::string client_id;  // Load() sets the name if it is not given
  std::string user_name;
  std::string password;  // instead of password_file
  std::string password_file;
  std::string bind;        // numeric source address; empty: any
  std::string local_user;  // whose access rules apply; empty: no rules apply
  BridgeTls tls;
  std::chrono::seconds session_expiry = std::chrono::hours(7 * 24);
  std::chrono::seconds keepalive{60};
  BridgeReconnect reconnect;
  BridgeQueue queue;
  BridgeRemote remote;
  BridgeState state;
  std::vector<BridgeTopic> topics;
  std::string tenant = {};  // whose local topics the rules and the state topic are; empty: global

  bool operator==(const Bridge&) const = default;
};

}  // namespace tern::config
