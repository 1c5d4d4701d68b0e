// Validates JSON with simdjson, and shows its parts to a visitor without building a tree.

#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/sink/value.h"

namespace tern::sink {

// The views are valid only during a call.
class JsonVisitor {
 public:
  virtual ~JsonVisitor() = default;

  // Before each value of an object or array. An array's keys are its indexes.
  virtual void OnKey(std::string_view /*name*/) {}
  // Text is unescaped, and a number has all its digits.
  virtual void OnScalar(Value::Kind /*kind*/, std::string_view /*text*/) {}
  virtual void OnOpen(bool /*is_array*/) {}
  virtual void OnClose(bool /*is_array*/) {}
};

class JsonWalker {
 public:
  static constexpr std::size_t kBytesMax = 1U << 20U;
  static constexpr std::size_t kLevelsMax = 64;

  JsonWalker();
  JsonWalker(const JsonWalker&) = delete;
  JsonWalker& operator=(const JsonWalker&) = delete;
  ~JsonWalker();

  // Text that is not JSON lacks a value, unlike text that exceeds a limit. A byte order mark is
  // skipped, and the words NaN and Infinity count as null.
  std::optional<Refusal> Walk(std::string_view text, JsonVisitor& visitor);
  // The last text was JSON without those two allowances.
  [[nodiscard]] bool was_strict() const;
  // The last text, which Walk() has accepted, rewritten so that it needs neither.
  [[nodiscard]] std::string MakeStrict() const;

 private:
  class Parser;

  std::unique_ptr<Parser> parser_;
};

}  // namespace tern::sink
