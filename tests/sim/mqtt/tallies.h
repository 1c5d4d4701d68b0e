// What happened in runs, added up: a search that met nothing has shown nothing.
#pragma once

#include <cstdint>

namespace tern::sim::mqtt {

struct Tallies {
  std::uint64_t runs = 0, steps = 0, crashes = 0, events = 0, sent = 0, got = 0, wills = 0,
                reads = 0, takeovers = 0, pages = 0, records = 0;
};

// A line for each.
void Print(const Tallies& tallies);

}  // namespace tern::sim::mqtt
