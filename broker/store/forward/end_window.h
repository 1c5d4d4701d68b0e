// Keeps a fleet that loses its connections at once from reaching a shard's leader at once. Its ends
// would be one long turn there, and again on each replica that applies them.
//
// Only so many ends are unanswered. The next one waits, and all requests behind it, because their
// order matters. The caller bounds them; bytes() says how much waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <variant>

#include "broker/store/protocol/request.h"
#include "broker/store/protocol/slice.h"

namespace tern::replica {

class EndWindow {
 public:
  explicit EndWindow(std::size_t size) : size_(size) {}

  // True if the request may be sent now. Otherwise a copy waits here.
  [[nodiscard]] bool Pass(const Request& request) {
    if (is_open() && Enter(request)) return true;
    held_.push_back(request);
    bytes_ += CountBytes(request);
    return false;
  }
  // An end is answered. `send` gets the requests that may be sent now.
  template <typename Send>
  void OnEnded(const Send& send) {
    if (unanswered_ > 0) --unanswered_;
    Slice all(SIZE_MAX);
    if (!is_paused_) Release(all, send);
  }
  // Holds every request back, until Release() has sent all that it may.
  void Pause() { is_paused_ = true; }
  template <typename Send>
  void Release(Slice& slice, const Send& send) {
    for (; !held_.empty(); held_.pop_front()) {
      if (slice.spent()) return;
      if (!Enter(held_.front())) break;
      slice.Spend(1);
      bytes_ -= CountBytes(held_.front());
      send(held_.front());
    }
    is_paused_ = false;
  }
  // Nothing that was sent will be answered.
  void Reset() {
    held_.clear();
    is_paused_ = false;
    bytes_ = unanswered_ = 0;
  }

  [[nodiscard]] bool is_paused() const { return is_paused_; }
  [[nodiscard]] bool is_open() const { return !is_paused_ && held_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  static std::size_t CountBytes(const Request& request) {
    const session::MessageRef* const message = FindMessage(request);
    return sizeof(Request) + (message == nullptr ? 0 : (*message)->cost());
  }
  bool Enter(const Request& request) {
    if (!std::holds_alternative<request::End>(request)) return true;
    if (unanswered_ == size_) return false;
    ++unanswered_;
    return true;
  }

  const std::size_t size_;
  std::size_t unanswered_ = 0;
  bool is_paused_ = false;
  std::deque<Request> held_;
  std::size_t bytes_ = 0;
};

}  // namespace tern::replica
