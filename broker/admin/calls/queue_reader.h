// What is queued for a session, read without taking anything out and without bringing it to memory:
// messages that the tables alone have go from their page into the answer.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <vector>

#include "broker/store/loop/shard_loop.h"
#include "broker/store/state/entry.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// Sequence numbers [next, last] of a session's queue.
struct QueuePlace {
  std::uint32_t shard = 0;
  replica::SessionId session;
  std::uint64_t next = 0;
  std::uint64_t last = 0;
  bool skips_bodies = false;  // large payloads are not read; see QueueSlice::body_bytes
};

struct QueueSlice {
  std::vector<ternmq::admin::v1::StoredMessage> messages;
  std::uint64_t next = 0;  // where to go on; behind the last one: that was all
  bool readable = true;    // false: the tables could not be read
  // Empty, or for each message the payload that it still lacks; see AttachPayloads().
  std::vector<SharedBytes> payloads = {};
  // With QueuePlace::skips_bodies, the size of each payload that a message lacks, by its index.
  std::map<std::size_t, std::uint32_t> body_bytes = {};
};

// Completes the messages. Not on the store's loop, since the copies may be large.
void AttachPayloads(QueueSlice& slice);

// On the store's loop: reads a small part, in this turn or when a page has come. What the client
// has finished meanwhile, and what has expired, is left out.
void ReadQueue(replica::ShardLoop& store, const QueuePlace& place,
               std::promise<QueueSlice> promise);

}  // namespace tern::admin
