// Lets all streams of a node assemble the same large payload in one buffer.
//
// The first node that sends a buffer gives it a *tag*, which it keeps when it is forwarded.
// Transfers with the same tag and size share a buffer: the one that is ahead fills it, and the
// others compare. A tag is only a hint, so a transfer whose bytes differ gets its own buffer.
//
// A buffer that no transfer uses stays for BodyLimits::cache_ms, because a message is often sent
// on later: after its retained value or its queue entries are committed. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <span>

#include "storage/base/shared_bytes.h"

namespace tern::replica {

struct BodyLimits;

class BodyBuffer {
 public:
  // Empty, to be filled by Write().
  BodyBuffer(std::uint64_t tag, std::size_t size);
  BodyBuffer(std::uint64_t tag, SharedBytes payload);

  // Stores the bytes at `offset`, up to which the buffer is filled. Returns false, and changes
  // nothing, if it has other bytes there.
  [[nodiscard]] bool Write(std::size_t offset, std::span<const std::uint8_t> chunk);

  [[nodiscard]] std::uint64_t tag() const { return tag_; }
  [[nodiscard]] bool is_full() const {
    const std::scoped_lock lock(mutex_);
    return filled_ == bytes_.size();
  }
  // Other threads may get it once it is full.
  [[nodiscard]] const SharedBytes& bytes() const { return bytes_; }

 private:
  const std::uint64_t tag_;
  SharedBytes bytes_;
  std::uint8_t* data_ = nullptr;
  mutable std::mutex mutex_;
  std::size_t filled_ = 0;
};

class BodyPool {
 public:
  // The buffer is in use while a copy of this exists outside the pool.
  using Handle = std::shared_ptr<BodyBuffer>;

  // Tags count up from here. Nodes should start far apart.
  void SetFirstTag(std::uint64_t tag) { next_tag_ = tag; }

  // For sending: finds the payload by its address, or gives it a new tag.
  [[nodiscard]] Handle Register(const SharedBytes& payload, const BodyLimits& limits);
  // For receiving: finds the buffer, or allocates it.
  [[nodiscard]] Handle Open(std::uint64_t tag, std::size_t size, const BodyLimits& limits);
  // The most recently used full buffer of this size; null if there is none.
  [[nodiscard]] SharedBytes FindComplete(std::size_t size) const;
  // Always on the same thread.
  void EvictExpired(std::uint64_t now_ms, const BodyLimits& limits);

  [[nodiscard]] std::size_t CountBytes() const;

 private:
  struct Entry {
    Handle buffer;
    std::uint64_t used_ms = 0;
  };

  template <typename Matches, typename Make>
  Handle FindOrAdd(const Matches& matches, const Make& make, const BodyLimits& limits);
  // Unused buffers may take BodyLimits::GetPoolBytes(). Of larger ones only the newest may stay.
  void EvictUnused(const BodyLimits& limits);

  mutable std::mutex mutex_;
  std::list<Entry> entries_;  // the most recently found first
  std::uint64_t next_tag_ = 0;
  std::uint64_t swept_ms_ = 0;
};

}  // namespace tern::replica
