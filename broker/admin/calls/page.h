// What the lists have in common: how long a page may be, how long it may take, and cursors.
//
// A list is read in slices, each a small part of one turn of one loop, so that no list holds up
// what the loops are there for. When a page has taken long it ends as it is, and its cursor goes
// on.
#pragma once

#include <charconv>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/api/outcome.h"
#include "storage/base/fields.h"

namespace tern::admin {

class Page {
 public:
  static constexpr std::uint32_t kRowsMax = 1000;
  static constexpr std::uint32_t kRowsUsual = 100;
  static constexpr auto kTimeMax = std::chrono::milliseconds(500);

  // `limit`: as asked for; 0: the usual.
  [[nodiscard]] static std::uint32_t ClampLimit(std::uint32_t limit) {
    return limit == 0 ? kRowsUsual : std::min(limit, kRowsMax);
  }
  explicit Page(std::uint32_t limit)
      : rows_(ClampLimit(limit)), until_(std::chrono::steady_clock::now() + kTimeMax) {}

  // Rows that still have room; 0: the page is full, or its time is up.
  [[nodiscard]] std::uint32_t wanted() const {
    return std::chrono::steady_clock::now() < until_ ? rows_ : 0;
  }
  void Took(std::size_t rows) { rows_ -= static_cast<std::uint32_t>(rows); }

 private:
  std::uint32_t rows_;
  const std::chrono::steady_clock::time_point until_;
};

// A place in a list as text that goes through a query as it is.
[[nodiscard]] std::string CursorText(std::span<const std::uint8_t> place);
// Nothing: this is no cursor.
[[nodiscard]] std::optional<std::vector<std::uint8_t>> ParseCursor(std::string_view text);
[[nodiscard]] Outcome RejectCursor();

// Nothing unless all of `text` is a decimal number that fits.
template <std::unsigned_integral Number>
[[nodiscard]] std::optional<Number> ParseDecimal(std::string_view text) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

// A cursor of unsigned numbers, strings and bytes.
[[nodiscard]] std::string EncodeCursor(const auto&... fields) {
  FieldWriter writer;
  const auto put = [&writer]<typename Field>(const Field& field) {
    if constexpr (std::unsigned_integral<Field>) {
      writer.Put(field);
    } else if constexpr (std::same_as<Field, std::string>) {
      writer.PutText(field);
    } else {
      writer.PutBytes(field);
    }
  };
  (put(fields), ...);
  return CursorText(writer.Take());
}

// False if the cursor is invalid. An empty one leaves the fields unchanged.
[[nodiscard]] bool DecodeCursor(std::string_view text, auto&... fields) {
  if (text.empty()) return true;
  const auto bytes = ParseCursor(text);
  if (!bytes) return false;
  FieldReader reader(*bytes);
  const auto get = [&reader]<typename Field>(Field& field) {
    if constexpr (std::unsigned_integral<Field>) {
      field = reader.Get<Field>();
    } else if constexpr (std::same_as<Field, std::string>) {
      field = reader.GetText();
    } else {
      const std::span<const std::uint8_t> read = reader.GetBytes();
      field.assign(read.begin(), read.end());
    }
  };
  (get(fields), ...);
  return reader.Complete();
}

}  // namespace tern::admin
