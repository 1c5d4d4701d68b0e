// The entries of a shard's log: one struct for each kind, and their bytes (FORMAT.md).
//
// Views only: a decoded entry lives as long as the bytes it came from. No state, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/session/bridge_claim.h"
#include "broker/session/presence.h"
#include "broker/session/retained_version.h"
#include "broker/session/subscription.h"
#include "broker/store/state/body_id.h"
#include "broker/store/state/limits.h"
#include "broker/store/state/source.h"
#include "broker/store/state/stream_entries.h"
#include "storage/base/fields.h"
#include "storage/base/named_type.h"
#include "storage/base/status.h"

namespace tern::replica {

struct WillFields {
  std::uint32_t delay_s = 0;
  mqtt::MessageView message;
  // In whose name it is published, as EncodeOwner() (will_owner.h) wrote it; empty: nobody asks.
  // Means nothing to a shard.
  std::span<const std::uint8_t> owner;
};

// The client identifier is this connection's from now on.
struct OpenEntry {
  std::string_view client_id;
  ConnectionId connection;
  bool clean_start = false;
  std::uint32_t expiry_s = 0;  // 0 without a session before: only the will is kept
  std::uint16_t window = 0;    // most deliveries in flight on this connection
  std::optional<WillFields> will;
  std::string_view user_name;  // verified; a session is resumed by the user who began it only
  Incarnation incarnation;     // of the node that has the connection
  std::optional<session::BridgeClaim> bridge = {};
  // The leader's wall clock, for the presence events that the entry causes. 0: not logged, as in a
  // bridge's entry.
  std::uint64_t wall_time_ms = 0;
  std::optional<session::PresenceClaim> presence = {};  // only with a wall time
  // The client's, as EncodeOwner() wrote it; means nothing to a shard. From cluster format 12 on.
  std::span<const std::uint8_t> identity = {};
};

struct CloseEntry {
  std::string_view client_id;
  ConnectionId connection;
  bool publish_will = false;
  std::optional<std::uint32_t> expiry_s;
  std::uint64_t sent_up_to = 0;
  Incarnation incarnation;         // as in the entry that opened it
  bool unseen = false;             // nobody knows what was sent: `sent_up_to` is 0
  std::uint64_t wall_time_ms = 0;  // see OpenEntry
  session::DisconnectReason reason = session::DisconnectReason::kUnknown;  // only with a wall time
};

struct SubscribeEntry {
  struct Item {
    std::string_view filter;  // as the client wrote it
    session::SubscriptionOptions options;
    bool replay = false;  // retained messages are to be had and the filter is not shared
  };
  SessionId session;
  std::vector<Item> items;
  session::RetainedFloor floor = {};  // for the items that are new and begin a replay
};

struct UnsubscribeEntry {
  SessionId session;
  std::vector<std::string_view> filters;
};

// A message for the queues of these sessions.
struct EnqueueEntry {
  struct Target {
    SessionId session;
    mqtt::QoS qos = mqtt::QoS::k1;  // 0 only from cluster format 8 on
    bool retain = false;
    std::string_view group;  // the shared subscription that picked the session
    std::vector<std::uint32_t> identifiers;
    bool is_charged = false;  // to the topic's tenant; only from cluster format 13 on
  };
  mqtt::MessageView message;
  std::vector<Target> targets;
  Source source;
  BodyId body = 0;  // the payload, which `message` then lacks
};

struct AcknowledgeEntry {
  // kResized: `sequence` is the connection's new window. From cluster format 12 on.
  enum class What : std::uint8_t { kFinished = 1, kReceived = 2, kExpired = 3, kResized = 4 };
  struct Item {
    SessionId session;
    std::uint64_t sequence = 0;
    What what = What::kFinished;
  };
  std::vector<Item> items;
};

struct TakeQos2Entry {
  SessionId session;
  std::uint16_t packet_id = 0;
  mqtt::MessageView message;
  BodyId body = 0;  // see EnqueueEntry
};

struct ReleaseQos2Entry {
  SessionId session;
  std::uint16_t packet_id = 0;
  std::uint16_t count = 1;  // of consecutive identifiers
};

struct RetainEntry {
  mqtt::MessageView message;
  Source source;
  BodyId body = 0;         // see EnqueueEntry; a resident one
  bool versioned = false;  // it gets a number from RetainedSequence
};

struct PassTimeEntry {
  std::uint32_t at_most = 0;
};

struct TrimOutboxEntry {
  std::uint64_t up_to = 0;
};

// Retained messages for a new subscription: page number `page`, from 1, of a replay.
struct ReplayEntry {
  SessionId session;
  std::uint64_t replay = 0;
  std::uint32_t page = 0;
  bool done = false;        // the last one
  std::string_view cursor;  // where the next page begins; the leader's own
  std::vector<mqtt::MessageView> messages;
  std::vector<BodyId> bodies = {};  // empty, or one for each message; see EnqueueEntry
};

// A node's incarnation is over, or a connection's node is not the one that leads: its connections
// ended, nobody saw how.
struct LoseConnectionsEntry {
  Incarnation incarnation;
  std::uint32_t at_most = 0;
  std::uint64_t wall_time_ms = 0;  // see OpenEntry
};

// The parts of a shard's state in the order in which they are looked at.
enum class StatePart : std::uint8_t {
  kSessions = 1,  // by client identifier
  kRetained = 2,  // by topic
  kRest = 3,
};
struct StatePlace {
  StatePart part = StatePart::kSessions;
  std::string_view key;
};

// Each replica looks at a slice of its state, for comparing. Changes nothing.
struct CompareEntry {
  StatePlace after;  // without a key: the slice begins with this part
  StatePlace last;   // belongs to it; kRest: all that there is
};

// For which shared groups of an outbox's message a member in another section of the store, or
// an ephemeral one, was chosen. Whoever sends the message again asks the same ones.
struct PickEntry {
  struct Item {
    std::string_view group;  // share name, "/", filter
    std::uint32_t section = 0;
    Incarnation node = {};  // not 0: an ephemeral member there; `section` is the node's number
  };
  std::uint64_t number = 0;  // in the outbox
  std::vector<Item> items;
};

// Sets the limits for all later entries. Removes nothing that is already stored.
struct LimitsEntry {
  SessionLimits limits;
};

// The next part of a body. The first part creates the body and pins it.
struct ChunkEntry {
  BodyId body = 0;
  std::uint32_t size = 0;  // of the whole body
  std::uint32_t offset = 0;
  bool resident = false;  // replicas keep the whole body in memory
  std::span<const std::uint8_t> bytes;
};

// No later entry refers to these bodies, so each is deleted with its last reference.
struct UnpinEntry {
  std::vector<BodyId> bodies;
};

// Takes a source's number in its order on behalf of an entry that follows out of order.
struct DeferEntry {
  Source source;
  bool retain = false;  // the entry is a RetainEntry, not an EnqueueEntry
  bool prunes = false;  // no entry follows for the source's deferred numbers below its oldest
};

// The outbox is drained for this attempt to change to one leader per shard. From its first seal on,
// a shard applies entries as one of several shard sets.
struct SealEntry {
  std::uint32_t attempt = 0;
};

// Messages expire by message time, which is shard time plus the downtime. From its first clock
// entry on, a shard also removes expired messages from a queue that is full.
struct ClockEntry {
  std::uint64_t wall_ms = 0;      // the leader's, since 1970; 0: unknown
  std::uint64_t downtime_ms = 0;  // in total
};

// A step of the shard's split (split/README.md). Without `forgets` it freezes the state, from which
// each replica then copies the child's. Otherwise it removes the child's sessions from among so
// many, and the next one goes on from there.
struct SplitEntry {
  std::uint32_t bootstrap_shards = 0;
  std::uint32_t child = 0;
  std::uint64_t term = 0;  // in Raft, of the leader that proposes it
  std::uint32_t forgets = 0;
};

// In the order of their kinds, from 1.
using EntryFields =
    std::variant<OpenEntry, CloseEntry, SubscribeEntry, UnsubscribeEntry, EnqueueEntry,
                 AcknowledgeEntry, TakeQos2Entry, ReleaseQos2Entry, RetainEntry, PassTimeEntry,
                 TrimOutboxEntry, ReplayEntry, LoseConnectionsEntry, CompareEntry, PickEntry,
                 LimitsEntry, ChunkEntry, UnpinEntry, DeferEntry, SealEntry, ClockEntry,
                 AppendEntry, TrimStreamEntry, DropStreamEntry, StartQueueEntry, SettleEntry,
                 PositionsEntry, AdvanceSinkEntry, UpgradeStreamsEntry, RemoveRecordsEntry,
                 RewindSinkEntry, NoteSinkEntry, SplitEntry>;

struct ShardEntry {
  std::uint64_t time_ms = 0;
  EntryFields fields;
};

// The newest that this program reads. Each entry is written in the oldest version that has it.
inline constexpr std::uint8_t kEntryVersion = 8;

[[nodiscard]] std::vector<std::uint8_t> EncodeEntry(const ShardEntry& entry);
// The same bytes of an entry with these fields, behind what `out` has. For each kind of
// EntryFields.
template <typename Fields>
void EncodeFields(std::uint64_t time_ms, const Fields& fields, FieldWriter& out);

// What applying decodes into, again and again: lists keep their memory, so that a message costs
// none.
class EntryDecoder {
 public:
  // The fields of the entry decoded last, good until the next one.
  using Fields = std::variant<
      const OpenEntry*, const CloseEntry*, const SubscribeEntry*, const UnsubscribeEntry*,
      const EnqueueEntry*, const AcknowledgeEntry*, const TakeQos2Entry*, const ReleaseQos2Entry*,
      const RetainEntry*, const PassTimeEntry*, const TrimOutboxEntry*, const ReplayEntry*,
      const LoseConnectionsEntry*, const CompareEntry*, const PickEntry*, const LimitsEntry*,
      const ChunkEntry*, const UnpinEntry*, const DeferEntry*, const SealEntry*, const ClockEntry*,
      const AppendEntry*, const TrimStreamEntry*, const DropStreamEntry*, const StartQueueEntry*,
      const SettleEntry*, const PositionsEntry*, const AdvanceSinkEntry*,
      const UpgradeStreamsEntry*, const RemoveRecordsEntry*, const RewindSinkEntry*,
      const NoteSinkEntry*, const SplitEntry*>;

  // As DecodeEntry().
  Status Decode(std::span<const std::uint8_t> bytes, std::uint64_t& time_ms, Fields& fields);

 private:
  std::tuple<OpenEntry, CloseEntry, SubscribeEntry, UnsubscribeEntry, EnqueueEntry,
             AcknowledgeEntry, TakeQos2Entry, ReleaseQos2Entry, RetainEntry, PassTimeEntry,
             TrimOutboxEntry, ReplayEntry, LoseConnectionsEntry, CompareEntry, PickEntry,
             LimitsEntry, ChunkEntry, UnpinEntry, DeferEntry, SealEntry, ClockEntry, AppendEntry,
             TrimStreamEntry, DropStreamEntry, StartQueueEntry, SettleEntry, PositionsEntry,
             AdvanceSinkEntry, UpgradeStreamsEntry, RemoveRecordsEntry, RewindSinkEntry,
             NoteSinkEntry, SplitEntry>
      kinds_;
};

// kCorrupt: these bytes are no entry. kNotSupported: a newer program wrote them; the sentence names
// version and kind. `entry` means something only when the status is ok.
Status DecodeEntry(std::span<const std::uint8_t> bytes, ShardEntry& entry);

}  // namespace tern::replica
