#include "broker/store/leader/body_scheduler.h"

namespace tern::replica {

void BodyScheduler::UpdateChunkLoad() {
  pacer_.Update(context_.state->bodies().dirty_large_bytes(), context_.bodies.chunks_in_flight,
                context_.now_ms);
}

bool BodyScheduler::ProposeChunks() {
  const LeaderBodies& bodies = context_.bodies;
  if (bodies.pending_bytes == 0) return false;
  UpdateChunkLoad();
  const BodyOptions& options = context_.node.options.bodies;
  const bool is_paced = !context_.node.is_stopping;
  if (is_paced && pacer_.MustPause(options)) return false;
  const std::size_t window = is_paced ? pacer_.GetWindow(options) : SIZE_MAX;
  bool has_proposed = false;
  while (bodies.chunks_in_flight < window && writer_.ProposeNextChunk()) has_proposed = true;
  UpdateChunkLoad();
  return has_proposed;
}

std::uint64_t BodyScheduler::EvictBodies(std::uint64_t bytes_max) {
  LeaderBodies& bodies = context_.bodies;
  const Bodies& stored = context_.state->bodies();
  for (const BodyId id : bodies.freed) {
    if (stored.Find(id) == nullptr) bodies.cache.Drop(id);
  }
  bodies.freed.clear();
  bodies.cache.Evict(bytes_max);
  // A checkpoint copies all dirty chunks in one turn, on followers too.
  UpdateChunkLoad();
  context_.output.wants_checkpoint |= pacer_.NeedsCheckpoint(context_.node.options.bodies);
  context_.store_counters.bodies.Set(static_cast<std::int64_t>(stored.size()));
  context_.store_counters.body_pending_bytes.Set(static_cast<std::int64_t>(bodies.pending_bytes));
  return bodies.cache.bytes();
}

}  // namespace tern::replica
