// The frames with which nodes test their links and spread the results (FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cluster/directory/serving_set.h"
#include "cluster/peer/types.h"
#include "storage/base/shared_bytes.h"

namespace tern::life {

inline constexpr peer::FrameKind kProbeFrame{6};

struct NodeCondition {
  bool has_lease = false;
  bool has_hung_disk = false;
  bool has_hung_thread = false;

  friend bool operator==(const NodeCondition&, const NodeCondition&) = default;
};

// What one node says of itself. Other nodes relay it.
struct LinkState {
  directory::NodeId node;
  std::uint64_t version = 0;  // rises with each change, also across restarts
  directory::NodeSet good_links = {};
  directory::NodeSet unsteady_links = {};
  NodeCondition condition = {};

  friend bool operator==(const LinkState&, const LinkState&) = default;
};

struct LinkProbe {
  std::uint64_t sent_ms = 0;  // by the sender's clock
  // The receiver's last `sent_ms` plus the time since it arrived; 0 if none has.
  std::uint64_t echo_ms = 0;
  bool wants_padding = false;
  bool is_link_bad = false;
  // The receiver's, if the sender's directory has it as down.
  directory::Incarnation ended;
  std::vector<LinkState> states;
  std::size_t padding_bytes = 0;
  bool has_disk_alarm = false;
};

[[nodiscard]] SharedBytes EncodeLinkProbe(const LinkProbe& probe);
[[nodiscard]] std::optional<LinkProbe> DecodeLinkProbe(std::span<const std::uint8_t> bytes);

}  // namespace tern::life
