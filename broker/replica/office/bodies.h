// Types shared by BodySender and BodyReceiver. A *body* is a message's payload that travels apart
// from the operations that refer to it (FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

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
enum class BodyKind : std::uint8_t { kBegin = 128, kChunk = 129, kAttach = 130, kRelease = 131 };

// Per stream. Tests lower them.
struct BodyLimits {
  // A larger body is *large*: it is sent in chunks of this size, and other traffic overtakes it.
  std::size_t chunk_bytes = std::size_t{128} << 10;
  // Unconfirmed chunks. This is the most that a small message waits behind.
  std::size_t window_bytes = std::size_t{2} << 20;
  // Unused bodies that are kept for later deliveries (see BodyTable). 0: none.
  std::size_t cache_bytes = std::size_t{16} << 20;
  std::uint64_t cache_ms = 10'000;
};

// Written by the store thread, read by any.
struct BodyCounters {
  Gauge outgoing_bytes;
  Gauge incoming_bytes;
  Counter sent;
  Counter reused;
};

// One per node.
struct BodyEnvironment {
  BodyLimits limits;
  bool enabled = false;  // every node supports life::kSendsChunks
  BodyCounters counters;

  // For streams that rarely carry a payload twice.
  [[nodiscard]] BodyLimits WithoutCache() const {
    BodyLimits uncached = limits;
    uncached.cache_bytes = 0;
    return uncached;
  }
};

}  // namespace tern::replica
