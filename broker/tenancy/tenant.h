// The definition of a tenant: a row of the replicated accounts (auth::Accounts).
#pragma once

#include <cstdint>
#include <string>

namespace tern::tenancy {

// For the whole cluster; 0: unlimited.
struct Quotas {
  std::uint64_t max_connections = 0;
  std::uint64_t max_sessions = 0;  // durable ones
  std::uint64_t max_subscriptions = 0;
  std::uint64_t publish_rate = 0;        // messages per second
  std::uint64_t publish_bytes_rate = 0;  // of whole PUBLISH packets
  std::uint64_t max_stored_bytes = 0;

  bool operator==(const Quotas&) const = default;
};

// Values are part of the format.
enum class State : std::uint8_t { kEnabled = 0, kDisabled = 1, kDeleting = 2 };

struct Tenant {
  std::string name = {};
  std::uint64_t id = 0;  // differs from that of any deleted tenant with the same name
  Quotas quotas = {};
  State state = State::kEnabled;
  bool is_from_file = false;

  bool operator==(const Tenant&) const = default;
};

}  // namespace tern::tenancy
