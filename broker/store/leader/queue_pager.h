// Pages the queued messages of one shard in and out of memory, while this node leads it.
//
//   a session or the outbox reaches a message that is paged out --Fetch--> the host reads a page
//   on the I/O pool --TakePage--> the shard has it --OnFetched--> the reader continues
//
// Each reader requests one page at a time. Messages beyond the memory limit are evicted at the end
// of a turn, after all deliveries.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/store/leader/leader_context.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

class QueuePager {
 public:
  explicit QueuePager(LeaderContext& context) : context_(context) {}

  // The state that pages are for from now on.
  void SetShard(Shard& shard) {
    shard_ = &shard;
    Abandon();
  }
  // Ignores the reads in progress: nobody waits for them, and a snapshot may replace the tables
  // meanwhile.
  void Abandon() { ++state_; }
  void Fetch(PageWanted wanted) {
    wanted.state = state_;
    context_.output.page_reads.push_back(std::move(wanted));
  }
  // The payload of a body of this shard. Null while it is being read: ask again in the turn in
  // which LeaderBodies::finished_reads has it.
  [[nodiscard]] CachedBody FetchBody(BodyId id);
  // Nothing should be read that is not sent at once.
  [[nodiscard]] bool short_of_memory() const {
    return static_cast<std::uint64_t>(context_.store_counters.queue_memory.Value()) >=
           context_.queue_memory_limit();
  }
  // True if queued messages have been paged in. Their session may have ended meanwhile.
  [[nodiscard]] bool TakePage(const Status& status, const MessagePage& page);
  void EvictMessages(std::uint64_t bytes_max) { shard_->LetGo(bytes_max); }

 private:
  void TakeBody(const BodyRead& read, const Status& status, const SharedBytes& payload);

  LeaderContext& context_;
  Shard* shard_ = nullptr;
  std::uint32_t state_ = 0;
};

}  // namespace tern::replica
