// The whole bodies that a shard's leader keeps in memory.
//
// The cache holds the most recently used ones within its budget. A body beyond the budget is still
// found for as long as somebody holds a CachedBody of it, since evicting it would free nothing.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <utility>

#include "broker/store/state/body_id.h"
#include "storage/base/shared_bytes.h"

namespace tern::replica {

using CachedBody = std::shared_ptr<const SharedBytes>;

class BodyCache {
 public:
  // Null if the body is not in memory.
  [[nodiscard]] CachedBody Find(BodyId id);
  // Returns the copy that is in memory already, if there is one.
  CachedBody Insert(BodyId id, const SharedBytes& payload);
  // Stops keeping the body.
  void Drop(BodyId id);
  // Drops the least recently used bodies until the others fit.
  void Evict(std::uint64_t bytes_max);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  using Recent = std::list<std::pair<BodyId, CachedBody>>;
  struct Entry {
    std::weak_ptr<const SharedBytes> payload;
    bool is_recent = false;
    Recent::iterator position = {};
  };

  void MarkUsed(BodyId id, Entry& entry, const CachedBody& payload);

  std::map<BodyId, Entry> entries_;
  Recent recent_;  // the least recently used first
  std::uint64_t bytes_ = 0;
};

}  // namespace tern::replica
