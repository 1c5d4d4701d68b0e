#include "broker/store/leader/body_cache.h"

namespace tern::replica {

CachedBody BodyCache::Find(BodyId id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return nullptr;
  CachedBody payload = found->second.payload.lock();
  if (payload == nullptr) {
    entries_.erase(found);
  } else {
    MarkUsed(id, found->second, payload);
  }
  return payload;
}

CachedBody BodyCache::Insert(BodyId id, const SharedBytes& payload) {
  if (CachedBody known = Find(id)) return known;
  auto cached = std::make_shared<const SharedBytes>(payload);
  Entry& entry = entries_[id];
  entry.payload = cached;
  MarkUsed(id, entry, cached);
  return cached;
}

void BodyCache::Drop(BodyId id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  if (std::exchange(entry.is_recent, false)) {
    bytes_ -= entry.position->second->size();
    recent_.erase(std::exchange(entry.position, {}));
  }
  if (entry.payload.expired()) entries_.erase(found);
}

void BodyCache::Evict(std::uint64_t bytes_max) {
  while (bytes_ > bytes_max) Drop(recent_.front().first);
}

void BodyCache::MarkUsed(BodyId id, Entry& entry, const CachedBody& payload) {
  if (std::exchange(entry.is_recent, true)) {
    return recent_.splice(recent_.end(), recent_, entry.position);
  }
  entry.position = recent_.emplace(recent_.end(), id, payload);
  bytes_ += payload->size();
}

}  // namespace tern::replica
