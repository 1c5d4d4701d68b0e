// Paces the chunks of large payloads that a shard logs, and bounds the memory of its bodies.
//
// Used on the store thread, never on a worker: the pace is shared by all shards (ChunkPacer).
#pragma once

#include <cstdint>

#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/chunk_pacer.h"
#include "broker/store/leader/leader_context.h"

namespace tern::replica {

class BodyScheduler {
 public:
  BodyScheduler(LeaderContext& context, BodyWriter& writer)
      : context_(context), writer_(writer), pacer_(context.node.chunk_load) {}

  // Proposes as many chunks as may be in flight. False if none.
  bool ProposeChunks();
  // Returns the bytes that the cache of bodies keeps.
  std::uint64_t EvictBodies(std::uint64_t bytes_max);

 private:
  void UpdateChunkLoad();

  LeaderContext& context_;
  BodyWriter& writer_;
  ChunkPacer pacer_;
};

}  // namespace tern::replica
