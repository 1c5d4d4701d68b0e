#include "broker/replica/office/old_routes.h"

#include <algorithm>
#include <string>
#include <utility>

namespace tern::replica {

void OldRoutes::Keep(routing::Destination destination, routing::Slot slot) {
  std::vector<bool>& kept = kept_[destination];
  if (slot.raw() >= kept.size()) kept.resize(slot.raw() + 1ULL);
  kept[slot.raw()] = true;
}

void OldRoutes::Sweep(routing::Destination destination) {
  GoOn(sweeps_.insert_or_assign(destination, routing::EnumerateCursor()).first);
}

void OldRoutes::Turn() {
  if (busy()) GoOn(sweeps_.begin());
}

void OldRoutes::GoOn(Sweeps::iterator sweep) {
  const routing::Destination destination = sweep->first;
  const std::vector<bool>& kept = kept_[destination];
  std::vector<std::pair<std::string, std::string>> old;
  index_.Enumerate(sweep->second, slice_items_, [&](const routing::EnumeratedFilter& each) {
    if (each.slot.raw() < kept.size() && kept[each.slot.raw()]) return;
    if (std::ranges::count(each.destinations, destination) != 0 ||
        std::ranges::count(each.group, destination, &routing::SharedDestination::destination) !=
            0) {
      old.emplace_back(each.share, each.filter);
    }
  });
  for (const auto& [share, filter] : old) {
    index_.Apply(share.empty() ? routing::Change::Remove(filter, destination)
                               : routing::Change::Shared(share, filter, destination, 0, 0));
  }
  if (sweep->second.done) sweeps_.erase(sweep);
}

}  // namespace tern::replica
