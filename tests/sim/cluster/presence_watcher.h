// A durable subscriber of all presence events, and the checker of what it received.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/mqtt/client.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/mqtt/wire.h"

namespace tern::sim::cluster {

class PresenceWatcher {
 public:
  // `open` returns a socket to some node, or -1.
  PresenceWatcher(mqtt::Stage& stage, std::function<int()> open);

  void Turn();
  // No other client may connect before.
  [[nodiscard]] bool subscribed() const { return subscribed_; }
  // Subscribes again, for the retained events.
  void ReadRetained();

  // Once all is quiet: the events of each client alternate, there is a pair for each accepted
  // connection, and the last one, live and retained, says whether the client is connected.
  // `story` has only the clients of the watcher's tenant.
  [[nodiscard]] std::vector<mqtt::Verdict> Check(const mqtt::Story& story, bool retained) const;

 private:
  void Connect();
  void Subscribe(std::uint8_t retain_handling);
  void TakePublish(const tern::mqtt::Frame& frame);

  mqtt::Stage& stage_;
  const std::function<int()> open_;
  std::unique_ptr<mqtt::Wire> wire_;
  Micros retry_at_ = 0;
  bool accepted_ = false;
  bool subscribed_ = false;
  // A redelivery keeps its packet identifier, and a run is too short to reuse one.
  std::set<std::uint16_t> packet_ids_;
  std::map<std::string, std::vector<std::string>> events_;  // payloads, by client
  std::map<std::string, std::string> retained_;
};

}  // namespace tern::sim::cluster
