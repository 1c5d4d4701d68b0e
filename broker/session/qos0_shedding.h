// Gives QoS 1 and 2 their turn at a global client that tenants flood with QoS 0 (G13). Pure.
//
// QoS 0 needs no place in the window, so a flood keeps the client's queue and socket full. Every
// window of deliveries waits behind all of that, and the other tenants' messages back up without
// end. A tenant whose QoS 0 has overflowed therefore gets no more in until the client has read that
// backlog, and for as long again. It ends sooner when the window is no longer needed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/session/inflight.h"

namespace tern::session {

class Qos0Shedding {
 public:
  explicit Qos0Shedding(std::uint64_t now_ms) : began_ms_(now_ms), busy_ms_(now_ms) {}

  void Add(std::string_view tenant) { tenants_.emplace(tenant); }
  [[nodiscard]] bool Contains(std::string_view tenant) const { return tenants_.contains(tenant); }
  [[nodiscard]] bool IsOver(std::uint64_t now_ms) const {
    return now_ms >= std::min(end_ms_, busy_ms_ + kIdleMs);
  }

  void Update(const Inflight& inflight, bool is_window_busy, bool has_waiting_qos0,
              std::uint64_t now_ms) {
    if (is_window_busy) busy_ms_ = now_ms;
    if (has_waiting_qos0) {
      first_clear_sequence_ = inflight.next_sequence();
      end_ms_ = now_ms + kSocketReadMsMax;
    } else if (first_clear_sequence_ &&
               (inflight.outstanding() == 0 || inflight.oldest() >= *first_clear_sequence_)) {
      first_clear_sequence_.reset();
      end_ms_ = now_ms + std::min(now_ms - began_ms_, kTurnMsMax);
    }
  }

 private:
  static constexpr std::uint64_t kIdleMs = 1000;
  // For a client that reads and never acknowledges.
  static constexpr std::uint64_t kSocketReadMsMax = 300'000;
  static constexpr std::uint64_t kTurnMsMax = 60'000;

  std::set<std::string, std::less<>> tenants_;
  std::uint64_t began_ms_;
  std::uint64_t busy_ms_;
  std::uint64_t end_ms_ = UINT64_MAX;
  // The backlog is read when all earlier deliveries are acknowledged. Empty once it is.
  std::optional<std::uint64_t> first_clear_sequence_;
};

}  // namespace tern::session
