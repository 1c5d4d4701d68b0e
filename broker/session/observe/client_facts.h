// A connected client as people are shown it: copies, for any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/mqtt/protocol.h"
#include "broker/net/address.h"

namespace tern::session {

// PUBLISH packets of one connection in one direction.
struct Traffic {
  std::uint64_t messages = 0;
  std::uint64_t payload_bytes = 0;

  void Add(std::size_t bytes) noexcept {
    ++messages;
    payload_bytes += bytes;
  }
};

// What would become of a message for a subscriber that may read it.
enum class Forecast : std::uint8_t {
  kSent,
  kQueued,
  kReplacesOldest,  // queued, in a full queue
  kQueueFull,
  kSlowSubscriber,
  kOffline,
  kDiskFull,    // QoS 0 that would be queued
  kTenantFull,  // likewise
};

struct ClientFacts {
  std::string client_id;
  std::string user_name;  // verified; empty: anonymous
  std::string peer;       // "127.0.0.1:1883"
  std::string listener;   // what the configuration calls its kind
  std::string_view tls;   // "TLSv1.3"; empty: none
  mqtt::Version version = mqtt::Version::k311;
  std::uint64_t opened_ms = 0;  // in the loop's time
  std::uint64_t idle_ms = 0;    // since its last bytes
  std::uint32_t session_expiry_s = 0;
  std::uint16_t keep_alive_s = 0;
  std::uint16_t listener_index = 0;  // for Sessions::listener()
  bool durable = false;
  // Of an ephemeral session; the store has them of a durable one.
  std::uint32_t subscriptions = 0;
  std::uint32_t queued = 0;
  std::uint64_t dropped = 0;  // at the full queue
  // Sent and not acknowledged.
  std::uint32_t inflight = 0;
  std::uint64_t dropped_slow = 0;  // QoS 0, at the full output
  Traffic received;
  Traffic sent;
};

// What a search filters and ranks by, without copies. Valid until the reactor does other work.
struct ClientView {
  std::string_view client_id;
  std::string_view user_name;
  const net::PeerAddress* peer = nullptr;
  bool durable = false;
  std::uint32_t queued = 0;  // including messages in flight
  std::uint64_t dropped = 0;
  std::uint64_t dropped_slow = 0;
};

class Client;

// Nothing unless the client is connected.
[[nodiscard]] std::optional<ClientFacts> GetFacts(const Client& client);
[[nodiscard]] std::optional<ClientView> GetView(const Client& client);

}  // namespace tern::session
