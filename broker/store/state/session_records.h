// The sessions of a shard, and the wills of its clients: who is connected, what is kept of whom,
// until when.
//
//   open   a session begins, goes on, or ends and begins anew (a new number); a will is laid down
//   close  the will is published, waits for its delay, or is dropped; the session waits or ends
//   lose   the same for all connections of a node that is gone, their wills published
//   time   wills and sessions whose time has come
//
// A record exists while its client is connected with something to keep, has a session, or owes a
// will. Ordered containers only. Pure: time is a parameter, what is to be published goes to the
// caller's Publish.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/session/message.h"
#include "broker/session/subscription.h"
#include "broker/store/state/bridge_record.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/filter_map.h"
#include "broker/store/state/presence_event.h"
#include "broker/store/state/row_mark.h"
#include "broker/store/state/session_queue.h"
#include "broker/store/state/shard_time.h"
#include "broker/store/state/state_hash.h"
#include "broker/store/state/young_rows.h"
#include "storage/table/engine.h"

namespace tern::replica {

struct KeptWill {
  std::uint32_t delay_s = 0;
  session::MessageRef message;
  std::string owner;  // see WillFields
};

struct KeptSubscription {
  session::SubscriptionOptions options;
  RowMark row;
};

// A QoS 2 message that the client has published and not released.
struct ReceivedQos2 {
  std::uint64_t outbox_number = 0;  // what became of it
  RowMark row;
};

// Retained messages that a new subscription still has to get, a page at a time.
struct KeptReplay {
  std::uint64_t number = 0;  // of all replays of the session
  std::uint32_t pages = 0;   // that came
  std::string filter;
  session::SubscriptionOptions options;  // as asked for then
  std::string cursor;                    // where the next page begins; the leader's own
  RowMark row;
};

using KeptSubscriptions = FilterMap<KeptSubscription>;  // by text

// What of a record is not as the tables have it.
enum class Part : std::uint8_t {
  kRow = 1,
  kSubscriptions = 2,
  kQueue = 4,
  kReceived = 8,
  kReplays = 16,
};

struct SessionRecord {
  explicit SessionRecord(YoungRows& young) : queue(young) {}

  SessionId id;
  std::string client_id;
  std::string user_name;    // who began the session
  ConnectionId connection;  // 0: nobody is connected
  Incarnation incarnation;  // of the node that has the connection
  bool durable = false;     // a session; else only a will is kept
  bool resumed = false;     // its last connection found it there
  std::uint16_t window = 0;
  std::uint32_t expiry_s = 0;
  std::uint64_t expires_at_ms = kNeverMs;  // while nobody is connected
  std::uint64_t will_at_ms = kNeverMs;     // after the connection has ended
  std::unique_ptr<KeptWill> will;
  std::unique_ptr<BridgeRecord> bridge;              // null unless a bridge has claimed the session
  std::unique_ptr<session::PresenceClaim> presence;  // set while a disconnected event is owed
  std::unique_ptr<std::string> identity;             // of a session's last client; see OpenEntry
  KeptSubscriptions subscriptions;
  SessionQueue queue;
  absl::btree_map<std::uint16_t, ReceivedQos2> received;  // by packet identifier
  std::vector<KeptReplay> replays;                        // in the order of their subscriptions
  std::uint64_t last_replay = 0;
  // Of the tables: what has changed since the last checkpoint and what that one was given, as sets
  // of Part.
  RowMark row;
  std::uint8_t changed = 0;
  std::uint8_t given = 0;
  std::uint64_t listed = 0;  // its place among those whose messages may go; 0: it is not

  [[nodiscard]] bool connected() const { return connection.raw() != 0; }
  // As many messages as can have been sent on a connection without anybody else knowing.
  [[nodiscard]] std::size_t in_flight_max() const {
    return connected() ? std::size_t{2} * window : 0;
  }
  [[nodiscard]] std::uint64_t DeadlineMs() const;
  void AddTo(StateHash& hash) const;
};

class SessionRecords {
 public:
  // What ends and times hand back to the shard.
  struct Handlers {
    std::function<void(const SessionRecord&, KeptWill)> publish;
    std::function<void(SessionRecord&)> ended;  // a session, before it goes
    std::function<void(const PresenceEvent&)> announce;
  };
  SessionRecords(YoungRows& young, Handlers handlers)
      : young_(young), handlers_(std::move(handlers)) {}

  struct Opened {
    SessionId session;  // 0: nothing is kept of this client
    bool present = false;
    bool durable = false;
    ConnectionId previous;  // that nobody had closed; 0: none
  };
  Opened Open(const OpenEntry& open, std::uint64_t now_ms);
  // False when the client has another connection by now, or none.
  bool Close(const CloseEntry& close, std::uint64_t now_ms);
  // Ends up to `at_most` connections of this incarnation, in the order of their sessions.
  std::vector<SessionId> Lose(const LoseConnectionsEntry& lose, std::uint64_t now_ms);
  // Deals with up to `at_most` records whose time has come; returns with how many.
  std::uint32_t PassTime(std::uint64_t now_ms, std::uint32_t at_most);

  // The record has moved to another shard, so it goes without a will, an event or a handler.
  void Forget(SessionRecord& record);

  // Null when there is no such record, or it is no session.
  [[nodiscard]] SessionRecord* FindSession(SessionId id) const;
  [[nodiscard]] const SessionRecord* FindClient(std::string_view client_id) const;
  // Whoever changes a part of a record says so.
  void Touch(SessionRecord& record, Part part);
  void CancelReplay(SessionRecord& record, std::string_view filter);
  void EndReplay(SessionRecord& record, std::uint64_t number);

  // By client identifier, for walking over all; also those without a session.
  [[nodiscard]] const auto& all() const { return by_client_; }
  // Those that have connections.
  [[nodiscard]] std::vector<Incarnation> Incarnations() const;
  // When PassTime() has something to do next; kNeverMs: never.
  [[nodiscard]] std::uint64_t NextDeadlineMs() const {
    return deadlines_.empty() ? kNeverMs : deadlines_.begin()->first;
  }
  [[nodiscard]] std::size_t size() const { return by_client_.size(); }
  [[nodiscard]] std::uint64_t last_id() const { return last_id_; }
  // Those Between() these client identifiers.
  void AddTo(StateHash& hash, std::string_view after, std::string_view last) const;

  // What the tables do not have; after the deletions.
  void Give(table::Batch& batch, FieldWriter& out);
  void Done(bool durable);
  // All records; messages stay away.
  Status Load(const table::Engine& engine, table::ShardId shard, std::uint64_t last_id);
  // Lets the messages go that the tables have, of the session that has been without a connection
  // for longest; where there is none, of one that has a connection. False: nothing may go.
  bool LetOldestGo();
  // Some of its messages may be in tables and memory: they may go from now on. Again when it has
  // got a connection or lost it.
  void List(SessionRecord& record);

 private:
  // The text is the record's own.
  using ByClient = std::map<std::string_view, std::unique_ptr<SessionRecord>>;

  [[nodiscard]] SessionRecord& Make(std::string_view client_id);
  void EndConnection(SessionRecord& record, bool publish_will, std::uint64_t now_ms);
  void EndUnseen(SessionRecord& record, std::uint64_t now_ms);
  // Before the connection ends. Does nothing unless its beginning was announced.
  void AnnounceDisconnect(SessionRecord& record, session::DisconnectReason reason,
                          std::uint64_t wall_time_ms);
  void CountSession(SessionRecord& record);
  void EndSession(SessionRecord& record);
  void ClearSession(SessionRecord& record);
  void PublishWill(SessionRecord& record);
  std::unique_ptr<KeptWill> TakeWill(SessionRecord& record);
  void Number(SessionRecord& record);
  void SetDeadline(SessionRecord& record);
  void ClearDeadline(SessionRecord& record);
  void EraseIfIdle(SessionRecord& record);
  // Of the replays those for which `which` says so.
  template <typename Which>
  void EraseReplays(SessionRecord& record, const Which& which);
  [[nodiscard]] SessionRecord* Find(SessionId id) const;
  void Unlist(SessionRecord& record);
  void Give(SessionRecord& record, table::Batch& batch, FieldWriter& out);
  Status LoadRecord(std::string_view client_id, std::string_view value);
  // The session that a row of another table belongs to.
  Status FindForRow(std::string_view key, SessionRecord*& record) const;
  Status LoadSubscription(std::string_view key, std::string_view value);
  Status LoadReceived(std::string_view key, std::string_view value);
  Status LoadReplay(std::string_view key, std::string_view value);
  Status LoadQueueIndex(std::string_view key, std::string_view value);

  YoungRows& young_;
  const Handlers handlers_;
  ByClient by_client_;
  // Asked for every message, never walked over.
  std::unordered_map<SessionId, SessionRecord*> by_id_;
  mutable SessionRecord* last_found_ = nullptr;  // Entries come in runs of one session.
  std::set<std::pair<std::uint64_t, SessionId>> deadlines_;
  std::set<std::pair<Incarnation, SessionId>> connected_;
  std::uint64_t last_id_ = 0;
  // Those with something that the tables do not have; some are gone by now.
  std::vector<SessionId> changed_;
  std::vector<SessionId> given_;
  // Sessions by `listed`: without a connection, and with one.
  std::map<std::uint64_t, SessionRecord*> idle_;
  std::map<std::uint64_t, SessionRecord*> busy_;
  std::uint64_t last_listed_ = 0;
  std::vector<std::pair<SessionId, std::vector<std::uint64_t>>> given_gone_;  // of their queues
};

// Under which its rows are kept.
inline table::SessionNumber NumberOf(const SessionRecord& record) {
  return table::SessionNumber(record.id.raw());
}

}  // namespace tern::replica
