// Subscribes to the topics of its flow, acknowledges what comes and checks every message.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/ternbench/connection.h"
#include "tools/ternbench/sequence_check.h"

namespace tern::bench {

class Flow;

class Subscriber final : public Connection {
 public:
  // `flow` must have all its publishers, and outlives this object.
  Subscriber(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
             std::vector<std::string> filters, Flow& flow);

  // Follows CONNACK by itself, except with --replay.
  void Subscribe();

  // One for each stream of the flow; empty for a member of a shared subscription.
  [[nodiscard]] const std::vector<SequenceCheck>& Checks() const noexcept { return checks_; }
  // Of a member of a shared subscription: messages of a stream that came after later ones.
  [[nodiscard]] std::uint64_t OutOfOrderForMember() const noexcept { return out_of_order_; }
  [[nodiscard]] std::uint64_t WrongPayloads() const noexcept { return wrong_payloads_; }

 protected:
  void OnConnected() override;
  void OnPacket(const Packet& packet) override;

 private:
  void OnPublish(const Packet& packet);
  void OnSuback(const Packet& packet);
  void Check(const Stamp& stamp);
  void CheckMember(std::size_t index, std::uint64_t sequence);

  Flow& flow_;
  const std::uint32_t first_stream_;
  const std::size_t streams_;
  std::vector<SequenceCheck>* shared_checks_;
  std::vector<SequenceCheck> checks_;
  std::vector<std::uint64_t> member_next_;  // of each stream, if shared
  std::vector<std::string> filters_;
  unsigned subacks_awaited_ = 0;
  std::uint64_t out_of_order_ = 0;
  std::uint64_t wrong_payloads_ = 0;
};

}  // namespace tern::bench
