// From the queues of one shard to the clients that are connected: what to send next, how much may
// be in flight, what the client has done with it, and retained messages for new subscriptions.
//
//   applied --Touch--> Flush: deliveries within the window, then pages of replays
//             a message that is in the tables alone is fetched first; what is behind it waits
//             retained messages of other shards are requested
//   client  --Finished--> out of the queue by an entry that may wait
//           --Received--> PUBREL when its entry is applied
//
// What was sent on this connection is known here alone; a new connection begins at the front of the
// queue, with DUP for what was sent before [MQTT-4.4.0-1].
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/live_hold.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/leader/queue_pager.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

class QueueDispatcher {
 public:
  QueueDispatcher(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer,
                  QueuePager& pager)
      : context_(context),
        proposals_(proposals),
        body_writer_(body_writer),
        pager_(pager),
        live_hold_(context) {}

  // A connection begins with an empty window, or has ended.
  void Open(LedSession& session, std::uint32_t window);
  void Close(LedSession& session);
  // A connection that another leader has fed so far. What the client has finished and the log does
  // not know yet is acknowledged.
  void Resume(LedSession& session, const request::Resume& request);
  // The session is about to go.
  void Forget(LedSession& session);
  // Leadership is lost: deliveries stop, and the pages that were requested are ignored.
  void Abandon();
  // A new leader begins no replay until it takes SUBSCRIBEs. One whose SUBACK was lost with the old
  // leader comes again, and would repeat the retained messages.
  void HoldNewReplays() { holds_new_replays_ = true; }
  void ReleaseNewReplays();
  // So many of its messages count as queued from now on.
  void Count(LedSession& session, std::uint64_t owed);

  void Finished(LedSession& session, std::uint64_t sequence);
  void Received(LedSession& session, std::uint64_t sequence);
  // Removes a queued message that is not in flight.
  void Discard(LedSession& session, std::uint64_t sequence);
  void OnApplied(const AcknowledgeProposal::Item& item);
  void OnApplied(const ReplayProposal& proposal);
  void OnFetched(LedSession& session, const PageWanted& page);
  // The response to a request::ScanRetained of this leader.
  void TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                const std::optional<std::string>& next);
  // Which shard has asked.
  [[nodiscard]] static std::uint32_t ShardOf(std::uint32_t scan) { return scan % kShardsMax; }

  // A message sent to the connected client now would overtake one in its queue.
  [[nodiscard]] bool HasUnsent(const LedSession& session) const;

  // Something came into its queue, or out of it.
  void Touch(LedSession& session);
  // Feeds everybody who was touched. At the end of a turn.
  void Flush();
  [[nodiscard]] bool is_idle() const {
    return touched_.empty() && body_readers_.empty() && live_hold_.empty() && probe_ends_.empty();
  }
  [[nodiscard]] std::int64_t GetNextDeadline() const;

  [[nodiscard]] LiveHold& live_hold() { return live_hold_; }
  [[nodiscard]] const LiveHold& live_hold() const { return live_hold_; }

 private:
  void EndProbe(const LedSession& session);
  void ResizeWindow(LedSession& session, const SessionRecord& record);
  void SendNext(LedSession& session, const SessionRecord& record);
  void Send(LedSession& session, const SessionRecord& record, const QueuedMessage& queued);
  void Fetch(LedSession& session, std::uint64_t from);
  // Of the message `next`, into Feed::body. False: the session waits for it.
  [[nodiscard]] bool FetchBody(LedSession& session, MessageList::Iterator next);
  void StopAwaitingBody(LedSession& session);
  void TouchBodyReaders();
  [[nodiscard]] session::MessageRef AttachBody(const LedSession& session,
                                               const QueuedMessage& queued);
  void ReadAhead(LedSession& session, const SessionRecord& record);
  void AskForPage(LedSession& session, const SessionRecord& record);
  // Goes on with a batch of replays, of whose work budget `spent` is used, up to its end or the
  // first replay that another shard must answer.
  void ReadReplays(LedSession& session, std::span<const KeptReplay> replays, std::uint32_t spent);
  // Proposes the page of the first of `replays`. True if the batch goes on with the second.
  [[nodiscard]] bool AddToBatch(LedSession& session, std::span<const KeptReplay> replays,
                                const RetainedView::Page& page, std::uint32_t& spent);
  [[nodiscard]] bool HoldsAllMatches(std::string_view filter) const;
  void AskElsewhere(LedSession& session, const KeptReplay& kept, std::uint32_t count,
                    std::uint32_t spent);
  void ProposePage(LedSession& session, const KeptReplay& kept, const RetainedView::Page& page,
                   bool ends_batch);
  // `bodies`: one for each message.
  void ProposeReplay(LedSession& session, const KeptReplay& kept, const RetainedView::Page& page,
                     std::span<const BodyId> bodies, bool ends_batch);
  void ResumeReplay(std::uint32_t scan, const RetainedView::Page& page,
                    std::span<const BodyId> bodies);
  [[nodiscard]] session::RetainedFloor GetFloor(LedSession& session, const KeptReplay& kept) const;
  [[nodiscard]] std::uint32_t BeginScan(LedSession& session, const KeptReplay& kept,
                                        std::uint32_t spent = 0);
  struct EndedScan {
    LedSession* session = nullptr;        // null if it no longer wants the page
    std::span<const KeptReplay> replays;  // from the scanned one on
    std::uint32_t spent = 0;
  };
  [[nodiscard]] EndedScan EndScan(std::uint32_t scan);
  [[nodiscard]] static bool AllSent(const LedSession& session, const SessionRecord& record);
  void ProposeRemoval(LedSession& session, net::ConnectionHandle connection, std::uint64_t sequence,
                      AcknowledgeEntry::What what);
  [[nodiscard]] static bool HasRoom(const LedSession& session);
  [[nodiscard]] static bool InFlight(const LedSession& session, std::uint64_t sequence);

  // A page of retained messages that is requested from other shards, or waits for a body.
  struct Asked {
    LedSession* session;
    std::uint64_t replay;
    std::uint32_t spent;  // of its batch's work budget
  };
  static constexpr std::uint32_t kShardsMax = 1024;

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  QueuePager& pager_;
  LiveHold live_hold_;
  std::map<std::uint32_t, Asked> asked_;  // by scan
  std::uint32_t last_scan_ = 0;
  std::map<std::pair<BodyId, SessionId>, LedSession*> body_readers_;
  // During Flush(): messages with their payloads, by the message without it.
  std::map<const session::StoredMessage*, session::MessageRef> attached_;
  std::vector<LedSession*> touched_;
  std::vector<LedSession*> feeding_;
  bool holds_new_replays_ = false;
  std::map<SessionId, LedSession*> held_replays_;
  // Sessions that get one message at a time (see StuckSessions), and until when.
  std::map<SessionId, std::int64_t> probes_;
  std::map<std::pair<std::int64_t, SessionId>, LedSession*> probe_ends_;
};

}  // namespace tern::replica
