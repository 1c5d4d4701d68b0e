#include "broker/routing/pointer_table.h"

#include <new>

#include "storage/base/check.h"

namespace tern::routing {

namespace {

// An object's address fits into a word: 48 bits, of which the lowest three are 0. Linux uses 47 on
// amd64 and up to 48 on arm64, and more only for a process that asks for it.
void CheckAddress(const void* object) {
  const auto address = reinterpret_cast<std::uintptr_t>(object);
  TERN_CHECK(address < std::uintptr_t{1} << 48 && address % 8 == 0,
             "addresses have 48 bits and objects are aligned");
}

}  // namespace

PointerTable::PointerTable(NodePool& pool, Limbo& limbo)
    : arrays_(pool.arrays()), limbo_(limbo), fills_(kParts) {}

PointerTable::~PointerTable() {
  for (const auto& entry : parts_) {
    const std::uint64_t part = entry.load(std::memory_order_relaxed);
    if (part != 0) arrays_.Free(WordsOf(part), BucketsOf(part) * kBucket * sizeof(Word));
  }
}

// The smallest size that `live` entries fill to two thirds at most.
std::size_t PointerTable::SizeFor(std::size_t live) noexcept {
  std::size_t size = 0;
  while (kBuckets[size] * kBucket * 2 < live * 3) ++size;
  return size;
}

PointerTable::Word& PointerTable::Vacant(std::uint64_t part, std::uint64_t tag) noexcept {
  const std::size_t words = BucketsOf(part) * kBucket;
  std::size_t at = HomeOf(tag, BucketsOf(part)) * kBucket;
  while ((WordsOf(part)[at].load(std::memory_order_relaxed) & kLive) != 0) {
    if (++at == words) at = 0;
  }
  return WordsOf(part)[at];
}

void PointerTable::Rebuild(std::size_t part_number, std::size_t live) {
  const std::uint64_t old = parts_[part_number].load(std::memory_order_relaxed);
  std::uint64_t part = 0;
  if (live != 0) {
    const std::size_t size = SizeFor(live);
    const std::size_t words = kBuckets[size] * kBucket;
    auto* memory = static_cast<Word*>(arrays_.Allocate(words * sizeof(Word)));
    for (std::size_t i = 0; i < words; ++i) new (memory + i) Word(kEmpty);
    CheckAddress(memory);
    part = std::uint64_t{size} << kSizeShift | reinterpret_cast<std::uintptr_t>(memory);
    const std::size_t old_words = old == 0 ? 0 : BucketsOf(old) * kBucket;
    for (std::size_t i = 0; i < old_words; ++i) {
      const std::uint64_t value = WordsOf(old)[i].load(std::memory_order_relaxed);
      if ((value & kLive) != 0) Vacant(part, value).store(value, std::memory_order_relaxed);
    }
  }
  parts_[part_number].store(part, std::memory_order_release);
  fills_[part_number].tombstones = 0;
  if (old != 0) limbo_.RetireArray(WordsOf(old), BucketsOf(old) * kBucket * sizeof(Word));
}

void PointerTable::Insert(std::uint64_t hash, void* object) {
  CheckAddress(object);
  const std::uint64_t tag = TagOf(hash);
  const std::size_t part_number = PartOf(hash);
  Fill& fill = fills_[part_number];
  const std::uint64_t current = parts_[part_number].load(std::memory_order_relaxed);
  const std::size_t words = current == 0 ? 0 : BucketsOf(current) * kBucket;
  // A fifth stays empty, so that a miss seldom looks at a second bucket.
  if ((fill.live + fill.tombstones + std::size_t{1}) * 5 > words * 4) {
    Rebuild(part_number, fill.live + std::size_t{1});
  }
  Word& word = Vacant(parts_[part_number].load(std::memory_order_relaxed), tag);
  if (word.load(std::memory_order_relaxed) == kTombstone) --fill.tombstones;
  word.store(WordOf(tag, object), std::memory_order_release);
  ++fill.live;
  ++size_;
}

void PointerTable::Erase(std::uint64_t hash, const void* object) {
  const std::size_t part_number = PartOf(hash);
  const std::uint64_t part = parts_[part_number].load(std::memory_order_relaxed);
  TERN_CHECK(part != 0, "what is erased is in the table");
  Word* words = WordsOf(part);
  const std::size_t count = BucketsOf(part) * kBucket;
  const std::uint64_t wanted = WordOf(TagOf(hash), object);
  std::size_t at = HomeOf(wanted, BucketsOf(part)) * kBucket;
  for (std::uint64_t value; (value = words[at].load(std::memory_order_relaxed)) != wanted;
       at = at + 1 == count ? 0 : at + 1) {
    TERN_CHECK(value != kEmpty, "what is erased is in the table");
  }
  Fill& fill = fills_[part_number];
  --fill.live;
  --size_;
  if (words[at + 1 == count ? 0 : at + 1].load(std::memory_order_relaxed) != kEmpty) {
    words[at].store(kTombstone, std::memory_order_release);
    ++fill.tombstones;
  } else {
    // At the end of a run: nothing that follows depends on this word, nor on tombstones before it.
    words[at].store(kEmpty, std::memory_order_release);
    for (at = at == 0 ? count - 1 : at - 1; words[at].load(std::memory_order_relaxed) == kTombstone;
         at = at == 0 ? count - 1 : at - 1) {
      words[at].store(kEmpty, std::memory_order_release);
      --fill.tombstones;
    }
  }
  if (fill.live == 0 || (count > kBucket && fill.live * std::size_t{4} < count)) {
    Rebuild(part_number, fill.live);
  }
}

}  // namespace tern::routing
