// Applies changes to the connected clients of a reactor: of the access files, of run-time users,
// roles and bans, of the catalog of streams, and of the wall clock.
//
// The gate changes at once, so no publish or delivery passes under old rules. The clients that must
// be disconnected are found incrementally.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "broker/auth/gate.h"
#include "broker/net/timer_wheel.h"
#include "broker/streams/catalog.h"

namespace tern::session {

class Client;
class Sessions;

class AccessUpdates final : private net::TimerOwner {
 public:
  explicit AccessUpdates(Sessions& sessions);

  void UseFiles(std::shared_ptr<const auth::AccessSet> access);
  // Disconnects the clients whose credentials or certificates were revoked.
  void RecheckCredentials();
  // Switches the gate to the newest run-time users, roles and bans, which may stop bridges.
  void RefreshAccounts();
  // Also applies them to all clients, and then calls `done`. Must not be called again before that.
  void EnforceAccounts(std::function<void()> done);
  // The loop time at which the subject's credentials expire; UINT64_MAX: never. If a step of the
  // wall clock brings that time forward, all clients' deadlines are computed again.
  [[nodiscard]] std::uint64_t WatchExpiry(const auth::Subject& subject);
  // Returns whether clients are left for the next turn.
  [[nodiscard]] bool OnTurn();

  // Shared by the anonymous clients while nothing is restricted.
  [[nodiscard]] const auth::Subject& anonymous() const noexcept { return *anonymous_; }

 private:
  static constexpr std::size_t kNoSweep = SIZE_MAX;

  // Visits some clients from slot `next` on. Returns whether more are left.
  [[nodiscard]] bool Sweep(std::size_t& next, void (*visit)(Client&));
  void StopBlockedBridges();
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Sessions& sessions_;
  const std::unique_ptr<auth::Subject> anonymous_;
  std::size_t next_to_recheck_ = kNoSweep;
  std::size_t next_to_enforce_ = kNoSweep;
  std::size_t next_to_refresh_ = kNoSweep;
  std::function<void()> on_enforced_;
  std::shared_ptr<const streams::Catalog> catalog_;
  net::Timer wall_clock_timer_{*this};
  std::int64_t wall_offset_ms_ = INT64_MAX;  // the lowest that a client's deadline relies on
};

}  // namespace tern::session
