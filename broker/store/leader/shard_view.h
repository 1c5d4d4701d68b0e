// Reads one shard as this node has it. Unless it leads, that is a replica which may be behind.
//
// Used on the shard's thread, except for counters().
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/net/connection_handle.h"
#include "broker/store/leader/store_counters.h"
#include "broker/store/state/shard.h"
#include "broker/streams/calls.h"

namespace tern::session {
class ClientHistory;
}  // namespace tern::session

namespace tern::replica {

class SessionOwners;
class ShardClock;
class StreamHandler;
struct LeaderContext;
struct StuckSession;

class ShardView {
 public:
  ShardView(const LeaderContext& context, const ShardClock& clock, const SessionOwners& owners,
            const StreamHandler& streams)
      : context_(&context), clock_(&clock), owners_(&owners), streams_(&streams) {}

  [[nodiscard]] const Shard& state() const;
  [[nodiscard]] bool leads() const;
  [[nodiscard]] const StoreCounters& counters() const;
  // Of the times when this node led the shard.
  [[nodiscard]] const session::ClientHistory& history() const;
  // Of the loop.
  [[nodiscard]] std::int64_t now_ms() const;
  // See ShardClock.
  [[nodiscard]] std::int64_t LoopTime(std::uint64_t shard_ms) const;
  [[nodiscard]] std::int64_t MessageLoopTime(std::uint64_t message_ms) const;

  // The connection on any node that owns the client ID. Null if there is none, or it does not lead.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;
  // Null if the client has no durable session.
  [[nodiscard]] const SessionRecord* FindSession(std::string_view client_id) const;
  // Empty unless it leads.
  [[nodiscard]] std::vector<StuckSession> ListStuckSessions() const;
  // Whether this leader holds the topic, and would refuse its tenant a retained value of that size.
  [[nodiscard]] bool ExceedsRetainedShare(std::string_view topic,
                                          std::uint64_t payload_bytes) const;
  // A retained topic at which subscribers may disconnect. Empty if there is none, or unless it
  // leads.
  [[nodiscard]] std::string_view FindJammingTopic() const;
  // Memory of the queued messages, with the index of those that are paged out.
  [[nodiscard]] std::uint64_t CountBacklogBytes() const;
  // The reply to a streams::call::Describe of all streams; empty unless it leads.
  [[nodiscard]] streams::Reply DescribeStreams() const;

 private:
  const LeaderContext* context_;
  const ShardClock* clock_;
  const SessionOwners* owners_;
  const StreamHandler* streams_;
};

}  // namespace tern::replica
