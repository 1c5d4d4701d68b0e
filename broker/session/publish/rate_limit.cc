#include "broker/session/publish/rate_limit.h"

#include <algorithm>

#include "broker/net/reactor.h"

namespace tern::session {

RateLimit::RateLimit(const PublishRates& rates, net::Connection& connection)
    : rates_(rates),
      connection_(connection),
      messages_(rates.messages, connection.reactor().now_ms()),
      bytes_(rates.bytes, connection.reactor().now_ms()),
      timer_(*this) {}

void RateLimit::Published(std::size_t bytes) {
  const std::uint64_t now_ms = connection_.reactor().now_ms();
  messages_.Spend(rates_.messages, 1, now_ms);
  bytes_.Spend(rates_.bytes, bytes, now_ms);
  PauseFor(DebtMs());
}

void RateLimit::PublishedAtOwnRate(std::uint32_t per_second) {
  const std::uint64_t now_ms = connection_.reactor().now_ms();
  const Rate rate{per_second, per_second};
  own_messages_.Spend(rate, 1, now_ms);
  hook_pause_end_ms_ = std::max(hook_pause_end_ms_, now_ms + own_messages_.DebtMs(rate));
  PauseFor(DebtMs());
}

void RateLimit::Throttle(std::uint32_t pause_ms) {
  const std::uint64_t now_ms = connection_.reactor().now_ms();
  hook_pause_end_ms_ =
      std::min(std::max(hook_pause_end_ms_, now_ms) + pause_ms, now_ms + kPauseMsMax);
  PauseFor(DebtMs());
}

void RateLimit::RatesChanged() {
  if (!timer_.armed()) return;
  const std::uint64_t debt_ms = DebtMs();
  if (debt_ms != 0) return PauseFor(debt_ms);
  timer_.Cancel();
  connection_.ResumeReading(net::PauseCause::kRate);
}

void RateLimit::PauseFor(std::uint64_t debt_ms) {
  if (debt_ms == 0) return;
  connection_.PauseReading(net::PauseCause::kRate);
  connection_.reactor().ArmAfter(timer_, std::min(debt_ms, kPauseMsMax));
}

std::uint64_t RateLimit::DebtMs() const {
  const std::uint64_t now_ms = connection_.reactor().now_ms();
  return std::max({messages_.DebtMs(rates_.messages), bytes_.DebtMs(rates_.bytes),
                   std::max(hook_pause_end_ms_, now_ms) - now_ms});
}

void RateLimit::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;
  connection_.ResumeReading(net::PauseCause::kRate);
}

}  // namespace tern::session
