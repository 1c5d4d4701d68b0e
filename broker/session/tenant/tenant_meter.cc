#include "broker/session/tenant/tenant_meter.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr std::uint64_t kMeterFlushMs = 1000;
// Turns are longer on a reactor that comes late, by at most this.
constexpr std::uint64_t kTurnLatenessMsMax = 100;

bool SpendTokens(tenancy::Tokens& from, const tenancy::Tokens& cost) {
  if (from[0] < cost[0] || from[1] < cost[1]) return false;
  from = {from[0] - cost[0], from[1] - cost[1]};
  return true;
}

}  // namespace

TenantMeter::TenantMeter(Sessions& sessions, Table& table, Key key,
                         std::shared_ptr<tenancy::Tally> tally)
    : sessions_(sessions),
      ledger_(*sessions.store().GetLedger()),
      table_(table),
      key_(std::move(key)),
      tally_(std::move(tally)) {}

void TenantMeter::Release() {
  if (--holders_ == 0 && !flush_timer_.armed()) ScheduleFlush();
}

std::optional<tenancy::Reservation> TenantMeter::Reserve(
    tenancy::Quota quota, std::uint32_t count, std::function<bool(tenancy::Reservation)> done) {
  auto post = [this, quota, done = std::move(done)](tenancy::Reservation room) mutable {
    sessions_.reactor().PostCall([this, quota, take = std::move(done), room]() mutable {
      if (!take(room)) Settle(quota, room, 0, false);
      Release();
    });
  };
  const auto result = ledger_.Reserve(*tally_, quota, count, std::move(post), sessions_.now_ms());
  if (!result) Retain();
  return result;
}

void TenantMeter::Settle(tenancy::Quota quota, tenancy::Reservation& room, std::int64_t on_reactor,
                         bool is_in_shard) {
  ledger_.Settle(*tally_, quota, std::exchange(room, {}).reserved, on_reactor, is_in_shard,
                 sessions_.now_ms());
}

bool TenantMeter::ReserveText(QuotaUse& use, std::uint64_t bytes) {
  // The index, the routes and the session each have a copy.
  const std::uint64_t limit = sessions_.backpressure().GetMemoryBudget() / 16;
  if (bytes != 0 && !ledger_.AddText(*tally_, bytes, limit, sessions_.now_ms())) return false;
  use.reserved_text_bytes += bytes;
  return true;
}

void TenantMeter::SettleText(QuotaUse& use) {
  if (use.text_bytes == use.reserved_text_bytes) return;
  tenancy::Figures change = {};
  change[tenancy::figure::kClientTexts] =
      use.text_bytes - std::exchange(use.reserved_text_bytes, use.text_bytes);
  ledger_.Add(*tally_, change, sessions_.now_ms());
}

// ---- Rates ------------------------------------------------------------------------------------

bool TenantMeter::PayOrQueue(QuotaUse& use, net::ConnectionHandle client, std::uint64_t bytes) {
  if (!use.has_rates) return true;
  if (use.is_paused) return false;
  if (turn_timer_.armed()) {
    if (SpendTokens(use.allowance, GetCost(bytes))) return true;
  } else {
    RefreshRates();
    const std::uint64_t wait_ms = Take(GetCost(bytes));
    if (wait_ms == 0) return true;
    sessions_.Arm(turn_timer_, sessions_.now_ms() + wait_ms);
  }
  use.is_paused = true;
  paused_.push_back({client, bytes});
  Count(tenancy::figure::kRejected + credit_.exhausted);
  return false;
}

tenancy::Tokens TenantMeter::GetCost(std::uint64_t bytes) const {
  return {rates_[0] == 0 ? 0U : 1U, rates_[1] == 0 ? 0 : bytes};
}

void TenantMeter::RefreshRates() {
  const tenancy::Tokens rates = tally_->GetRates();
  if (rates[0] == rates_[0] && rates[1] == rates_[1]) return;
  rates_ = rates;
  credit_ = {.paused = credit_.paused};
}

std::uint64_t TenantMeter::Take(const tenancy::Tokens& tokens) {
  if (SpendTokens(credit_.tokens, tokens)) return 0;
  const std::uint64_t wait_ms = ledger_.Draw(*tally_, credit_, tokens, sessions_.now_ms());
  return SpendTokens(credit_.tokens, tokens) ? 0 : wait_ms;
}

void TenantMeter::GiveTurns(std::uint64_t now_ms) {
  for (; !served_.empty(); served_.pop_front()) {
    const Client* const client = sessions_.Find(served_.front().client);
    if (client == nullptr) continue;
    const tenancy::Tokens left = client->quota->TakeAllowance();
    credit_.tokens = {credit_.tokens[0] + left[0], credit_.tokens[1] + left[1]};
  }
  RefreshRates();
  const std::size_t publishers = paused_.size();
  ledger_.SetPaused(*tally_, credit_, publishers, now_ms);
  if (publishers == 0) return;
  const std::uint64_t round_ms =
      credit_.batch_ms + std::min(now_ms - turn_timer_.due_ms(), kTurnLatenessMsMax);
  std::uint64_t wait_ms = 0;
  for (; !paused_.empty(); served_.splice(served_.end(), paused_, paused_.begin())) {
    Client* const client = sessions_.Find(paused_.front().client);
    if (client == nullptr) continue;
    tenancy::Tokens turn = GetCost(paused_.front().bytes);
    for (std::size_t part = 0; part < turn.size(); ++part) {
      turn[part] = std::max(turn[part], rates_[part] * round_ms / 1000 / publishers);
    }
    wait_ms = Take(turn);
    if (wait_ms != 0) break;
    client->quota->OnRateTurn(turn);
  }
  sessions_.Arm(turn_timer_, now_ms + std::max<std::uint64_t>(wait_ms, 1));
}

// ---- Traffic ----------------------------------------------------------------------------------

void TenantMeter::ScheduleFlush() {
  sessions_.Arm(flush_timer_, sessions_.now_ms() + kMeterFlushMs);
}

void TenantMeter::Flush(std::uint64_t now_ms) {
  tenancy::Figures change = {};
  std::ranges::copy(unflushed_, change.begin() + tenancy::figure::kReceived);
  for (std::size_t part = 0; part < per_second_.size(); ++part) {
    change[tenancy::figure::kPerSecond + part] =
        unflushed_[part] - std::exchange(per_second_[part], unflushed_[part]);
  }
  unflushed_ = {};
  ledger_.Add(*tally_, change, now_ms);
  if (per_second_[0] != 0 || turn_timer_.armed() || !memory_.is_idle()) return ScheduleFlush();
  if (holders_ == 0) table_.erase(table_.find(key_));  // Destroys this object.
}

void TenantMeter::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (&timer == &turn_timer_) return GiveTurns(now_ms);
  Flush(now_ms);
}

}  // namespace tern::session
