// Measures the memory that a tenant's clients hold on one reactor, and keeps it within the tenant's
// share (G13).
//
// A message pays nothing for this. A client is put on a list when it may hold much, and the list is
// measured on a timer. A payload that many clients share counts once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/net/connection_handle.h"
#include "broker/net/timer_wheel.h"
#include "broker/tenancy/usage/tally.h"

namespace tern::session {

class Sessions;

struct ClientMemory {
  std::uint64_t bytes = 0;
  std::uint64_t backlog_bytes = 0;  // of these, what counts towards max_stored_bytes
  bool is_idle = false;             // It holds next to nothing, also if it shared nothing.
};

class TenantMemory final : private net::TimerOwner {
 public:
  // max_connections bounds the clients that hold less.
  static constexpr std::size_t kWatchedBytesMin = 4096;

  TenantMemory(Sessions& sessions, std::string_view tenant, tenancy::Tally& tally)
      : sessions_(sessions), tenant_(tenant), tally_(tally) {}

  // Until it is idle.
  void Watch(net::ConnectionHandle client);
  [[nodiscard]] bool is_idle() const { return watched_.empty(); }

 private:
  struct Watched {
    net::ConnectionHandle client;
    std::uint64_t bytes = 0;
  };

  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  // Disconnects the clients that hold most.
  void ShrinkToShare(std::uint64_t now_ms);
  void SetBytes(std::uint64_t bytes);

  Sessions& sessions_;
  const std::string_view tenant_;
  tenancy::Tally& tally_;
  std::vector<Watched> watched_;
  std::uint64_t bytes_ = 0;
  std::uint64_t backlog_bytes_ = 0;
  std::uint64_t charged_bytes_ = 0;
  net::Timer timer_{*this};
};

}  // namespace tern::session
