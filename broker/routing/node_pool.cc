#include "broker/routing/node_pool.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "broker/routing/large_pages.h"

namespace tern::routing {
namespace {

constexpr std::size_t RoundUp(std::size_t bytes, std::size_t unit) noexcept {
  return (bytes + unit - 1) / unit * unit;
}

bool IsSmall(std::size_t bytes) noexcept {
  return !kSanitized && bytes <= NodePool::kSmall;
}

}  // namespace

NodePool::~NodePool() {
  for (const auto& [memory, chunk] : chunks_) std::free(memory);
}

void* NodePool::Allocate(std::size_t bytes) {
  bytes = RoundUp(bytes, 8);
  void* memory = nullptr;
  if (!IsSmall(bytes)) {
    memory = AllocateAligned(bytes < kSmall ? 8 : kCacheLine, bytes);
  } else if (std::vector<Chunk*>& with_free = with_free_[bytes / 8]; !with_free.empty()) {
    Chunk& chunk = *with_free.back();
    FreeObject*& first = chunk.free[bytes / 8];
    memory = first;
    first = first->next;
    if (first == nullptr) with_free.pop_back();
    ++chunk.living;
  } else {
    memory = Cut(bytes);
  }
  bytes_ += bytes;
  return memory;
}

void* NodePool::Cut(std::size_t bytes) {
  if (left_ < bytes) {
    // A small index does not touch a whole large page.
    const std::size_t size =
        std::min(kChunk, kFirstChunk << std::min<std::size_t>(chunks_.size(), 8));
    // Free() must not allocate.
    for (std::vector<Chunk*>& with_free : with_free_) with_free.reserve(chunks_.size() + 1);
    void* chunk = size == kChunk ? AllocateLargePage() : AllocateAligned(kCacheLine, size);
    Chunk* const previous = std::exchange(newest_, &chunks_[chunk]);
    newest_->memory = chunk;
    if (previous != nullptr) ReleaseIfUnused(*previous);
    next_ = static_cast<std::byte*>(chunk);
    left_ = size;
  }
  void* memory = next_;
  next_ += bytes;
  left_ -= bytes;
  ++newest_->living;
  return memory;
}

void NodePool::Free(void* memory, std::size_t bytes) noexcept {
  bytes = RoundUp(bytes, 8);
  bytes_ -= bytes;
  if (!IsSmall(bytes)) {
    std::free(memory);
    return;
  }
  Chunk& chunk = std::prev(chunks_.upper_bound(memory))->second;
  auto* object = static_cast<FreeObject*>(memory);
  object->next = std::exchange(chunk.free[bytes / 8], object);
  if (object->next == nullptr) with_free_[bytes / 8].push_back(&chunk);
  --chunk.living;
  ReleaseIfUnused(chunk);
}

void NodePool::ReleaseIfUnused(Chunk& chunk) noexcept {
  if (chunk.living != 0 || &chunk == newest_) return;
  for (std::vector<Chunk*>& with_free : with_free_) std::erase(with_free, &chunk);
  void* const memory = chunk.memory;
  chunks_.erase(memory);
  std::free(memory);
}

}  // namespace tern::routing
