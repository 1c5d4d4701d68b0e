#include "broker/reconcile/session_purge.h"

#include <algorithm>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/tenants/shard_scan.h"
#include "broker/session/reserved_ids.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A batch shares a commit, and is applied in one turn.
constexpr std::size_t kPurgedSessionsMax = 500;
constexpr std::size_t kPurgedItemsMax = 5000;  // subscriptions and queued messages

struct PurgeBatch {
  bool leads = false;
  std::uint64_t last_outbox_number = 0;
  std::vector<std::pair<std::string, std::string>> sessions = {};  // client ID, user name
};

// The session of a tenant's bridge has a global name, and a subscription that marks its tenant.
bool IsBridgeOfTenant(const replica::SessionRecord& record, const std::string& tenant) {
  const std::string marker = tenancy::QualifyTopic(tenant, session::kBridgeSessionPrefix);
  const auto at = record.subscriptions.UpperBound(marker);
  if (record.bridge == nullptr || at == record.subscriptions.end()) return false;
  const auto [text, kept] = *at;
  return text.starts_with(marker);
}

// On the store's loop.
PurgeBatch ReadPurgeBatch(const replica::ShardView& shard, const std::string& tenant,
                          const std::string& after) {
  PurgeBatch batch{shard.leads(), shard.state().outbox().last_number()};
  const auto& all = shard.state().sessions().all();
  std::size_t items = 0;
  const std::string bridges(session::kBridgeSessionPrefix);
  for (const std::string& prefix : {bridges, tenancy::QualifyName(tenant, "")}) {
    for (auto at = all.upper_bound(std::max(prefix, after));
         at != all.end() && at->first.starts_with(prefix); ++at) {
      const replica::SessionRecord& record = *at->second;
      if (prefix == bridges && !IsBridgeOfTenant(record, tenant)) continue;
      batch.sessions.emplace_back(record.client_id, record.user_name);
      items += record.subscriptions.size() + record.queue.messages().size();
      if (batch.sessions.size() == kPurgedSessionsMax || items >= kPurgedItemsMax) return batch;
    }
  }
  return batch;
}

// The next pass finds the sessions that this one fails to end.
Outcome EndPurgedSessions(StoreClient& client, PurgeBatch batch) {
  const auto begin = [&client,
                      sessions = std::move(batch.sessions)](std::promise<Outcome> promise) {
    const auto done = [reply = std::make_shared<std::promise<Outcome>>(std::move(promise)),
                       left = std::make_shared<std::size_t>(sessions.size())](bool /*ended*/) {
      if (--*left == 0) reply->set_value({});
    };
    for (const auto& [client_id, user_name] : sessions) {
      if (!client.EndSession(client_id, user_name, done)) done(false);
    }
  };
  return Await<Outcome>(client.loop(), begin).value_or(TooSlow());
}

Outcome AwaitOutboxSent(replica::ShardLoop& store, std::uint32_t shard, std::uint64_t number) {
  const auto is_sent = [&store, shard, number] {
    return store.view().shard(shard).outbox().trimmed_up_to() >= number;
  };
  const auto end = ScanClock::now() + std::chrono::seconds(1);
  while (!Ask(store.loop(), is_sent).value_or(false)) {
    if (ScanClock::now() > end) {
      return {Outcome::Kind::kUnavailable, "a shard is still publishing wills or presence events"};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return {};
}

Outcome PurgeSomeSessions(const TenantService& service, v1::TenantScan& scan, RecordPlace& place) {
  replica::ShardLoop& store = service.node().store().OfShard(place.shard);
  auto batch = Ask(store.loop(), [&store, place, tenant = scan.tenant()] {
    return ReadPurgeBatch(store.view().OfShard(place.shard), tenant, place.client_id);
  });
  if (!batch) return TooSlow();
  if (!batch->leads) return ReportShardLeaderChange();
  Outcome outcome = service.CheckDeleting({scan.tenant(), scan.tenant_id()});
  if (!outcome.done()) return outcome;
  if (batch->sessions.empty()) {
    place.client_id.clear();
    return AwaitOutboxSent(store, place.shard++, batch->last_outbox_number);
  }
  place.client_id = batch->sessions.back().first;
  scan.set_found(scan.found() + batch->sessions.size());
  return EndPurgedSessions(service.node().client(), *std::move(batch));
}

}  // namespace

Outcome PurgeTenantSessions(const TenantService& service, const v1::TenantScan& request,
                            v1::TenantScan& scan) {
  scan = request;
  return AdvanceShardScan(service.node(), scan, [&](RecordPlace& place) {
    return PurgeSomeSessions(service, scan, place);
  });
}

}  // namespace tern::admin
