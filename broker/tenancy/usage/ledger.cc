#include "broker/tenancy/usage/ledger.h"

#include <algorithm>

#include "broker/tenancy/names.h"
#include "storage/base/log.h"

namespace tern::tenancy {
namespace {

// Reports share a lane with Raft's heartbeats, so a full page is followed by a pause.
constexpr std::size_t kLedgerPageTenants = 64;
constexpr std::uint64_t kLedgerPagePauseMs = 2;
constexpr std::uint64_t kQuotaLogIntervalMs = 60'000;

}  // namespace

Fullness FullTenants::LookUp(std::string_view topic) const {
  const auto found = names_->find(SplitTopic(topic).tenant);
  return found == names_->end() ? Fullness::kHasRoom : found->second;
}

TenantNames FullTenants::List() const {
  TenantNames names;
  if (names_ == nullptr) return names;
  for (const auto& entry : *names_) names.insert(entry.first);
  return names;
}

Ledger::Ledger(std::uint32_t shards, std::uint32_t loops) : uncounted_(loops) {
  SetShards(shards);
}

void Ledger::SetShards(std::uint32_t shards) {
  std::uint64_t coverage = 0;
  for (std::uint32_t shard = 0; shard < shards; ++shard) coverage += WeighShard(shard);
  const std::lock_guard lock(mutex_);
  context_.full_coverage = std::max(context_.full_coverage, coverage);
}

void Ledger::SetTenants(std::uint64_t revision, std::span<const Tenant* const> tenants) {
  const std::lock_guard lock(mutex_);
  if (revision < next_revision_) return;
  next_revision_ = revision + 1;
  has_tenants_ = !tenants.empty();
  std::uint64_t sum = 0;
  for (const Tenant* const tenant : tenants) {
    const std::uint64_t bytes = tenant->quotas.max_stored_bytes;
    sum += std::min(bytes == 0 ? UINT64_MAX : bytes, UINT64_MAX - sum);
  }
  stored_quota_sum_ = sum;
  auto next = tallies_.begin();
  for (const Tenant* const tenant : tenants) {
    while (next != tallies_.end() &&
           (next->first == tenant->name ? next->second->tenant_.id != tenant->id
                                        : next->first < tenant->name)) {
      Delete(*next->second);
      next = tallies_.erase(next);
    }
    if (next == tallies_.end() || next->first != tenant->name) {
      const auto tally = std::make_shared<Tally>(context_, *tenant);
      next = tallies_.emplace_hint(next, tally->tenant_.name, tally);
      tally->stored_.resize(uncounted_.size());
      for (Uncounted& uncounted : uncounted_) uncounted.tenants.insert(next->first);
    } else if (next->second->tenant_.quotas != tenant->quotas) {
      next->second->SetQuotas(tenant->quotas);
      AdvanceAndWake(*next->second);
    }
    ++next;
  }
  for (; next != tallies_.end(); next = tallies_.erase(next)) Delete(*next->second);
  for (std::uint32_t loop = 0; loop < uncounted_.size(); ++loop) {
    if (!uncounted_[loop].tenants.empty() && uncounted_[loop].is_empty.exchange(false)) wake_(loop);
  }
}

void Ledger::Delete(Tally& tally) {
  tally.is_deleted_ = true;
  tally.peers_.clear();
  tally.SetQuotas({});
  for (Uncounted& uncounted : uncounted_) uncounted.tenants.erase(tally.tenant_.name);
  AdvanceAndWake(tally);
}

std::unique_lock<std::mutex> Ledger::LockAt(std::uint64_t now_ms) {
  std::unique_lock lock(mutex_);
  context_.now_ms = std::max(context_.now_ms, now_ms);
  return lock;
}

bool Ledger::Advance(Tally& tally) {
  tally.Advance();
  const std::string& name = tally.tenant_.name;
  const std::uint64_t text_bytes =
      tally.is_deleted_ ? 0 : tally.in_shards_.text_bytes + tally.totals_[figure::kClientTexts];
  text_bytes_ += text_bytes - std::exchange(tally.text_bytes_, text_bytes);
  const Fullness fullness = tally.GetFullness();
  if (std::exchange(tally.listed_fullness_, fullness) != fullness) {
    full_.erase(name);
    if (fullness != Fullness::kHasRoom) full_[name] = fullness;
    shared_full_.reset();
    full_revision_.Add();
    counters_.full.Set(std::ssize(full_));
  }
  std::uint64_t due_ms = tally.owes_reply_ ? 0 : std::min(tally.due_ms_, tally.api_second_end_ms_);
  if (tally.is_deleted_) due_ms = UINT64_MAX;
  if (due_ms == tally.scheduled_ms_) return false;
  schedule_.erase({std::exchange(tally.scheduled_ms_, due_ms), name});
  if (due_ms != UINT64_MAX) schedule_[{due_ms, name}] = &tally;
  return UpdateNextDue();
}

void Ledger::AdvanceAndWake(Tally& tally) {
  if (Advance(tally)) wake_(0);
}

bool Ledger::UpdateNextDue() {
  std::uint64_t due_ms = UINT64_MAX;
  if (!schedule_.empty()) due_ms = std::max(schedule_.begin()->first.first, next_page_ms_);
  return due_ms < next_due_ms_.exchange(due_ms);
}

// ---- Reactors ---------------------------------------------------------------------------------

std::shared_ptr<Tally> Ledger::Find(std::string_view tenant) const {
  const std::lock_guard lock(mutex_);
  const auto found = tallies_.find(tenant);
  return found == tallies_.end() ? nullptr : found->second;
}

std::optional<Reservation> Ledger::Reserve(Tally& tally, Quota quota, std::uint32_t count,
                                           OnReserved done, std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  const auto reservation = tally.Reserve(quota, count, std::move(done));
  AdvanceAndWake(tally);
  return reservation;
}

void Ledger::Settle(Tally& tally, Quota quota, std::uint32_t reserved, std::int64_t on_reactor,
                    bool is_in_shard, std::uint64_t now_ms) {
  if (reserved == 0 && on_reactor == 0) return;
  const auto lock = LockAt(now_ms);
  tally.Settle(quota, reserved, on_reactor, is_in_shard);
  AdvanceAndWake(tally);
}

std::uint64_t Ledger::Draw(Tally& tally, Credit& credit, const Tokens& wanted,
                           std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  const std::uint64_t wait_ms = tally.Draw(credit, wanted);
  AdvanceAndWake(tally);
  return wait_ms;
}

void Ledger::SetPaused(Tally& tally, Credit& credit, std::uint64_t paused, std::uint64_t now_ms) {
  if (credit.paused == paused) return;
  const auto lock = LockAt(now_ms);
  tally.SetPaused(credit, paused);
  AdvanceAndWake(tally);
}

void Ledger::Add(Tally& tally, const Figures& change, std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  tally.Add(change);
  for (std::size_t quota = 0; quota < kQuotaKeys.size(); ++quota) {
    CountRejections(tally, quota, change[figure::kRejected + quota]);
  }
  AdvanceAndWake(tally);
}

void Ledger::CountApiMessage(Tally& tally, std::uint64_t bytes, std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  tally.CountApiMessage(bytes);
  AdvanceAndWake(tally);
}

void Ledger::CountRejections(Tally& tally, std::size_t quota, std::uint64_t count) {
  counters_.rejections[quota].Add(count);
  if (count == 0 || context_.now_ms < tally.next_log_ms_[quota]) return;
  const auto admitted = lines_.Admit(std::chrono::milliseconds(context_.now_ms));
  if (!admitted) return;
  tally.next_log_ms_[quota] = context_.now_ms + kQuotaLogIntervalMs;
  log::Warn("a tenant has reached a quota; see 'ternctl tenant show'",
            {{"tenant", tally.tenant_.name},
             {"quota", kQuotaKeys[quota]},
             {"suppressed", admitted->suppressed}});
}

bool Ledger::AddText(Tally& tally, std::uint64_t bytes, std::uint64_t limit_bytes,
                     std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  if (ExceedsShare(tally.text_bytes_ + bytes, text_bytes_ + bytes, limit_bytes)) {
    CountExceededShare(tally, Resource::kMemory);
    return false;
  }
  tally.Change(figure::kClientTexts, bytes, /*report_delay_ms=*/0);
  AdvanceAndWake(tally);
  return true;
}

void Ledger::RecordExceededShare(std::string_view tenant, Resource resource, std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  const auto found = tallies_.find(tenant);
  if (found != tallies_.end()) CountExceededShare(*found->second, resource);
}

void Ledger::CountExceededShare(Tally& tally, Resource resource) {
  const auto index = static_cast<std::size_t>(resource);
  counters_.shares_exceeded[index].Add();
  Tally::ExceededShare& exceeded = tally.exceeded_shares_[index];
  exceeded.listed_until_ms = context_.now_ms + kQuotaLogIntervalMs;
  if (context_.now_ms < exceeded.next_log_ms) return;
  const auto admitted = lines_.Admit(std::chrono::milliseconds(context_.now_ms));
  if (!admitted) return;
  exceeded.next_log_ms = exceeded.listed_until_ms;
  log::Warn("a tenant has used up its share of a resource; see 'ternctl health'",
            {{"tenant", tally.tenant_.name},
             {"resource", kResourceNames[index]},
             {"suppressed", admitted->suppressed}});
}

void Ledger::CopyFull(FullTenants& held) {
  const std::lock_guard lock(mutex_);
  if (shared_full_ == nullptr && !full_.empty()) {
    shared_full_ = std::make_shared<const FullnessByTenant>(full_);
  }
  held.names_ = shared_full_;
  held.revision_ = full_revision_.Value();
}

// ---- Shard loops ------------------------------------------------------------------------------

void Ledger::SetNodes(std::uint64_t self, std::map<std::uint64_t, bool> peers,
                      std::uint64_t now_ms) {
  const auto lock = LockAt(now_ms);
  const bool is_new_incarnation = std::exchange(self_, self) != self;
  context_.peers = std::move(peers);
  for (const auto& entry : tallies_) {
    entry.second->UpdatePeers(is_new_incarnation);
    Advance(*entry.second);
  }
}

void Ledger::UseFormat13() {
  const std::lock_guard lock(mutex_);
  if (std::exchange(context_.has_format_13, true)) return;
  for (const auto& entry : tallies_) {
    ++entry.second->version_;
    entry.second->ReportWithin(0);
    AdvanceAndWake(*entry.second);
  }
}

void Ledger::SetStored(std::string_view tenant, const ShardUsage& usage, std::uint64_t coverage,
                       std::uint64_t stream_bytes, std::uint64_t now_ms, std::uint32_t loop) {
  const auto lock = LockAt(now_ms);
  const auto found = tallies_.find(tenant);
  if (found == tallies_.end()) return;
  found->second->SetStored(loop, {usage, coverage}, stream_bytes);
  if (Advance(*found->second) && loop != 0) wake_(0);
}

std::vector<std::string> Ledger::TakeUncounted(std::uint32_t loop) {
  std::vector<std::string> page;
  if (!HasUncounted(loop)) return page;
  const std::lock_guard lock(mutex_);
  auto& [tenants, is_empty] = uncounted_[loop];
  while (!tenants.empty() && page.size() < kLedgerPageTenants) {
    page.emplace_back(tenants.extract(tenants.begin()).value());
  }
  is_empty = tenants.empty();
  return page;
}

void Ledger::RecountAll(std::uint32_t loop) {
  const std::lock_guard lock(mutex_);
  auto& [tenants, is_empty] = uncounted_[loop];
  for (const auto& entry : tallies_) tenants.insert(tenants.end(), entry.first);
  is_empty = tenants.empty();
}

std::map<std::uint64_t, std::vector<std::uint8_t>> Ledger::Poll(std::uint64_t now_ms) {
  if (now_ms < next_due_ms_) return {};
  const auto lock = LockAt(now_ms);
  std::map<std::uint64_t, Report> reports;
  for (std::size_t count = 1;
       now_ms >= next_page_ms_ && !schedule_.empty() && schedule_.begin()->first.first <= now_ms;
       ++count) {
    Tally& tally = *schedule_.begin()->second;
    tally.WriteRows(reports);
    Advance(tally);
    if (count == kLedgerPageTenants) next_page_ms_ = now_ms + kLedgerPagePauseMs;
  }
  UpdateNextDue();
  std::map<std::uint64_t, std::vector<std::uint8_t>> encoded;
  for (auto& [to, report] : reports)
    encoded[to] = EncodeReport({self_, to, std::move(report.rows)});
  return encoded;
}

bool Ledger::ReadReport(std::span<const std::uint8_t> bytes, std::uint64_t now_ms) {
  const std::optional<Report> report = DecodeReport(bytes);
  if (!report) return false;
  const auto lock = LockAt(now_ms);
  if (report->to != self_ || !context_.peers.contains(report->from)) return true;
  for (const Report::Row& row : report->rows) {
    const auto found = tallies_.find(row.tenant);
    if (found == tallies_.end() || found->second->tenant_.id != row.tenant_id) continue;
    found->second->ReadRow(report->from, row);
    Advance(*found->second);
  }
  return true;
}

std::vector<std::pair<std::string, Resource>> Ledger::ListExceededShares(
    std::uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<std::string, Resource>> list;
  for (const auto& [name, tally] : tallies_) {
    for (std::size_t index = 0; index < kResourceNames.size(); ++index) {
      if (now_ms >= tally->exceeded_shares_[index].listed_until_ms) continue;
      list.emplace_back(name, static_cast<Resource>(index));
    }
  }
  return list;
}

Usage Ledger::Read(std::string_view tenant) const {
  const std::lock_guard lock(mutex_);
  const auto found = tallies_.find(tenant);
  return found == tallies_.end() ? Usage() : found->second->GetUsage();
}

}  // namespace tern::tenancy
