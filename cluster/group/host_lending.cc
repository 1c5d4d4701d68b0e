// The part of Host that lets groups run on workers. A lent group writes to a submission of its own,
// and stays marked dirty, so that a worker changes nothing that belongs to the host.
#include <algorithm>

#include "cluster/group/host.h"

namespace tern::group {
namespace {

constexpr std::size_t kSmallEntryBytes = 128;
// Buffers that all groups together keep for their next staged records.
constexpr std::size_t kKeptStagingBytes = std::size_t{4} << 20U;

}  // namespace

void Host::EstimateWork(const std::function<void(raft::GroupId, std::size_t)>& report) const {
  const auto estimate = [&report](const HostedGroup& group) {
    const raft::Status status = group.core().GetStatus();
    report(group.id(), std::max<std::size_t>(status.last.Since(status.applied),
                                             status.proposed_bytes / kSmallEntryBytes));
  };
  for (const Slot* const slot : dirty_) estimate(*slot->group);
  if (journal::Ticket(durable_.load()) == reported_) return;
  for (const Slot* const slot : awaiting_) {
    if (!slot->dirty) estimate(*slot->group);
  }
}

bool Host::Lend(raft::GroupId group) {
  Slot& slot = slots_.at(group);
  const bool may_stall =
      policy_.MayStall(static_cast<std::uint64_t>(log_bytes_.Value()), slot.young_bytes);
  // The ticket of the open submission must not vouch for records that are still staged.
  if (failed_ || stopping_ || refused_ || may_stall || slot.in_submission || slot.is_lent) {
    return false;
  }
  Touch(slot);
  slot.is_lent = true;
  slot.group->SetOutput(slot.staged);
  lent_durable_ = journal::Ticket(durable_.load());
  lent_.push_back(&slot);
  return true;
}

bool Host::PumpLent(raft::GroupId group) {
  HostedGroup& hosted = *slots_.at(group).group;
  hosted.ReportDurable(*lent_durable_);
  if (!hosted.IsStable()) return false;
  hosted.Pump(now_);
  return true;
}

void Host::ReclaimLent() {
  while (!lent_.empty() && !refused_) {
    Slot& slot = *lent_.back();
    lent_.pop_back();
    slot.is_lent = false;
    slot.group->SetOutput(submission_);
    if (slot.staged.Empty()) continue;
    submission_.TakeFrom(slot.staged);
    if (slot.staged.MemoryBytes() > kKeptStagingBytes / slots_.size()) slot.staged = {};
    MarkWritten(slot);
    if (submission_.records().bytes().size() >= submission_bytes_) HandOver();
  }
}

}  // namespace tern::group
