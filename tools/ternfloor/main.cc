// ternfloor: the least that a broker does for the loads of tools/bench-scale. It reads,
// replicates, syncs and writes as TernMQ does, on one thread, and does nothing else.
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <exception>
#include <span>

#include "storage/base/log.h"
#include "tools/ternfloor/clients.h"
#include "tools/ternfloor/forwarder.h"
#include "tools/ternfloor/replicated_log.h"
#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

// All nodes tick together, and the leader a quarter of an interval later, as in group commit.
int StartTicks(long interval_ns, bool is_leader) {
  const int timer = Require(::timerfd_create(CLOCK_MONOTONIC, 0), "timerfd_create");
  if (interval_ns == 0) return timer;
  const itimerspec ticks{{0, interval_ns}, {1, is_leader ? interval_ns / 4 : 0}};
  Require(::timerfd_settime(timer, TFD_TIMER_ABSTIME, &ticks, nullptr), "invalid TICK_US");
  return timer;
}

template <typename Path>
[[noreturn]] void RunLoop(int epoll, long tick_ns, Clients& clients, const Peers& peers,
                          Path path) {
  WatchInput(epoll, peers.wake_fd());
  const int timer = WatchInput(epoll, StartTicks(tick_ns, peers.node() == 0));
  std::string records;
  std::array<epoll_event, 512> events{};
  for (;;) {
    bool is_due = tick_ns == 0;
    const int count = ::epoll_wait(epoll, events.data(), events.size(), -1);
    for (const epoll_event& event :
         std::span(events).first(count < 0 ? 0 : static_cast<std::size_t>(count))) {
      if (event.data.fd == timer) {
        std::uint64_t ticks = 0;
        is_due = ::read(timer, &ticks, sizeof ticks) > 0;
      } else if (event.data.fd == peers.wake_fd()) {
        path.Receive(records);
      } else {
        clients.OnReadable(event.data.fd, records);
      }
    }
    if (is_due && !records.empty()) {
      path.Propose(records);
      records.clear();
    }
    clients.Flush();
  }
}

[[noreturn]] void Serve(const std::vector<std::string>& arguments) {
  const auto port = static_cast<std::uint16_t>(std::stoul(arguments[1]));
  const long tick_ns = std::stol(arguments[2]) * 1000;
  const auto node = static_cast<std::uint32_t>(std::stoul(arguments[3]));
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);

  const int epoll = Require(::epoll_create1(0), "epoll_create1");
  Clients clients(epoll, port, node);
  Peers peers(node, {arguments.begin() + 4, arguments.end()});
  if (arguments[0] == "-") RunLoop(epoll, tick_ns, clients, peers, Forwarder(peers, clients));
  RunLoop(epoll, tick_ns, clients, peers,
          ReplicatedLog(arguments[0], peers, clients, tick_ns != 0));
}

}  // namespace
}  // namespace tern::floor

int main(int argc, char** argv) {
  if (argc != 5 && argc != 8) {
    std::fputs(
        "usage: ternfloor NEW_FILE MQTT_PORT TICK_US NODE [ADDRESS_0 ADDRESS_1 ADDRESS_2]\n"
        "tools/bench-scale runs it. With TICK_US 0 it commits after every read.\n"
        "With - for NEW_FILE, three nodes forward messages and store nothing.\n",
        stderr);
    return 2;
  }
  tern::log::SetLevel(tern::log::Level::kError);
  try {
    tern::floor::Serve({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ternfloor: %s\n", error.what());
  }
  return 1;
}
