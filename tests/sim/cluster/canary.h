// A client that connects, makes one request and waits for its acknowledgement. It is not part of
// the run's story, so the safety checkers do not see it.
#pragma once

#include <cstddef>
#include <string>

#include "tests/sim/mqtt/wire.h"

namespace tern::sim::cluster {

class Canary {
 public:
  explicit Canary(int fd) : wire_(fd, 0) {}

  // Creates a durable session that gets what canaries publish.
  void Subscribe(const std::string& client_id);
  void Publish(const std::string& client_id, std::size_t payload_bytes);
  // Returns true when the acknowledgement has come.
  [[nodiscard]] bool Poll();
  [[nodiscard]] bool is_connected() const { return is_connected_; }
  [[nodiscard]] bool is_closed() const { return wire_.over(); }

 private:
  void Connect(const std::string& client_id, bool is_durable);

  mqtt::Wire wire_;
  bool is_connected_ = false;
};

}  // namespace tern::sim::cluster
