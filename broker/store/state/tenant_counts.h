// What a shard holds under each tenant's prefix, counted while it loads and applies. It follows
// from the replicated state, except for who pays for the copies in global sessions, which depends
// on their history since the load. It does not know which tenants exist.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/tenancy/usage/fair_backlog.h"
#include "broker/tenancy/usage/figures.h"
#include "broker/tenancy/usage/share.h"

namespace tern::replica {

class SessionQueue;

class TenantCounts {
 public:
  // Valid while the tenant has any usage or copies. 0: no tenant.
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
  // See tenancy::WeighText().
  void AddText(std::string_view client_id, std::uint64_t change);
  // The tenant's messages in the queue of a global session.
  void AddCopy(const SessionQueue& queue, Slot slot, std::uint64_t bytes);
  void RemoveCopy(const SessionQueue& queue, Slot slot, std::uint64_t bytes,
                  tenancy::Departure departure);
  // Slot 0: those of all tenants.
  [[nodiscard]] tenancy::Amount GetCopies(const SessionQueue& queue, Slot slot) const;
  [[nodiscard]] bool has_copies() const { return !copies_.empty(); }
  [[nodiscard]] Slot Find(std::string_view tenant) const {
    const auto found = rows_.find(tenant);
    return found == rows_.end() ? 0 : found->second.slot;
  }
  // The tenant then counts as changed. 0 for an empty name.
  Slot FindOrAdd(std::string_view tenant);
  [[nodiscard]] std::string_view GetName(Slot slot) const { return slots_[slot - 1]->first; }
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
    std::uint64_t copies = 0;
    Slot slot = 0;
    bool is_changed = false;
  };
  using Rows = std::map<std::string, Row, std::less<>>;

  [[nodiscard]] Row& Edit(Slot slot);
  void CountCopies(const SessionQueue& queue, Slot slot, const tenancy::Amount& change);
  void ChargeCopies(Slot slot, std::uint64_t change);

  Rows rows_;
  std::map<std::pair<const SessionQueue*, Slot>, tenancy::Amount> copies_;
  std::map<const SessionQueue*, tenancy::FairBacklog<Slot>> backlogs_;
  std::vector<Rows::iterator> slots_;  // from slot 1
  std::vector<Slot> free_;
  std::vector<Slot> changed_;
  bool has_new_counts_ = false;
};

}  // namespace tern::replica
