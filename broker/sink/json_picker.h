// Finds the values of several JSON Pointers (RFC 6901) in one pass.

#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/sink/json_walker.h"

namespace tern::sink {

class JsonPicker final : private JsonVisitor {
 public:
  // Returns the index for Get(), unless the pointer is malformed or empty.
  std::optional<std::size_t> Add(std::string_view pointer);
  [[nodiscard]] bool empty() const { return picks_.empty(); }

  // Of equal keys, the last counts.
  std::optional<Refusal> Parse(std::string_view payload);
  // Valid until the next change.
  [[nodiscard]] Value Get(std::size_t index) const {
    return {picks_[index].kind, picks_[index].text};
  }
  [[nodiscard]] bool was_strict() const { return walker_.was_strict(); }

 private:
  struct Pick {
    std::vector<std::string> steps;
    std::size_t matched = 0;  // how many of them lead to where the parser is
    Value::Kind kind = Value::Kind::kMissing;
    std::string text;

    void Restart(std::size_t steps_matched);
  };
  struct Level {
    bool has_children = false;
    bool is_array = false;
  };

  void OnKey(std::string_view name) override;
  void OnScalar(Value::Kind kind, std::string_view text) override;
  void OnOpen(bool is_array) override;
  void OnClose(bool is_array) override;
  [[nodiscard]] bool IsWithin(const Pick& pick) const {
    return pick.matched == pick.steps.size() && pick.matched <= depth_;
  }

  JsonWalker walker_;
  std::vector<Pick> picks_;
  std::array<Level, JsonWalker::kLevelsMax + 1> levels_;
  std::size_t depth_ = 0;  // how many objects and arrays are open
};

}  // namespace tern::sink
