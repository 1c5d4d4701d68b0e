// What became of a call: done, or a kind of trouble with a sentence for people.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace tern::admin {

class [[nodiscard]] Outcome {
 public:
  enum class Kind : std::uint8_t {
    kDone,
    kInvalid,          // the request makes no sense
    kUnauthenticated,  // nobody knows who asks
    kForbidden,        // who asks may not do this
    kNotFound,
    kWrongMethod,
    kConflict,     // not in the present state
    kTooLarge,     // the request or its answer
    kUnavailable,  // not now
    kTimeout,      // it may still happen
    kInternal,
  };

  Outcome() = default;  // kDone
  Outcome(Kind kind, std::string sentence) : kind_(kind), sentence_(std::move(sentence)) {}

  [[nodiscard]] bool done() const { return kind_ == Kind::kDone; }
  [[nodiscard]] Kind kind() const { return kind_; }
  // Empty for kDone, unless the response reports a refusal: that is for the audit log.
  [[nodiscard]] const std::string& sentence() const { return sentence_; }

 private:
  Kind kind_ = Kind::kDone;
  std::string sentence_;
};

// The status of the HTTP answer, and Problem::code in its body.
[[nodiscard]] int HttpStatus(Outcome::Kind kind) noexcept;
[[nodiscard]] std::string_view Name(Outcome::Kind kind) noexcept;
// Nothing: no kind has this name.
[[nodiscard]] std::optional<Outcome::Kind> KindNamed(std::string_view name) noexcept;

}  // namespace tern::admin
