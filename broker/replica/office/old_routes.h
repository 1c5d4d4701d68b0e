// Takes routes out of the index that their writer has not told again, or whose writer is gone.
//
//   Doubt(destination) -> Keep() for each route that is told -> Sweep(destination) -> Turn()...
//
// A sweep goes through the whole index, so it takes a slice in each turn. Routes may be told
// meanwhile, by the next life of a node too, and stay. Until it is through, messages may go to
// where nobody wants them any more. Home: the worker.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "broker/routing/index.h"

namespace tern::replica {

class OldRoutes {
 public:
  OldRoutes(routing::Index& index, std::size_t slice_items)
      : index_(index), slice_items_(slice_items) {}

  // All routes that lead there now are old.
  void Doubt(routing::Destination destination) { kept_[destination].clear(); }
  // That of this slot is not.
  void Keep(routing::Destination destination, routing::Slot slot);
  // The old ones go, the first slice of them at once.
  void Sweep(routing::Destination destination);
  // A slice of one sweep.
  void Turn();
  [[nodiscard]] bool busy() const { return !sweeps_.empty(); }

 private:
  using Sweeps = std::map<routing::Destination, routing::EnumerateCursor>;

  void GoOn(Sweeps::iterator sweep);

  routing::Index& index_;
  const std::size_t slice_items_;
  // By slot. A bit may outlive its filter: the next one of that number gets the destination only by
  // being told, and is kept then anyway.
  std::map<routing::Destination, std::vector<bool>> kept_;
  Sweeps sweeps_;
};

}  // namespace tern::replica
