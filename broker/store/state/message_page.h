// Queued messages that are in the tables alone, on their way back to memory.
//
//   the shard's thread: Shard::NeedsPage() -> what to read
//   any thread that may wait for the disk: ReadMessagePage()
//   the shard's thread: Shard::TakePage(); what was finished meanwhile is passed over
//
// Plain values; whoever has one may hand it to another thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/store/state/bodies.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/stream_scan.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

// Bounds of one page; one message comes whatever its size.
inline constexpr std::size_t kPageMessages = 256;
inline constexpr std::size_t kPageBytes = 1U << 20U;

// Sequence numbers [first, last] of one session's queue.
struct PageWanted {
  SessionId session;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::size_t messages_max = kPageMessages;  // at least 1
  std::size_t bytes_max = kPageBytes;
  std::uint32_t state = 0;                    // the asker's own, comes back with the page
  std::shared_ptr<const BodyRead> body = {};  // if set, this is read instead of a queue
  std::shared_ptr<StreamScan> stream = {};    // likewise, up to the offset `last`
};

struct MessagePage {
  PageWanted covered;  // what it holds all there was of; may end before what was wanted
  std::vector<table::Row> rows;
  SharedBytes payload = {};  // of PageWanted::body
};

Status ReadMessagePage(const table::Engine& engine, table::ShardId shard, const PageWanted& wanted,
                       MessagePage& page);

}  // namespace tern::replica
