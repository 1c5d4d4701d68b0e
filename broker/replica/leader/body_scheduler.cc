#include "broker/replica/leader/body_scheduler.h"

#include <algorithm>

namespace tern::replica {

void BodyScheduler::UpdateChunkLoad() {
  std::uint64_t bytes = 0;
  for (const auto& shard : shards_) bytes += shard->shard().bodies().dirty_large_bytes();
  parts_.chunk_pacer.Update(bytes, parts_.bodies.chunks_in_flight, parts_.now_ms);
}

bool BodyScheduler::ProposeChunks() {
  const LeaderBodies& bodies = parts_.bodies;
  const BodyOptions& options = parts_.body_options;
  if (bodies.pending_bytes == 0) return false;
  UpdateChunkLoad();
  const ChunkPacer& pacer = parts_.chunk_pacer;
  if (!is_stopping_ && pacer.MustPause(options) && parts_.host.RequestCheckpoint()) return false;
  const std::size_t window = is_stopping_ ? SIZE_MAX : pacer.GetWindow(options);
  bool proposed = false;
  while (bodies.pending_bytes > 0 && bodies.chunks_in_flight < window) {
    uploading_shard_ = (uploading_shard_ + 1) % shards_.size();
    proposed = shards_[uploading_shard_]->body_writer().ProposeNextChunk() || proposed;
  }
  UpdateChunkLoad();
  return proposed;
}

std::uint64_t BodyScheduler::EvictBodies(std::uint64_t bytes_max) {
  LeaderBodies& bodies = parts_.bodies;
  for (const BodyId id : bodies.freed) {
    const auto has_body = [id](const auto& shard) {
      return shard->shard().bodies().Find(id) != nullptr;
    };
    if (std::ranges::none_of(shards_, has_body)) bodies.cache.Drop(id);
  }
  bodies.freed.clear();
  bodies.cache.Evict(bytes_max);
  // A checkpoint copies all dirty chunks in one turn, on followers too.
  UpdateChunkLoad();
  if (parts_.chunk_pacer.NeedsCheckpoint(parts_.body_options)) parts_.host.RequestCheckpoint();
  std::size_t stored = 0;
  for (const auto& shard : shards_) stored += shard->shard().bodies().size();
  parts_.store_counters.bodies.Set(static_cast<std::int64_t>(stored));
  parts_.store_counters.body_pending_bytes.Set(static_cast<std::int64_t>(bodies.pending_bytes));
  return bodies.cache.bytes();
}

}  // namespace tern::replica
