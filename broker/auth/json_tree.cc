#include "broker/auth/json_tree.h"

#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

namespace tern::auth {
namespace {

class JsonTreeBuilder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  explicit JsonTreeBuilder(std::string_view json) : input_(std::string(json)) {}

  bool Run(JsonNode& root) {
    if (!nlohmann::json::sax_parse(input_, this)) {
      root.offset = GetOffset();
      return false;
    }
    root = std::move(open_.front().children.front());
    return true;
  }

  bool null() override { return Add(Type::kNull); }
  bool boolean(bool value) override { return Add(Type::kBoolean, value ? 1 : 0); }
  bool number_integer(number_integer_t value) override {
    return Add(Type::kNumber, static_cast<double>(value));
  }
  bool number_unsigned(number_unsigned_t value) override {
    return Add(Type::kNumber, static_cast<double>(value));
  }
  bool number_float(number_float_t value, const string_t&) override {
    return Add(Type::kNumber, value);
  }
  bool string(string_t& value) override {
    next_.text = value;
    return Add(Type::kString);
  }
  bool binary(binary_t&) override { return false; }
  bool key(string_t& value) override {
    next_.key = value;
    next_.offset = GetOffset();
    return true;
  }
  bool start_object(std::size_t) override { return Open(Type::kObject); }
  bool end_object() override { return Close(); }
  bool start_array(std::size_t) override { return Open(Type::kArray); }
  bool end_array() override { return Close(); }
  bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) override {
    return false;
  }

 private:
  using Type = JsonNode::Type;
  static constexpr std::size_t kDepthMax = 16;  // destroying a tree recurses

  // Of the last byte that the parser has read.
  std::size_t GetOffset() {
    const std::streamoff read = input_.rdbuf()->pubseekoff(0, std::ios::cur, std::ios::in);
    return read > 0 ? static_cast<std::size_t>(read - 1) : 0;
  }

  JsonNode TakeNext(Type type) {
    next_.type = type;
    if (next_.offset == 0) next_.offset = GetOffset();
    return std::exchange(next_, {});
  }

  bool Add(Type type, double number = 0) {
    next_.number = number;
    open_.back().children.push_back(TakeNext(type));
    return true;
  }

  bool Open(Type type) {
    open_.push_back(TakeNext(type));
    return open_.size() <= kDepthMax;
  }

  bool Close() {
    JsonNode node = std::move(open_.back());
    open_.pop_back();
    open_.back().children.push_back(std::move(node));
    return true;
  }

  std::istringstream input_;
  JsonNode next_;
  std::vector<JsonNode> open_ = std::vector<JsonNode>(1);  // the first one receives the root
};

}  // namespace

bool ParseJsonTree(std::string_view json, JsonNode& root) {
  return JsonTreeBuilder(json).Run(root);
}

}  // namespace tern::auth
