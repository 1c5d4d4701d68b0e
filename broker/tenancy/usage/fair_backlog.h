// Says which tenant pays for the backlog of a global consumer (G13). Pure.
//
// The consumer gets messages in order, so one tenant's burst delays all that come after it. If
// those counted towards their own tenants, the burst could fill the quota of another. So each
// tenant is charged what would wait of its messages if the consumer served the tenants in turns
// (fair queueing by bytes). The order of delivery stays as it is.
//
// Invariants: the charges add up to the backlog, so the quotas still bound it; and a tenant's
// charge rises only by its own messages.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>

namespace tern::tenancy {

enum class Departure : std::uint8_t { kServed, kDropped };

// `credit(tenant, bytes)` is called for each amount by which a charge falls.
template <typename Tenant>
class FairBacklog {
 public:
  void Add(const auto& tenant, std::uint64_t bytes) {
    if (bytes == 0) return;
    auto charge = charges_.find(tenant);
    if (charge == charges_.end()) charge = charges_.emplace(tenant, 0).first;
    charge->second += bytes;
    total_ += bytes;
  }

  // A drop takes nothing from the consumer's time, so it goes to its own tenant first.
  void Remove(const auto& tenant, std::uint64_t bytes, Departure departure, const auto& credit) {
    if (departure == Departure::kDropped) {
      if (const auto own = charges_.find(tenant); own != charges_.end()) {
        bytes -= Lower(own, bytes, credit);
      }
    }
    Serve(bytes, credit);
  }

  void Serve(std::uint64_t bytes, const auto& credit) {
    // A large amount is divided in a few rounds.
    const std::uint64_t turn_bytes = std::max(kTurnBytesMin, bytes / (4 * charges_.size() + 1));
    while (bytes > 0 && !charges_.empty()) {
      auto charge = turn_left_ > 0 ? charges_.find(turn_) : charges_.end();
      if (charge == charges_.end()) {
        charge = charges_.upper_bound(turn_);
        if (charge == charges_.end()) charge = charges_.begin();
        turn_ = charge->first;
        turn_left_ = turn_bytes;
      }
      const std::uint64_t part = Lower(charge, std::min(bytes, turn_left_), credit);
      bytes -= part;
      turn_left_ -= part;
    }
    turn_left_ = std::min(turn_left_, kTurnBytesMin);
  }

  [[nodiscard]] const auto& charges() const { return charges_; }
  [[nodiscard]] std::uint64_t total() const { return total_; }

 private:
  using Charges = std::map<Tenant, std::uint64_t, std::less<>>;
  static constexpr std::uint64_t kTurnBytesMin = 1024;

  // Returns by how much.
  std::uint64_t Lower(typename Charges::iterator charge, std::uint64_t bytes_max,
                      const auto& credit) {
    const std::uint64_t bytes = std::min(bytes_max, charge->second);
    credit(charge->first, bytes);
    total_ -= bytes;
    charge->second -= bytes;
    if (charge->second == 0) charges_.erase(charge);
    return bytes;
  }

  Charges charges_;
  std::uint64_t total_ = 0;
  Tenant turn_ = {};
  std::uint64_t turn_left_ = 0;
};

}  // namespace tern::tenancy
