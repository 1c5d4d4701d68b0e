// A matched message to its durable subscribers: one copy for each session, one entry for each
// shard.
//
// QoS 0 goes to whoever is connected, from memory and without an entry. With mqtt.queue_qos0 it
// is queued while the client is offline or has a backlog. Home: the worker.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/leader/shard_leader.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/session/publication.h"
#include "broker/session/store.h"

namespace tern::replica {

class Publishing {
 public:
  Publishing(WorkerParts& worker, const std::vector<std::unique_ptr<ShardLeader>>& shards)
      : worker_(worker), shards_(shards), targets_(worker.shards) {}

  // Everything that Deliver() is given from now on is for this waiter and of this source.
  // `publisher`: its client identifier, where no connection says whose it is; good until End().
  void Begin(std::uint32_t waiter, const Source& source, std::string_view publisher = {}) {
    waiter_ = waiter;
    source_ = source;
    publisher_ = publisher;
    urgency_ = group::Urgency::kNow;
  }
  // After Begin(), for a client's publish: it may wait for the next group commit.
  void Pace(const session::Ticket& ticket) {
    if (worker_.pacer != nullptr && worker_.pacer->ShouldDelay(ticket)) {
      urgency_ = group::Urgency::kLazy;
    }
  }
  void End() { Begin(Waiters::kNobody, {}); }

  // The member of this shared group ("$share/name/filter") that was to get the message is not here
  // any more: an outbox looks for another one. Before Deliver(), which has to follow.
  void LeaveOver(const session::Publication& publication, std::string group);

  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp);

 private:
  struct Copy {  // for one session that several filters matched
    LedSession* session;
    mqtt::QoS qos;
    bool retain_as_published;
    std::string_view group;
    std::vector<std::uint32_t> identifiers;
    std::uint32_t only_identifier = 0;  // with mqtt.copy_per_subscription_id
  };

  // The message is the client's own, for No Local.
  [[nodiscard]] bool IsOf(const session::Publication& publication, const LedClient& client) const;
  void Collect(const session::Publication& publication,
               const SubscriberLists::Subscriber& subscriber);
  void DeliverToMember(session::Publication& publication, session::SlotPick pick,
                       routing::Stamp stamp);
  [[nodiscard]] bool MustQueueQos0(const LedSession& session) const;
  void DeliverCopy(session::Publication& publication, Copy&& copy);
  [[nodiscard]] std::vector<EnqueueEntry::Target>& TargetsIn(ShardLeader& shard);
  void Propose(session::Publication& publication);
  void ProposePart(ShardLeader& shard, const EnqueueEntry& entry,
                   session::Publication& publication);

  WorkerParts& worker_;
  const std::vector<std::unique_ptr<ShardLeader>>& shards_;
  std::uint32_t waiter_ = Waiters::kNobody;
  Source source_;
  group::Urgency urgency_ = group::Urgency::kNow;
  std::string_view publisher_;
  std::vector<Copy> copies_;
  bool has_second_copies_ = false;  // a session is in `copies_` more than once
  // By shard, of the message in hand; `touched_` are the shards that have some.
  struct ShardTargets {
    ShardLeader* shard = nullptr;
    std::vector<EnqueueEntry::Target> targets;
  };
  std::vector<ShardTargets> targets_;
  std::vector<std::uint32_t> touched_;
  std::deque<std::string> left_over_;  // texts that stay where they are
  EnqueueEntry entry_;                 // in the making; its lists keep their memory
  std::uint32_t mark_ = 0;
  std::uint32_t depth_ = 0;  // of Deliver(): a group that nobody took comes back through it
};

}  // namespace tern::replica
