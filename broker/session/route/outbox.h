// What one loop has for the reactors, and for the clients of other nodes, at the end of its turn:
// one batch of messages for each.
//
// Bounded by credit: what has been posted to a receiver and not yet run there. Above the limit QoS
// 0 is dropped and counted; QoS > 0 is taken, and the loop's publishers are asked to pause until
// the receiver has caught up (over_limit). Home: the loop's thread; the receiver only counts down.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/net/loop.h"
#include "broker/routing/destination.h"
#include "broker/session/route/handoff.h"
#include "storage/base/shared_bytes.h"

namespace tern::session {

// Takes the batches of other loops; one for each reactor and each other node.
class HandoffReceiver {
 public:
  virtual void Receive(const HandoffBatch& batch) = 0;

 protected:
  ~HandoffReceiver() = default;
};

class Outbox {
 public:
  // Bytes on their way from one loop to another, unless somebody says otherwise.
  static constexpr std::uint64_t kBytesMax = std::uint64_t{64} << 20;

  explicit Outbox(std::uint64_t bytes_max = kBytesMax) : bytes_max_(bytes_max) {}
  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  // Reactors in the order of their numbers, which follow each other; wired once, before the first
  // message.
  void AddReactor(net::Loop& loop, HandoffReceiver& receiver);

  // Nodes of the cluster in the order of their numbers, from 0; `loop` has the way to them.
  void AddNode(net::Loop& loop, HandoffReceiver& receiver);

  // To a reactor or a node. False when the message was not taken: the receiver is behind, and QoS
  // is 0.
  [[nodiscard]] bool Append(routing::Destination to, const mqtt::MessageView& message,
                            const SharedBytes& shared_payload, const Origin& origin,
                            std::span<const SlotPick> slots, routing::Stamp stamp);

  [[nodiscard]] bool has_open_batches() const noexcept { return has_open_batches_; }
  // Posts what has gathered. At the end of a turn, before its quiet point.
  void Flush();
  void FlushReactors();

  // Some receiver is behind: whoever publishes should stop reading for now.
  [[nodiscard]] bool over_limit() const noexcept;

 private:
  class Delivery;

  struct Peer {
    net::Loop* loop;
    HandoffReceiver* receiver;
    HandoffBatch open;
    std::uint64_t posted = 0;
    // Counted up by the receiver as it runs batches; shared with batches that outlive us at the
    // end.
    std::shared_ptr<std::atomic<std::uint64_t>> taken;

    [[nodiscard]] std::uint64_t on_the_way() const noexcept {
      return posted - taken->load(std::memory_order_relaxed) + open.cost();
    }
  };

  [[nodiscard]] static Peer MakePeer(net::Loop& loop, HandoffReceiver& receiver);
  static void Post(std::span<Peer> peers);
  [[nodiscard]] Peer& PeerOf(routing::Destination to);

  const std::uint64_t bytes_max_;
  std::uint32_t first_ = 0;  // the number of the first reactor
  std::size_t reactors_ = 0;
  bool has_open_batches_ = false;
  std::vector<Peer> peers_;  // reactors, then nodes
};

}  // namespace tern::session
