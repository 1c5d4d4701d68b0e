// Turns a message into a log entry for the durable subscribers in one shard, with one copy for each
// session.
//
// QoS 0 goes to whoever is connected, from memory and without an entry. With mqtt.queue_qos0 it
// is queued while the client is offline or has a backlog.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/session/route/publication.h"
#include "broker/session/store.h"
#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/queue_dispatcher.h"

namespace tern::replica {

class PublishHandler final : public session::Subscribers {
 public:
  PublishHandler(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer,
                 QueueDispatcher& dispatcher)
      : context_(context),
        proposals_(proposals),
        body_writer_(body_writer),
        dispatcher_(dispatcher) {
    context.tracer.taps().NamePublishersWith([this](net::ConnectionHandle) { return publisher_; });
  }

  // All subscriptions of the shard are in the index from now on.
  void BecomeLeader() { complete_since_ = context_.node.index.AdvanceStamp(); }
  void Publish(const request::Publish& request, const Source& source);

  // Everything that Deliver() is given from now on is for this waiter and of this source.
  // `publisher`: its client identifier, where no connection says whose it is; good until End().
  void Begin(std::uint32_t waiter, const Source& source, std::string_view publisher = {}) {
    waiter_ = waiter;
    source_ = source;
    publisher_ = publisher;
    urgency_ = group::Urgency::kNow;
  }
  void End() { Begin(Waiters::kNobody, {}); }

  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp) override;
  [[nodiscard]] auth::Names NamePublisher(const session::Origin& origin) override;

 private:
  struct Copy {  // for one session that several filters matched
    LedSession* session;
    mqtt::QoS qos;
    bool retain_as_published;
    std::string_view group;
    std::vector<std::uint32_t> identifiers;
    std::uint32_t only_identifier = 0;  // with mqtt.copy_per_subscription_id
  };

  // Whether the request's slots name all of its recipients, which saves a second match.
  [[nodiscard]] bool CanUseSlots(const request::Publish& request) const;
  void MatchAndDeliver(session::Publication& publication, const Recipients& recipients,
                       bool is_from_outbox);
  // The member of this shared group ("$share/name/filter") that was to get the message is gone, so
  // the outbox looks for another one. Deliver() has to follow.
  void LeaveOver(const session::Publication& publication, std::string group);
  // The message is the client's own, for No Local.
  [[nodiscard]] bool IsOf(const session::Publication& publication, const LedClient& client) const;
  void Collect(const session::Publication& publication,
               const SubscriberLists::Subscriber& subscriber);
  void DeliverToMember(session::Publication& publication, session::SlotPick pick,
                       routing::Stamp stamp);
  [[nodiscard]] bool MustQueueQos0(const LedSession& session) const;
  void DeliverCopy(session::Publication& publication, Copy&& copy);
  void DropCopy(const LedClient& client, session::DropReason reason,
                const session::Publication& publication);
  void Propose(session::Publication& publication);
  void ProposePart(const EnqueueEntry& entry, session::Publication& publication);

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  QueueDispatcher& dispatcher_;
  routing::Stamp complete_since_;
  std::uint32_t waiter_ = Waiters::kNobody;
  Source source_;
  group::Urgency urgency_ = group::Urgency::kNow;
  std::string_view publisher_;
  std::vector<Copy> copies_;
  bool has_second_copies_ = false;             // a session is in `copies_` more than once
  std::vector<EnqueueEntry::Target> targets_;  // of the message in hand
  std::deque<std::string> left_over_;          // texts that stay where they are
  EnqueueEntry entry_;                         // in the making; its lists keep their memory
  std::uint32_t mark_ = 0;
  std::uint32_t dropped_copies_ = 0;  // of the message in hand
  std::uint32_t depth_ = 0;  // of Deliver(): a group that nobody took comes back through it
};

}  // namespace tern::replica
