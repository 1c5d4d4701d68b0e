// The bodies that a shard's leader caches, logs and reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "broker/store/leader/body_cache.h"
#include "broker/store/state/body_id.h"

namespace tern::replica {

// The leader's choices. Applying depends on none of them. Only tests change them.
struct BodyOptions {
  // A larger body is logged in chunks of this size.
  std::size_t chunk_bytes = std::size_t{256} << 10U;
  // A payload that is not large becomes a body if it has at least `shared_bytes_min`, and if that
  // saves at least `saved_bytes_min` in a shard.
  std::size_t shared_bytes_min = 256;
  std::size_t saved_bytes_min = std::size_t{16} << 10U;
  // Chunks of a thread that are proposed and not applied, which other entries may wait behind.
  std::size_t chunks_in_flight_max = 8;
  // The most and the least bytes of a thread's dirty chunks that start a checkpoint (see
  // ChunkPacer). Twice as many pause the uploads.
  std::uint64_t checkpoint_bytes = std::uint64_t{16} << 20U;
  std::uint64_t checkpoint_bytes_min = std::uint64_t{2} << 20U;
  // A larger payload always becomes a body.
  std::size_t large_bytes = std::size_t{1} << 20U;
};

// Identifies a buffer for as long as somebody holds it: address, size, whether it is resident.
using PayloadKey = std::tuple<std::uintptr_t, std::size_t, bool>;

struct LeaderBodies {
  BodyCache cache;
  std::map<PayloadKey, BodyId> named;  // the payloads that are pinned
  std::set<BodyId> reading;            // from the tables
  std::vector<BodyId> finished_reads;  // in this turn
  std::vector<BodyId> freed;           // in this turn
  std::uint64_t pending_bytes = 0;     // of chunks that are not proposed yet
  std::size_t chunks_in_flight = 0;
};

}  // namespace tern::replica
