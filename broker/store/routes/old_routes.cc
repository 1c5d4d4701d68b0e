#include "broker/store/routes/old_routes.h"

#include <string>

namespace tern::replica {

void OldRoutes::StartMarking(routing::Destination destination) {
  Cancel(destination);
  jobs_.try_emplace(destination);
}

void OldRoutes::Mark(routing::Destination destination, routing::Slot slot, bool is_current) {
  const auto job = jobs_.find(destination);
  if (job == jobs_.end()) return;
  std::vector<bool>& marked = job->second.marked;
  if (slot.raw() >= marked.size()) marked.resize(slot.raw() + 1ULL);
  if (marked[slot.raw()] == is_current) return;
  marked[slot.raw()] = is_current;
  is_current ? ++job->second.marked_count : --job->second.marked_count;
}

void OldRoutes::StartSweep(routing::Destination destination) {
  if (!busy()) scan_.Rewind();
  Job& job = jobs_[destination];
  if (!job.swept_when) ++sweep_count_;
  job.swept_when = scan_.GetLapEnd();
}

void OldRoutes::Cancel(routing::Destination destination) {
  const auto job = jobs_.extract(destination);
  if (job && job.mapped().swept_when) --sweep_count_;
}

bool OldRoutes::IsGarbage(routing::Destination destination, routing::Slot slot) const {
  const auto job = jobs_.find(destination);
  if (job == jobs_.end() || !job->second.swept_when) return false;
  const std::vector<bool>& marked = job->second.marked;
  return slot.raw() >= marked.size() || !marked[slot.raw()];
}

void OldRoutes::Step() {
  EndFinishedSweeps();
  if (!busy()) return;
  struct Garbage {
    routing::Destination destination;
    std::string share;
    std::string filter;
  };
  std::vector<Garbage> garbage;
  scan_.Advance(index_, slice_items_, [&](const routing::EnumeratedFilter& each) {
    const auto collect = [&](routing::Destination destination) {
      if (!IsGarbage(destination, each.slot)) return;
      garbage.push_back({destination, std::string(each.share), std::string(each.filter)});
    };
    for (const routing::Destination destination : each.destinations) collect(destination);
    for (const routing::SharedDestination& members : each.group) collect(members.destination);
  });
  for (const auto& [destination, share, filter] : garbage) {
    index_.Apply(share.empty() ? routing::Change::Remove(filter, destination)
                               : routing::Change::Shared(share, filter, destination, 0, 0));
  }
  EndFinishedSweeps();
}

void OldRoutes::EndFinishedSweeps() {
  sweep_count_ -= std::erase_if(jobs_, [this](const auto& entry) {
    const auto& [destination, job] = entry;
    return job.swept_when && (scan_.HasReached(*job.swept_when) ||
                              job.marked_count == index_.CountEntries(destination, destination));
  });
}

}  // namespace tern::replica
