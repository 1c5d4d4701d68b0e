// A set of pointers found by hash, read without locks while one writer changes it: the
// open-addressing table under exact filters and trie children.
//
// The table does not know what it points to: a reader's `matches` compares the object itself, so a
// hash that collides costs a look and never gives a false answer.
//
// Shape. The top 12 bits of a hash choose one of 4096 parts, each an array of its own that is
// replaced when it gets too full (or too empty), one at a time: growth of a table of ten million
// entries takes a writer some ten microseconds now and then, and a reader nothing. An entry is one
// word: 45 bits of pointer (to an object aligned to 8), and the 18 lowest bits of the hash, its
// tag. The tag alone says where in its part an entry belongs, so an array is rebuilt without a look
// at the objects, which would be a cache miss each. Arrays are made of buckets of one cache line;
// an entry is in its bucket or in the ones that follow.
//
// Order of things. An entry never moves within an array. A removed one leaves a tombstone unless
// the word after it is empty. So for an entry that is there throughout, no word between the start
// of its bucket and itself is ever empty, and a reader that stops at an empty word has missed
// nothing. Readers hold a replaced array until their quiet point (Limbo).
//
// Threads: Find and Prefetch from any registered reader; the rest under the index's mutex.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/routing/limbo.h"
#include "broker/routing/node_pool.h"

namespace tern::routing {

class PointerTable {
 public:
  static constexpr std::size_t kParts = 4096;

  PointerTable(NodePool& pool, Limbo& limbo);
  PointerTable(const PointerTable&) = delete;
  PointerTable& operator=(const PointerTable&) = delete;
  ~PointerTable();

  // The object with this hash for which matches(const void*) is true, or nullptr.
  template <typename Matches>
  [[nodiscard]] void* Find(std::uint64_t hash, Matches matches) const noexcept {
    const std::uint64_t part = parts_[PartOf(hash)].load(std::memory_order_acquire);
    if (part == 0) return nullptr;
    const Word* words = WordsOf(part);
    const std::size_t buckets = BucketsOf(part);
    const std::uint64_t tag = TagOf(hash);
    for (std::size_t bucket = HomeOf(tag, buckets);;
         bucket = bucket + 1 == buckets ? 0 : bucket + 1) {
      const Word* word = words + bucket * kBucket;
      for (std::size_t i = 0; i < kBucket; ++i) {
        const std::uint64_t value = word[i].load(std::memory_order_acquire);
        if (value == kEmpty) return nullptr;
        if ((value & kTagMask) == tag) {
          void* object = PointerOf(value);
          if (matches(static_cast<const void*>(object))) return object;
        }
      }
    }
  }

  // Fetches the bucket of a hash into the cache for a Find that follows.
  void Prefetch(std::uint64_t hash) const noexcept {
    const std::uint64_t part = parts_[PartOf(hash)].load(std::memory_order_acquire);
    if (part == 0) return;
    __builtin_prefetch(WordsOf(part) + HomeOf(TagOf(hash), BucketsOf(part)) * kBucket);
  }

  // The same for the first kFetched bytes of the object itself, if it is likely there; reads the
  // bucket, so Prefetch() comes some time before. What is fetched is not looked at.
  void PrefetchObject(std::uint64_t hash) const noexcept {
    const std::uint64_t part = parts_[PartOf(hash)].load(std::memory_order_acquire);
    if (part == 0) return;
    const std::uint64_t tag = TagOf(hash);
    const Word* word = WordsOf(part) + HomeOf(tag, BucketsOf(part)) * kBucket;
    for (std::size_t i = 0; i < kBucket; ++i) {
      const std::uint64_t value = word[i].load(std::memory_order_relaxed);
      if (value == kEmpty) return;
      if ((value & kTagMask) != tag) continue;
      const auto* object = static_cast<const char*>(PointerOf(value));
      __builtin_prefetch(object);
      __builtin_prefetch(object + kFetched - 1);
      return;
    }
  }
  static constexpr std::size_t kFetched = 80;

  // Puts in an object that is not in the table. It must be complete: readers see it at once.
  void Insert(std::uint64_t hash, void* object);
  // Takes out an object that is in the table. Readers may still look at it until their quiet point.
  void Erase(std::uint64_t hash, const void* object);

  // Visits the objects of one part. Under the mutex.
  template <typename Visit>
  void ForEachOfPart(std::size_t part_number, Visit visit) const {
    const std::uint64_t part = parts_[part_number].load(std::memory_order_relaxed);
    const std::size_t words = part == 0 ? 0 : BucketsOf(part) * kBucket;
    for (std::size_t i = 0; i < words; ++i) {
      const std::uint64_t value = WordsOf(part)[i].load(std::memory_order_relaxed);
      if ((value & kLive) != 0) visit(PointerOf(value));
    }
  }

  [[nodiscard]] std::size_t size() const noexcept { return size_; }

 private:
  using Word = std::atomic<std::uint64_t>;

  static constexpr std::size_t kBucket = 8;
  static constexpr std::uint64_t kEmpty = 0;
  static constexpr std::uint64_t kTombstone = 1;
  static constexpr std::uint64_t kLive = std::uint64_t{1} << 63;
  static constexpr unsigned kTagBits = 18;
  static constexpr unsigned kTagShift = 63 - kTagBits;
  // Tag and kLive: a word that is in use and has the tag that is looked for.
  static constexpr std::uint64_t kTagMask = ~std::uint64_t{0} << kTagShift;

  // Array sizes in buckets, each about a quarter above the one before.
  static constexpr std::size_t kSizes = 80;
  static constexpr std::array<std::uint32_t, kSizes> kBuckets = [] {
    std::array<std::uint32_t, kSizes> sizes{};
    std::uint64_t size = 1;
    for (auto& entry : sizes) {
      entry = static_cast<std::uint32_t>(size);
      size += size < 8 ? 1 : size / 4;
    }
    return sizes;
  }();

  struct Fill {
    std::uint32_t live = 0;
    std::uint32_t tombstones = 0;
  };

  static std::size_t PartOf(std::uint64_t hash) noexcept { return hash >> 52; }
  // `tag` as TagOf() gives it; lower bits do not matter.
  static std::size_t HomeOf(std::uint64_t tag, std::size_t buckets) noexcept {
    return ((tag & ~kLive) >> kTagShift) * buckets >> kTagBits;
  }
  static std::uint64_t TagOf(std::uint64_t hash) noexcept { return (hash << kTagShift) | kLive; }
  static void* PointerOf(std::uint64_t value) noexcept {
    return reinterpret_cast<void*>((value & ~kTagMask) << 3);
  }
  static std::uint64_t WordOf(std::uint64_t tag, const void* object) noexcept {
    return tag | reinterpret_cast<std::uintptr_t>(object) >> 3;
  }
  // A part in the directory: its array, and the number of its size in the upper bits.
  static constexpr unsigned kSizeShift = 48;
  static Word* WordsOf(std::uint64_t part) noexcept {
    return reinterpret_cast<Word*>(part & ((std::uint64_t{1} << kSizeShift) - 1));
  }
  static std::size_t BucketsOf(std::uint64_t part) noexcept { return kBuckets[part >> kSizeShift]; }

  static std::size_t SizeFor(std::size_t live) noexcept;
  void Rebuild(std::size_t part_number, std::size_t live);
  static Word& Vacant(std::uint64_t part, std::uint64_t tag) noexcept;

  ArrayPool& arrays_;
  Limbo& limbo_;
  std::size_t size_ = 0;
  std::vector<Fill> fills_;
  std::array<std::atomic<std::uint64_t>, kParts> parts_{};
};

}  // namespace tern::routing
