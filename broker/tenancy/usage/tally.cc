#include "broker/tenancy/usage/tally.h"

#include <algorithm>
#include <utility>

namespace tern::tenancy {
namespace {

// Delays of a report: of figures that a quota depends on, and of those that are only shown.
constexpr std::uint64_t kPromptReportMs = 20;
constexpr std::uint64_t kLazyReportMs = 500;
// An unacknowledged report is repeated after this while a reservation waits, otherwise lazily.
constexpr std::uint64_t kWaiterRetryMs = 100;
// A reservation waits this long for other reservations to be settled, and for silent nodes.
constexpr std::uint64_t kContendedWaitMsMax = 2000;
constexpr std::uint64_t kReservationWaitMsMax = 10'000;
constexpr std::uint64_t kOverdraftBytesMin = std::uint64_t{64} << 20U;

}  // namespace

Tally::Tally(TallyContext& context, const Tenant& tenant) : context_(context), tenant_(tenant) {
  SetQuotas(tenant.quotas);
  UpdatePeers(false);
}

void Tally::SetQuotas(const Quotas& quotas) {
  tenant_.quotas = quotas;
  rates_[0].Set(static_cast<std::int64_t>(quotas.publish_rate));
  rates_[1].Set(static_cast<std::int64_t>(quotas.publish_bytes_rate));
  bucket_.SetRates(GetRates());
}

// ---- Figures ----------------------------------------------------------------------------------

void Tally::Change(std::size_t index, std::uint64_t change, std::uint64_t report_delay_ms) {
  if (change == 0) return;
  own_[index] += change;
  totals_[index] += change;
  ++version_;
  ReportWithin(report_delay_ms);
}

void Tally::Add(const Figures& change) {
  for (std::size_t i = 0; i < change.size(); ++i) Change(i, change[i], kLazyReportMs);
}

void Tally::SetStored(std::uint32_t loop, const Stored& stored, std::uint64_t stream_bytes) {
  const auto& [usage, coverage] = stored;
  const Stored before = std::exchange(stored_[loop], stored).value_or(Stored());
  for (const auto& [member, index] : kShardFigures) {
    std::uint64_t delay_ms = member == &ShardUsage::text_bytes ? kPromptReportMs : kLazyReportMs;
    if (member == &ShardUsage::sessions) delay_ms = GetReportDelayMs(kSessions);
    if (member == &ShardUsage::subscriptions) delay_ms = GetReportDelayMs(kSubscriptions);
    Change(index, usage.*member - before.usage.*member, delay_ms);
  }
  Change(figure::kCoverage, coverage - before.coverage, kPromptReportMs);
  if (loop == 0) stream_bytes_ = stream_bytes;
  has_counted_shards_ = std::ranges::all_of(stored_, &std::optional<Stored>::has_value);
}

// While a shard changes its leader, no node reports it, or two do.
void Tally::SumShards() {
  const std::uint64_t coverage = totals_[figure::kCoverage];
  for (const auto& [member, index] : kShardFigures) {
    if (coverage == context_.full_coverage) {
      in_shards_.*member = totals_[index];
    } else if (coverage / WeighShard(0) < context_.full_coverage / WeighShard(0)) {
      in_shards_.*member = std::max(in_shards_.*member, totals_[index]);
    }
  }
}

std::uint64_t Tally::GetLimit(Quota quota) const {
  const Quotas& quotas = tenant_.quotas;
  return std::array{quotas.max_connections, quotas.max_sessions, quotas.max_subscriptions}[quota];
}

std::uint64_t Tally::GetUsed(Quota quota) const {
  return totals_[figure::kOnReactors + quota] +
         std::array{std::uint64_t{0}, in_shards_.sessions, in_shards_.subscriptions}[quota];
}

Usage Tally::GetUsage() const {
  Usage usage{GetUsed(kConnections), GetUsed(kSessions), GetUsed(kSubscriptions), GetStoredBytes(),
              totals_};
  const std::uint64_t outside_sessions = in_shards_.retained_bytes + in_shards_.global_bytes;
  usage.stored_by_kind = {in_shards_.bytes - std::min(in_shards_.bytes, outside_sessions),
                          in_shards_.retained_bytes, stream_bytes_,
                          totals_[figure::kClientBacklog] + totals_[figure::kClientTexts],
                          in_shards_.global_bytes};
  usage.scarce_rate = bucket_.scarce_rate();
  return usage;
}

std::uint64_t Tally::GetStoredBytes() const {
  return in_shards_.bytes + stream_bytes_ + totals_[figure::kClientBacklog] +
         totals_[figure::kClientTexts];
}

Fullness Tally::GetFullness() const {
  const std::uint64_t limit = tenant_.quotas.max_stored_bytes;
  if (limit == 0 || GetStoredBytes() < limit) return Fullness::kHasRoom;
  return GetStoredBytes() - limit > std::max(limit / 4, kOverdraftBytesMin) ? Fullness::kOverdrawn
                                                                            : Fullness::kFull;
}

// ---- Reservations -----------------------------------------------------------------------------

std::optional<Reservation> Tally::Reserve(Quota quota, std::uint32_t count, OnReserved done) {
  Waiter waiter{count, 0, ++version_, context_.now_ms, std::move(done)};
  if (waiters_[quota].empty()) {
    if (const auto reservation = Serve(quota, waiter)) return reservation;
  }
  waiters_[quota].push_back(std::move(waiter));
  context_.waiting.Add();
  due_ms_ = 0;
  return std::nullopt;
}

std::optional<Reservation> Tally::Serve(Quota quota, Waiter& waiter) {
  const std::uint64_t limit = GetLimit(quota);
  if (limit == 0) return Reservation{waiter.wanted, waiter.granted};
  const std::uint64_t used = GetUsed(quota);
  const std::uint64_t room = limit - std::min(limit, used + totals_[figure::kReserved + quota]);
  // All nodes together grant at most 1 % plus one each without knowing of each other.
  std::uint64_t window = peers_.empty() ? limit : 1 + limit / 100 / (peers_.size() + 1);
  window -= std::min(window, sent_.granted[quota] + next_.granted[quota]);
  const std::uint64_t granted =
      has_counted_shards_ ? std::min<std::uint64_t>({waiter.wanted - waiter.granted, room, window})
                          : 0;
  waiter.granted += static_cast<std::uint32_t>(granted);
  if (!peers_.empty()) next_.granted[quota] += granted;
  Change(figure::kReserved + quota, granted, kPromptReportMs);

  if (waiter.granted < waiter.wanted) {
    const std::uint64_t waited_ms = context_.now_ms - waiter.since_ms;
    const bool is_exhausted =
        used + waiter.granted >= limit || (room == granted && waited_ms >= kContendedWaitMsMax);
    if (!(is_exhausted && IsAcknowledged(waiter.version)) && waited_ms < kReservationWaitMsMax) {
      return std::nullopt;
    }
  }
  if (quota != kConnections || waiter.granted != 0) {
    return Reservation{waiter.granted, waiter.granted};
  }
  // It may still take a connection over, whose room nobody else must get meanwhile.
  Change(figure::kReserved + quota, 1, kPromptReportMs);
  return Reservation{0, 1};
}

void Tally::Settle(Quota quota, std::uint32_t reserved, std::int64_t on_reactor, bool is_in_shard) {
  const std::uint64_t delay_ms = GetReportDelayMs(quota);
  Change(figure::kOnReactors + quota, static_cast<std::uint64_t>(on_reactor), delay_ms);
  if (is_in_shard && !peers_.empty()) {
    next_.in_shards[quota] += reserved;
  } else {
    Change(figure::kReserved + quota, -std::uint64_t{reserved}, delay_ms);
  }
}

void Tally::AdvanceRound() {
  if (!IsAcknowledged(sent_version_)) return;
  for (std::size_t quota = 0; quota < kCountQuotas; ++quota) {
    // The acknowledgements have brought the figures of the shards' leaders.
    if (totals_[figure::kCoverage] == context_.full_coverage) {
      Change(figure::kReserved + quota, -std::exchange(sent_.in_shards[quota], 0), kPromptReportMs);
    }
    sent_.in_shards[quota] += next_.in_shards[quota];
  }
  sent_.granted = next_.granted;
  if (std::exchange(next_, {}) == Round()) return;
  sent_version_ = ++version_;
  ReportWithin(kPromptReportMs);
  if (HasWaiters()) due_ms_ = 0;
}

void Tally::CountApiMessage(std::uint64_t bytes) {
  AdvanceApiRate();
  if (api_second_end_ms_ == UINT64_MAX) api_second_end_ms_ = context_.now_ms + 1000;
  api_second_ = {api_second_[0] + 1, api_second_[1] + bytes};
  Change(figure::kReceived, 1, kLazyReportMs);
  Change(figure::kReceived + 1, bytes, kLazyReportMs);
}

void Tally::AdvanceApiRate() {
  if (context_.now_ms < api_second_end_ms_) return;
  for (std::size_t part = 0; part < api_second_.size(); ++part) {
    Change(figure::kPerSecond + part, api_second_[part] - api_last_second_[part], kLazyReportMs);
  }
  api_last_second_ = std::exchange(api_second_, {});
  api_second_end_ms_ = api_last_second_[0] == 0 ? UINT64_MAX : context_.now_ms + 1000;
}

void Tally::Advance() {
  AdvanceApiRate();
  SumShards();
  const std::uint64_t limit = tenant_.quotas.max_stored_bytes;
  free_bytes_.Set(limit == 0
                      ? INT64_MAX
                      : static_cast<std::int64_t>(limit - std::min(limit, GetStoredBytes())));
  AdvanceRound();
  for (const Quota quota : {kConnections, kSessions, kSubscriptions}) {
    for (auto& waiters = waiters_[quota]; !waiters.empty(); waiters.pop_front()) {
      const auto reservation = Serve(quota, waiters.front());
      if (!reservation) break;
      context_.waiting.Add(-1);
      waiters.front().done(*reservation);
    }
  }
  AdvanceRound();
}

bool Tally::HasWaiters() const {
  return std::ranges::any_of(waiters_, [](const auto& waiters) { return !waiters.empty(); });
}

// ---- Rates ------------------------------------------------------------------------------------

std::uint64_t Tally::Draw(Credit& credit, const Tokens& wanted) {
  const auto own = static_cast<double>(std::max<std::uint64_t>(credit.paused, 1));
  const auto others = static_cast<double>(totals_[figure::kPaused] - credit.paused);
  Tokens drawn_us = {};
  bucket_.Fill(context_.now_ms, peers_.size() + 1);
  const std::uint64_t wait_ms = bucket_.Draw(credit, wanted, own / (own + others), drawn_us);
  unreported_draws_us_ += std::ranges::max(drawn_us);
  const bool is_much = unreported_draws_us_ >= 1000 * kPromptReportMs;
  for (std::size_t part = 0; part < drawn_us.size(); ++part) {
    Change(figure::kDrawn + part, drawn_us[part], is_much ? kPromptReportMs : kLazyReportMs);
  }
  return wait_ms;
}

void Tally::SetPaused(Credit& credit, std::uint64_t paused) {
  Change(figure::kPaused, paused - std::exchange(credit.paused, paused), kPromptReportMs);
}

// ---- Other nodes ------------------------------------------------------------------------------

std::uint64_t Tally::GetReportDelayMs(Quota quota) const {
  return GetLimit(quota) != 0 ? kPromptReportMs : kLazyReportMs;
}

void Tally::ReportWithin(std::uint64_t delay_ms) {
  if (!peers_.empty()) due_ms_ = std::min(due_ms_, context_.now_ms + delay_ms);
}

bool Tally::IsAcknowledged(std::uint64_t version) const {
  return std::ranges::all_of(peers_, [&](const auto& entry) {
    return entry.second.acknowledged >= version || !context_.peers.at(entry.first);
  });
}

void Tally::UpdatePeers(bool is_new_incarnation) {
  std::erase_if(peers_, [this](const auto& entry) {
    if (context_.peers.contains(entry.first)) return false;
    for (std::size_t i = 0; i < figure::kCount; ++i) {
      if (i < figure::kDrawn || i >= figure::kTotalsEnd) totals_[i] -= entry.second.figures[i];
    }
    return true;
  });
  if (is_new_incarnation) {
    // The others keep what the previous one has counted.
    std::fill(own_.begin() + figure::kDrawn, own_.begin() + figure::kTotalsEnd, 0);
    for (auto& entry : peers_) entry.second.version = entry.second.acknowledged = 0;
  }
  for (const auto& entry : context_.peers) {
    if (peers_[entry.first].acknowledged < version_) ReportWithin(kPromptReportMs);
  }
}

void Tally::ReadRow(std::uint64_t from, const Report::Row& row) {
  Peer& peer = peers_.at(from);
  if (row.version < peer.version) return;
  Figures change = {};
  for (std::size_t i = 0; i < change.size(); ++i) {
    change[i] = row.figures[i] - peer.figures[i];
    totals_[i] += change[i];
  }
  bucket_.Fill(context_.now_ms, peers_.size() + 1);
  // The first row after a time without contact has draws that are long paid for.
  if (peer.version != 0) bucket_.ChargeRemote({change[figure::kDrawn], change[figure::kDrawn + 1]});
  peer = {row.figures, row.version, std::max(peer.acknowledged, row.acknowledged),
          peer.wants_reply || row.wants_reply};
  owes_reply_ = owes_reply_ || row.wants_reply;
}

void Tally::WriteRows(std::map<std::uint64_t, Report>& reports) {
  // A mere reply asks for none, or busy nodes would report without pause.
  const bool is_due = due_ms_ <= context_.now_ms;
  owes_reply_ = false;
  if (is_due) {
    due_ms_ = HasWaiters() ? context_.now_ms + kWaiterRetryMs : UINT64_MAX;
    unreported_draws_us_ = 0;
  }
  Figures figures = own_;
  if (!context_.has_format_13) std::fill(figures.begin() + figure::kTotalsEnd, figures.end(), 0);
  for (auto& [incarnation, peer] : peers_) {
    const bool is_behind = is_due && peer.acknowledged < version_;
    if (!std::exchange(peer.wants_reply, false) && !is_behind) continue;
    reports[incarnation].rows.push_back(
        {tenant_.name, tenant_.id, version_, peer.version, is_behind, figures});
    if (is_behind) ReportWithin(kLazyReportMs);
  }
}

}  // namespace tern::tenancy
