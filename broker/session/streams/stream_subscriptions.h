// The subscriptions of one connection that read a stream or belong to a queue, and their deliveries
// (stream_deliveries.cc, stream_jobs.cc).
//
// Each is also an ordinary subscription, which is what stores, limits and lists it. It has a
// StreamFeed for as long as the catalog has its stream and the client may read that.
//
// Deliveries are not session state. They use the packet identifiers that Outbound does not, and the
// room that it leaves in the window.

#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "broker/mqtt/packets.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/deliver/inflight.h"
#include "broker/session/streams/stream_feed.h"

namespace tern::session {

class Client;

class StreamSubscriptions final : private net::TimerOwner {
 public:
  static constexpr std::size_t kFeedsMax = 16;

  explicit StreamSubscriptions(Client& client);

  // One that it has already keeps its position. `start` counts if the subscription has neither a
  // position nor a start in its text.
  void Add(const StreamSubscription& subscription, std::string_view start = "earliest");
  void Remove(std::string_view text);
  // The catalog or the client's rights have changed. May be called in the middle of a fan-out.
  void Refresh();
  // The connection ends. `is_failure`: that costs the jobs in flight an attempt.
  void End(bool is_failure);

  void TakeReply(const std::shared_ptr<const streams::Reply>& reply);
  void TakePuback(const mqtt::Ack& ack);
  // Writes what the client has room for, and asks for more. After all of the above.
  void Pump();

  // Every reader knows its start, and a durable one has logged it.
  [[nodiscard]] bool HasStarted() const;
  // Not counting the subscription with this text.
  [[nodiscard]] std::size_t CountOtherFeeds(std::string_view text) const;
  [[nodiscard]] bool Has(std::string_view text) const { return subscriptions_.contains(text); }

 private:
  struct Active {
    StreamFeed feed;
    StreamSubscription* subscription;  // null: a member that has left, and has jobs in flight
    bool is_shared = false;            // through $share
    bool is_saved = false;             // The session has a position for it.
    std::uint64_t save_call = 0;       // that has no reply yet
    std::uint32_t in_flight = 0;
  };
  using Feeds = std::map<std::uint32_t, Active>;  // by number
  struct Sent {
    std::uint32_t feed;
    std::uint32_t partition;
    streams::Job job;
    std::uint64_t time_us;  // the sequence number
    std::uint64_t offset;
    // The rest is for jobs.
    std::uint64_t sequence = 0;  // among the connection's jobs, from 1
    std::uint64_t sent_ms = 0;
    std::uint64_t started_ms = 0;  // when the worker is taken to have begun it
    std::uint32_t depth = 0;       // see JobWindow::RecordAck()
    bool is_revoked = false;       // The queue has it back, but a PUBACK still finishes it.
  };
  using JobKey = std::tuple<streams::Id, std::uint32_t, std::uint64_t>;  // queue, partition, offset

  void Update(StreamSubscription& subscription, std::string_view start);
  [[nodiscard]] Feeds::iterator FindFeed(const StreamSubscription& subscription);
  void Detach(Feeds::iterator active);
  void SavePositions(std::uint32_t number, Active& active);
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  void WriteRecords();
  void Write(std::uint32_t number, Active& active, const StreamFeed::Item& item);
  [[nodiscard]] mqtt::PacketId TakePacketId();

  [[nodiscard]] bool MayWriteJob(const StreamFeed& feed) const;
  // Gives the job back if the client has a copy of it.
  [[nodiscard]] bool DeclineCopy(StreamFeed& feed, const StreamFeed::Item& item);
  void BeginJob(const Active& active, Sent& sent, bool runs_alone);
  void FinishJob(Active& active, const Sent& sent, mqtt::Reason reason);
  void RevokeJob(StreamFeed& feed, Sent& sent);
  void CheckJobTimeouts(std::uint64_t now_ms);
  void ReportLostJobs();

  Client& client_;
  const PacketIdRange packet_ids_;
  std::map<std::string, StreamSubscription, std::less<>> subscriptions_;
  Feeds feeds_;
  absl::btree_map<mqtt::PacketId, Sent> in_flight_;
  net::Timer save_timer_{*this};
  net::Timer pump_timer_{*this};
  net::Timer job_timer_{*this};
  std::set<JobKey> revoked_;
  std::uint32_t held_jobs_ = 0;  // in flight, and not revoked
  bool holds_lone_job_ = false;  // one that must run alone
  std::uint64_t last_sequence_ = 0;
  std::uint64_t acked_sequence_ = 0;  // the highest
  std::uint64_t acked_ms_ = 0;
  std::uint32_t last_number_ = 0;  // of a feed or a save
  std::uint32_t last_written_ = 0;
  std::uint32_t last_pulled_ = 0;
  std::uint32_t packet_count_;
  std::string properties_;  // keeps its memory
};

// Unix microseconds, for a start such as "-1h".
[[nodiscard]] std::uint64_t ReadWallTimeUs();

}  // namespace tern::session
