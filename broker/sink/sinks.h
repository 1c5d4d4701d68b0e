// The sinks of a node's configuration. Tells their threads which shards the node leads, and carries
// their calls to the store.
//
// Made before the store's loops run, and destroyed after their last turn.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "broker/net/loop.h"
#include "broker/sink/sink_thread.h"

namespace tern::replica {
class ShardLoops;
}

namespace tern::sink {

class Sinks final : private net::TurnHook {
 public:
  // The sinks divide `buffer_bytes` among them.
  Sinks(replica::ShardLoops& store, std::uint64_t buffer_bytes);

  // Restarts the sinks that have changed, and waits for their old threads. Called with none before
  // the store stops. One thread at a time, and no loop.
  void Configure(std::span<const config::Sink> sinks);
  // Any thread.
  [[nodiscard]] std::vector<std::shared_ptr<SinkThread>> List() const;

 private:
  using Threads = std::map<std::uint64_t, std::shared_ptr<SinkThread>>;  // by their first call ID

  bool OnTurn(std::uint64_t now_ms) override;

  replica::ShardLoops& store_;
  const std::uint64_t buffer_bytes_;
  std::uint64_t last_first_id_ = 0;
  mutable std::mutex mutex_;
  Threads configured_;  // changed under the mutex
  // Of the first shard thread.
  Threads served_;
  std::shared_ptr<const streams::Catalog> catalog_;
  std::vector<bool> led_;
};

}  // namespace tern::sink
