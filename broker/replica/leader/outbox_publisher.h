// Publishes the outbox items of a shard set: stores their retained values, picks members of shared
// groups, and sends them to all shards and nodes that have subscribers.
//
// Used on the store thread, never on a worker.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/leader/outbox_sender.h"
#include "broker/replica/leader/publishing.h"
#include "broker/replica/leader/retaining.h"

namespace tern::replica {

class OutboxPublisher final : public OutboxTarget {
 public:
  OutboxPublisher(WorkerParts& parts, Publishing& publishing, Retaining& retaining)
      : parts_(parts), publishing_(publishing), retaining_(retaining) {}

  // These take the tickets (WorkerParts::TicketOf()) that it sends to other sets and nodes.
  // Number 0 if the message is no outbox item.
  [[nodiscard]] Source GetItem(const session::Ticket& ticket) const;
  // Shared groups ("share/filter") that have a member for the item already, or are asked for one.
  [[nodiscard]] std::vector<std::string> ListPickedGroups(const session::Ticket& ticket) const;
  // Before Complete(), for a retained write.
  void SetRetainedVersion(const session::Ticket& ticket, const session::RetainedVersion& version);
  // The receiver has the message. Tickets of an earlier leadership are ignored.
  void Complete(const session::Ticket& ticket);

  void RetainFor(std::uint32_t waiter, const Source& source, const mqtt::MessageView& message,
                 const SharedBytes& shared_payload) override;
  std::vector<ShardOutbox::Item::Pick> PickFor(const Source& source,
                                               const session::Publication& publication,
                                               const session::Subscription* group,
                                               std::span<const ShardOutbox::Item::Pick> before,
                                               bool again) override;
  void PublishFor(std::uint32_t waiter, const Source& source, session::Publication& publication,
                  std::string_view client_id, const session::Subscription* group,
                  std::span<const ShardOutbox::Item::Pick> picks) override;

 private:
  [[nodiscard]] std::vector<routing::Slot> FindPickedSlots(
      const Source& source, std::span<const ShardOutbox::Item::Pick> picks);
  // False if the picked node has ended, and its members with it.
  bool PublishToEphemeralMember(const ShardOutbox::Item::Pick& pick,
                                session::Publication& publication, const Source& source,
                                const session::Ticket& ticket) const;

  WorkerParts& parts_;
  Publishing& publishing_;
  Retaining& retaining_;
};

}  // namespace tern::replica
