// Keeps a fleet that loses its connections at once from reaching the store's leader at once, where
// its ends would be one long turn (leader/slice.h), and again on each replica that applies them.
//
// Only so many ends are unanswered. The next one waits, and all requests behind it, because their
// order matters. The caller bounds them; bytes() says how much waits. Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "broker/replica/leader/slice.h"
#include "broker/replica/office/bodies.h"

namespace tern::replica {

class EndWindow {
 public:
  explicit EndWindow(std::size_t size) : size_(size) {}

  // True: it goes now. False: a copy waits here.
  [[nodiscard]] bool Pass(const Operation& request, bool is_end) {
    if (!paused_ && held_.empty() && Enter(is_end)) return true;
    held_.push_back({request, is_end});
    bytes_ += request.size();
    return false;
  }
  // An end is answered: `send` gets the requests that go now.
  template <typename Send>
  void Answered(const Send& send) {
    if (unanswered_ > 0) --unanswered_;
    Slice all(SIZE_MAX);
    if (!paused_) Release(all, send);
  }
  // Holds every request back, until Release() has sent all that may go.
  void Pause() { paused_ = true; }
  [[nodiscard]] bool paused() const { return paused_; }
  template <typename Send>
  void Release(Slice& slice, const Send& send) {
    for (; !held_.empty(); held_.pop_front()) {
      if (slice.spent()) return;
      if (!Enter(held_.front().is_end)) break;
      slice.Spend(1);
      bytes_ -= held_.front().request.size();
      send(held_.front().request);
    }
    paused_ = false;
  }
  // Nothing that was sent will be answered.
  void Reset() {
    held_.clear();
    paused_ = false;
    bytes_ = unanswered_ = 0;
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Held {
    Operation request;
    bool is_end;
  };

  bool Enter(bool is_end) {
    if (!is_end) return true;
    if (unanswered_ == size_) return false;
    ++unanswered_;
    return true;
  }

  const std::size_t size_;
  std::size_t unanswered_ = 0;
  bool paused_ = false;
  std::deque<Held> held_;
  std::size_t bytes_ = 0;  // of them
};

}  // namespace tern::replica
