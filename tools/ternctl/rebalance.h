// ternctl cluster rebalance: starts, follows, shows or stops a rebalance, which runs in the broker.
#pragma once

#include <cstdint>
#include <optional>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct RebalanceArguments {
  std::uint32_t rate = 100;
  std::uint32_t reconnect_timeout_s = 30;
  std::optional<bool> wait;  // unset: only on a terminal
  bool status = false;
  bool stop = false;
};

[[nodiscard]] Answer Rebalance(const AdminPort& port, const RebalanceArguments& arguments,
                               Output output);

}  // namespace tern::ctl
