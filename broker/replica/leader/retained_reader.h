// Serves what needs proof that this node still leads its shard set (rule 8): scans of retained
// messages, floors for new subscriptions (G7), and answers to retained writes that are not logged.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/leader/read_index_queue.h"
#include "broker/replica/leader/retaining.h"
#include "broker/replica/leader/shard_leader.h"

namespace tern::replica {

class RetainedReader {
 public:
  RetainedReader(WorkerParts& parts, const ShardLeaders& shards, Retaining& retaining)
      : parts_(parts), shards_(shards), retaining_(retaining) {}

  // As in session::Store.
  void Scan(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
            std::string_view cursor, std::uint32_t count);
  void ReadFloor(session::Ticket ticket, std::span<const std::string> filters);
  [[nodiscard]] bool NeedsFloor() const { return retaining_.has_written(); }
  // For a durable SUBSCRIBE to a single node's only set. Otherwise the router does it
  // (FloorReader).
  void MaybeAttachFloor(std::vector<session::Subscription>& subscriptions);

  // Once per turn: requests a read index for all that waits.
  void Flush();
  [[nodiscard]] ReadIndexQueue& queue() { return queue_; }
  [[nodiscard]] const ReadIndexQueue& queue() const { return queue_; }

 private:
  [[nodiscard]] session::RetainedFloor CollectFloor(std::span<const std::string> filters);
  // Runs the action if this leadership lasts until a quorum has confirmed it.
  void RunConfirmed(std::function<void()> action);
  void AnswerUnloggedWrites();

  WorkerParts& parts_;
  const ShardLeaders& shards_;
  Retaining& retaining_;
  ReadIndexQueue queue_;
};

}  // namespace tern::replica
