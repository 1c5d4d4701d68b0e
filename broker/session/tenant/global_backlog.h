// Tenants' messages that wait for the global ephemeral clients of one reactor. They count towards
// their tenants' quotas, and stay within their shares of memory (G13).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "broker/net/timer_wheel.h"
#include "broker/tenancy/usage/tally.h"

namespace tern::session {

class Sessions;

class GlobalBacklog final : private net::TimerOwner {
 public:
  explicit GlobalBacklog(Sessions& sessions) : sessions_(sessions) {}

  // `change` is in bytes, modulo 2^64.
  void Add(std::string_view tenant, std::uint64_t change);
  [[nodiscard]] bool ExceedsShare(std::string_view tenant) const;

 private:
  struct Charge {
    std::shared_ptr<tenancy::Tally> tally;  // null: there is no such tenant
    std::uint64_t bytes = 0;
  };

  // Tells the Ledger.
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Sessions& sessions_;
  tenancy::Holdings tenants_;
  std::map<std::string, Charge, std::less<>> charges_;
  net::Timer timer_{*this};
};

}  // namespace tern::session
