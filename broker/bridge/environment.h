// What a bridge needs from its node. The simulator supplies its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/net/licence.h"
#include "broker/net/pipe.h"

namespace tern::net {
class Dialer;
}  // namespace tern::net

namespace tern::bridge {

// Two connected, non-blocking pipes; null if the process is out of file descriptors.
struct PipePair {
  std::unique_ptr<net::Pipe> first;
  std::unique_ptr<net::Pipe> second;
};
[[nodiscard]] PipePair MakeSocketPair();

struct Environment {
  net::Dialer& dialer;
  std::string cluster_id;  // names this cluster in the loop guard's user property
  std::uint64_t seed = 0;  // for the jitter of reconnect pauses
  // Any thread. Why this node may not run bridges now, as a static sentence; empty if it may.
  std::function<std::string_view()> why_blocked = [] { return std::string_view(); };
  std::function<PipePair()> make_pipe_pair = &MakeSocketPair;
  const net::Licence* lease = nullptr;  // null on a node that needs none
};

}  // namespace tern::bridge
