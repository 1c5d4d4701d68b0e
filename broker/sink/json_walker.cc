#include "broker/sink/json_walker.h"

#include <simdjson.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/sink/conversion.h"

namespace tern::sink {
namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// simdjson would refuse a number that does not fit into 64 bits.
bool IsJsonNumber(std::string_view text) {
  const auto take = [&text](std::string_view one_of) {
    const bool is_there = !text.empty() && one_of.find(text.front()) != std::string_view::npos;
    if (is_there) text.remove_prefix(1);
    return is_there;
  };
  const auto take_digits = [&text] {
    const std::size_t size = text.size();
    while (!text.empty() && text.front() >= '0' && text.front() <= '9') text.remove_prefix(1);
    return text.size() != size;
  };
  take("-");
  if (!take("0") && !take_digits()) return false;
  if (take(".") && !take_digits()) return false;
  if (take("eE")) {
    take("+-");
    if (!take_digits()) return false;
  }
  return text.empty();
}

}  // namespace

class JsonWalker::Parser {
 public:
  // The text is put into an array, because simdjson gives a lone scalar no value to visit.
  bool Walk(std::string_view text, JsonVisitor& visitor) {
    visitor_ = &visitor;
    is_too_deep = false;
    lax_words_.clear();
    is_strict = !text.starts_with(kByteOrderMark);
    text_.assign(1, '[').append(text.substr(is_strict ? 0 : kByteOrderMark.size())) += ']';
    const std::size_t size = text_.size();
    text_.append(simdjson::SIMDJSON_PADDING, '\0');
    simdjson::ondemand::document document;
    simdjson::ondemand::array outer;
    if (parser_.iterate(text_.data(), size, text_.size()).get(document) != simdjson::SUCCESS ||
        document.get_array().get(outer) != simdjson::SUCCESS) {
      return false;
    }
    std::size_t count = 0;
    for (auto element : outer) {
      if (++count > 1 || !Visit(element, 0)) return false;
    }
    return count == 1 && document.current_location().error() == simdjson::OUT_OF_BOUNDS;
  }

  [[nodiscard]] std::string MakeStrict() const {
    std::string strict;
    const char* from = text_.data() + 1;
    for (const std::string_view word : lax_words_) {
      strict.append(from, word.data()) += "null";
      from = word.data() + word.size();
    }
    return strict.append(from, text_.data() + text_.size() - simdjson::SIMDJSON_PADDING - 1);
  }

  bool is_strict = false;
  bool is_too_deep = false;

 private:
  using Element = simdjson::simdjson_result<simdjson::ondemand::value>;

  // NOLINTBEGIN(misc-no-recursion): at most kLevelsMax deep
  bool Visit(Element element, std::size_t depth) {
    simdjson::ondemand::value value;
    if (element.get(value) != simdjson::SUCCESS) return false;
    std::string_view token = value.raw_json_token();
    if (token.starts_with('"')) {
      if (value.get_string().get(token) != simdjson::SUCCESS) return false;
      visitor_->OnScalar(Value::Kind::kText, token);
      return true;
    }
    const bool is_array = token.starts_with('[');
    if (!is_array && !token.starts_with('{')) return VisitWord(token);
    is_too_deep = depth == kLevelsMax;
    if (is_too_deep) return false;
    visitor_->OnOpen(is_array);
    if (!(is_array ? VisitArray(value, depth + 1) : VisitObject(value, depth + 1))) return false;
    visitor_->OnClose(is_array);
    return true;
  }

  bool VisitArray(simdjson::ondemand::value& value, std::size_t depth) {
    simdjson::ondemand::array array;
    if (value.get_array().get(array) != simdjson::SUCCESS) return false;
    std::size_t index = 0;
    for (auto element : array) {
      visitor_->OnKey(std::to_string(index++));
      if (!Visit(element, depth)) return false;
    }
    return true;
  }

  bool VisitObject(simdjson::ondemand::value& value, std::size_t depth) {
    simdjson::ondemand::object object;
    if (value.get_object().get(object) != simdjson::SUCCESS) return false;
    for (auto field : object) {
      std::string_view name;
      if (field.unescaped_key().get(name) != simdjson::SUCCESS) return false;
      visitor_->OnKey(name);
      if (!Visit(field.value(), depth)) return false;
    }
    return true;
  }
  // NOLINTEND(misc-no-recursion)

  bool VisitWord(std::string_view word) {
    word = word.substr(0, word.find_last_not_of(" \t\r\n") + 1);
    if (IsJsonNumber(word)) {
      visitor_->OnScalar(Value::Kind::kNumber, word);
    } else if (word == "true" || word == "false") {
      visitor_->OnScalar(Value::Kind::kBool, word);
    } else if (!word.empty() && IsNoReading(word)) {
      if (word != "null") {
        is_strict = false;
        lax_words_.push_back(word);
      }
      visitor_->OnScalar(Value::Kind::kNull, "null");
    } else {
      return false;
    }
    return true;
  }

  simdjson::ondemand::parser parser_;
  std::string text_;
  std::vector<std::string_view> lax_words_;  // in `text_`
  JsonVisitor* visitor_ = nullptr;
};

JsonWalker::JsonWalker() : parser_(std::make_unique<Parser>()) {}

JsonWalker::~JsonWalker() = default;

std::optional<Refusal> JsonWalker::Walk(std::string_view text, JsonVisitor& visitor) {
  parser_->is_strict = false;
  if (text.size() > kBytesMax)
    return Refusal{"the payload is above 1 MiB, the limit for parsing JSON"};
  if (parser_->Walk(text, visitor)) return std::nullopt;
  parser_->is_strict = false;
  if (!parser_->is_too_deep) return Refusal{"the payload is not JSON", /*lacks_value=*/true};
  return Refusal{"the payload's JSON has more than " + std::to_string(kLevelsMax) + " levels"};
}

std::string JsonWalker::MakeStrict() const {
  return parser_->MakeStrict();
}

bool JsonWalker::was_strict() const {
  return parser_->is_strict;
}

}  // namespace tern::sink
