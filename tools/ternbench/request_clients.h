// Clients without messages: ones that connect over and over, subscribe over and over, just stay, or
// come back when they lose their connection.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/ternbench/packet_ids.h"
#include "tools/ternbench/sender.h"

namespace tern::bench {

// Connects, waits for CONNACK (and SUBACK, if the settings say so), leaves and starts again with a
// new client identifier. Its latency is from the start to the last answer. A failure is counted
// and the next connection tried; many in a row end the run.
class ConnectSlot final : public Sender {
 public:
  ConnectSlot(Scene& scene, const Endpoint& endpoint, ConnectOptions options, std::string topic);

  [[nodiscard]] bool Settled() const noexcept override { return !busy_ && Backlog() == 0; }
  void LookForStall(std::uint64_t now_ns) override;

 protected:
  [[nodiscard]] bool CanSend() const noexcept override {
    return !busy_ && failures_in_a_row_ < kFailuresInARowMax;
  }
  void Send(std::uint64_t intended_ns) override;
  void OnConnected() override;
  void OnPacket(const Packet& packet) override;
  void OnLost(const std::string& why) override;

 private:
  static constexpr unsigned kFailuresInARowMax = 100;

  void Finish();

  const std::string base_id_;
  const std::string filter_;
  std::uint64_t round_ = 0;
  std::uint64_t intended_ns_ = 0;
  std::uint64_t opened_ns_ = 0;
  unsigned failures_in_a_row_ = 0;
  bool busy_ = false;
};

// Subscribes to ever new filters, `window` requests at once; takes each filter away again if the
// settings say so. Its latency is from the intended send time to SUBACK.
class SubscribeClient final : public Sender {
 public:
  SubscribeClient(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
                  std::string topic);

  [[nodiscard]] bool Settled() const noexcept override {
    return Backlog() == 0 && ids_.Outstanding() == 0;
  }
  void LookForStall(std::uint64_t now_ns) override;

 protected:
  [[nodiscard]] bool CanSend() const noexcept override;
  void Send(std::uint64_t intended_ns) override;
  void OnPacket(const Packet& packet) override;

 private:
  [[nodiscard]] std::string Filter(std::uint64_t number) const;
  void OnSuback(std::uint16_t id, std::uint8_t code);

  const std::string topic_;
  PacketIds ids_;
  std::vector<std::uint64_t> number_of_id_;  // which filter a request was about
  std::uint64_t next_ = 0;
  std::uint64_t answered_ns_ = 0;
};

// Connects, subscribes to a topic of its own if the settings say so, and stays.
class IdleClient final : public Connection {
 public:
  IdleClient(Scene& scene, const Endpoint& endpoint, ConnectOptions options, std::string topic)
      : Connection(scene, endpoint, std::move(options)), topic_(std::move(topic)) {}

 protected:
  void OnConnected() override;
  void OnPacket(const Packet& packet) override;

 private:
  const std::string topic_;
};

// Stays as an IdleClient does, and comes back as client libraries do when its connection is lost:
// after a second, then with pauses that double up to eight, each shorter by up to a half. Its
// latency is from the loss to the last answer. A durable session that is not there then is an
// error.
class ReturningClient final : public Sender {
 public:
  ReturningClient(Scene& scene, const Endpoint& endpoint, ConnectOptions options, std::string topic)
      : Sender(scene, endpoint, std::move(options)), topic_(std::move(topic)) {}

  [[nodiscard]] bool Settled() const noexcept override { return !lost_ns_; }
  void LookForStall(std::uint64_t now_ns) override;

 protected:
  // It is the broker that says when.
  [[nodiscard]] bool CanSend() const noexcept override { return false; }
  void Send(std::uint64_t) override {}
  void OnConnected() override;
  void OnPacket(const Packet& packet) override;
  void OnLost(const std::string& why) override;

 private:
  void Arrive();

  const std::string topic_;
  bool set_up_ = false;
  std::optional<std::uint64_t> lost_ns_;  // nothing: it is not away
  std::uint64_t due_ns_ = 0;              // the next try; while one is under way, its end
  unsigned tries_ = 0;                    // since the loss
};

}  // namespace tern::bench
