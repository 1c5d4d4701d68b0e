// From the outbox of one shard to everybody: wills, QoS 2 of durable publishers, and what members
// of shared groups have left behind (rule 10 of the design).
//
//   item -> (its retained value is applied ->) matched -> enqueued in all shards -> trimmed
//                                              (-> picks of members elsewhere are applied -> ...)
//
// In the order of their numbers; an item with RETAIN lets the next one wait until its value is
// applied, so that nobody sees the topic go back (G4, G7). Values of different topics share that
// wait. Entries that come of an item carry its number: shards that have it already take it as
// nothing, so that an item that is sent again after a crash is there once (G2, G6). Whoever has
// subscribed meanwhile gets it then, so one with RETAIN is answered when its trim is applied: else
// it could follow a value that was published after its PUBREC (G7).
#pragma once

#include <cstdint>
#include <deque>
#include <span>

#include "broker/session/route/publication.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/leader/queue_pager.h"
#include "storage/base/block_queue.h"

namespace tern::replica {

class OutboxPublisher;

class OutboxSender {
 public:
  OutboxSender(LeaderContext& context, Proposals& proposals, QueuePager& pager,
               OutboxPublisher& publisher)
      : context_(context),
        proposals_(proposals),
        pager_(pager),
        publisher_(publisher),
        id_(context.shard + 1) {}

  // What the item with this number, which is not trimmed, is published as.
  [[nodiscard]] Source SourceOf(std::uint64_t number) const;
  [[nodiscard]] const ShardOutbox::Item& ItemOf(std::uint64_t number) const;

  // The answer to a QoS 2 message of a durable publisher, which became item `number`.
  void AnswerWhenSent(std::uint64_t number, const session::Ticket& ticket,
                      const session::Origin& origin);
  // Sends what came, and has trimmed what is everywhere. At the end of a turn.
  void Flush();
  [[nodiscard]] bool is_idle() const {
    return context_.state->outbox().items().empty() && sending_.empty() && trimming_.empty();
  }
  // An item's retained value is applied, or all shards have its message.
  void OnArrived(std::uint64_t number, const session::RetainedVersion& version);
  // An item's picks are in the log.
  void OnPicked(std::uint64_t number);
  // Messages that this session has left are in memory.
  void OnFetched(SessionId session);

  // Goes on where the last leader stopped.
  void Restore();
  // Another leader goes on.
  void Abandon();

 private:
  enum class Step : std::uint8_t { kNew, kRetaining, kRetained, kPicking, kPublishing, kDone };
  struct Sending {
    explicit Sending(std::uint64_t item) : number(item) {}

    std::uint64_t number;
    Step step = Step::kNew;
    bool picked = false;
    bool picks_in_log = false;
    bool retains = false;
    session::Ticket ticket = {};
    session::Origin origin = {};
    session::RetainedVersion version = {};  // of its retained value
    CachedBody body = {};                   // the item's, until it is published
  };

  // False: what is behind it has to wait.
  [[nodiscard]] bool Advance(Sending& sending);
  void Trim();
  void Fetch(std::uint64_t number);
  // With its payload.
  [[nodiscard]] static session::MessageRef GetMessage(const Sending& sending,
                                                      const ShardOutbox::Item& item);
  void Begin(Sending& sending, const ShardOutbox::Item& item);
  void RetainAhead();
  void Publish(Sending& sending, const ShardOutbox::Item& item);
  [[nodiscard]] session::Origin GetOrigin(const Sending& sending,
                                          const ShardOutbox::Item& item) const;
  void PickAhead();
  void LogPicks(Sending& sending, std::span<const ShardOutbox::Item::Pick> picks);
  void Finish(Sending& sending);
  // May the owner of a will still publish it?
  [[nodiscard]] bool MayPublish(const ShardOutbox::Item& item) const;
  [[nodiscard]] Sending* Find(std::uint64_t number);

  LeaderContext& context_;
  Proposals& proposals_;
  QueuePager& pager_;
  OutboxPublisher& publisher_;
  const SourceId id_;
  BlockQueue<Sending> sending_;      // by number, without gaps; what is not trimmed
  std::deque<Sending> trimming_;     // with RETAIN, until their trim is applied
  std::uint64_t last_number_ = 0;    // that is in sending_
  std::uint64_t trimmed_up_to_ = 0;  // proposed
  std::size_t next_ = 0;             // of sending_: those before have begun or are done
  SessionId fetching_;               // who has left the message that is awaited; 0: none is
};

}  // namespace tern::replica
