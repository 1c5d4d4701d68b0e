// The bodies that the receiver of one stream has or is about to get, as the sender tracks them.
//
// A body is pinned while an operation needs it. Afterwards it stays cached for
// BodyLimits::cache_ms, in one of three size classes, so that a flow of small bodies does not evict
// a large one. Bodies of one chunk have a quarter of BodyLimits::cache_bytes, the other classes all
// of it each. A class may exceed its limit with a single body.
//
// Home: the store thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/replica/office/bodies.h"

namespace tern::replica {

class BodyTable {
 public:
  struct Body {
    std::uint64_t id = 0;
    SharedBytes payload;
    std::size_t sent = 0;                // bytes
    std::vector<std::uint64_t> waiters;  // keys whose next operation needs the rest
    bool attached = false;               // at least once

    [[nodiscard]] bool complete() const { return sent == payload.size(); }

   private:
    friend class BodyTable;
    SharedBytes alias_;  // the last other buffer that compared equal
    std::size_t fingerprint_ = 0;
    std::size_t pins_ = 0;
    std::uint64_t unpinned_ms_ = 0;
    std::list<Body*>::iterator position_;  // in its cache, while it is not pinned
  };

  // `on_evict` gets the ID of each body that is removed.
  BodyTable(const BodyLimits& limits, Gauge& bytes, std::function<void(std::uint64_t)> on_evict);
  ~BodyTable();
  BodyTable(const BodyTable&) = delete;
  BodyTable& operator=(const BodyTable&) = delete;

  // The body with this buffer, or (up to cache_bytes) with equal content: each shard has its own
  // copy of a message. Null if there is none.
  [[nodiscard]] Body* Find(const SharedBytes& payload);
  // Finds or adds the body. The reference is valid until the matching Unpin().
  [[nodiscard]] Body& Pin(const SharedBytes& payload);
  void Unpin(Body& body);
  void EvictExpired(std::uint64_t now_ms);

 private:
  using Address = std::pair<std::uintptr_t, std::size_t>;
  struct Cache {
    std::list<Body*> bodies;  // least recently used first
    std::size_t bytes = 0;
    std::size_t bytes_max = 0;
  };

  [[nodiscard]] static Address GetAddress(const SharedBytes& payload);
  [[nodiscard]] Cache& GetCache(std::size_t size);
  void EvictOldest(Cache& cache);

  const BodyLimits limits_;
  Gauge& bytes_;
  const std::function<void(std::uint64_t)> on_evict_;
  std::map<Address, Body> bodies_;
  std::unordered_map<std::size_t, Body*> by_fingerprint_;  // the newest of each
  std::array<Cache, 3> caches_;
  std::uint64_t last_id_ = 0;
  std::uint64_t now_ms_ = 0;
};

}  // namespace tern::replica
