// Immutable bytes with many holders, for payloads too large to copy to each of them.
//
// The count is atomic because holders live on several threads; below the inline limit (2 KiB) the
// message path copies instead and touches no count.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <span>
#include <utility>

namespace tern {

class SharedBytes {
 public:
  SharedBytes() noexcept = default;

  // A new buffer that holds a copy of `bytes`.
  static SharedBytes Copy(std::span<const std::uint8_t> bytes) {
    if (bytes.size() > kEmbeddedBytesMax) {
      auto owned = std::make_unique_for_overwrite<std::uint8_t[]>(bytes.size());
      std::memcpy(owned.get(), bytes.data(), bytes.size());
      return Adopt(std::move(owned), bytes.size());
    }
    auto* const memory = static_cast<std::uint8_t*>(::operator new(sizeof(Block) + bytes.size()));
    if (!bytes.empty()) std::memcpy(memory + sizeof(Block), bytes.data(), bytes.size());
    SharedBytes shared;
    shared.block_ = new (memory) Block(nullptr);
    shared.view_ = {memory + sizeof(Block), bytes.size()};
    return shared;
  }

  // Takes `buffer` over without a copy; `size` is the number of bytes in it.
  static SharedBytes Adopt(std::unique_ptr<std::uint8_t[]> buffer, std::size_t size) {
    SharedBytes shared;
    shared.block_ = new (::operator new(sizeof(Block))) Block(std::move(buffer));
    shared.view_ = {shared.block_->buffer.get(), size};
    return shared;
  }

  SharedBytes(const SharedBytes& other) noexcept : block_(other.block_), view_(other.view_) {
    if (block_ != nullptr) block_->holders.fetch_add(1, std::memory_order_relaxed);
  }
  SharedBytes(SharedBytes&& other) noexcept
      : block_(std::exchange(other.block_, nullptr)), view_(std::exchange(other.view_, {})) {}
  SharedBytes& operator=(SharedBytes other) noexcept {
    std::swap(block_, other.block_);
    std::swap(view_, other.view_);
    return *this;
  }
  ~SharedBytes() {
    if (block_ != nullptr && block_->holders.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      Free(block_);
    }
  }

  // A part of the same buffer: [offset, offset + size), which must lie inside. Shares the count.
  [[nodiscard]] SharedBytes Slice(std::size_t offset, std::size_t size) const {
    SharedBytes slice(*this);
    slice.view_ = view_.subspan(offset, size);
    return slice;
  }

  // Valid as long as any holder of the buffer lives.
  [[nodiscard]] std::span<const std::uint8_t> bytes() const noexcept { return view_; }
  [[nodiscard]] std::size_t size() const noexcept { return view_.size(); }
  // This holder's part of size().
  [[nodiscard]] std::size_t EstimateMemory() const noexcept {
    return block_ == nullptr ? 0 : size() / block_->holders.load(std::memory_order_relaxed);
  }
  [[nodiscard]] explicit operator bool() const noexcept { return block_ != nullptr; }

 private:
  struct Block {
    explicit Block(std::unique_ptr<std::uint8_t[]> bytes) : buffer(std::move(bytes)) {}
    std::unique_ptr<std::uint8_t[]> buffer;
    std::atomic<std::uint32_t> holders{1};
  };

  // Smaller copies share the allocation of their Block. Larger ones are often a power of two, and
  // would fall into the allocator's next size class.
  static constexpr std::size_t kEmbeddedBytesMax = 2048;

  [[gnu::noinline]] static void Free(Block* block) noexcept {
    block->~Block();
    ::operator delete(block);
  }

  Block* block_ = nullptr;
  std::span<const std::uint8_t> view_;
};

}  // namespace tern
