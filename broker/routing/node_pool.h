// Memory for very many small objects of odd sizes: the records and nodes of the index.
//
// Sizes are rounded to 8 bytes and cut from large chunks, without a header per object; freed
// objects wait in a list per chunk and size. A chunk is freed with its last object, unless it is
// still being cut. Objects above kSmall bytes come from the system one by one, aligned to a cache
// line; arrays of tables from an ArrayPool. Under the address and thread sanitizers all do, so that
// they see each object's life.
//
// Not thread-safe: used under the index's mutex.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <vector>

#include "broker/routing/array_pool.h"
#include "broker/routing/large_pages.h"

namespace tern::routing {

class NodePool {
 public:
  static constexpr std::size_t kSmall = 512;

  NodePool() = default;
  NodePool(const NodePool&) = delete;
  NodePool& operator=(const NodePool&) = delete;
  ~NodePool();

  // At least `bytes` bytes (more than 0), aligned to 8. Throws std::bad_alloc.
  [[nodiscard]] void* Allocate(std::size_t bytes);
  // `bytes` as it was allocated.
  void Free(void* memory, std::size_t bytes) noexcept;

  [[nodiscard]] ArrayPool& arrays() noexcept { return arrays_; }

  // Of living objects and arrays.
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_ + arrays_.bytes(); }
  [[nodiscard]] std::size_t chunks() const noexcept { return chunks_.size(); }

 private:
  struct FreeObject {
    FreeObject* next;
  };

  static constexpr std::size_t kSizes = kSmall / 8 + 1;
  static constexpr std::size_t kFirstChunk = std::size_t{1} << 16;
  static constexpr std::size_t kChunk = kLargePage;

  struct Chunk {
    void* memory = nullptr;
    std::size_t living = 0;
    std::array<FreeObject*, kSizes> free{};
  };

  void* Cut(std::size_t bytes);
  void ReleaseIfUnused(Chunk& chunk) noexcept;

  std::map<void*, Chunk> chunks_;  // by address
  std::array<std::vector<Chunk*>, kSizes>
      with_free_;  // the chunks that have a free object, by size
  Chunk* newest_ = nullptr;
  ArrayPool arrays_;
  std::byte* next_ = nullptr;
  std::size_t left_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace tern::routing
