// Cache prefetch hints.
#pragma once

#include <cstddef>
#include <cstdint>

namespace tern {

// Starts loading the range into the cache. It need not be valid memory.
[[gnu::always_inline]] inline void Prefetch(const void* begin, std::size_t bytes) noexcept {
  constexpr std::uintptr_t kLineBytes = 64;
  const auto first = reinterpret_cast<std::uintptr_t>(begin);
  for (std::uintptr_t offset = 0; offset < bytes; offset += kLineBytes) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): pointer arithmetic must stay within an object
    __builtin_prefetch(reinterpret_cast<const void*>(first + offset));
  }
  asm volatile("");  // g++ drops calls of a function that only prefetches.
}

// Starts loading the memory that a vector is about to grow into.
template <typename Vector>
[[gnu::always_inline]] inline void PrefetchAppend(const Vector& items) noexcept {
  constexpr std::size_t kAhead = 4;
  constexpr std::size_t kBytes = sizeof(typename Vector::value_type);
  const auto end = reinterpret_cast<std::uintptr_t>(items.data() + items.size());
  // NOLINTNEXTLINE(performance-no-int-to-ptr): as above
  Prefetch(reinterpret_cast<const void*>(end + kAhead * kBytes), kBytes);
}

}  // namespace tern
