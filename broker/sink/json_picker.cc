#include "broker/sink/json_picker.h"

#include <algorithm>
#include <utility>

namespace tern::sink {

void JsonPicker::OnKey(std::string_view name) {
  Level& level = levels_[depth_];
  for (Pick& pick : picks_) {
    pick.matched = std::min(pick.matched, depth_ - 1);
    if (IsWithin(pick)) {
      if (level.has_children) pick.text += ',';
      if (level.is_array) continue;
      AppendJsonString(pick.text, name);
      pick.text += ':';
    } else if (pick.matched == depth_ - 1 && pick.steps[pick.matched] == name) {
      pick.Restart(depth_);
    }
  }
  level.has_children = true;
}

void JsonPicker::OnScalar(Value::Kind kind, std::string_view text) {
  for (Pick& pick : picks_) {
    if (!IsWithin(pick)) continue;
    if (pick.matched == depth_) {
      pick.kind = kind;
      if (kind != Value::Kind::kNull) pick.text = text;
    } else if (kind == Value::Kind::kText) {
      AppendJsonString(pick.text, text);
    } else {
      pick.text += text;
    }
  }
}

void JsonPicker::OnOpen(bool is_array) {
  OnScalar(Value::Kind::kJson, is_array ? "[" : "{");
  levels_[++depth_] = {.is_array = is_array};
}

void JsonPicker::OnClose(bool is_array) {
  --depth_;
  for (Pick& pick : picks_) {
    if (IsWithin(pick)) pick.text += is_array ? ']' : '}';
  }
}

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

std::optional<Refusal> JsonPicker::Parse(std::string_view payload) {
  for (Pick& pick : picks_) pick.Restart(0);
  depth_ = 0;
  return walker_.Walk(payload, *this);
}

}  // namespace tern::sink
