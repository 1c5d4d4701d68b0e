// Sends an ephemeral client the retained messages of its new subscriptions, and then destroys
// itself. Live messages wait behind them, within the bounds of replay_limits.h.
//
// The next page is requested only when the client has taken the last one, so a million retained
// messages cost a slow subscriber one page of memory. A page skips each topic on which a retained
// publish has reached the client since the page was requested, or is held: the client must not end
// with the older value (G7).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "broker/session/route/publication.h"
#include "broker/session/subscription.h"

namespace tern::session {

class Client;
struct Grant;

class RetainedReplay {
 public:
  explicit RetainedReplay(Client& client);
  ~RetainedReplay();
  RetainedReplay(const RetainedReplay&) = delete;
  RetainedReplay& operator=(const RetainedReplay&) = delete;

  void Add(std::string filter, const SubscriptionOptions& options, routing::Slot slot);
  void Cancel(std::string_view filter);
  // These two may destroy this object.
  void Continue();
  void OnPage(std::uint32_t number, std::span<const MessageRef> messages,
              const std::optional<std::string>& next);

  void DeliverLive(Publication& publication, const Grant& grant);
  void StopHolding();
  // UINT64_MAX while nothing is held.
  [[nodiscard]] std::uint64_t hold_deadline_ms() const { return hold_deadline_ms_; }

 private:
  struct Scan {
    std::string filter;
    SubscriptionOptions options;
    std::string cursor;
    routing::Slot slot;  // of the subscription, for its floor
  };

  Client& client_;
  std::vector<Scan> scans_;
  std::unordered_set<std::size_t> live_topics_;  // hashes
  std::uint64_t hold_deadline_ms_ = UINT64_MAX;
  std::uint32_t awaited_page_ = 0;  // its number, for the first scan; 0: none
  bool holds_live_ = false;
};

}  // namespace tern::session
