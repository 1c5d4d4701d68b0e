// Divides the memory budget among the buffers of a node. See README.md.
#pragma once

#include <cstdint>

namespace tern::admission {

// All sizes are bytes, for the whole node.
struct MemoryPlan {
  // Defaults of the storage settings with these names.
  std::uint64_t journal_bytes = 0;
  std::uint64_t young_bytes = 0;
  std::uint64_t table_memory = 0;
  std::uint64_t queue_memory = 0;

  std::uint64_t stall_bytes = 0;          // Raft log at which writes wait for a running checkpoint
  std::uint64_t reclaim_bytes = 0;        // what each storage buffer shrinks to under pressure
  std::uint64_t publish_bytes = 0;        // publishes that wait for the store
  std::uint64_t journal_inbox_bytes = 0;  // records that wait for the journal's thread
  std::uint64_t handoff_bytes = 0;        // on the way from one reactor to another
  std::uint64_t body_cache_bytes = 0;     // payloads that are kept to cross a link only once
  std::uint64_t stream_page_bytes = 0;    // for the readers of streams, and as much for sinks
  std::uint64_t resumed_clients = 0;      // how many may connect while the budget is exhausted
};

[[nodiscard]] MemoryPlan PlanMemory(std::uint64_t budget_bytes) noexcept;

}  // namespace tern::admission
