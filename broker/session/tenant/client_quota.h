// Holds one client to its tenant's quotas (broker/tenancy/usage/README.md).
//
// Room is reserved before a request, and settled after it. A request without room is still made:
// only the shard's leader knows whether it takes over, resumes or repeats something, and so needs
// none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "broker/mqtt/frame.h"
#include "broker/session/handshake/negotiation.h"
#include "broker/session/store.h"
#include "broker/session/tenant/tenant_meter.h"

namespace tern::session {

class Client;

class ClientQuota {
 public:
  // Gives the client this part, if it has a tenant.
  static void Attach(Client& client);
  ClientQuota(Client& client, TenantMeter& meter);

  [[nodiscard]] TenantMeter& meter() const noexcept { return meter_; }

  // Calls `then`, at once or later, unless the client leaves its phase first.
  void Reserve(tenancy::Quota quota, std::size_t count, const std::function<void()>& then);
  [[nodiscard]] std::uint32_t GetGranted(tenancy::Quota quota) const {
    return use_.room[quota].granted;
  }
  // Returns all that the client holds or has reserved.
  void ReleaseAll();

  // Reserves memory for a long client identifier and a large will, which may be null.
  [[nodiscard]] std::optional<Refusal> ReserveConnectTexts(const mqtt::MessageView* will);
  [[nodiscard]] std::optional<Refusal> SettleClaim(const ClaimAnswer& answer);

  // Reserves memory for a long filter. Returns why it cannot, or null.
  [[nodiscard]] const char* ReserveFilter(std::string_view text);
  // An ephemeral subscription was added (1) or removed (-1).
  void CountFilter(std::string_view text, int change);
  [[nodiscard]] bool LacksRoomFor(const Subscription& subscription) const;
  // After any change of the client's subscriptions.
  void SettleSubscriptions();

  // Pays for a PUBLISH, or pauses reading until OnRateTurn().
  [[nodiscard]] bool WaitsForRate(const mqtt::Frame& frame);
  void OnRateTurn(const tenancy::Tokens& allowance);
  // What it has not spent of its last turn.
  [[nodiscard]] tenancy::Tokens TakeAllowance() { return std::exchange(use_.allowance, {}); }

  // These are for TenantMemory.
  void WatchMemory();
  [[nodiscard]] ClientMemory MeasureMemory();
  void Evict();

 private:
  Client& client_;
  TenantMeter& meter_;
  QuotaUse use_;
};

}  // namespace tern::session
