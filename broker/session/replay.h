// The retained messages that new subscriptions of one ephemeral client still have to get.
//
// One page at a time is asked for, and the next only when the client has taken the last one: a
// million retained messages cost a slow subscriber one page of memory. A topic on which a retained
// publish reached the client since the page was asked for is skipped in that page, so that it does
// not end with the older value (G7). Home: the connection's reactor.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/session/replay_limits.h"
#include "broker/session/subscription.h"

namespace tern::session {

class Replay {
 public:
  static constexpr std::uint32_t kPageMessages = 64;

  struct Scan {
    std::string filter;
    SubscriptionOptions options;
    std::string cursor;
    routing::Slot slot;  // of the subscription, for its floor
  };

  void Add(std::string filter, const SubscriptionOptions& options, routing::Slot slot) {
    scans_.push_back({std::move(filter), options, {}, slot});
    holds_live_ = true;
  }

  // Whether live messages are still held back behind the retained ones (replay_limits.h).
  [[nodiscard]] bool holds_live() const { return holds_live_; }
  // UINT64_MAX while nothing is held.
  [[nodiscard]] std::uint64_t hold_deadline_ms() const { return hold_deadline_ms_; }
  void NoteHeld(std::uint64_t now_ms) {
    hold_deadline_ms_ = std::min(hold_deadline_ms_, now_ms + kHeldMsMax);
  }
  void StopHolding() {
    holds_live_ = false;
    hold_deadline_ms_ = UINT64_MAX;
  }

  // The scan whose next page should be asked for now, or null: nothing is left, or a page is on
  // its way. The caller asks for it under `number`, which no cancelled page may have.
  [[nodiscard]] const Scan* Ask(std::uint32_t number) {
    if (asked_ || scans_.empty()) return nullptr;
    asked_ = true;
    number_ = number;
    if (!holds_live_) live_.clear();
    return &scans_.front();
  }
  // The scan that the page under `number` belongs to, or null when that page is of no use any more.
  [[nodiscard]] const Scan* Current(std::uint32_t number) const {
    return asked_ && number == number_ ? &scans_.front() : nullptr;
  }
  // The page is delivered; nothing for `next` ends the scan.
  void PageDone(const std::optional<std::string>& next) {
    asked_ = false;
    if (next) {
      scans_.front().cursor = *next;
    } else {
      scans_.erase(scans_.begin());
    }
  }

  // A publish with RETAIN was delivered live, or is held. The stored value must not overtake a held
  // one (G4).
  void SentLive(std::string_view topic) {
    if (asked_ || holds_live_) live_.insert(std::hash<std::string_view>{}(topic));
  }
  [[nodiscard]] bool WasSentLive(std::string_view topic) const {
    return live_.contains(std::hash<std::string_view>{}(topic));
  }

  // The client unsubscribed.
  void Cancel(std::string_view filter) {
    for (std::size_t i = 0; i < scans_.size(); ++i) {
      if (scans_[i].filter != filter) continue;
      if (i == 0) asked_ = false;
      scans_.erase(scans_.begin() + static_cast<std::ptrdiff_t>(i));
      return;
    }
  }

  [[nodiscard]] bool done() const { return scans_.empty(); }

 private:
  std::vector<Scan> scans_;
  std::unordered_set<std::size_t> live_;  // hashes of topics
  std::uint64_t hold_deadline_ms_ = UINT64_MAX;
  std::uint32_t number_ = 0;
  bool asked_ = false;
  bool holds_live_ = false;
};

}  // namespace tern::session
