// What a decoder hands back: a packet, or the rule that the bytes break.
#pragma once

#include "broker/mqtt/protocol.h"

namespace tern::mqtt {

// Why bytes were refused. `rule` is a static sentence that names the rule and, where the standard
// has one, its normative id; it never contains bytes of the peer, so it may be logged and sent as
// a Reason String. `reason` is what a version 5.0 peer is told.
struct Malformed {
  Reason reason = Reason::kSuccess;
  const char* rule = nullptr;
};

// A value or Malformed. Values are views into the bytes that were decoded: they live as long as
// those. The value of a failed result is whatever was decoded so far and must not be used.
template <typename T>
class [[nodiscard]] Result {
 public:
  Result() = default;
  explicit Result(Malformed error) : error_(error) {}

  [[nodiscard]] bool ok() const noexcept { return error_.rule == nullptr; }
  [[nodiscard]] explicit operator bool() const noexcept { return ok(); }

  // Only when ok().
  [[nodiscard]] const T& operator*() const noexcept { return value_; }
  [[nodiscard]] T& operator*() noexcept { return value_; }
  [[nodiscard]] const T* operator->() const noexcept { return &value_; }
  // Filled by the decoders in place.
  [[nodiscard]] T& value() noexcept { return value_; }

  // Only when not ok().
  [[nodiscard]] const Malformed& error() const noexcept { return error_; }
  void Fail(Malformed error) noexcept { error_ = error; }

 private:
  T value_{};
  Malformed error_;
};

}  // namespace tern::mqtt
