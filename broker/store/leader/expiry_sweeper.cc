#include "broker/store/leader/expiry_sweeper.h"

#include <algorithm>
#include <iterator>

#include "broker/store/leader/queue_dispatcher.h"
#include "broker/store/leader/session_owners.h"
#include "broker/tenancy/names.h"

namespace tern::replica {
namespace {

constexpr std::int64_t kWholePassPauseMs = 300'000;

}  // namespace

void ExpirySweeper::BecomeLeader() {
  swept_ms_ = context_.now_ms;
  wholly_swept_ms_ = context_.now_ms;
  is_entry_pending_ = false;
}

std::int64_t ExpirySweeper::GetNextDeadline() const {
  constexpr std::int64_t kSlicePauseMs = 10;
  constexpr std::int64_t kFullDiskPassPauseMs = 1000;
  constexpr std::int64_t kFullTenantPassPauseMs = 5000;
  if (context_.state->totals().expiring == 0 || is_entry_pending_) return INT64_MAX;
  if (!client_id_.empty()) return swept_ms_ + kSlicePauseMs;
  if (context_.node.is_disk_full) return swept_ms_ + kFullDiskPassPauseMs;
  const bool has_full_tenant = context_.node.shared.ledger.counters().full.Value() != 0;
  return has_full_tenant ? swept_ms_ + kFullTenantPassPauseMs
                         : wholly_swept_ms_ + kWholePassPauseMs;
}

void ExpirySweeper::MaybeSweep() {
  if (context_.now_ms < GetNextDeadline()) return;
  swept_ms_ = context_.now_ms;
  if (client_id_.empty()) {
    is_whole_pass_ = context_.node.is_disk_full || context_.tenant_counts->has_copies() ||
                     swept_ms_ >= wholly_swept_ms_ + kWholePassPauseMs;
    if (!is_whole_pass_) client_id_ = tenancy::kPrefix;
  }
  if (is_whole_pass_) wholly_swept_ms_ = swept_ms_;
  Slice slice(DivideSlice(kSliceItems, context_.node.map.capacity));
  AcknowledgeEntry entry;
  const auto& records = context_.state->sessions().all();
  auto next = records.lower_bound(client_id_);
  while (next != records.end() && !slice.spent()) {
    if (is_whole_pass_ || context_.node.full_tenants.Contains(next->first)) {
      if (!next->second->connected() && !SweepQueue(*next->second, slice, entry)) break;
      ++next;
    } else if (const auto tenant = tenancy::SplitName(next->first).tenant; !tenant.empty()) {
      // '0' follows the '/' that ends the prefix of this tenant's client IDs.
      next = records.lower_bound(std::string(tenancy::kPrefix).append(tenant).append("0"));
    } else {
      next = tenancy::HasPrefix(next->first) ? std::next(next) : records.end();
    }
    sequence_ = 0;
    slice.Spend(1);
  }
  client_id_ = next == records.end() ? std::string_view() : next->first;
  if (entry.items.empty()) return;
  is_entry_pending_ = true;
  proposals_.Add(entry, BarrierProposal{[this, entry] { OnApplied(entry); }});
}

// The dispatcher keeps the count of queued messages.
void ExpirySweeper::OnApplied(const AcknowledgeEntry& entry) {
  is_entry_pending_ = false;
  for (const AcknowledgeEntry::Item& item : entry.items) {
    if (LedSession* const session = owners_.Find(item.session)) dispatcher_.Touch(*session);
  }
}

bool ExpirySweeper::SweepQueue(const SessionRecord& record, Slice& slice, AcknowledgeEntry& entry) {
  auto at = record.queue.messages().LowerBound(std::max(sequence_, record.queue.sent_up_to() + 1));
  for (; at && !slice.spent(); ++at) {
    slice.Spend(1);
    sequence_ = at->sequence + 1;
    if (at->received || at->expires_at_ms > context_.message_ms) continue;
    entry.items.push_back({record.id, at->sequence, AcknowledgeEntry::What::kExpired});
    context_.RecordDrop(record.client_id, session::DropReason::kExpired,
                        at->message ? at->message->view().topic : std::string_view());
  }
  return !at;
}

}  // namespace tern::replica
