// A client that does what a scenario says, at once, and stays connected until it is told to go.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "tests/sim/mqtt/client.h"

namespace tern::sim::cluster {

class Actor final : public mqtt::Client {
 public:
  using Client::Client;

  // Before its first connection.
  void LeavesWill(const std::string& topic, int qos, bool retain = false,
                  std::uint32_t delay_s = 0);
  void Speaks(tern::mqtt::Version version) { version_ = version; }
  void AnswersWithin(Micros delay) { ack_delay_ = delay; }

  void Wants(const std::string& filter, int qos = 2);
  // While it is connected.
  void Withdraws(const std::string& filter) { Unsubscribe(filter); }
  // As soon as it is connected. What was said is in the socket when this returns.
  void Says(const std::string& topic, int qos, bool retain = false);
  // The retained message of the topic, with QoS 1.
  void Deletes(const std::string& topic);
  // Connects once more, wherever the scenario has it go, and keeps the older connection open.
  void Moves();
  // Its connection breaks, and it does not come back.
  void Dies();
  // The same by DISCONNECT; it waits until the broker closes.
  void SaysGoodbye();
  // Before its first connection: it makes none until Returns().
  void Waits() { dead_ = true; }
  // It does after all.
  void Returns() { dead_ = false; }
  // What it has last been given of this topic is what it will remember.
  void Remembers(const std::string& topic);

  [[nodiscard]] bool up() const { return state_ == State::kUp; }
  // It has its SUBACKs.
  [[nodiscard]] bool subscribed() const { return Settled(); }
  // Everything that it said is acknowledged.
  [[nodiscard]] bool heard() const { return up() && flow_.empty() && to_say_.empty(); }
  [[nodiscard]] int got() const { return got_; }  // messages
  [[nodiscard]] bool Idle() const override;

 private:
  struct Saying {
    std::string topic;
    int qos;
    bool retain;
    bool empty = false;
  };

  void Act() override;
  void OnGot() override { ++got_; }
  void SayAll();

  std::deque<Saying> to_say_;
  std::optional<WillToGive> will_;
  int got_ = 0;
  bool moves_ = false;
  bool dead_ = false;
};

}  // namespace tern::sim::cluster
