// Reads that wait until a Raft read index shows that this node still leads their shard (rule 8).
//
// Nothing has to be applied first, because a leader has applied all that was acknowledged. All
// reads of a turn share one read index. Bounded by the readers, each of which waits for its
// response before it asks again.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include "cluster/raft/ready.h"

namespace tern::replica {

class ReadIndexQueue {
 public:
  void Add(std::function<void()> read) { waiting_.push_back(std::move(read)); }

  // Sets `read_index` if reads were added since the last call.
  void RequestReadIndex(std::uint64_t& read_index) {
    const std::uint64_t last = removed_ + waiting_.size();
    if (!waiting_.empty() && last != requested_) read_index = requested_ = last;
  }
  // Covers all earlier reads too.
  void Confirm(raft::ReadId read) { confirmed_ = read.raw(); }

  void RunConfirmed() {
    while (removed_ < confirmed_) {
      const std::function<void()> read = std::move(waiting_.front());
      waiting_.pop_front();
      ++removed_;
      read();
    }
  }

  // Leadership is lost: the readers ask the next leader.
  void Clear() {
    removed_ += waiting_.size();
    waiting_.clear();
  }

 private:
  // Reads are numbered from 1; the first one that waits has the number `removed_` + 1.
  std::deque<std::function<void()>> waiting_;
  std::uint64_t removed_ = 0;
  std::uint64_t requested_ = 0;
  std::uint64_t confirmed_ = 0;
};

}  // namespace tern::replica
