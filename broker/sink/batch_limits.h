// How many records a sink's next batch may have.

#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace tern::sink {

// What the target can take in time: halves after a failure, and regrows by an eighth.
class BatchLimit {
 public:
  void RecordFailure(std::size_t count) {
    if (count > 1) limit_ = count / 2;
  }
  // `was_fast`: it took less than half of the timeout.
  void RecordSuccess(std::size_t count, bool was_fast) {
    if (count >= limit_ && was_fast) limit_ += limit_ / 8 + 1;
  }
  [[nodiscard]] std::size_t limit() const { return limit_; }

 private:
  std::size_t limit_ = SIZE_MAX;
};

// Finds the record of a partition on which a batch fails, by halving.
class CulpritSearch {
 public:
  void RecordFailure(std::size_t count) { suspects_ = count; }
  void RecordPassed(std::size_t count) {
    suspects_ -= std::min(suspects_, count);
    run_ += count;
  }
  // A batch is then no longer than the runs of good records, or each of many bad ones would cost a
  // whole batch.
  void RecordRejection() { previous_run_ = std::max<std::size_t>(std::exchange(run_, 0), 1); }

  [[nodiscard]] bool is_active() const { return suspects_ != 0; }
  [[nodiscard]] std::size_t limit() const {
    return is_active() ? (suspects_ + 1) / 2 : std::max(run_, previous_run_);
  }

 private:
  std::size_t suspects_ = 0;  // Among so many first records, one probably fails.
  std::size_t run_ = 0;       // since the last rejection
  std::size_t previous_run_ = SIZE_MAX;
};

}  // namespace tern::sink
