// The traces that people have asked for: which there are, when they end, and that every loop which
// handles messages knows of them.
//
// Life: made with the admin API's loop, destroyed when all loops have ended. Home: that loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/loop.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/observe/trace.h"

namespace tern::admin {

class Traces final : private net::TimerOwner {
 public:
  // A tenant, which has its own traces, numbers and limits. Empty: none.
  using Owner = std::string;

  // Of all tenants together. Beyond it, each still gets one.
  static constexpr std::size_t kRunningInTenantsMax = 32;
  // The sum of events_max of a tenant's traces, which bounds their memory.
  static constexpr std::size_t kEventsPerTenantMax = 16'000;
  // Per owner. At once; and with those that have ended and can still be read.
  static constexpr std::size_t kRunningMax = 4;
  static constexpr std::size_t kKnownMax = 16;
  static constexpr std::uint64_t kReadableMs = 60'000;

  using Set = std::vector<std::shared_ptr<session::Trace>>;

  // `use` hands the traces that run to every loop.
  Traces(net::Loop& loop, std::function<void(const Set& running)> use);

  // Its number; 0: too many run already.
  [[nodiscard]] std::uint64_t Start(const Owner& owner, std::shared_ptr<session::Trace> trace,
                                    std::chrono::seconds duration);
  struct Found {
    std::shared_ptr<const session::Trace> trace;  // null: there is no such trace
    bool running = false;
  };
  [[nodiscard]] Found Find(const Owner& owner, std::uint64_t number) const;
  // False: there is no such trace.
  bool Stop(const Owner& owner, std::uint64_t number);

 private:
  struct Known {
    Owner owner;
    std::uint64_t number;
    std::shared_ptr<session::Trace> trace;
    std::uint64_t ends_ms;  // of the loop's time
    bool running;
  };

  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  // Ends what is full or over, forgets what nobody may read any more, and tells the loops.
  void Tidy();

  net::Loop& loop_;
  const std::function<void(const Set&)> use_;
  std::vector<Known> known_;  // in the order of their start
  net::Timer timer_;
  std::map<Owner, std::uint64_t> last_numbers_;
  std::size_t told_ = 0;  // how many the loops know of
};

}  // namespace tern::admin
