// Bounds the memory of chunks that are not in the tables yet, for all shards of a thread.
//
// A chunk is in the Raft log until a checkpoint ends, and during the checkpoint also in a write
// batch and a memtable. Each checkpoint costs a flush, so their size grows with the traffic: one
// message takes little memory, and a long flow gets few flushes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "broker/store/leader/leader_bodies.h"

namespace tern::replica {

// Of a whole thread.
struct ChunkLoad {
  std::uint64_t dirty_bytes = 0;
  std::size_t in_flight = 0;
  std::uint64_t burst_bytes = 0;  // applied since the last pause
  std::int64_t last_applied_ms = 0;
  bool has_checkpoints = true;  // false: the host makes none on request, so nothing waits for one
};

// One shard's part in a ChunkLoad.
class ChunkPacer {
 public:
  explicit ChunkPacer(ChunkLoad& load) : load_(load) {}
  ~ChunkPacer() { Update(0, 0, 0); }
  ChunkPacer(const ChunkPacer&) = delete;
  ChunkPacer& operator=(const ChunkPacer&) = delete;

  // The shard's own dirty chunks and chunks in flight.
  void Update(std::uint64_t dirty_bytes, std::size_t in_flight, std::int64_t now_ms) {
    if (dirty_bytes > dirty_bytes_) {
      if (now_ms >= load_.last_applied_ms + kBurstPauseMs) load_.burst_bytes = 0;
      load_.burst_bytes += dirty_bytes - dirty_bytes_;
      load_.last_applied_ms = now_ms;
    }
    load_.dirty_bytes += dirty_bytes - std::exchange(dirty_bytes_, dirty_bytes);
    load_.in_flight += in_flight - std::exchange(in_flight_, in_flight);
  }

  [[nodiscard]] bool NeedsCheckpoint(const BodyOptions& options) const {
    return load_.dirty_bytes >= GetCheckpointBytes(options);
  }
  [[nodiscard]] bool MustPause(const BodyOptions& options) const {
    return load_.has_checkpoints && load_.dirty_bytes >= 2 * GetCheckpointBytes(options);
  }
  // How many the shard may have in flight. At least one, so that no shard starves.
  [[nodiscard]] std::size_t GetWindow(const BodyOptions& options) const {
    const std::size_t others = load_.in_flight - in_flight_;
    return options.chunks_in_flight_max - std::min(others, options.chunks_in_flight_max - 1);
  }

 private:
  static constexpr std::int64_t kBurstPauseMs = 10'000;
  static constexpr std::uint64_t kCheckpointsPerBurst = 16;

  [[nodiscard]] std::uint64_t GetCheckpointBytes(const BodyOptions& options) const {
    return std::min(options.checkpoint_bytes, std::max(options.checkpoint_bytes_min,
                                                       load_.burst_bytes / kCheckpointsPerBurst));
  }

  ChunkLoad& load_;
  std::uint64_t dirty_bytes_ = 0;
  std::size_t in_flight_ = 0;
};

}  // namespace tern::replica
