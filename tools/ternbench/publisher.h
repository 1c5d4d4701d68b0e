// Publishes stamped messages on its topics in turn, within a window.
//
// The window counts what is on its way: a message leaves it when all subscribers of the flow have
// it and, for QoS 1 and 2, its acknowledgement is complete. Where nobody subscribes to QoS 0
// messages, a PINGREQ behind every half window tells that the broker has read them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/ternbench/packet_ids.h"
#include "tools/ternbench/sender.h"

namespace tern::bench {

class Publisher final : public Sender {
 public:
  // Publishes to `topics`, as streams `first_stream` and following. `copies`: how many deliveries
  // each message makes; 0 if there is no subscriber.
  Publisher(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
            const std::vector<std::string>& topics, std::uint32_t first_stream, unsigned copies);

  // `count` deliveries of its messages have arrived (or are known to be lost).
  void Delivered(std::uint64_t count) {
    delivered_ += count;
    WantPump();
  }

  // Counts its budget as sent by an earlier run.
  void AssumeSent();

  [[nodiscard]] bool Settled() const noexcept override;
  void LookForStall(std::uint64_t now_ns) override;

  // Messages sent so far in stream number `index` of this publisher.
  [[nodiscard]] std::uint64_t Sent(std::size_t index) const { return streams_[index].sequence; }
  // How often a full window got no delivery for so long that it was given up.
  [[nodiscard]] std::uint64_t Stalls() const noexcept { return stalls_; }
  // Acknowledgements that fit no message.
  [[nodiscard]] std::uint64_t StrayAcks() const noexcept { return stray_acks_; }
  // Takes its retained messages away again; call when nobody listens any more.
  void ClearRetained();

 protected:
  [[nodiscard]] bool CanSend() const noexcept override;
  void Send(std::uint64_t intended_ns) override;
  void OnPacket(const Packet& packet) override;

 private:
  struct Stream {
    PublishTemplate form;
    std::uint64_t sequence = 0;
  };

  [[nodiscard]] bool UsesPings() const noexcept { return qos_ == 0 && copies_ == 0; }
  void OnAck(PacketType type, std::uint16_t id, std::uint8_t reason);
  void OnPingresp();

  const unsigned qos_;
  const unsigned copies_;
  const std::uint64_t window_;
  const std::uint64_t ping_every_;
  const std::uint32_t first_stream_;
  std::vector<std::string> topics_;
  std::vector<Stream> streams_;
  std::size_t next_stream_ = 0;
  PacketIds ids_;
  std::uint64_t sent_ = 0;
  std::uint64_t delivered_ = 0;  // deliveries, copies_ for each message
  std::uint64_t pinged_ = 0;     // messages followed by a PINGREQ
  std::uint64_t ponged_ = 0;     // of them, known to have been read by the broker
  std::uint64_t acked_ = 0;
  std::uint64_t stalls_ = 0;
  std::uint64_t stray_acks_ = 0;
  std::uint64_t stall_mark_ = 0;      // what had arrived when last looked at
  std::uint64_t stall_since_ns_ = 0;  // when that last changed
};

}  // namespace tern::bench
