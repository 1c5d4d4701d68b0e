// What a shard holds under each tenant's prefix, counted while it loads and applies. It is no part
// of the replicated state, and does not know which tenants exist.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tenancy/usage/figures.h"

namespace tern::replica {

class TenantCounts {
 public:
  // Valid while the tenant's usage is not zero. 0: no tenant.
  using Slot = std::uint32_t;
  // By tenant: the messages that were dropped for its sessions.
  using Changes = std::map<std::string, std::uint64_t, std::less<>>;

  [[nodiscard]] Slot AddSession(std::string_view client_id);
  void RemoveSession(Slot slot, std::uint64_t subscriptions);
  // Changes are modulo 2^64.
  void AddSubscriptions(Slot slot, std::int64_t change);
  void AddBytes(Slot slot, std::uint64_t change) {
    if (slot != 0) Edit(slot).usage.bytes += change;
  }
  void AddRetained(std::string_view topic, std::uint64_t change);
  // Only the leader counts these.
  void AddDrops(std::string_view client_id, std::uint64_t count);

  [[nodiscard]] tenancy::ShardUsage Get(std::string_view tenant) const;
  // Sessions or subscriptions have changed since TakeChanges().
  [[nodiscard]] bool has_new_counts() const { return has_new_counts_; }
  // Adds the tenants whose figures have changed to `changes`, unless that is null, and frees the
  // slots of those that hold nothing.
  void TakeChanges(Changes* changes);

 private:
  struct Row {
    tenancy::ShardUsage usage;
    std::uint64_t drops = 0;
    Slot slot = 0;
    bool is_changed = false;
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  [[nodiscard]] Slot FindOrAdd(std::string_view tenant);
  [[nodiscard]] Row& Edit(Slot slot);

  Rows rows_;
  std::vector<Rows::iterator> slots_;  // from slot 1
  std::vector<Slot> free_;
  std::vector<Slot> changed_;
  bool has_new_counts_ = false;
};

}  // namespace tern::replica
