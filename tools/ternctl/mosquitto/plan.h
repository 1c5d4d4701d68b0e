// Decides what an import takes from a Mosquitto database, before anything is sent. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/findings.h"
#include "tools/ternctl/mosquitto/owners.h"
#include "tools/ternctl/mosquitto/target.h"

namespace tern::ctl::mosquitto {

// Retained topics below this level record which bridge queues have been imported. A queue is
// forwarded at once, so nothing else would stop a repeated import from sending it again.
inline constexpr std::string_view kMarkerLevel = "$ternctl";

struct PlanOptions {
  bool replace_sessions = false;
  bool replace_retained = false;
  OwnerOptions owners;
  std::map<std::string, std::string, std::less<>> bridge_by_client_id;
};

// Refers to the file and to the arguments of PlanImport(), which must outlive it.
struct Plan {
  struct ClientSession {
    std::string_view client_id;
    std::string_view user_name;
    std::uint32_t expiry_s = 0;
    std::vector<Subscription> subscriptions;
    std::vector<std::uint16_t> received_packet_ids;
    std::vector<Delivery> queue;
  };
  struct BridgeQueue {
    std::string_view name;
    std::string marker_topic;
    std::vector<Delivery> queue;
  };
  struct Retained {
    std::size_t message = 0;
    bool with_publisher = false;  // for auth.check_retain_source
  };
  // Left out by design.
  struct Skipped {
    std::uint64_t expired_sessions = 0;
    std::uint64_t expired_messages = 0;
    std::uint64_t sys_messages = 0;
    std::uint64_t existing_sessions = 0;
    std::uint64_t existing_retained = 0;
    std::uint64_t imported_bridge_queues = 0;
  };

  std::vector<ClientSession> sessions;
  std::vector<BridgeQueue> bridges;
  std::vector<Retained> retained;
  Skipped skipped;
  Findings problems;  // what the plan leaves out or guesses; the operator must agree
  Findings warnings;
};

// `now_s` is Unix time.
[[nodiscard]] Plan PlanImport(const Database& database, const Target& target,
                              const PlanOptions& options, std::int64_t now_s);

}  // namespace tern::ctl::mosquitto
