#include "broker/store/state/tenant_counts.h"

#include <utility>

#include "broker/tenancy/names.h"

namespace tern::replica {

TenantCounts::Slot TenantCounts::AddSession(std::string_view client_id) {
  const Slot slot = FindOrAdd(tenancy::SplitName(client_id).tenant);
  if (slot == 0) return 0;
  ++Edit(slot).usage.sessions;
  has_new_counts_ = true;
  return slot;
}

void TenantCounts::RemoveSession(Slot slot, std::uint64_t subscriptions) {
  if (slot == 0) return;
  --Edit(slot).usage.sessions;
  AddSubscriptions(slot, -static_cast<std::int64_t>(subscriptions));
}

void TenantCounts::AddSubscriptions(Slot slot, std::int64_t change) {
  if (slot == 0) return;
  Edit(slot).usage.subscriptions += static_cast<std::uint64_t>(change);
  has_new_counts_ = true;
}

void TenantCounts::AddRetained(std::string_view topic, std::uint64_t change) {
  if (change == 0 || !topic.starts_with(tenancy::kPrefix)) return;
  const Slot slot = FindOrAdd(tenancy::SplitTopic(topic).tenant);
  AddBytes(slot, change);
  if (slot != 0) Edit(slot).usage.retained_bytes += change;
}

void TenantCounts::AddText(std::string_view client_id, std::uint64_t change) {
  const Slot slot = change == 0 ? 0 : FindOrAdd(tenancy::SplitName(client_id).tenant);
  if (slot == 0) return;
  AddBytes(slot, change);
  Edit(slot).usage.text_bytes += change;
  has_new_counts_ = true;
}

void TenantCounts::AddCopy(const SessionQueue& queue, Slot slot, std::uint64_t bytes) {
  CountCopies(queue, slot, {1, bytes});
  backlogs_[&queue].Add(slot, bytes);
  ChargeCopies(slot, bytes);
}

void TenantCounts::RemoveCopy(const SessionQueue& queue, Slot slot, std::uint64_t bytes,
                              tenancy::Departure departure) {
  CountCopies(queue, slot, -tenancy::Amount{1, bytes});
  const auto backlog = backlogs_.try_emplace(&queue).first;
  backlog->second.Remove(slot, bytes, departure,
                         [this](Slot payer, std::uint64_t part) { ChargeCopies(payer, -part); });
  if (backlog->second.total() == 0) backlogs_.erase(backlog);
}

void TenantCounts::ChargeCopies(Slot slot, std::uint64_t change) {
  AddBytes(slot, change);
  Edit(slot).usage.global_bytes += change;
}

void TenantCounts::CountCopies(const SessionQueue& queue, Slot slot,
                               const tenancy::Amount& change) {
  Edit(slot).copies += change.messages;
  for (const Slot each : {slot, Slot{0}}) {
    const auto copies = copies_.try_emplace({&queue, each}).first;
    copies->second = copies->second + change;
    if (copies->second.messages == 0) copies_.erase(copies);
  }
}

tenancy::Amount TenantCounts::GetCopies(const SessionQueue& queue, Slot slot) const {
  const auto found = copies_.find({&queue, slot});
  return found == copies_.end() ? tenancy::Amount() : found->second;
}

void TenantCounts::AddDrops(std::string_view client_id, std::uint64_t count) {
  if (const Slot slot = FindOrAdd(tenancy::SplitName(client_id).tenant)) Edit(slot).drops += count;
}

tenancy::ShardUsage TenantCounts::Get(std::string_view tenant) const {
  const auto found = rows_.find(tenant);
  return found == rows_.end() ? tenancy::ShardUsage() : found->second.usage;
}

void TenantCounts::TakeChanges(Changes* changes) {
  for (const Slot slot : changed_) {
    auto& [tenant, row] = *slots_[slot - 1];
    if (changes != nullptr) (*changes)[tenant] += row.drops;
    row.drops = 0;
    row.is_changed = false;
    if (row.usage != tenancy::ShardUsage() || row.copies != 0) continue;
    rows_.erase(slots_[slot - 1]);
    free_.push_back(slot);
  }
  changed_.clear();
  has_new_counts_ = false;
}

TenantCounts::Slot TenantCounts::FindOrAdd(std::string_view tenant) {
  if (tenant.empty()) return 0;
  if (const Slot known = Find(tenant)) return Edit(known).slot;
  if (free_.empty()) {
    slots_.push_back(rows_.end());
    free_.push_back(static_cast<Slot>(slots_.size()));
  }
  const Slot slot = free_.back();
  free_.pop_back();
  slots_[slot - 1] = rows_.emplace(tenant, Row{.usage = {}, .slot = slot}).first;
  return Edit(slot).slot;
}

TenantCounts::Row& TenantCounts::Edit(Slot slot) {
  Row& row = slots_[slot - 1]->second;
  if (!std::exchange(row.is_changed, true)) changed_.push_back(slot);
  return row;
}

}  // namespace tern::replica
