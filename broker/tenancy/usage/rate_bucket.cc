#include "broker/tenancy/usage/rate_bucket.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace tern::tenancy {
namespace {

constexpr double kClusterBurstMs = 500;
// More than the other nodes draw between two reports.
constexpr double kNodeBurstMsMin = 100;
// A reactor that comes late catches up on this much of its share.
constexpr double kShareSlackMs = 50;
// A waiting reactor looks this often for new rates and unused shares.
constexpr double kDrawWaitMsMax = 50;
// Copies drift apart. With this discount a low one recovers while other nodes take the whole rate.
constexpr double kRemotePrice = 0.99;

}  // namespace

void RateBucket::SetRates(const Tokens& rates) {
  if (std::exchange(rates_, rates) != rates) levels_ms_.fill(kClusterBurstMs);
}

void RateBucket::Fill(std::uint64_t now_ms, std::size_t nodes) {
  // The times of different loops are a turn apart.
  const std::uint64_t passed_ms = std::max(now_ms, now_ms_) - now_ms_;
  now_ms_ += passed_ms;
  capacity_ms_ = std::max(kClusterBurstMs / static_cast<double>(nodes), kNodeBurstMsMin);
  for (double& level : levels_ms_) {
    level = std::min(level + static_cast<double>(passed_ms), capacity_ms_);
  }
}

std::uint64_t RateBucket::Draw(Credit& credit, const Tokens& wanted, double share,
                               Tokens& drawn_us) {
  const auto now_ms = static_cast<double>(now_ms_);
  const std::size_t scarce = rates_[0] == 0 || levels_ms_[1] < levels_ms_[0] ? 1 : 0;
  const double level_ms = levels_ms_[scarce];
  credit.exhausted = scarce == 0 ? kMessageRate : kByteRate;
  if (share >= 1 || level_ms >= 0.9 * capacity_ms_) credit.next_draw_ms = 0;
  if (const double wait_ms = std::max(-level_ms, credit.next_draw_ms - now_ms); wait_ms > 0) {
    return static_cast<std::uint64_t>(std::ceil(std::min(wait_ms, kDrawWaitMsMax)));
  }
  for (std::size_t part = 0; part < rates_.size(); ++part) {
    if (credit.tokens[part] >= wanted[part]) continue;
    const std::uint64_t batch =
        std::max(wanted[part] - credit.tokens[part], rates_[part] * credit.batch_ms / 1000);
    credit.tokens[part] += batch;
    if (rates_[part] == 0) continue;
    const double cost_ms = 1000 * static_cast<double>(batch) / static_cast<double>(rates_[part]);
    levels_ms_[part] -= cost_ms;
    drawn_us[part] = static_cast<std::uint64_t>(1000 * cost_ms);
  }
  credit.next_draw_ms = std::max(credit.next_draw_ms, now_ms - kShareSlackMs) +
                        (level_ms - levels_ms_[scarce]) / share;
  NoteScarceRate();
  return 0;
}

void RateBucket::ChargeRemote(const Tokens& drawn_us) {
  for (std::size_t part = 0; part < rates_.size(); ++part) {
    if (rates_[part] == 0) continue;
    levels_ms_[part] -= kRemotePrice * static_cast<double>(drawn_us[part]) / 1000;
  }
  if (drawn_us[0] != 0 || drawn_us[1] != 0) NoteScarceRate();
}

void RateBucket::NoteScarceRate() {
  scarce_rate_ = rates_[0] == 0 || levels_ms_[1] < levels_ms_[0] ? kByteRate : kMessageRate;
}

}  // namespace tern::tenancy
