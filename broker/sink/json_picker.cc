#include "broker/sink/json_picker.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

namespace tern::sink {

// Has the methods of nlohmann::json_sax.
class JsonPicker::Visitor {
 public:
  explicit Visitor(std::vector<Pick>& picks) : picks_(picks) {}

  bool null() { return Take(Kind::kNull, "null"); }
  bool boolean(bool value) { return Take(Kind::kBool, value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return Take(Kind::kNumber, std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return Take(Kind::kNumber, std::to_string(value)); }
  bool number_float(double /*value*/, const std::string& text) { return Take(Kind::kNumber, text); }
  bool string(const std::string& text) { return Take(Kind::kText, text); }
  static bool binary(const nlohmann::json::binary_t& /*value*/) { return false; }
  bool start_object(std::size_t /*size*/) { return Open(false); }
  bool start_array(std::size_t /*size*/) { return Open(true); }
  bool end_object() { return Close('}'); }
  bool end_array() { return Close(']'); }

  bool key(const std::string& name) {
    Level& level = levels_[depth_];
    for (Pick& pick : picks_) {
      pick.matched = std::min(pick.matched, depth_ - 1);
      if (IsWithin(pick)) {
        if (level.children > 0) pick.text += ',';
        if (level.is_array) continue;
        AppendJsonString(pick.text, name);
        pick.text += ':';
      } else if (pick.matched == depth_ - 1 && pick.steps[pick.matched] == name) {
        pick.Restart(depth_);
      }
    }
    ++level.children;
    return true;
  }

  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) {
    problem_ = "the payload is not JSON: error at byte " + std::to_string(position);
    return false;
  }

  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  using Kind = Value::Kind;
  struct Level {
    std::uint32_t children = 0;
    bool is_array = false;
  };

  [[nodiscard]] bool IsWithin(const Pick& pick) const {
    return pick.matched == pick.steps.size() && pick.matched <= depth_;
  }

  bool Take(Kind kind, std::string_view text) {
    if (levels_[depth_].is_array) key(std::to_string(levels_[depth_].children));
    for (Pick& pick : picks_) {
      if (!IsWithin(pick)) continue;
      if (pick.matched == depth_) {
        pick.kind = kind;
        if (kind != Kind::kNull) pick.text = text;
      } else if (kind == Kind::kText) {
        AppendJsonString(pick.text, text);
      } else {
        pick.text += text;
      }
    }
    return true;
  }

  bool Open(bool is_array) {
    if (depth_ == kLevelsMax) {
      problem_ = "the payload's JSON has more than " + std::to_string(kLevelsMax) + " levels";
      return false;
    }
    Take(Kind::kJson, is_array ? "[" : "{");
    levels_[++depth_] = {.is_array = is_array};
    return true;
  }

  bool Close(char bracket) {
    --depth_;
    for (Pick& pick : picks_) {
      if (IsWithin(pick)) pick.text += bracket;
    }
    return true;
  }

  std::vector<Pick>& picks_;
  std::array<Level, kLevelsMax + 1> levels_;
  std::size_t depth_ = 0;  // how many objects and arrays are open
  std::string problem_;
};

void JsonPicker::Pick::Restart(std::size_t steps_matched) {
  matched = steps_matched;
  kind = Value::Kind::kMissing;
  text.clear();
}

std::optional<std::size_t> JsonPicker::Add(std::string_view pointer) {
  if (!pointer.starts_with('/')) return std::nullopt;
  Pick pick;
  for (std::size_t i = 0; i < pointer.size(); ++i) {
    if (pointer[i] == '/') {
      pick.steps.emplace_back();
    } else if (pointer[i] != '~') {
      pick.steps.back() += pointer[i];
    } else {
      const std::string_view escaped = pointer.substr(++i, 1);
      if (escaped != "0" && escaped != "1") return std::nullopt;
      pick.steps.back() += escaped == "0" ? '~' : '/';
    }
  }
  picks_.push_back(std::move(pick));
  return picks_.size() - 1;
}

std::optional<std::string> JsonPicker::Parse(std::string_view payload) {
  if (payload.size() > kBytesMax) return "the payload is above 1 MiB, the limit for parsing JSON";
  // The parser would take it for the end.
  if (payload.find('\0') != std::string_view::npos)
    return "the payload is not JSON: it has a NUL byte";
  for (Pick& pick : picks_) pick.Restart(0);
  Visitor visitor(picks_);
  if (nlohmann::json::sax_parse(payload, &visitor)) return std::nullopt;
  return visitor.problem();
}

}  // namespace tern::sink
