// The bodies that a peer has or is about to get, as the sender tracks them. The events streams of
// a thread to one peer share a table, so its limits do not depend on the number of shards.
//
// A body is pinned while an operation needs it. Afterwards it stays cached for
// BodyLimits::cache_ms, in one of three size classes, so that a flow of small bodies does not evict
// a large one. Bodies of one chunk have a quarter of BodyLimits::GetClassBytes(), the other classes
// all of it each. A class may exceed its limit with a single body.
//
// Not thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/store/body/bodies.h"

namespace tern::replica {

class BodyTable {
 public:
  class Stream {
   public:
    // The stream has begun to send this body, and the table has now removed it.
    virtual void OnEvicted(std::uint64_t id) = 0;

   protected:
    ~Stream() = default;
  };
  // Of one body on one stream.
  struct Transfer {
    std::size_t sent = 0;                // bytes
    std::vector<std::uint64_t> waiters;  // keys whose next operation needs the rest
    bool attached = false;               // at least once
    BodyPool::Handle tagged;
  };
  struct Body {
    std::uint64_t id = 0;
    SharedBytes payload;
    std::map<Stream*, Transfer> transfers;

   private:
    friend class BodyTable;
    SharedBytes alias_;  // the last other buffer that compared equal
    std::size_t fingerprint_ = 0;
    std::size_t pins_ = 0;
    std::uint64_t unpinned_ms_ = 0;
    std::list<Body*>::iterator position_;  // in its cache, while it is not pinned
  };

  // The table that the streams to this peer share.
  [[nodiscard]] static std::shared_ptr<BodyTable> OpenShared(BodyEnvironment& environment,
                                                             const std::string& peer);
  // Without a peer it caches nothing.
  explicit BodyTable(BodyEnvironment& environment, std::string peer = {});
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
  void RemoveStream(Stream& stream);

 private:
  using Address = std::pair<std::uintptr_t, std::size_t>;
  struct Cache {
    std::list<Body*> bodies;  // least recently used first
    std::size_t bytes = 0;
  };

  [[nodiscard]] static Address GetAddress(const SharedBytes& payload);
  [[nodiscard]] Cache& GetCache(std::size_t size);
  [[nodiscard]] std::size_t GetBytesMax(const Cache& cache) const;
  void EvictOldest(Cache& cache);

  BodyEnvironment& environment_;
  const std::string peer_;
  BodyLimits limits_;
  Gauge& bytes_;
  std::map<Address, Body> bodies_;
  std::unordered_map<std::size_t, Body*> by_fingerprint_;  // the newest of each
  std::array<Cache, 3> caches_;
  std::uint64_t last_id_ = 0;
  std::uint64_t now_ms_ = 0;
};

}  // namespace tern::replica
