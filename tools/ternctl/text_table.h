// Rows under titles, for people. Columns are as wide as their widest cell so far, but an unusually
// long cell only shifts the rest of its own row. No cell is truncated.
//
// Cells hold text that clients chose, so control characters are written as \xNN, and invisible
// format characters as \uNNNN.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace tern::ctl {

class TextTable {
 public:
  explicit TextTable(std::vector<std::string> titles);

  // One width for each title, for rows that are written as they arrive.
  void FixWidths(std::vector<std::size_t> widths);
  void Add(std::vector<std::string> cells);
  // The rows since the last call; with the first ones, and where there are none at all, the titles.
  // What comes later is lined up with what was written, as far as it fits.
  [[nodiscard]] std::string Take();

 private:
  void WidenColumn(std::size_t column);
  [[nodiscard]] std::string Line(const std::vector<std::string>& cells) const;

  std::vector<std::size_t> widths_;  // terminal columns
  bool fixed_ = false;
  std::vector<std::vector<std::string>> rows_;
};

// Fit to be shown: one line, and nothing that a terminal obeys.
[[nodiscard]] std::string Printable(std::string_view text);

}  // namespace tern::ctl
