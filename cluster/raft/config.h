// What one core is told at its start, and the limits it works within.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/raft/types.h"

namespace tern::raft {

// Every limit is at least 1 unless it says what zero means. Bytes of an entry are Entry::Bytes().
struct Limits {
  // One append message: bytes and entries. At least one entry always goes. Too small wastes
  // messages, too large delays what is behind it on the link.
  std::size_t append_bytes = 256 * 1024;
  std::size_t append_entries = 1024;
  // Appends sent to one follower and not answered: messages and bytes. The message that passes
  // the byte limit is the last. Too small leaves the link idle for a round trip.
  std::size_t inflight_messages = 64;
  std::size_t inflight_bytes = 2 * 1024 * 1024;
  // Leader: own proposals that are not applied here yet; more are refused (queue full).
  std::size_t proposed_bytes = 8 * 1024 * 1024;
  // One proposal; a larger one can never be accepted.
  std::size_t proposal_bytes = 1024 * 1024;
  // Follower: entries handed over or waiting to be, and not yet durable. An append that would pass
  // it is refused, unless it is the only one; the leader tries again.
  std::size_t unstored_bytes = 16 * 1024 * 1024;
  // Durable entries kept in memory for followers and for apply; 0 keeps none. Beyond it they are
  // read back from the log.
  std::size_t cache_bytes = 256 * 1024;
  // Entries handed out to be applied in one bundle, and in all that are not reported applied yet.
  std::size_t apply_bytes = 1024 * 1024;
  // Bundles handed over to be stored whose Durable() report is outstanding.
  std::size_t outstanding_stores = 64;
  // Reads that wait for their confirmation; more are refused (queue full).
  std::size_t pending_reads = 4096;
  // Messages that wait to be taken. Those beyond are dropped and counted, as if the net lost them.
  // At least kMembersMax: with less than one word to everybody, the same ones would always miss it.
  std::size_t outgoing_messages = 1024;
  // A learner that is further behind than this is not promoted.
  std::uint64_t promotion_lag_entries = 256;
};

struct Config {
  GroupId group;
  ReplicaId self;
  Boot boot;  // raised and synced before the core is made
  // Makes election timeouts differ. Give each replica its own; the same seed and inputs give the
  // same outputs.
  std::uint64_t jitter_seed = 0;
  // Ticks without a word from a leader before an election, at least 2. The timeout in force is
  // drawn from [election_ticks, 2 * election_ticks).
  std::uint32_t election_ticks = 10;
  // Ticks between heartbeats; less than election_ticks.
  std::uint32_t heartbeat_ticks = 1;
  // Idle ticks after which a group whose members all have everything stops ticking; 0: never.
  std::uint32_t quiet_ticks = 0;
  // Ticks without a report on a snapshot under way before it counts as failed.
  std::uint32_t snapshot_ticks = 100;
  // A new commit index reaches followers with the next append or heartbeat. It gets a message of
  // its own only after Core::AnnounceCommit().
  bool piggybacks_commit = false;
  Limits limits;
};

// The same, or aborts with the rule that is broken.
const Config& CheckConfig(const Config& config);

}  // namespace tern::raft
