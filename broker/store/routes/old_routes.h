// Mark and sweep for routes that their owner has not advertised again, or whose owner is gone.
//
//   StartMarking(destination) -> Mark() for each advertised route -> StartSweep() -> Step()...
//
// All running sweeps share one scan of the index, a slice per turn. Routes that are marked
// meanwhile stay. A sweep ends as soon as all its routes are marked, so one that has nothing to
// remove scans nothing. Until a sweep is done, messages may go where nobody wants them.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "broker/routing/index.h"
#include "broker/store/routes/index_scan.h"

namespace tern::replica {

class OldRoutes {
 public:
  OldRoutes(routing::Index& index, std::size_t slice_items)
      : index_(index), slice_items_(slice_items) {}

  // Unmarks all routes to this destination, and stops its sweep.
  void StartMarking(routing::Destination destination);
  // Without effect unless the destination is being marked or swept.
  void Mark(routing::Destination destination, routing::Slot slot, bool is_current);
  // Removes its unmarked routes: all, unless StartMarking() came before.
  void StartSweep(routing::Destination destination);
  // Stops marking and sweeping.
  void Cancel(routing::Destination destination);

  void Step();
  [[nodiscard]] bool busy() const { return sweep_count_ != 0; }

 private:
  struct Job {
    std::vector<bool> marked;                       // by slot
    std::size_t marked_count = 0;                   // Each is in the index: its removal unmarks it.
    std::optional<IndexScan::Position> swept_when;  // set while it sweeps
  };

  [[nodiscard]] bool IsGarbage(routing::Destination destination, routing::Slot slot) const;
  void EndFinishedSweeps();

  routing::Index& index_;
  const std::size_t slice_items_;
  std::map<routing::Destination, Job> jobs_;
  std::size_t sweep_count_ = 0;
  IndexScan scan_;
};

}  // namespace tern::replica
