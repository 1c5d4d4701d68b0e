// Who is connected to one shard under which client identifier (G5), and the sessions that its
// clients have.
//
//   claim: nobody owns the identifier -> an entry opens it, granted when that is applied
//          somebody does -> the owner is told (OnTakenOver); the entry follows its End
//          it is another user's and the claim protects sessions -> refused
//          it needs room that its tenant lacks -> refused
//          a bridge claims it and another reactor owns it -> refused, unless it is a restore
//          its last will is in the outbox -> granted when that is trimmed
//          it has presence and the outbox is long -> granted when that has become short
//   end:   an entry closes it; the shard publishes, keeps or drops the will and the session
//
// Clients of whom the shard keeps nothing (no session, no will, no presence) cost no entry: their
// claims are granted and ended here.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/store/leader/client_table.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/pending_wills.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/leader/queue_dispatcher.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

class SessionOwners {
 public:
  SessionOwners(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer,
                QueueDispatcher& dispatcher)
      : context_(context),
        proposals_(proposals),
        body_writer_(body_writer),
        dispatcher_(dispatcher) {}

  void Claim(session::ClaimRequest request);
  void End(LedClient& client, const session::EndRequest& request);
  // A connection that an earlier leader has let in.
  void Resume(const request::Resume& request);
  // Proposes the end of all connections of an incarnation that is over.
  void LoseIncarnation(Incarnation incarnation);
  // Ends the client's connections on a node that is down; the client may be gone afterwards. The
  // log learns of it by LoseConnectionsEntry, which is proposed before.
  void LoseConnectionsOf(LedClient& client, NodeNumber node);
  // Ends the next connections of living nodes that the log has and nobody has resumed. True when
  // all are done; once per leadership.
  [[nodiscard]] bool CloseUnresumed(Slice& slice);
  void OnApplied(const OpenProposal& proposal, const Applied& applied);
  // Sessions that an entry ended are no more.
  void OnEnded(const Applied& applied);

  // The end of a turn: grants the claims whose wills are trimmed.
  void Flush();
  // Flush() has nothing to do while the outbox is empty.
  [[nodiscard]] bool is_idle() const {
    return wills_.empty() && behind_events_.empty() && behind_wills_.empty();
  }

  // For an entry that may begin or end a connection with presence; 0 if the shard has none.
  [[nodiscard]] std::uint64_t GetWallTimeMs() const;

  // An entry that named this client is applied; the client may be gone afterwards.
  void LeaveLog(LedClient& client);
  // Null when there is no such session.
  [[nodiscard]] LedSession* Find(SessionId id) const { return clients_.FindSession(id); }

  // Who has this identifier now; nothing: nobody.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    const LedClient* const found = clients_.Find(client_id);
    return found == nullptr ? net::ConnectionHandle() : found->owner;
  }

  // The next sessions as the shard has them, nobody connected; true when all are here. Nothing is
  // here before the first call, and the shard does not change until the last.
  [[nodiscard]] bool Restore(Slice& slice);
  // The next clients go; true when nothing is left. Their nodes resume them at the next leader.
  [[nodiscard]] bool Abandon(Slice& slice);

 private:
  // A claim whose entry is applied.
  struct Opened {
    net::ConnectionHandle connection;
    session::ClaimAnswer answer;
    std::uint32_t window;
  };

  void RefuseBridge(const LedClient& client, net::ConnectionHandle connection);
  void LogReplacedSession(const LedClient& client, std::string_view new_user);
  void Begin(LedClient& client, session::ClaimRequest request);
  [[nodiscard]] std::optional<std::uint64_t> FindPendingWill(const LedClient& client);
  void GrantAfterWill(LedClient& client, const Opened& opened);
  void Grant(LedClient& client, const Opened& opened);
  void Disconnect(LedClient& client);
  void GoOn(LedClient& client);
  void DropWaiting(LedClient& client);
  void ProposeOpen(LedClient& client, const session::ClaimRequest& request);
  LedSession& BeginSession(LedClient& client, SessionId id);
  void RestoreSubscriptions(LedSession& session, const SessionRecord& record);
  void EndSession(LedClient& client);
  void EraseIfIdle(LedClient& client);

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  QueueDispatcher& dispatcher_;
  ClientTable clients_;
  std::optional<std::string> restored_;  // the last client identifier that Restore() has seen
  std::optional<std::string> checked_;   // likewise for CloseUnresumed()
  PendingWills wills_;
  std::map<std::uint64_t, Opened> behind_wills_;  // by the number of the will
  // With the number up to which the outbox must be trimmed; rising.
  std::deque<std::pair<std::uint64_t, Opened>> behind_events_;
  // The shard has had presence during this leadership, which proves that all nodes support it.
  bool has_presence_ = false;
};

}  // namespace tern::replica
