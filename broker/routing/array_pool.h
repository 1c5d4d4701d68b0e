// Memory for the arrays of PointerTable: some thousand of nearly one size, read at random.
//
// In a large index they are tens of kilobytes each and some hundred megabytes in all; on small
// pages, nearly every look-up would begin with a page walk. So arrays of one size are cut from
// chunks of one large page, and a chunk goes back to the system when its last array is freed: all
// parts of a table grow at about the same time, and leave the size before behind them. Small arrays
// and very large ones come from the system one by one; under the sanitizers all do, so that they
// see each array's life.
//
// Not thread-safe: used under the index's mutex.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

namespace tern::routing {

inline constexpr std::size_t kCacheLine = 64;

class ArrayPool {
 public:
  // The arrays that are cut from chunks. A smaller one would have a chunk to itself for too long,
  // and those of an index that has only such ones are in the cache's reach.
  static constexpr std::size_t kSmallestCut = 2048;
  static constexpr std::size_t kLargestCut = std::size_t{1} << 18;

  ArrayPool() = default;
  ArrayPool(const ArrayPool&) = delete;
  ArrayPool& operator=(const ArrayPool&) = delete;
  // Every array has been freed.
  ~ArrayPool() = default;

  // `bytes` is a multiple of a cache line, and so is the address. Throws std::bad_alloc.
  [[nodiscard]] void* Allocate(std::size_t bytes);
  // `bytes` as it was allocated.
  void Free(void* memory, std::size_t bytes) noexcept;

  // Of living arrays.
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  struct FreeArray {
    FreeArray* next;
  };
  struct Chunk;
  // All chunks with arrays of one size.
  struct Cuts {
    std::size_t chunks = 0;
    std::vector<Chunk*> with_room;  // for one array more; the last one is used first
  };

  void* Cut(std::size_t bytes);
  void GiveBack(void* memory, std::size_t bytes) noexcept;

  std::map<std::size_t, Cuts> cuts_;  // by size
  std::size_t bytes_ = 0;
};

}  // namespace tern::routing
