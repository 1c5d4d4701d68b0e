// Paces the chunks of large payloads that a shard set logs, and bounds the memory of its bodies.
//
// Used on the store thread, never on a worker: the pace is shared by all sets (ChunkPacer).
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/replica/leader/shard_leader.h"

namespace tern::replica {

class BodyScheduler {
 public:
  BodyScheduler(WorkerParts& parts, const ShardLeaders& shards) : parts_(parts), shards_(shards) {}

  // Proposes as many chunks as may be in flight. False if none.
  bool ProposeChunks();
  // Returns the bytes that the cache of bodies keeps.
  std::uint64_t EvictBodies(std::uint64_t bytes_max);
  // The node stops, so chunks are no longer paced.
  void BeginStop() { is_stopping_ = true; }

 private:
  void UpdateChunkLoad();

  WorkerParts& parts_;
  const ShardLeaders& shards_;
  bool is_stopping_ = false;
  std::size_t uploading_shard_ = 0;  // the last one to propose a chunk
};

}  // namespace tern::replica
