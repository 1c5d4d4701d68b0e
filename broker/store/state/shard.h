// One shard's state machine: sessions with their subscriptions, queues and QoS 2 identifiers,
// wills, retained messages, and the outbox of what the shard itself publishes.
//
// Applies the entries of its log (FORMAT.md) in order, the same on every replica: no clock, no
// random number, no I/O, no thread. What the tables do not have yet is counted as it changes and
// given to a checkpoint as rows; Load() is the way back. Reading (feeds to owners, replays of
// retained messages, claims of clients without a record) is the leader's and changes nothing here.
//
// Life: made empty by the group's host, filled by Load(); applies on the host's worker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/settings.h"
#include "broker/mqtt/protocol.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/limits.h"
#include "broker/store/state/logged_floors.h"
#include "broker/store/state/message_page.h"
#include "broker/store/state/retained_sequence.h"
#include "broker/store/state/retained_values.h"
#include "broker/store/state/rows.h"
#include "broker/store/state/session_records.h"
#include "broker/store/state/shard_outbox.h"
#include "broker/store/state/stream_state.h"
#include "broker/store/state/young_rows.h"
#include "storage/base/shared_bytes.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

// `queue` and `subscriptions` come from this node's configuration. They apply only until the first
// LimitsEntry, that is, to entries written in cluster format 5 or older.
struct ShardLimits {
  QueueLimits queue{10'000, std::uint64_t{64} << 20, config::QueueFull::kRejectNewest};
  std::uint32_t subscriptions = 10'000;  // of one session
  // Of the store. Where there are several, what one of them sends again may come very late.
  std::uint32_t sections = 1;
};

// A session that has ended. It must stay small: an idle shard keeps it until its next entry.
struct EndedSession {
  SessionId session;
  std::string client_id;
  std::uint64_t lost = 0;  // queued messages
};

// What became of an entry: for whoever proposed it. Given again to the next Apply() its lists keep
// their memory.
struct Applied {
  enum class Outcome : std::uint8_t {
    kDone,
    kStale,    // it does not fit the state any more: nothing changed
    kRefused,  // a limit: see `codes`
  };
  struct Overflow {
    SessionId session;
    std::uint64_t dropped = 0;
    std::uint64_t expired = 0;         // removed to make room
    session::MessageRef message = {};  // the last dropped one; empty if it was paged out
  };
  static constexpr std::uint64_t kHadBefore = UINT64_MAX;

  Outcome outcome = Outcome::kDone;
  SessionId session;                    // open
  bool session_present = false;         // open
  bool durable = false;                 // open
  ConnectionId previous;                // open: the connection that it replaced
  bool fresh = false;                   // take QoS 2: not a repeat
  bool frees_disk = false;              // purge, drop: at the next checkpoint
  std::uint64_t outbox_number = 0;      // take QoS 2: what everybody has who has it, fresh or not
  std::uint64_t retained_sequence = 0;  // versioned retain: its number, or the original's
  std::size_t floors_evicted = 0;       // subscribe
  std::vector<mqtt::Reason> codes;      // subscribe, unsubscribe: one an item; release: one
  // Enqueue, replay: one a target or message; 0: not queued; kHadBefore: by an earlier entry.
  std::vector<std::uint64_t> sequences;
  std::vector<EndedSession> ended;  // open, close, pass time, lose connections
  std::vector<SessionId> lost;      // lose connections: whose they were
  std::vector<Overflow> overflows;  // enqueue, replay: the sessions whose queues were full
  std::vector<BodyId> freed;        // bodies that the entry deleted
  BodyId begun_resident = 0;        // chunk: the first of several of a resident body
  std::uint64_t queued = 0;         // enqueue, replay: queues that it entered
  std::uint64_t queue_full = 0;     // messages dropped, by reason
  std::uint64_t session_ended = 0;
  std::uint64_t expired = 0;
  std::uint32_t dealt_with = 0;  // pass time, lose connections
  // Retain: the topic's value now, or null. It is valid until the next entry is applied.
  const RetainedValues::Value* retained = nullptr;
  // Compare: what this replica has there, and where that is, in words.
  std::optional<std::uint64_t> hash;
  std::string slice;

  void Clear();
  // Messages were dropped, or sessions have ended.
  [[nodiscard]] bool has_losses() const {
    return (queue_full | session_ended | expired) != 0 || !ended.empty();
  }
};

class Shard {
 public:
  explicit Shard(const ShardLimits& limits);
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;

  // Applies one entry. Anything but ok: the entry is damaged or of a newer program, nothing
  // changed, and the node must stop.
  Status Apply(std::span<const std::uint8_t> entry, Applied& applied);
  // The same; large payloads are kept as parts of `entry`, not as copies.
  Status Apply(const SharedBytes& entry, Applied& applied) {
    return Apply(entry, entry.bytes(), applied);
  }
  // The same for an entry that is a part of `batch`. `message`: if not null, it equals the entry's
  // only message, and is kept instead of a copy.
  Status Apply(const SharedBytes& batch, std::span<const std::uint8_t> entry, Applied& applied,
               const session::MessageRef* message = nullptr);

  // The rows that the tables do not have yet into `batch`, with the deletions of what is gone. They
  // are given again by the next call if CheckpointDone() says that they did not become durable;
  // entries may be applied in between.
  void Checkpoint(table::Batch& batch);
  void CheckpointDone(bool durable);
  // Bytes of such rows, about.
  [[nodiscard]] std::uint64_t YoungBytes() const { return young_.bytes() + streams_.dirty_bytes(); }

  // The state as the tables have it, into a shard that is new; with everything, or with all queued
  // messages away. kCorrupt, kNotSupported: the node must not go on with it.
  Status Load(const table::Engine& engine, table::ShardId shard, bool with_messages = true);

  // Queued messages that the tables have need not be in memory. Lets them go until the rest takes
  // no more than `bytes_max` (see ShardTotals::queued_bytes) or nothing more may go: first those of
  // the clients that have been away for longest, last those of connected ones. Changes no state:
  // applying never looks whether a message is here or away.
  void LetGo(std::uint64_t bytes_max);
  // What has to be read before this session's messages from number `from` on can be sent, or the
  // outbox's from its item `from` on; nothing if all are here.
  [[nodiscard]] std::optional<PageWanted> NeedsPage(SessionId session,
                                                    std::uint64_t from = 0) const;
  [[nodiscard]] std::optional<PageWanted> OutboxNeedsPage(std::uint64_t from = 0) const;
  // kCorrupt: the tables do not have what their index says.
  Status TakePage(const MessagePage& page);
  // Every page at once; waits for the disk.
  Status BringAll(const table::Engine& engine, table::ShardId shard);

  // See Bodies::AdoptPayload(). Changes no state.
  void AdoptPayload(BodyId body, const SharedBytes& payload) {
    young_.bodies.AdoptPayload(body, payload);
  }

  // See Bodies::BorrowPayload(). Changes no state.
  void BorrowPayload(BodyId body, const SharedBytes& guess) {
    young_.bodies.BorrowPayload(body, guess);
  }

  // What it remembers of those who may send something again.
  [[nodiscard]] const std::map<SourceId, Taken>& taken() const { return taken_; }
  // Lives of nodes of which something is here: connections, or numbers.
  [[nodiscard]] std::vector<Incarnation> Lives() const;

  // For a forced recovery, after which sources and other shards may reuse their numbers.
  void ForgetRetainedOrder() {
    retained_sequence_.ForgetSources();
    floors_.Expire(UINT64_MAX);
  }

  // For the leader, and for tests.
  [[nodiscard]] const RetainedSequence& retained_sequence() const { return retained_sequence_; }
  [[nodiscard]] const LoggedFloors& floors() const { return floors_; }
  [[nodiscard]] const SessionRecords& sessions() const { return sessions_; }
  [[nodiscard]] const RetainedValues& retained() const { return retained_; }
  [[nodiscard]] const ShardOutbox& outbox() const { return outbox_; }
  [[nodiscard]] const Bodies& bodies() const { return young_.bodies; }
  [[nodiscard]] const StreamState& streams() const { return streams_; }
  [[nodiscard]] const ShardTotals& totals() const { return young_.totals; }
  [[nodiscard]] TenantCounts& tenant_counts() { return young_.tenants; }
  [[nodiscard]] const TenantCounts& tenant_counts() const { return young_.tenants; }
  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_; }
  // The time by which queued and retained messages expire.
  [[nodiscard]] std::uint64_t message_ms() const { return now_ms_ + downtime_ms(); }
  [[nodiscard]] std::uint64_t downtime_ms() const { return clock_ ? clock_->downtime_ms : 0; }
  // Of the last ClockEntry; empty if there has been none.
  [[nodiscard]] const std::optional<LoggedClock>& clock() const { return clock_; }
  [[nodiscard]] QueueLimits GetQueueLimits(const SessionRecord& record) const;
  // Of the last LimitsEntry; empty if there has been none.
  [[nodiscard]] const std::optional<SessionLimits>& logged_limits() const { return logged_limits_; }
  // Of the last SealEntry; 0: there was none.
  [[nodiscard]] std::uint32_t sealed_attempt() const { return sealed_attempt_; }
  // Empty if the shard has never split.
  [[nodiscard]] const std::optional<ShardSplit>& split() const { return split_; }
  // Equal for equal states with the same messages in memory. Walks over everything.
  [[nodiscard]] std::uint64_t Hash() const;

 private:
  void Do(const OpenEntry& open);
  void Do(const CloseEntry& close);
  void Do(const SubscribeEntry& subscribe);
  void Do(const UnsubscribeEntry& unsubscribe);
  void Do(const EnqueueEntry& enqueue);
  void Do(const AcknowledgeEntry& acknowledge);
  void Do(const TakeQos2Entry& take);
  void Do(const ReleaseQos2Entry& release);
  void Do(const RetainEntry& retain);
  void Do(const PassTimeEntry& pass);
  void Do(const TrimOutboxEntry& trim);
  void Do(const ReplayEntry& replay);
  void Do(const LoseConnectionsEntry& lose);
  void Do(const CompareEntry& compare);
  void Do(const PickEntry& pick);
  void Do(const LimitsEntry& entry) { logged_limits_ = entry.limits; }
  void Do(const ChunkEntry& chunk);
  void Do(const UnpinEntry& unpin);
  void Do(const DeferEntry& defer);
  void Do(const SealEntry& seal);
  void Do(const ClockEntry& clock);
  void Do(const AppendEntry& append);
  void Do(const TrimStreamEntry& trim);
  void Do(const DropStreamEntry& drop);
  void Do(const StartQueueEntry& entry) { streams_.Apply(entry); }
  void Do(const SettleEntry& entry) { streams_.Apply(entry); }
  void Do(const AdvanceSinkEntry& entry) { streams_.Apply(entry); }
  void Do(const UpgradeStreamsEntry& /*entry*/) { streams_.Upgrade(downtime_ms()); }
  void Do(const RemoveRecordsEntry& entry) { streams_.Apply(entry); }
  void Do(const RewindSinkEntry& entry) { streams_.Apply(entry); }
  void Do(const NoteSinkEntry& entry) { streams_.Apply(entry); }
  void Do(const PositionsEntry& positions);
  void Do(const SplitEntry& entry);
  void ForgetSession(SessionRecord& record);

  // What is no session and no retained message; of the outbox so many items.
  void AddRest(StateHash& hash, std::size_t outbox_items) const;
  bool Acknowledge(SessionRecord& record, const AcknowledgeEntry::Item& item);
  void Push(SessionRecord& record, QueuedMessage&& message);
  void BeginReplay(SessionRecord& record, const SubscribeEntry::Item& item, bool existed);
  void PublishWill(const SessionRecord& record, KeptWill will);
  void SessionEnded(SessionRecord& record);
  // Null, and the entry is stale, when there is no such session.
  [[nodiscard]] SessionRecord* Session(SessionId id);
  // False, and the entry is stale, when this number has been taken before.
  [[nodiscard]] bool Take(std::uint64_t& last, std::set<std::uint64_t>& deferred,
                          std::uint64_t number);
  // False, and the entry is stale, when it refers to a body that is not complete and pinned.
  [[nodiscard]] bool CheckBody(BodyId body);
  // Whether this one of an entry that may have come before is still to get its message.
  [[nodiscard]] bool Picks(Taken& taken, const Source& source, std::string_view group) const;
  void Enqueue(const EnqueueEntry& enqueue, const EnqueueEntry::Target& target,
               const session::MessageRef& message);
  // A row of the queues whose message is wanted, or is not any more.
  Status Bring(std::string_view key, std::string_view value);
  [[nodiscard]] session::MessageRef Keep(const mqtt::MessageView& message) const;
  // Bytes of the entry that is being applied.
  [[nodiscard]] SharedBytes ShareBytes(std::span<const std::uint8_t> bytes) const;

  const ShardLimits limits_;
  std::optional<SessionLimits> logged_limits_;
  std::uint32_t sealed_attempt_ = 0;
  YoungRows young_;  // before all that counts in it
  SessionRecords sessions_;
  RetainedValues retained_;
  ShardOutbox outbox_;
  RetainedSequence retained_sequence_;
  LoggedFloors floors_{young_};
  StreamState streams_{young_};
  std::map<SourceId, Taken> taken_;
  std::uint64_t now_ms_ = 0;
  std::optional<LoggedClock> clock_;
  std::optional<ShardSplit> split_;
  EntryDecoder decoder_;
  // While an entry is being applied:
  Applied* applied_ = nullptr;
  const SharedBytes* entry_ = nullptr;  // null: large payloads are copied
  const session::MessageRef* message_ = nullptr;
};

}  // namespace tern::replica
