// What the leader of a shard knows of a client and of its session beyond what is replicated: who is
// connected, who waits, where its subscriptions stand in the lists, what it has been sent on this
// connection.
//
// Life: a LedClient is there while it is connected, waits, has a session, or an entry of its is in
// the log and not applied; a LedSession from the entry that begins the session to the one that ends
// it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "broker/net/connection_handle.h"
#include "broker/routing/destination.h"
#include "broker/session/deliver/inflight.h"
#include "broker/session/deliver/send_window.h"
#include "broker/session/observe/limit_log.h"
#include "broker/session/store.h"
#include "broker/session/subscription.h"
#include "broker/store/leader/body_cache.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/filter_map.h"
#include "storage/base/shared_text.h"

namespace tern::replica {

struct SessionRecord;
struct LedClient;

// Its options are in the slot's list (SubscriberLists).
struct LedSubscription {
  routing::Slot slot;
  std::uint32_t position = 0;  // in the slot's list of subscribers or members
  std::uint32_t in_log = 0;    // changes of it that are proposed and not applied
};

// Topics of retained messages that a session was sent live of late. A page of retained messages
// that comes from another node may be older.
class LiveTopics {
 public:
  void Add(std::string_view topic, std::int64_t now_ms) {
    topics_.insert_or_assign(std::string(topic), now_ms);
  }
  void Forget(std::int64_t before_ms) {
    std::erase_if(topics_, [before_ms](const auto& topic) { return topic.second < before_ms; });
  }
  [[nodiscard]] bool Has(std::string_view topic) const {
    return topics_.find(topic) != topics_.end();
  }

 private:
  std::map<std::string, std::int64_t, std::less<>> topics_;  // when it was sent
};

// The delivery state of a session's queue on its current connection.
struct Feed {
  bool open = false;
  bool page_asked = false;  // of a replay: in the log, or requested
  bool fetching = false;    // messages of the queue are being read from the tables
  bool dirty = false;       // in the dispatcher's list
  bool holds_live = false;  // see LiveHold
  bool window_grows = false;
  std::uint16_t window = 0;           // most deliveries in flight
  std::uint16_t proposed_window = 0;  // in the log and not applied; 0: none
  std::uint16_t keep_alive_s = 0;
  session::SendWindow wanted_window;
  std::uint64_t cursor = 1;  // what has a smaller number was looked at
  session::Inflight inflight{session::kQueueNumbered};
  std::uint64_t here_up_to = 0;      // behind `cursor` they were in memory when somebody looked
  std::int64_t held_until_ms = 0;    // 0: it holds no message
  std::unique_ptr<LiveTopics> live;  // while pages of replays may come from elsewhere, or wait
  BodyId awaited_body = 0;           // is being read
  CachedBody body;                   // the next or last one sent, so that others find the same copy
  // NodeContext::backlog_readers, from the first page until all stored messages are sent.
  std::shared_ptr<const void> backlog_reader;
};

struct LedSession {
  LedSession(LedClient& of, SessionId number) : client(of), id(number) {}

  LedClient& client;
  const SessionId id;
  FilterMap<LedSubscription> subscriptions;  // by text
  Feed feed;
  // Acknowledged by the client, and not taken out of the queue by an entry yet.
  std::uint64_t finished_in_log = 0;
  std::uint32_t subscribes_in_log = 0;              // proposed and not applied
  std::uint32_t enqueues_in_log = 0;                // likewise; counted only with mqtt.queue_qos0
  bool queues_qos0 = false;                         // a bridge with queue.keep_qos0
  std::uint8_t stuck_connections = 0;               // see StuckSessions
  std::uint32_t stuck_at = 0;                       // low bits of a sequence number
  std::uint64_t counted = 0;                        // in StoreCounters::queued
  std::unique_ptr<session::SubscriberDrops> drops;  // for the log, while this node leads
  // Where the session stands in the list of copies of the message that `merge_mark` names.
  std::uint32_t merge_mark = 0;
  std::uint32_t merge_place = 0;
};

struct LedClient {
  explicit LedClient(const SharedText& client_id) : id(client_id) {}

  const SharedText id;
  net::ConnectionHandle owner;
  std::uint64_t user = 0;               // HashUserName() of the owner or the session
  bool open = false;                    // the owner's claim is granted
  bool recorded = false;                // the shard knows of the owner: its end is an entry
  std::uint32_t in_log = 0;             // entries of its that are proposed and not applied
  std::unique_ptr<LedSession> session;  // null: ephemeral
  std::unique_ptr<session::ClaimRequest> waiting;  // until the owner has ended

  [[nodiscard]] bool idle() const {
    return !owner && session == nullptr && waiting == nullptr && in_log == 0;
  }
};

}  // namespace tern::replica
