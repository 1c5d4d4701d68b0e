#include "broker/routing/array_pool.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <new>

#include "broker/routing/large_pages.h"

namespace tern::routing {
namespace {

bool IsCut(std::size_t bytes) noexcept {
  return !kSanitized && bytes >= ArrayPool::kSmallestCut && bytes <= ArrayPool::kLargestCut;
}

}  // namespace

// Stands at the beginning of its large page, where the address of each of its arrays leads.
struct alignas(kCacheLine) ArrayPool::Chunk {
  std::size_t living = 0;
  std::size_t cut = sizeof(Chunk);  // behind it no array has been yet
  FreeArray* free = nullptr;

  [[nodiscard]] bool HasRoom(std::size_t bytes) const noexcept {
    return free != nullptr || cut + bytes <= kLargePage;
  }
  static Chunk* Of(void* array) noexcept {
    return reinterpret_cast<Chunk*>(reinterpret_cast<std::uintptr_t>(array) & ~(kLargePage - 1));
  }
};

void* ArrayPool::Allocate(std::size_t bytes) {
  void* memory = IsCut(bytes) ? Cut(bytes) : AllocateAligned(kCacheLine, bytes);
  bytes_ += bytes;
  return memory;
}

void ArrayPool::Free(void* memory, std::size_t bytes) noexcept {
  bytes_ -= bytes;
  if (IsCut(bytes)) {
    GiveBack(memory, bytes);
  } else {
    std::free(memory);
  }
}

void* ArrayPool::Cut(std::size_t bytes) {
  Cuts& cuts = cuts_[bytes];
  if (cuts.with_room.empty()) {
    cuts.with_room.reserve(cuts.chunks + 1);  // GiveBack() needs no memory.
    cuts.with_room.push_back(new (AllocateLargePage()) Chunk);
    ++cuts.chunks;
  }
  Chunk* chunk = cuts.with_room.back();
  void* memory = chunk->free;
  if (memory != nullptr) {
    chunk->free = chunk->free->next;
  } else {
    memory = reinterpret_cast<std::byte*>(chunk) + chunk->cut;
    chunk->cut += bytes;
  }
  ++chunk->living;
  if (!chunk->HasRoom(bytes)) cuts.with_room.pop_back();
  return memory;
}

void ArrayPool::GiveBack(void* memory, std::size_t bytes) noexcept {
  Cuts& cuts = cuts_.find(bytes)->second;
  Chunk* chunk = Chunk::Of(memory);
  if (!chunk->HasRoom(bytes)) cuts.with_room.push_back(chunk);
  chunk->free = new (memory) FreeArray{chunk->free};
  if (--chunk->living != 0) return;
  std::erase(cuts.with_room, chunk);
  --cuts.chunks;
  std::free(chunk);
}

}  // namespace tern::routing
