// Types shared by BodySender and BodyReceiver. A *body* is a message's payload that travels apart
// from the operations that refer to it (FORMAT.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/store/body/body_pool.h"
#include "storage/base/counter.h"
#include "storage/base/shared_bytes.h"

namespace tern::replica {

// One encoded request, event or message, and the bodies of its messages in their order.
struct Operation {
  std::vector<std::uint8_t> bytes;
  std::vector<SharedBytes> bodies;

  [[nodiscard]] std::size_t size() const {
    std::size_t total = bytes.size();
    for (const SharedBytes& body : bodies) total += body.size();
    return total;
  }
};

// Operation kinds that all three streams have in common.
enum class BodyKind : std::uint8_t {
  kBegin = 128,
  kChunk = 129,
  kAttach = 130,
  kRelease = 131,
  kBeginTagged = 132
};

// Tests lower them.
struct BodyLimits {
  // A larger body is *large*: it is sent in chunks of this size, and other traffic overtakes it.
  std::size_t chunk_bytes = std::size_t{128} << 10;
  // Unconfirmed chunks of a stream. This is the most that a small message waits behind.
  std::size_t window_bytes = std::size_t{2} << 20;
  // Unused bodies that are kept for later deliveries to one peer, per size class (see BodyTable).
  // 0: none.
  std::size_t cache_bytes = std::size_t{16} << 20;
  std::uint64_t cache_ms = 10'000;
  // All caches of a node: a tenth for its BodyPool, the rest in equal parts for what it has sent
  // and what it has received.
  std::size_t node_cache_bytes = std::size_t{160} << 20;
  std::size_t loops = 1;  // Each has its own cache for each peer.

  [[nodiscard]] std::size_t GetPoolBytes() const {
    return std::min(cache_bytes, node_cache_bytes / 10);
  }
  // The size classes of one peer add up to 2.25 times this.
  [[nodiscard]] std::size_t GetClassBytes(std::size_t peers) const {
    return std::min(cache_bytes, node_cache_bytes / 5 / peers / loops);
  }
};

// Written by one shard thread, read by any thread.
struct BodyCounters {
  Gauge outgoing_bytes;
  Gauge incoming_bytes;
  Counter sent;
  Counter reused;
};

class BodyTable;

// One per shard thread.
struct BodyEnvironment {
  BodyLimits limits;
  BodyCounters counters;
  std::shared_ptr<BodyPool> pool = std::make_shared<BodyPool>();  // of the whole node
  // By peer, while an events stream goes there.
  std::map<std::string, std::weak_ptr<BodyTable>> peer_tables = {};
};

}  // namespace tern::replica
