// Publishes the outbox items of a shard: stores their retained values, picks members of shared
// groups, and sends them to all shards and nodes that have subscribers.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/store/leader/outbox_sender.h"
#include "broker/store/leader/publish_handler.h"
#include "broker/store/leader/retained_writer.h"
#include "broker/store/leader/stream_appender.h"

namespace tern::replica {

class OutboxPublisher final : public RequestSink {
 public:
  OutboxPublisher(LeaderContext& context, PublishHandler& publishes,
                  RetainedWriter& retained_writer, StreamAppender& appender)
      : context_(context),
        publishes_(publishes),
        retained_writer_(retained_writer),
        appender_(appender) {}

  // From the shard's Publisher: a message for another shard or node.
  void Publish(routing::Destination to, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, std::span<const std::string> skipped,
               routing::Stamp stamp, session::Ticket ticket) override;
  // From the same: an append to a stream.
  void Submit(Request&& request) override;
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override {
    return &context_.node.shared.catalog_source;
  }
  [[nodiscard]] tenancy::Ledger* GetLedger() const override { return &context_.node.shared.ledger; }
  // The receiver has the message of this LeaderContext::TicketOf(). `version`: of a retained write.
  // Tickets of an earlier leadership are ignored.
  void Complete(std::uint64_t ticket, const session::RetainedVersion& version = {});

  // Stores the retained value. Its shard has it, and readers see it, when `waiter` completes.
  void RetainFor(std::uint32_t waiter, const Source& source, const mqtt::MessageView& message,
                 const SharedBytes& shared_payload);
  // Picks the members of shared groups that are ephemeral or in other shards, besides those of
  // `before`. They must be logged before PublishFor(). `again`: only for groups that have no other
  // member left. `group`: as in PublishFor().
  std::vector<ShardOutbox::Item::Pick> PickFor(const Source& source,
                                               const session::Publication& publication,
                                               std::string_view group,
                                               std::span<const ShardOutbox::Item::Pick> before,
                                               bool again);
  // All shards and nodes with subscribers have the message when `waiter` completes. `client_id`:
  // its publisher, if known. `group`: if not empty, only one member of this shared group gets it.
  void PublishFor(std::uint32_t waiter, const Source& source, session::Publication& publication,
                  std::string_view client_id, std::string_view group,
                  std::span<const ShardOutbox::Item::Pick> picks);

 private:
  [[nodiscard]] std::vector<routing::Slot> FindPickedSlots(
      const Source& source, std::span<const ShardOutbox::Item::Pick> picks);
  // False if the picked node has ended, and its members with it.
  bool PublishToPick(const ShardOutbox::Item::Pick& pick, session::Publication& publication,
                     const Source& source, const session::Ticket& ticket);

  LeaderContext& context_;
  PublishHandler& publishes_;
  RetainedWriter& retained_writer_;
  StreamAppender& appender_;
  session::Publication* publication_ = nullptr;  // during PublishFor()
};

}  // namespace tern::replica
