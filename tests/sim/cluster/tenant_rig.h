// The tenants of a simulated node: their definitions, their listeners, their usage, and planted
// faults.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "broker/auth/accounts.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/store_link.h"
#include "broker/store/store_view.h"
#include "broker/tenancy/usage/figures.h"
#include "tests/sim/cluster/fault.h"

namespace tern::sim::cluster {

// By the index of their listener. The first is global, and the second is a prefix of the third.
inline constexpr std::array<std::string_view, 3> kTenants = {"", "acme", "acme2"};

[[nodiscard]] std::shared_ptr<const auth::Accounts> DefineTenants();
void AddTenantListeners(session::Sessions& sessions);
// Returns the client's end of a new connection to the tenant's listener.
[[nodiscard]] int ConnectToTenant(net::Reactor& reactor, session::Sessions& sessions,
                                  std::string_view tenant);

// Adds what the shards that this store leads hold of the tenant, without reading their counters.
void RecountStored(const replica::StoreView& store, std::string_view tenant, tenancy::Usage& usage);
[[nodiscard]] std::string DescribeUsage(const tenancy::Usage& usage);

// Plants the faults of tenants. Most file one kind of acme2's requests under acme.
class FaultyTenantLink final : public replica::StoreLink {
 public:
  FaultyTenantLink(net::Loop& reactor, replica::ShardLoops& store, Fault fault)
      : StoreLink(reactor, store), fault_(fault) {}

  void Claim(session::ClaimRequest claim) override;
  void Submit(replica::Request&& request) override;

 private:
  const Fault fault_;
};

}  // namespace tern::sim::cluster
