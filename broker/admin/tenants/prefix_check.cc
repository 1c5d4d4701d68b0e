#include "broker/admin/tenants/prefix_check.h"

#include <string>
#include <utility>

#include "broker/admin/calls/retained.h"
#include "broker/admin/explain/client_inspection.h"
#include "broker/admin/tenants/shard_scan.h"
#include "broker/auth/access_decision.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client_rights.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using SharedAccounts = std::shared_ptr<const auth::Accounts>;

// Clients and subscriptions that are checked in one turn.
constexpr std::size_t kPrefixChecksPerTurn = 2000;

Outcome ReportPrefixUse(const std::string& use) {
  return {Outcome::Kind::kConflict, "the first tenant reserves the prefix $tenant, but " + use};
}

// The accounts as they will decide after the first tenant.
SharedAccounts AssumeReservedPrefix(const TenantService& service) {
  auto next = std::make_shared<auth::Accounts>(*service.GetAccounts());
  next->reserves_tenant_prefix = true;
  return next;
}

template <typename GetIdentity>
Outcome CheckPrefixOfFilter(const auth::Gate& gate, const auth::Accounts& next,
                            std::string_view text, const GetIdentity& get_identity) {
  const auto shared = mqtt::ParseShared(text);
  const std::string_view filter = shared ? shared->filter : text;
  if (!tenancy::HasPrefix(filter)) return {};
  const std::shared_ptr<const auth::Identity> identity = get_identity();
  if (auth::Allowed(*gate.access(), *identity, auth::Action::kSubscribe, filter, &next)) return {};
  return ReportPrefixUse("client " + identity->client_id + " subscribes to " + std::string(text) +
                         "; unsubscribe it, or give it an access rule that names $tenant");
}

// On the reactor. Leaves `slot` 0 at the end.
Outcome CheckPrefixOnReactor(session::Sessions& sessions, const auth::Accounts& next,
                             std::size_t& slot) {
  const auto clients = sessions.clients();
  for (std::size_t steps = 0; slot < clients.size(); ++slot) {
    if (++steps > kPrefixChecksPerTurn) return {};
    session::Client* const client = clients[slot].get();
    if (client == nullptr) continue;
    if (tenancy::HasPrefix(client->client_id())) {
      return ReportPrefixUse("client " + std::string(client->client_id()) +
                             " is connected; give it another client identifier");
    }
    auto* const subscriptions = client->subscriptions.get();
    for (std::uint32_t i = 0; subscriptions != nullptr && i < subscriptions->places();
         ++i, ++steps) {
      const auto subscription = subscriptions->At(i);
      if (!subscription) continue;
      Outcome outcome = CheckPrefixOfFilter(sessions.gate(), next, subscription->text,
                                            [client] { return session::GetIdentity(*client); });
      if (!outcome.done()) return outcome;
    }
  }
  slot = 0;
  return {};
}

// On the store's loop.
Outcome CheckPrefixInShard(replica::ShardLoop& store, const auth::Accounts& next,
                           RecordPlace& place) {
  if (!store.view().OfShard(place.shard).leads()) return ReportShardLeaderChange();
  const auto& all = store.view().shard(place.shard).sessions().all();
  std::size_t steps = 0;
  for (auto at = all.upper_bound(place.client_id); at != all.end(); ++at) {
    const replica::SessionRecord& record = *at->second;
    if (record.bridge != nullptr) continue;  // Its configuration names the filters.
    if (tenancy::HasPrefix(record.client_id)) {
      return ReportPrefixUse("session " + record.client_id +
                             " exists; remove it with ternctl sessions delete");
    }
    const auto get_identity = [&] {
      const auto identity = GetSessionIdentity(store.gate(), record);
      return identity ? identity : auth::MakeIdentityFromNames(record.user_name, record.client_id);
    };
    for (const auto& [text, kept] : record.subscriptions) {
      Outcome outcome = CheckPrefixOfFilter(store.gate(), next, text, get_identity);
      if (!outcome.done()) return outcome;
    }
    steps += 1 + record.subscriptions.size();
    if (steps < kPrefixChecksPerTurn) continue;
    place.client_id = record.client_id;
    return {};
  }
  place = {place.shard + 1, {}};
  return {};
}

Outcome CheckPrefixOfClients(const TenantService& service) {
  const SharedAccounts next = AssumeReservedPrefix(service);
  for (const auto& each : service.node().reactors()) {
    const auto slot = std::make_shared<std::size_t>(0);
    do {
      Outcome outcome = Ask(each->reactor(), [&sessions = *each, next, slot] {
                          return CheckPrefixOnReactor(sessions, *next, *slot);
                        }).value_or(TooSlow());
      if (!outcome.done()) return outcome;
    } while (*slot != 0);
  }
  return {};
}

Outcome CheckPrefixOfSessions(const TenantService& service, RecordPlace& place) {
  replica::ShardLoop& store = service.node().store().OfShard(place.shard);
  const auto slice =
      Ask(store.loop(), [&store, next = AssumeReservedPrefix(service), place]() mutable {
        Outcome outcome = CheckPrefixInShard(store, *next, place);
        return std::pair(std::move(outcome), place);
      });
  if (!slice) return TooSlow();
  place = slice->second;
  return slice->first;
}

Outcome CheckPrefixOnAllNodes(const TenantService& service) {
  const auto replies = service.cluster().CallAll(rpc::CheckPrefixOfClients, {});
  const auto* const failed = replies.FindFailure();
  if (failed == nullptr || service.cluster().is_standalone()) return replies.RequireAny();
  return {failed->outcome.kind(), "node " + failed->node + ": " + failed->outcome.sentence()};
}

Outcome CheckPrefixOfRetained(NodeCalls& node) {
  const auto read = [](const StoreClient::RetainedPage& page) {
    return std::pair(std::string(page.messages.empty() ? "" : page.messages.front()->view().topic),
                     page.next);
  };
  for (std::optional<std::string> cursor = ""; cursor;) {
    const auto page = ScanRetained(node, std::string(tenancy::kPrefix) + '#', *cursor, 1, read);
    if (!page) return TooSlow();
    if (!page->first.empty()) {
      return ReportPrefixUse(page->first +
                             " has a retained message; remove it with ternctl retained delete");
    }
    cursor = page->second;
  }
  return {};
}

}  // namespace

Outcome CheckPrefixIsFree(const TenantService& service) {
  if (Outcome outcome = CheckPrefixOnAllNodes(service); !outcome.done()) return outcome;
  v1::TenantScan scan;
  do {
    Outcome outcome = service.ContinueScan(rpc::CheckPrefixOfSessions, scan);
    if (!outcome.done()) return outcome;
  } while (!scan.cursor().empty());
  return CheckPrefixOfRetained(service.node());
}

void AddPrefixCheckSteps(const TenantService& service, Cluster& cluster) {
  cluster.Add(rpc::CheckPrefixOfClients,
              [&service](const auto&, auto&) { return CheckPrefixOfClients(service); });
  cluster.Add(rpc::CheckPrefixOfSessions, [&service](const auto& request, auto& scan) {
    scan = request;
    return AdvanceShardScan(service.node(), scan, [&](RecordPlace& place) {
      return CheckPrefixOfSessions(service, place);
    });
  });
}

}  // namespace tern::admin
