#include "broker/store/body/body_pool.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/store/body/bodies.h"
#include "storage/base/check.h"

namespace tern::replica {
namespace {

constexpr std::uint64_t kPoolSweepMs = 100;

}  // namespace

BodyBuffer::BodyBuffer(std::uint64_t tag, std::size_t size) : tag_(tag) {
  // Not zeroed: each page is first touched in the turn that fills it.
  auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  data_ = buffer.get();
  bytes_ = SharedBytes::Adopt(std::move(buffer), size);
}

BodyBuffer::BodyBuffer(std::uint64_t tag, SharedBytes payload)
    : tag_(tag), bytes_(std::move(payload)), filled_(bytes_.size()) {}

bool BodyBuffer::Write(std::size_t offset, std::span<const std::uint8_t> chunk) {
  const std::scoped_lock lock(mutex_);
  TERN_CHECK(offset <= filled_ && chunk.size() <= bytes_.size() - offset, "a chunk fits its body");
  const std::size_t known = std::min(chunk.size(), filled_ - offset);
  if (known > 0 && std::memcmp(bytes_.bytes().data() + offset, chunk.data(), known) != 0) {
    return false;
  }
  const auto fresh = chunk.subspan(known);
  if (!fresh.empty()) std::memcpy(data_ + filled_, fresh.data(), fresh.size());
  filled_ += fresh.size();
  return true;
}

template <typename Matches, typename Make>
BodyPool::Handle BodyPool::FindOrAdd(const Matches& matches, const Make& make,
                                     const BodyLimits& limits) {
  const std::scoped_lock lock(mutex_);
  const auto found =
      std::ranges::find_if(entries_, [&](const Entry& entry) { return matches(*entry.buffer); });
  if (found == entries_.end()) {
    entries_.push_front({make()});
  } else {
    entries_.splice(entries_.begin(), entries_, found);
  }
  Handle buffer = entries_.front().buffer;
  EvictUnused(limits);
  return buffer;
}

BodyPool::Handle BodyPool::Register(const SharedBytes& payload, const BodyLimits& limits) {
  return FindOrAdd(
      [&](const BodyBuffer& buffer) {
        return buffer.bytes().bytes().data() == payload.bytes().data() &&
               buffer.bytes().size() == payload.size();
      },
      [&] { return std::make_shared<BodyBuffer>(next_tag_++, payload); }, limits);
}

BodyPool::Handle BodyPool::Open(std::uint64_t tag, std::size_t size, const BodyLimits& limits) {
  return FindOrAdd(
      [&](const BodyBuffer& buffer) {
        return buffer.tag() == tag && buffer.bytes().size() == size;
      },
      [&] { return std::make_shared<BodyBuffer>(tag, size); }, limits);
}

void BodyPool::EvictExpired(std::uint64_t now_ms, const BodyLimits& limits) {
  if (now_ms < swept_ms_ + kPoolSweepMs) return;
  const std::scoped_lock lock(mutex_);
  swept_ms_ = now_ms;
  EvictUnused(limits);
}

void BodyPool::EvictUnused(const BodyLimits& limits) {
  const std::size_t bytes_max = limits.GetPoolBytes();
  std::size_t bytes = 0;
  bool has_oversized = false;
  for (auto at = entries_.begin(); at != entries_.end();) {
    const std::size_t size = at->buffer->bytes().size();
    const bool is_used = at->buffer.use_count() > 1;
    if (is_used) at->used_ms = swept_ms_;
    bool fits = true;
    if (size > bytes_max) {
      fits = !std::exchange(has_oversized, true);
    } else if (!is_used) {
      bytes += size;
      fits = bytes <= bytes_max;
    }
    const bool stays = is_used || (fits && swept_ms_ < at->used_ms + limits.cache_ms);
    at = stays ? std::next(at) : entries_.erase(at);
  }
}

SharedBytes BodyPool::FindComplete(std::size_t size) const {
  const std::scoped_lock lock(mutex_);
  for (const Entry& entry : entries_) {
    if (entry.buffer->is_full() && entry.buffer->bytes().size() == size)
      return entry.buffer->bytes();
  }
  return {};
}

std::size_t BodyPool::CountBytes() const {
  const std::scoped_lock lock(mutex_);
  std::size_t bytes = 0;
  for (const Entry& entry : entries_) bytes += entry.buffer->bytes().size();
  return bytes;
}

}  // namespace tern::replica
