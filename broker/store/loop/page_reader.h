// Reads pages of queued messages on the I/O pool for this node's shard leaders.
//
//   Read() -> waits -> reading, a few at once -> PageTaker::TakePage() in a turn of the loop
//
// Pages begin in the order in which they were asked for. What waits is as bounded as those who ask,
// each for one page at a time. Home: the loop.
#pragma once

#include <cstddef>
#include <deque>

#include "broker/net/loop.h"
#include "broker/store/shard_host.h"
#include "storage/disk/io_pool.h"
#include "storage/table/engine.h"

namespace tern::replica {

class PageReader {
 public:
  // So many at once: enough to keep the pool busy, few enough to leave room in its queue.
  static constexpr std::size_t kAtOnce = 16;

  PageReader(net::Loop& loop, const table::Engine& engine, disk::IoPool& io)
      : loop_(loop), engine_(engine), io_(io) {}

  void Read(table::ShardId shard, const PageWanted& wanted, PageTaker& taker);
  // Begins what can be begun. False: the pool takes no more, ask it again.
  bool Begin();

  // Starts no further read, and discards the results of those in progress.
  void Stop();
  [[nodiscard]] bool idle() const { return in_flight_ == 0; }

 private:
  struct Asked {
    table::ShardId shard;
    PageWanted wanted;
    PageTaker* taker;
  };
  struct Came {
    PageTaker* taker;
    Status status;
    MessagePage page;
  };

  void Take(Came came, bool is_large_body);
  void ShareLargeBody(SharedBytes& payload);
  [[nodiscard]] static bool IsLargeBody(const PageWanted& wanted);

  net::Loop& loop_;
  const table::Engine& engine_;
  disk::IoPool& io_;
  std::deque<Asked> waiting_;
  std::size_t in_flight_ = 0;
  bool stopped_ = false;
  // Each shard stores a large payload for itself. Such reads take turns, so that those of one
  // payload share its buffer.
  bool is_reading_large_body_ = false;
  SharedBytes last_large_body_;  // while further ones wait
};

}  // namespace tern::replica
