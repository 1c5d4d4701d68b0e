// Detects the lasting states in which a running node accepts no client: a hung thread, journal or
// store, and listeners that refuse everybody. It reads counters, and waits for no other thread.
//
// Each Check() is a sample. The main thread calls it about once a second, and so does every probe.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "broker/net/acceptor.h"
#include "broker/node/file_budget.h"
#include "broker/node/listeners.h"
#include "broker/node/stall_timer.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/shard_loops.h"
#include "storage/journal/journal.h"

namespace tern::node {

class ReadinessCheck {
 public:
  struct Sources {
    net::Acceptor& acceptor;
    std::span<const std::unique_ptr<net::Handshaker>> handshakers;
    std::span<const std::unique_ptr<session::Sessions>> sessions;
    replica::ShardLoops& store;
    const Listeners& listeners;
    const FileBudget& files;
    // Null in a cluster, where entries also wait for other nodes, and the lease covers the disk.
    const journal::Journal* journal;
  };

  explicit ReadinessCheck(const Sources& sources);

  // Returns why no client can connect, or nothing, and logs each change. Any thread.
  [[nodiscard]] std::string Check();

 private:
  using Time = StallTimer::Clock::time_point;

  struct Thread {
    net::Loop* loop;
    StallTimer timer = {};
    bool is_woken = false;
  };

  [[nodiscard]] std::string CheckThreads(Time now);
  [[nodiscard]] std::string CheckJournal(Time now);
  [[nodiscard]] std::string CheckStore(Time now);
  [[nodiscard]] std::string CheckListeners(Time now);
  [[nodiscard]] std::string ExplainClosedListener(std::size_t listener) const;

  const Sources sources_;
  std::mutex mutex_;  // of the rest
  std::vector<Thread> threads_;
  StallTimer journal_timer_;
  StallTimer store_timer_;
  StallTimer listener_timer_;
  std::int64_t unanswered_ = 0;
  std::string reason_;
};

}  // namespace tern::node
