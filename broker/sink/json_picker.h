// Finds the values of several JSON Pointers (RFC 6901) in one pass, without building a tree.

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/sink/value.h"

namespace tern::sink {

class JsonPicker {
 public:
  static constexpr std::size_t kBytesMax = 1U << 20U;
  static constexpr std::size_t kLevelsMax = 64;

  // Returns the index for Get(), unless the pointer is malformed or empty.
  std::optional<std::size_t> Add(std::string_view pointer);
  [[nodiscard]] bool empty() const { return picks_.empty(); }

  // Returns what is wrong with the payload. Of equal keys, the last counts.
  std::optional<std::string> Parse(std::string_view payload);
  // Valid until the next change.
  [[nodiscard]] Value Get(std::size_t index) const {
    return {picks_[index].kind, picks_[index].text};
  }

 private:
  class Visitor;
  struct Pick {
    std::vector<std::string> steps;
    std::size_t matched = 0;  // how many of them lead to where the parser is
    Value::Kind kind = Value::Kind::kMissing;
    std::string text;

    void Restart(std::size_t steps_matched);
  };

  std::vector<Pick> picks_;
};

}  // namespace tern::sink
