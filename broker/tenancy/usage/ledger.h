// A node's view of what all tenants use in the cluster. README.md explains how quotas hold.
//
// Any thread: one mutex guards it, which is taken per connection, SUBSCRIBE or batch of messages.
// It has no clock, and does no work for a tenant whose figures do not change.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/tenancy/usage/share.h"
#include "broker/tenancy/usage/tally.h"
#include "storage/base/line_limit.h"

namespace tern::tenancy {

inline constexpr const char* kTenantIsFull =
    "cannot store the message: the tenant has reached max_stored_bytes";
inline constexpr const char* kStreamShareIsFull =
    "cannot store the message: the tenant has used up its share of a stream";

using TenantNames = std::set<std::string, std::less<>>;
using FullnessByTenant = std::map<std::string, Fullness, std::less<>>;

// One loop's copy of the tenants that have reached max_stored_bytes.
class FullTenants {
 public:
  // By a qualified topic.
  [[nodiscard]] bool Contains(std::string_view topic) const {
    return names_ != nullptr && LookUp(topic) != Fullness::kHasRoom;
  }
  [[nodiscard]] bool IsOverdrawn(std::string_view topic) const {
    return names_ != nullptr && LookUp(topic) == Fullness::kOverdrawn;
  }
  // Whether a queue or global stream must not keep a message that could not be rejected.
  [[nodiscard]] bool ForbidsCopy(const mqtt::MessageView& message) const {
    if (names_ == nullptr) return false;
    if (message.retain && message.payload.empty()) return IsOverdrawn(message.topic);
    return message.qos == mqtt::QoS::k0 && Contains(message.topic);
  }
  [[nodiscard]] TenantNames List() const;

 private:
  friend class Ledger;
  [[nodiscard]] Fullness LookUp(std::string_view topic) const;

  std::uint64_t revision_ = 0;
  std::shared_ptr<const FullnessByTenant> names_;  // null: none
};

class Ledger {
 public:
  // Of this node.
  struct Counters {
    std::array<Counter, kQuotaKeys.size()> rejections;
    std::array<Counter, kResourceNames.size()> shares_exceeded;
    Gauge full;  // tenants
  };

  explicit Ledger(std::uint32_t shards, std::uint32_t loops = 1);
  // A shard has split. The number never falls.
  void SetShards(std::uint32_t shards);

  // Before other threads run. `wake` is called for a shard loop that has new work.
  void SetWake(std::function<void(std::uint32_t loop)> wake) { wake_ = std::move(wake); }
  // Takes the tenants of an auth::Accounts, unless it has that revision or a newer one.
  void UseAccounts(const auto& accounts) {
    if (accounts.revision < next_revision_) return;
    std::vector<const Tenant*> tenants;
    accounts.tenants.VisitAfter({}, [&tenants](const Tenant& tenant) {
      tenants.push_back(&tenant);
      return true;
    });
    SetTenants(accounts.revision, tenants);
  }
  // Sorted by name.
  void SetTenants(std::uint64_t revision, std::span<const Tenant* const> tenants);

  // ---- For the reactors ----

  // Null if there is no such tenant. The tally of a deleted tenant limits nothing.
  [[nodiscard]] std::shared_ptr<Tally> Find(std::string_view tenant) const;
  // Asks for room for connections, sessions or subscriptions. Returns the result, or passes it to
  // `done` later.
  [[nodiscard]] std::optional<Reservation> Reserve(Tally& tally, Quota quota, std::uint32_t count,
                                                   OnReserved done, std::uint64_t now_ms);
  // Ends a reservation, and adds `on_reactor` to what this node's reactors use. With `is_in_shard`
  // the room stays reserved until the figures of the shards include it.
  void Settle(Tally& tally, Quota quota, std::uint32_t reserved, std::int64_t on_reactor,
              bool is_in_shard, std::uint64_t now_ms);
  // See RateBucket::Draw(). The reactor's share is that of its paused publishers.
  [[nodiscard]] std::uint64_t Draw(Tally& tally, Credit& credit, const Tokens& wanted,
                                   std::uint64_t now_ms);
  void SetPaused(Tally& tally, Credit& credit, std::uint64_t paused, std::uint64_t now_ms);
  // Counts traffic and rejections, and logs the latter.
  void Add(Tally& tally, const Figures& change, std::uint64_t now_ms);
  // Adds to figure::kClientTexts, unless that exceeds the tenant's share of `limit_bytes`.
  [[nodiscard]] bool AddText(Tally& tally, std::uint64_t bytes, std::uint64_t limit_bytes,
                             std::uint64_t now_ms);
  // Counts and logs that the tenant was denied more of a resource.
  void RecordExceededShare(std::string_view tenant, Resource resource, std::uint64_t now_ms);
  // Takes the lock only if `held` is outdated.
  void Refresh(FullTenants& held) {
    if (held.revision_ != full_revision_.Value()) [[unlikely]]
      CopyFull(held);
  }

  // ---- For the shard loops; those without `loop` for the first one ----

  // Incarnations: this node's, or 0, and the others' with whether they are up.
  void SetNodes(std::uint64_t self, std::map<std::uint64_t, bool> peers, std::uint64_t now_ms);
  // All nodes understand the figures of that format.
  void UseFormat13();
  // What the shards that this loop leads hold of a tenant, and the limits of its streams.
  void SetStored(std::string_view tenant, const ShardUsage& usage, std::uint64_t coverage,
                 std::uint64_t stream_bytes, std::uint64_t now_ms, std::uint32_t loop = 0);
  // Returns some of the tenants that need a SetStored(): new ones, and all after RecountAll().
  [[nodiscard]] std::vector<std::string> TakeUncounted(std::uint32_t loop = 0);
  void RecountAll(std::uint32_t loop = 0);
  [[nodiscard]] bool HasUncounted(std::uint32_t loop) const { return !uncounted_[loop].is_empty; }
  // Does what is due, and returns the reports to send by incarnation. They may be lost.
  [[nodiscard]] std::map<std::uint64_t, std::vector<std::uint8_t>> Poll(std::uint64_t now_ms);
  // False if the bytes are no report.
  [[nodiscard]] bool ReadReport(std::span<const std::uint8_t> bytes, std::uint64_t now_ms);
  // When Poll() has work; UINT64_MAX: never.
  [[nodiscard]] std::uint64_t next_due_ms() const { return next_due_ms_; }
  [[nodiscard]] bool has_tenants() const { return has_tenants_; }
  // Of all max_stored_bytes; UINT64_MAX if one is unlimited.
  [[nodiscard]] std::uint64_t stored_quota_sum() const { return stored_quota_sum_; }

  // ---- For the admin API ----

  // Adds a message that was published in the tenant's name to its totals and its measured rates.
  void CountApiMessage(Tally& tally, std::uint64_t bytes, std::uint64_t now_ms);
  [[nodiscard]] Usage Read(std::string_view tenant) const;
  // Those of the last minute on this node.
  [[nodiscard]] std::vector<std::pair<std::string, Resource>> ListExceededShares(
      std::uint64_t now_ms) const;
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] const Gauge& waiting() const { return context_.waiting; }

 private:
  struct Uncounted {
    std::set<std::string_view> tenants;
    std::atomic<bool> is_empty = true;  // read without the mutex
  };

  [[nodiscard]] std::unique_lock<std::mutex> LockAt(std::uint64_t now_ms);
  // After each change of a tally. Both return whether next_due_ms() has become earlier.
  bool Advance(Tally& tally);
  bool UpdateNextDue();
  void AdvanceAndWake(Tally& tally);
  void Delete(Tally& tally);
  void CopyFull(FullTenants& held);
  void CountExceededShare(Tally& tally, Resource resource);
  void CountRejections(Tally& tally, std::size_t quota, std::uint64_t count);

  // Read without the mutex, the first for each message.
  Counter full_revision_;
  std::atomic<std::uint64_t> next_revision_ = 0;
  std::atomic<bool> has_tenants_ = false;
  std::atomic<std::uint64_t> stored_quota_sum_ = 0;
  std::function<void(std::uint32_t)> wake_ = [](std::uint32_t) {};
  std::atomic<std::uint64_t> next_due_ms_ = UINT64_MAX;

  mutable std::mutex mutex_;
  TallyContext context_;
  std::uint64_t self_ = 0;
  // The names are those of the tallies.
  std::map<std::string_view, std::shared_ptr<Tally>> tallies_;
  std::map<std::pair<std::uint64_t, std::string_view>, Tally*> schedule_;  // by due time
  std::vector<Uncounted> uncounted_;                                       // by loop
  std::uint64_t next_page_ms_ = 0;
  FullnessByTenant full_;
  std::shared_ptr<const FullnessByTenant> shared_full_;  // made on demand
  std::uint64_t text_bytes_ = 0;                         // of all tenants
  log::LineLimit lines_{10};
  Counters counters_;
};

// Whether a full tenant must reject this message. The deletion of a retained value is queued for
// subscribers too, so it may not carry data in its properties.
[[nodiscard]] inline bool NeedsStorage(const mqtt::MessageView& message) {
  if (!message.retain) return message.qos != mqtt::QoS::k0;
  return !message.payload.empty() || message.properties.size() > 256;
}

}  // namespace tern::tenancy
