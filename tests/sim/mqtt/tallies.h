// What happened in runs, added up: a search that met nothing has shown nothing.
#pragma once

#include <cstdint>

namespace tern::sim::mqtt {

struct RetentionTallies {
  std::uint64_t refused = 0, kept = 0, lost = 0, purged = 0, aged = 0, retried = 0, removed = 0,
                behind_clock = 0;
};

struct Tallies {
  std::uint64_t runs = 0, steps = 0, crashes = 0, events = 0, sent = 0, got = 0, wills = 0,
                reads = 0, takeovers = 0, pages = 0, records = 0;
  RetentionTallies retention;
};

// A line for each.
void Print(const Tallies& tallies);

}  // namespace tern::sim::mqtt
