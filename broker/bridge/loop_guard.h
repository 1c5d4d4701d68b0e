// Keeps a message from circling through a bridge, by a user property that names the bridge.
//
// Applications copy user properties into replies, so the mark also identifies the message:
//
//   CLUSTER/BRIDGE/CCCCCCCCTTTTTTTTD
//
// C is a checksum of the content and T one of the local topic, in hexadecimal. D is the direction
// in which that content has crossed: i, o or b for both. A message is a loop if its content has
// crossed in this direction or with this topic. Prefixes can change the topic on every round.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mqtt/packets.h"

namespace tern::bridge {

class LoopGuard {
 public:
  enum class Crossing : std::uint8_t {
    kIn,
    kOut,
    kReplay,  // outgoing; a retained value may cross again under the same topic
  };

  // `bridge`: CLUSTER/BRIDGE. An empty name turns the guard off.
  explicit LoopGuard(std::string bridge);

  // Replaces this bridge's mark and keeps all others. False if the message is a loop. The
  // properties of `publish` are valid until the next call.
  [[nodiscard]] bool Stamp(mqtt::Publish& publish, std::string_view local_topic, Crossing crossing);

 private:
  const std::string bridge_;
  std::string mark_;
  std::vector<mqtt::UserProperty> stamped_;
};

}  // namespace tern::bridge
