// Changes a bridge's queue for the admin API without claiming its session, which the running bridge
// would claim back at once. Skip() also serves clients' sessions.
//
// Valid for one turn of the store's loop.
#pragma once

#include <cstdint>
#include <functional>

#include "broker/store/leader/led_session.h"
#include "broker/store/leader/session_import.h"
#include "broker/store/leader/shard_editor.h"
#include "broker/store/leader/stuck_sessions.h"
#include "broker/store/state/session_records.h"

namespace tern::replica {

// The first queued message that the remote broker has not received, if any. Those before it only
// await PUBCOMP.
[[nodiscard]] MessageList::Iterator FindFirstUndelivered(const SessionRecord& record);

class BridgeQueueEditor {
 public:
  BridgeQueueEditor(const ShardEditor& shard, LedSession& session, const SessionRecord& record)
      : shard_(shard), session_(session), record_(record) {}

  enum class SkipResult : std::uint8_t {
    kProposed,
    kNotFirst,  // the message has left the queue, or has been received
    kBusy,      // a claim or an acknowledgement is being committed; try again
    kSending,   // the bridge's connection takes messages, and `disconnect` is false
  };
  // Proposes to remove the message, if FindFirstUndelivered() still returns it. A connection that
  // may have it in flight is closed, because its window could not be corrected.
  [[nodiscard]] SkipResult Skip(SessionId session, std::uint64_t sequence, bool disconnect);

  [[nodiscard]] bool IsStuckAt(std::uint64_t sequence) const {
    return StuckSessions::IsStuckAt(session_, sequence);
  }

  [[nodiscard]] SessionImport BeginAppend();

  // Runs `done` when everything proposed so far is applied. If leadership is lost first, `done` is
  // destroyed without being run.
  void AwaitCommit(std::function<void()> done);

 private:
  ShardEditor shard_;
  LedSession& session_;
  const SessionRecord& record_;
};

}  // namespace tern::replica
