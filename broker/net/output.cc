#include "broker/net/output.h"

#include <algorithm>
#include <new>
#include <utility>

#include "storage/base/check.h"

namespace tern::net {
namespace {

// "Here, before byte `at` of the chunk, comes this shared buffer."
struct Splice {
  SharedBytes bytes;
  std::uint32_t at = 0;
};

std::uint32_t SpliceCount(const Chunk& chunk) noexcept {
  return (chunk.capacity - chunk.limit) / static_cast<std::uint32_t>(sizeof(Splice));
}

// The i-th splice lies i + 1 records before the end of the chunk.
Splice& SpliceAt(Chunk& chunk, std::uint32_t i) noexcept {
  return *std::launder(
      reinterpret_cast<Splice*>(chunk.data() + chunk.capacity - (i + 1) * sizeof(Splice)));
}

bool HasSplice(const Chunk& chunk) noexcept {
  return chunk.next_splice < SpliceCount(chunk);
}

bool Spent(const Chunk& chunk) noexcept {
  return chunk.begin == chunk.end && !HasSplice(chunk);
}

// Sends `n` or fewer bytes of the chunk; returns how many.
std::size_t ConsumeFrom(Chunk& chunk, std::size_t n) noexcept {
  const bool has_splice = HasSplice(chunk);
  const std::uint32_t run_end = has_splice ? SpliceAt(chunk, chunk.next_splice).at : chunk.end;
  if (run_end > chunk.begin) {
    const std::size_t taken = std::min<std::size_t>(n, run_end - chunk.begin);
    chunk.begin += static_cast<std::uint32_t>(taken);
    return taken;
  }
  TERN_CHECK(has_splice, "no more is consumed than is pending");
  Splice& splice = SpliceAt(chunk, chunk.next_splice);
  const std::size_t taken = std::min(n, splice.bytes.size());
  if (taken == splice.bytes.size()) {
    splice.~Splice();
    ++chunk.next_splice;
  } else {
    splice.bytes = splice.bytes.Slice(taken, splice.bytes.size() - taken);
  }
  return taken;
}

}  // namespace

std::size_t Output::EstimateMemory() const noexcept {
  std::size_t bytes = 0;
  for (Chunk* chunk = head(); chunk != nullptr; chunk = GetNext(chunk)) {
    bytes += chunk->end - chunk->begin;
    for (std::uint32_t i = chunk->next_splice; i < SpliceCount(*chunk); ++i) {
      bytes += SpliceAt(*chunk, i).bytes.EstimateMemory();
    }
  }
  return bytes;
}

std::size_t Output::FindLargestShared() const noexcept {
  std::size_t largest = 0;
  for (Chunk* chunk = head(); chunk != nullptr; chunk = GetNext(chunk)) {
    for (std::uint32_t i = chunk->next_splice; i < SpliceCount(*chunk); ++i) {
      largest = std::max(largest, SpliceAt(*chunk, i).bytes.size());
    }
  }
  return largest;
}

void Output::Grow(std::size_t n) {
  // A connection that fills a chunk gets a larger one next: fewer pieces per write.
  std::size_t wanted = 0;
  if (tail_ != nullptr && tail_->size_class < ChunkPool::kClassBytes.size()) {
    wanted = std::min<std::size_t>(tail_->size_class + 1U, ChunkPool::kClassBytes.size() - 1);
  }
  Chunk* chunk = pool_->Take(n, wanted);
  chunk->next = tail_ == nullptr ? chunk : std::exchange(tail_->next, chunk);
  tail_ = chunk;
}

void Output::AppendShared(SharedBytes bytes) {
  if (bytes.size() == 0) return;
  if (tail_ == nullptr || tail_->limit - tail_->end < sizeof(Splice)) Grow(sizeof(Splice));
  pending_bytes_ += bytes.size();
  tail_->limit -= static_cast<std::uint32_t>(sizeof(Splice));
  new (tail_->data() + tail_->limit) Splice{std::move(bytes), tail_->end};
}

std::size_t Output::Gather(std::span<iovec> entries) const noexcept {
  std::size_t filled = 0;
  const auto add = [&](const std::uint8_t* data, std::size_t size) {
    if (size == 0) return true;
    if (filled == entries.size()) return false;
    entries[filled++] = {const_cast<std::uint8_t*>(data), size};
    return true;
  };
  for (Chunk* chunk = head(); chunk != nullptr; chunk = GetNext(chunk)) {
    std::uint32_t from = chunk->begin;
    for (std::uint32_t i = chunk->next_splice; i < SpliceCount(*chunk); ++i) {
      const Splice& splice = SpliceAt(*chunk, i);
      if (!add(chunk->data() + from, splice.at - from)) return filled;
      if (!add(splice.bytes.bytes().data(), splice.bytes.size())) return filled;
      from = splice.at;
    }
    if (!add(chunk->data() + from, chunk->end - from)) return filled;
  }
  return filled;
}

void Output::Consume(std::size_t n) noexcept {
  TERN_CHECK(n <= pending_bytes_, "no more is consumed than is pending");
  pending_bytes_ -= n;
  while (n > 0) {
    if (Spent(*tail_->next)) {
      DropHead();
      continue;
    }
    n -= ConsumeFrom(*tail_->next, n);
  }
  if (pending_bytes_ == 0) {
    Clear();
    return;
  }
  while (Spent(*tail_->next)) DropHead();
}

void Output::DropHead() noexcept {
  Chunk* const chunk = tail_->next;
  for (std::uint32_t i = chunk->next_splice; i < SpliceCount(*chunk); ++i) {
    SpliceAt(*chunk, i).~Splice();
  }
  tail_->next = chunk->next;
  if (chunk == tail_) tail_ = nullptr;
  pool_->GiveBack(chunk);
}

void Output::Clear() noexcept {
  while (tail_ != nullptr) DropHead();
  pending_bytes_ = 0;
}

}  // namespace tern::net
