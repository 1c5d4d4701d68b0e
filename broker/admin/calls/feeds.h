// The live feeds that are open on this node. A feed is one session::MessageTaps entry on every loop
// that publishes. Its first read opens it, and it closes when nobody has read it for kIdleMs.
//
// Life: made with the admin API's loop, destroyed when all loops have ended. Home: that loop, so
// that reads and the closing reach every other loop in order.
#pragma once

#include <cstdint>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "broker/net/loop.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/observe/message_tap.h"
#include "storage/base/counter.h"

namespace tern::admin {

class Feeds final : private net::TimerOwner {
 public:
  static constexpr std::size_t kOpenMax = 8;
  // Of all tenants together. Beyond it, each still gets one per route.
  static constexpr std::size_t kOpenInTenantsMax = 64;
  // Longer than a cluster-wide call waits for a silent node.
  static constexpr std::uint64_t kIdleMs = 15'000;

  // A loop, and the taps of its publishers.
  struct Source {
    net::Loop* loop = nullptr;
    std::vector<session::MessageTaps*> taps;
  };

  Feeds(net::Loop& loop, std::vector<Source> sources);

  // One future per source. Empty: too many feeds are open. `id` is [TENANT:]ROUTE/NAME.
  [[nodiscard]] std::vector<std::future<session::TapBatch>> Read(
      const std::string& id, const session::TapOptions& options);
  void CountSkipped(std::uint64_t count) { skipped_.Add(count); }

  // Any thread.
  [[nodiscard]] const Gauge& open() const { return open_; }
  [[nodiscard]] const Counter& skipped() const { return skipped_; }

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void ScheduleExpiry();

  net::Loop& loop_;
  const std::vector<Source> sources_;
  std::map<std::string, std::uint64_t> deadlines_ms_;  // by feed
  net::Timer timer_;
  Gauge open_;
  Counter skipped_;
};

}  // namespace tern::admin
