// The bytes that one connection has yet to send: a chain of chunks, with large payloads referred
// to instead of copied.
//
// Appending a small packet is a bounds check and a copy into the last chunk. A reference is a
// *splice*: a record at the back of the chunk that says "here, after byte `at`, comes this shared
// buffer", so that the header of the next packet goes on filling the same chunk. An empty output
// holds no chunk. Home thread: its loop's. It has no bound of its own; Connection has (high-water
// mark, hard limit).
//
//   chunk: | header | bytes, bytes ... -> end      limit <- splice 1 | splice 0 |
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>

#include "broker/net/chunk_pool.h"
#include "storage/base/shared_bytes.h"

namespace tern::net {

class Output {
 public:
  explicit Output(ChunkPool& pool) noexcept : pool_(&pool) {}
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;
  ~Output() { Clear(); }

  // Room for `n` contiguous bytes, valid until the next call on this output; Commit(m), m <= n,
  // makes the first m of them part of the output. Any n is allowed; up to 4 KiB is cheap.
  [[nodiscard]] std::uint8_t* Prepare(std::size_t n) {
    if (tail_ == nullptr || tail_->limit - tail_->end < n) [[unlikely]]
      Grow(n);
    return tail_->data() + tail_->end;
  }
  void Commit(std::size_t n) noexcept {
    tail_->end += static_cast<std::uint32_t>(n);
    pending_bytes_ += n;
  }
  // Copies.
  void Append(std::span<const std::uint8_t> bytes) {
    std::uint8_t* to = Prepare(bytes.size());
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
    Commit(bytes.size());
  }
  // Refers to `bytes` until they are sent. Worth it above 2 KiB; below, Append is cheaper.
  void AppendShared(SharedBytes bytes);

  // Bytes not yet sent, referred ones included.
  [[nodiscard]] std::size_t pending_bytes() const noexcept { return pending_bytes_; }
  // The same, but only its part of those that it shares with others.
  [[nodiscard]] std::size_t EstimateMemory() const noexcept;
  // The unsent bytes of the largest piece that it refers to.
  [[nodiscard]] std::size_t FindLargestShared() const noexcept;
  [[nodiscard]] bool empty() const noexcept { return pending_bytes_ == 0; }

  // Describes the first unsent bytes in order. Returns how many entries were filled. They are
  // valid until the next Consume() or Clear(); appending leaves them valid.
  [[nodiscard]] std::size_t Gather(std::span<iovec> entries) const noexcept;
  // The first `n` bytes are sent: lets go of them. n <= pending_bytes().
  void Consume(std::size_t n) noexcept;
  // Lets go of everything.
  void Clear() noexcept;

 private:
  void Grow(std::size_t n);
  void DropHead() noexcept;
  [[nodiscard]] Chunk* head() const noexcept { return tail_ == nullptr ? nullptr : tail_->next; }
  [[nodiscard]] Chunk* GetNext(const Chunk* chunk) const noexcept {
    return chunk == tail_ ? nullptr : chunk->next;
  }

  ChunkPool* pool_;
  Chunk* tail_ = nullptr;  // of a ring, so its next is the head
  std::size_t pending_bytes_ = 0;
};

}  // namespace tern::net
