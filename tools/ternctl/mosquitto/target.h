// What an import must know about the broker that it imports into.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace tern::ctl::mosquitto {

struct Target {
  struct Listener {
    std::uint16_t port = 0;
    bool verifies_user_names = false;
  };
  struct Bridge {
    std::string name;
    std::string client_id;  // at the remote broker
    // Room left in its queue.
    std::uint64_t free_messages = 0;
    std::uint64_t free_bytes = 0;
  };

  // The settings of the same names under `mqtt`.
  std::uint64_t max_packet_size = UINT32_MAX;
  std::uint64_t max_topic_levels = UINT32_MAX;
  std::uint64_t max_queued_messages = UINT32_MAX;
  std::uint64_t max_queued_bytes = UINT64_MAX;
  std::uint64_t max_subscriptions = UINT32_MAX;
  std::uint64_t max_session_expiry_s = UINT32_MAX;
  std::uint64_t retain_max_messages = UINT64_MAX;
  std::uint64_t retain_max_bytes = UINT64_MAX;
  bool retain_available = true;
  // The queue limit above is mqtt.durable_queue_*, and differs from mqtt.max_queued_*.
  bool has_own_message_limit = false;
  bool has_own_byte_limit = false;

  bool checks_retain_source = false;  // against one ACL file for all listeners
  std::vector<Listener> listeners;
  std::vector<Bridge> bridges;

  // What it holds already.
  std::set<std::string, std::less<>> user_names;  // managed at run time; verified on all listeners
  std::set<std::string, std::less<>> client_ids;
  std::set<std::string, std::less<>> retained_topics;
  std::uint64_t retained_payload_bytes = 0;
};

}  // namespace tern::ctl::mosquitto
