#include "tests/sim/cluster/tenant_rig.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/tenancy/names.h"
#include "broker/tenancy/usage/ledger.h"
#include "tests/sim/mqtt/sockets.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::cluster {
namespace {

class ListenerClients final : public net::HandlerFactory {
 public:
  ListenerClients(session::Sessions& sessions, std::uint16_t listener)
      : sessions_(sessions), listener_(listener) {}

  net::Handler* MakeHandler(net::Connection& connection) override {
    return sessions_.MakeClient(connection, listener_);
  }

 private:
  session::Sessions& sessions_;
  const std::uint16_t listener_;
};

std::string MisfileName(std::string_view name) {
  std::string text(name);
  for (auto at = text.find(kTenants[2]); at != std::string::npos; at = text.find(kTenants[2])) {
    text.replace(at, kTenants[2].size(), kTenants[1]);
  }
  return text;
}

void MisfileMessage(session::MessageRef& message) {
  tern::mqtt::MessageView view = message->view();
  const std::string topic = MisfileName(view.topic);
  view.topic = topic;
  view.publisher = {};
  message = session::MessageRef(view, message->shared_payload());
}

}  // namespace

std::shared_ptr<const auth::Accounts> DefineTenants() {
  auto accounts = std::make_shared<auth::Accounts>();
  accounts->tenants.Put({std::string(kTenants[1]), ++accounts->revision});
  // A run reaches none of them, but the nodes must share them out through every fault.
  const tenancy::Quotas quotas{200, 500, 200, 100'000, 100U << 20U, 100U << 20U};
  accounts->tenants.Put({std::string(kTenants[2]), ++accounts->revision, quotas});
  accounts->reserves_tenant_prefix = true;
  return accounts;
}

void AddTenantListeners(session::Sessions& sessions) {
  for (const std::string_view name : kTenants) {
    session::ListenerOptions options = sessions.listener(0);
    options.tenant = name;
    if (!name.empty()) sessions.AddListener(std::move(options));
  }
}

int ConnectToTenant(net::Reactor& reactor, session::Sessions& sessions, std::string_view tenant) {
  const auto listener = std::ranges::find(kTenants, tenant) - kTenants.begin();
  ListenerClients clients(sessions, static_cast<std::uint16_t>(listener));
  return mqtt::sockets::Connect(reactor, clients);
}

void RecountStored(const replica::StoreView& store, std::string_view tenant,
                   tenancy::Usage& usage) {
  for (const replica::ShardView& shard : store.own()) {
    if (!shard.leads()) continue;
    for (const auto& [client_id, record] : shard.state().sessions().all()) {
      const bool is_own = tenancy::SplitName(client_id).tenant == tenant;
      if (is_own && record->will != nullptr) {
        usage.stored_bytes += tenancy::WeighWill(record->will->message->view());
      }
      for (const auto& message : record->queue.messages()) {
        const auto& counts = shard.state().tenant_counts();
        if (message.payer != 0 ? counts.GetName(message.payer) == tenant : is_own) {
          usage.stored_bytes += message.cost;
        }
      }
      if (!record->durable || !is_own) continue;
      ++usage.sessions;
      usage.subscriptions += record->subscriptions.size();
    }
    for (const auto& [topic, value] : shard.state().retained().values()) {
      if (tenancy::SplitTopic(topic).tenant != tenant) continue;
      usage.stored_bytes += replica::MessageCost(value.message->view());
    }
  }
}

std::string DescribeUsage(const tenancy::Usage& usage) {
  return std::to_string(usage.connections) + " connections, " + std::to_string(usage.sessions) +
         " sessions, " + std::to_string(usage.subscriptions) + " subscriptions, " +
         std::to_string(usage.stored_bytes) + " bytes";
}

void FaultyTenantLink::Claim(session::ClaimRequest claim) {
  // Clients that stay would take each other over without end.
  const std::string_view id = tenancy::SplitName(claim.client_id.view()).local;
  const bool leaves = id.starts_with("m-") || id.starts_with("f-");
  if (fault_ == Fault::kConnectionsLeaked) {
    if (const auto account = GetLedger()->Find(kTenants[1])) {
      GetLedger()->Settle(*account, tenancy::Quota::kConnections, 0, 1, false,
                          mqtt::VirtualClockMs());
    }
  } else if (fault_ == Fault::kClaimsMisfiled && leaves) {
    claim.client_id = SharedText(MisfileName(claim.client_id.view()));
  } else if (fault_ == Fault::kPresenceGlobal && claim.presence) {
    claim.presence->has_tenant = false;
  } else if (fault_ == Fault::kWillsMisfiled && claim.will) {
    MisfileMessage(claim.will->message);
    claim.will->owner = nullptr;
  }
  StoreLink::Claim(std::move(claim));
}

void FaultyTenantLink::Submit(replica::Request&& request) {
  auto* const retained = std::get_if<replica::request::SetRetained>(&request);
  if (retained != nullptr && fault_ == Fault::kRetainedMisfiled) MisfileMessage(retained->message);
  auto* const subscribe = std::get_if<replica::request::Subscribe>(&request);
  if (subscribe != nullptr && fault_ == Fault::kFiltersMisfiled) {
    for (session::Subscription& one : subscribe->subscriptions) {
      for (std::string* name : {&one.text, &one.share_name, &one.filter})
        *name = MisfileName(*name);
    }
  }
  StoreLink::Submit(std::move(request));
}

}  // namespace tern::sim::cluster
