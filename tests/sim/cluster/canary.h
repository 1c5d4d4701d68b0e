// A client that connects, makes its requests and waits for their acknowledgements. It is not part
// of the run's story, so the safety checkers do not see it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "tests/sim/mqtt/wire.h"

namespace tern::sim::cluster {

[[nodiscard]] inline std::string NameCanaryQueue(std::size_t place) {
  return "canary-queue-" + std::to_string(place);
}

class Canary {
 public:
  explicit Canary(int fd) : wire_(fd, 0) {}

  // Creates a durable session that gets what canaries publish.
  void Subscribe(const std::string& client_id);
  // Subscribes to a filter of its own first, whose route every node has to acknowledge.
  void Publish(const std::string& client_id, std::size_t payload_bytes);
  // Joins the queue, publishes a job, and finishes jobs until it has got that one.
  void Work(const std::string& client_id, const std::string& queue, const std::string& topic);
  // Returns true when the acknowledgements or the job have come.
  [[nodiscard]] bool Poll();
  [[nodiscard]] const char* NameAwaited() const;
  [[nodiscard]] bool is_closed() const { return wire_.over(); }

 private:
  void Connect(const std::string& client_id, bool is_durable);
  void SendSubscribe(std::string_view filter);
  void SendPublish(std::string_view topic, std::string_view payload);
  [[nodiscard]] bool FinishJob(const tern::mqtt::Frame& frame);

  mqtt::Wire wire_;
  std::string job_;  // its payload; empty unless it works
  bool is_connected_ = false;
  int unacknowledged_ = 0;
};

}  // namespace tern::sim::cluster
