// Queued messages of one shard on their way between memory and tables, while it is led.
//
//   a feed or the outbox comes to a message that is away --Fetch--> the host reads a page beside
//   the worker --TakePage--> the shard has it --Fetched--> who waited goes on
//
// Whoever waits asks for one page at a time. What is too much is let go at the end of a turn, when
// everything that could be sent was.
// Home: the worker.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "broker/replica/leader/shard_host.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/replica/shard/shard.h"

namespace tern::replica {

class Paging final : private PageTaker {
 public:
  // A page has come; what it covers is in memory. The session may have ended meanwhile.
  using Fetched = std::function<void(const PageWanted&)>;

  Paging(WorkerParts& worker, std::uint32_t shard, Fetched fetched)
      : worker_(worker), number_(shard), fetched_(std::move(fetched)) {}

  // The state that pages are for from now on.
  void Read(Shard& shard) {
    shard_ = &shard;
    Abandon();
  }
  // Pages that are on their way are passed over: nobody waits for them any more, and the tables may
  // become others while they are being read.
  void Abandon() { ++state_; }
  void Fetch(PageWanted wanted) {
    wanted.state = state_;
    worker_.host.ReadPage(number_, wanted, *this);
  }
  // The payload of a body of this shard. Null while it is being read: ask again in the turn in
  // which LeaderBodies::finished_reads has it.
  [[nodiscard]] CachedBody FetchBody(BodyId id);
  // Nothing should be read that is not sent at once.
  [[nodiscard]] bool short_of_memory() const {
    return static_cast<std::uint64_t>(worker_.store_counters.queue_memory.Value()) >=
           worker_.queue_memory_limit();
  }
  void LetGo(std::uint64_t bytes_max) { shard_->LetGo(bytes_max); }

 private:
  void TakePage(const Status& status, const MessagePage& page) override;
  void TakeBody(const BodyRead& read, const Status& status, const SharedBytes& payload);

  WorkerParts& worker_;
  const std::uint32_t number_;
  const Fetched fetched_;
  Shard* shard_ = nullptr;
  std::uint32_t state_ = 0;
};

}  // namespace tern::replica
