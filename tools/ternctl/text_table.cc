#include "tools/ternctl/text_table.h"

#include <unictype.h>
#include <unistr.h>
#include <uniwidth.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <utility>

#include "broker/admin/api/escape.h"

namespace tern::ctl {
namespace {

constexpr std::size_t kGap = 2;
// A cell widens its column up to twice the column's median width, within these bounds.
constexpr std::size_t kWidthLimitMin = 48;
constexpr std::size_t kWidthLimitMax = 200;

// In terminal columns. `text` is valid UTF-8.
std::size_t GetDisplayWidth(std::string_view text) {
  return static_cast<std::size_t>(
      u8_width(reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), "UTF-8"));
}

// Invisible characters, such as the bidirectional overrides, and Unicode's line breaks.
bool IsFormatCharacter(ucs4_t character) {
  return character >= 0x80 &&
         uc_is_general_category_withtable(
             character, UC_CATEGORY_MASK_Cf | UC_CATEGORY_MASK_Zl | UC_CATEGORY_MASK_Zp);
}

}  // namespace

std::string Printable(std::string_view text) {
  const std::string valid = admin::EscapeControlCharacters(text);
  std::string shown;
  for (std::size_t at = 0; at < valid.size();) {
    ucs4_t character = 0;
    const auto size = static_cast<std::size_t>(u8_mbtouc(
        &character, reinterpret_cast<const std::uint8_t*>(valid.data()) + at, valid.size() - at));
    if (IsFormatCharacter(character)) {
      std::array<char, 16> escape{};
      std::snprintf(escape.data(), escape.size(), character > 0xFFFF ? "\\U%08x" : "\\u%04x",
                    character);
      shown += escape.data();
    } else {
      shown.append(valid, at, size);
    }
    at += size;
  }
  return shown;
}

TextTable::TextTable(std::vector<std::string> titles) : widths_(titles.size()) {
  Add(std::move(titles));
}

void TextTable::FixWidths(std::vector<std::size_t> widths) {
  widths_ = std::move(widths);
  fixed_ = true;
}

void TextTable::Add(std::vector<std::string> cells) {
  for (std::string& cell : cells) cell = Printable(cell);
  rows_.push_back(std::move(cells));
}

std::string TextTable::Take() {
  for (std::size_t column = 0; column < widths_.size() && !fixed_; ++column) WidenColumn(column);
  std::string text;
  for (const auto& row : std::exchange(rows_, {})) text += Line(row);
  return text;
}

void TextTable::WidenColumn(std::size_t column) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows_) {
    if (column < row.size()) widths.push_back(GetDisplayWidth(row[column]));
  }
  if (widths.empty()) return;
  std::ranges::sort(widths);
  const std::size_t limit =
      std::clamp(2 * widths[widths.size() / 2], kWidthLimitMin, kWidthLimitMax);
  for (const std::size_t width : widths) {
    if (width <= limit) widths_[column] = std::max(widths_[column], width);
  }
}

std::string TextTable::Line(const std::vector<std::string>& cells) const {
  std::string line;
  std::size_t used = 0;   // terminal columns of `line`
  std::size_t start = 0;  // of the current table column
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (!cells[i].empty()) {
      const std::size_t position = line.empty() ? start : std::max(start, used + kGap);
      line.append(position - used, ' ').append(cells[i]);
      used = position + GetDisplayWidth(cells[i]);
    }
    start += widths_[i] + kGap;
  }
  return line + "\n";
}

}  // namespace tern::ctl
