// Holds one client to its rate of publishes and bytes by reading it later, never by dropping.
//
// Each PUBLISH is paid for after it has been taken; while more was taken than the rate allows,
// reading pauses until the debt is paid. So a client may send its burst at once, goes on at its
// rate, and TCP tells it to wait. Time is that of the turn. Life: from a client's first PUBLISH
// while a rate is set, until its end. Home: the reactor.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/net/connection.h"
#include "broker/net/timer_wheel.h"
#include "storage/base/token_bucket.h"

namespace tern::session {

struct PublishRates {
  Rate messages;
  Rate bytes;  // of whole PUBLISH packets

  [[nodiscard]] bool limited() const noexcept { return messages.limited() || bytes.limited(); }
};

class RateLimit final : private net::TimerOwner {
 public:
  // `rates` and `connection` outlive this.
  RateLimit(const PublishRates& rates, net::Connection& connection);

  // A PUBLISH of so many bytes was taken; may pause reading (PauseCause::kRate).
  void Published(std::size_t bytes);
  // Likewise for the rate that a hook gave this client, in messages per second.
  void PublishedAtOwnRate(std::uint32_t per_second);
  // Pauses reading for a hook. Pauses add up, so messages that were read together each get theirs.
  void Throttle(std::uint32_t pause_ms);
  // The rates are others now: who waits for the old ones waits as long as the new ones say.
  void RatesChanged();

 private:
  // A pause is not longer than this, so that a clock that jumps cannot silence a client for good.
  static constexpr std::uint64_t kPauseMsMax = 3'600'000;

  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void PauseFor(std::uint64_t debt_ms);
  [[nodiscard]] std::uint64_t DebtMs() const;

  const PublishRates& rates_;
  net::Connection& connection_;
  TokenBucket messages_;
  TokenBucket bytes_;
  TokenBucket own_messages_;
  std::uint64_t hook_pause_end_ms_ = 0;
  net::Timer timer_;
};

}  // namespace tern::session
