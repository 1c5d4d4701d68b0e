#include "broker/routing/node_pool.h"

#include <algorithm>
#include <cstdlib>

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
  for (void* chunk : chunks_) std::free(chunk);
}

void* NodePool::Allocate(std::size_t bytes) {
  bytes = RoundUp(bytes, 8);
  void* memory = nullptr;
  if (!IsSmall(bytes)) {
    memory = AllocateAligned(bytes < kSmall ? 8 : kCacheLine, bytes);
  } else if (FreeObject*& first = free_[bytes / 8]; first != nullptr) {
    memory = first;
    first = first->next;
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
    chunks_.reserve(chunks_.size() + 1);
    void* chunk = size == kChunk ? AllocateLargePage() : AllocateAligned(kCacheLine, size);
    chunks_.push_back(chunk);
    next_ = static_cast<std::byte*>(chunk);
    left_ = size;
  }
  void* memory = next_;
  next_ += bytes;
  left_ -= bytes;
  return memory;
}

void NodePool::Free(void* memory, std::size_t bytes) noexcept {
  bytes = RoundUp(bytes, 8);
  bytes_ -= bytes;
  if (!IsSmall(bytes)) {
    std::free(memory);
    return;
  }
  auto* object = static_cast<FreeObject*>(memory);
  object->next = free_[bytes / 8];
  free_[bytes / 8] = object;
}

}  // namespace tern::routing
