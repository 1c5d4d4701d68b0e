// Fields of stored records to bytes and back; the records are laid down in the FORMAT.md of their
// folder. Numbers are little endian; a text has 2 bytes of length, bytes have 4.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/base/check.h"
#include "storage/base/little_endian.h"

namespace tern {

[[nodiscard]] inline std::span<const std::uint8_t> AsBytes(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}
[[nodiscard]] inline std::string_view AsText(std::span<const std::uint8_t> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// A message is a dozen fields: each is a comparison and a move, whatever a vector would do to grow.
class FieldWriter {
 public:
  template <std::unsigned_integral... Numbers>
  void Put(Numbers... values) {
    std::uint8_t* to = Next((sizeof(Numbers) + ...));
    ((to = PutLittle(to, values)), ...);
  }
  void PutText(std::string_view text) {
    TERN_CHECK(text.size() <= UINT16_MAX, "a text of an entry has at most 65,535 bytes");
    PutCounted<std::uint16_t>(AsBytes(text));
  }
  void PutBytes(std::span<const std::uint8_t> bytes) { PutCounted<std::uint32_t>(bytes); }
  // As they are, without a length.
  void Append(std::span<const std::uint8_t> bytes) {
    std::uint8_t* const to = Next(bytes.size());
    // g++ 12 makes a loop over single bytes of std::ranges::copy.
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
  }
  // Leaves nothing here.
  [[nodiscard]] std::vector<std::uint8_t> Take() {
    room_.resize(std::exchange(size_, 0));
    return std::exchange(room_, {});
  }
  // As a row's value; good until the next change.
  [[nodiscard]] std::string_view text() const { return AsText({room_.data(), size_}); }
  // Keeps its memory.
  void Clear() { size_ = 0; }

 private:
  template <std::unsigned_integral Length>
  void PutCounted(std::span<const std::uint8_t> bytes) {
    std::uint8_t* const to =
        PutLittle(Next(sizeof(Length) + bytes.size()), static_cast<Length>(bytes.size()));
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
  }
  [[gnu::noinline]] void Grow(std::size_t bytes) {
    room_.resize(std::max(size_ + bytes, 2 * room_.size() + 64));
  }
  [[gnu::always_inline]] std::uint8_t* Next(std::size_t bytes) {
    if (room_.size() - size_ < bytes) [[unlikely]]
      Grow(bytes);
    return room_.data() + std::exchange(size_, size_ + bytes);
  }

  std::vector<std::uint8_t> room_;
  std::size_t size_ = 0;  // of it that is written
};

// Reads views into `bytes`. After the first field that is not there everything is 0 or empty, and
// ok() is false: ask once, at the end.
class FieldReader {
 public:
  explicit FieldReader(std::span<const std::uint8_t> bytes) : rest_(bytes) {}

  template <std::unsigned_integral Number>
  [[nodiscard]] Number Get() {
    if (rest_.size() < sizeof(Number)) {
      Fail();
      return 0;
    }
    const Number value = GetLittle<Number>(rest_.data());
    rest_ = rest_.subspan(sizeof(Number));
    return value;
  }
  [[nodiscard]] std::string_view GetText() { return AsText(GetSpan(Get<std::uint16_t>())); }
  [[nodiscard]] std::span<const std::uint8_t> GetBytes() { return GetSpan(Get<std::uint32_t>()); }
  // What Append() wrote: as many bytes as `bytes` has.
  void Fill(std::span<std::uint8_t> bytes) {
    for (std::uint8_t& byte : bytes) byte = Get<std::uint8_t>();
  }
  // The count of a list whose items take at least `item_bytes` each: what cannot be there fails
  // before anybody makes room for it.
  [[nodiscard]] std::uint32_t GetCount(std::size_t item_bytes) {
    const auto count = Get<std::uint32_t>();
    if (count <= rest_.size() / item_bytes) return count;
    Fail();
    return 0;
  }
  void Demand(bool condition) {
    if (!condition) Fail();
  }
  [[nodiscard]] std::size_t left() const { return rest_.size(); }
  // Nothing failed and nothing is left.
  [[nodiscard]] bool Complete() const { return ok_ && rest_.empty(); }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  [[nodiscard]] std::span<const std::uint8_t> GetSpan(std::size_t size) {
    if (rest_.size() < size) {
      Fail();
      return {};
    }
    const auto bytes = rest_.first(size);
    rest_ = rest_.subspan(size);
    return bytes;
  }
  void Fail() {
    ok_ = false;
    rest_ = {};
  }

  std::span<const std::uint8_t> rest_;
  bool ok_ = true;
};

}  // namespace tern
