#include "broker/admin/calls/node_calls.h"

#include <utility>

#include "broker/auth/tenant_access.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"

namespace tern::admin {

NodeCalls::NodeCalls(std::string name, const StoreClient::Environment& environment,
                     const admission::DiskGauge& disk, const auth::AccountSource& accounts)
    : name_(std::move(name)),
      reactors_(environment.reactors),
      store_(environment.store),
      settings_(environment.settings),
      disk_(disk),
      accounts_(accounts),
      client_(environment),
      traces_(client_.loop(), [this](const Traces::Set& running) { UseTraces(running); }),
      feeds_(client_.loop(), ListFeedSources()) {}

void NodeCalls::AddTo(Cluster& cluster) {
  AddClientCalls(*this, cluster);
  AddClusterCalls(*this, cluster);
  AddSessionCalls(*this, cluster);
  AddQueueCalls(*this, cluster);
  AddSubscriptionCalls(*this, cluster);
  AddRetainedCalls(*this, cluster);
  AddPublishCalls(*this, cluster);
  AddTraceCalls(*this, cluster);
  AddFeedCalls(*this, cluster);
  AddExportCalls(*this, cluster);
  AddImportCalls(*this, cluster);
  AddWillCalls(*this, cluster);
}

std::optional<std::uint32_t> NodeCalls::ReactorOf(net::ConnectionHandle connection) const {
  const std::uint32_t number = connection.reactor() - reactors_.front()->reactor().id();
  if (!connection || number >= reactors_.size()) return std::nullopt;
  return number;
}

tenancy::Split<std::string_view> NodeCalls::SplitTopic(std::string_view topic) const {
  if (!GetAccounts()->reserves_tenant_prefix) return {{}, topic};
  return tenancy::SplitTopic(topic);
}

tenancy::Split<std::string_view> NodeCalls::SplitClientId(std::string_view client_id) const {
  if (!GetAccounts()->reserves_tenant_prefix) return {{}, client_id};
  return tenancy::SplitName(client_id);
}

Outcome NodeCalls::CheckWritable(std::string_view topic) const {
  if (mqtt::IsReservedTopic(SplitTopic(topic).local)) {
    return {Outcome::Kind::kInvalid,
            "topic: " + std::string(mqtt::kReservedTopicNames) + " are reserved for the broker"};
  }
  if (auth::IsWritableTenantTopic(GetAccounts().get(), topic, {})) return {};
  return {Outcome::Kind::kInvalid,
          "topic: expected $tenant/NAME/TOPIC, where tenant NAME exists and its clients could "
          "publish to TOPIC"};
}

Outcome NodeCalls::CheckObservedFilter(const std::string& filter) const {
  if (filter.empty()) return {};
  const char* rule = mqtt::TopicFilterRule(filter);
  if (rule == nullptr && mqtt::IsShared(SplitTopic(filter).local)) {
    rule = "must not be a shared subscription filter";
  }
  if (rule == nullptr) return {};
  return {Outcome::Kind::kInvalid, std::string("filter: ") + rule};
}

bool NodeCalls::LacksTenant(std::string_view client_id) const {
  const auto accounts = GetAccounts();
  if (!auth::IsTenantName(accounts.get(), client_id)) return false;
  const tenancy::Tenant* const tenant =
      accounts->tenants.Find(tenancy::SplitName(client_id).tenant);
  return tenant == nullptr || tenant->state == tenancy::State::kDeleting;
}

std::vector<Feeds::Source> NodeCalls::ListFeedSources() {
  std::vector<Feeds::Source> sources;
  sources.push_back({&client_.loop(), {&client_.tracer().taps()}});
  for (const auto& sessions : reactors_) {
    sources.push_back({&sessions->reactor(), {&sessions->recorder().tracer().taps()}});
  }
  for (const auto& each : store_.all()) {
    sources.push_back({&each->loop(), {}});
    for (const auto& shard : each->store().own_shards()) {
      sources.back().taps.push_back(&shard->leader().Edit().tracer().taps());
    }
  }
  return sources;
}

std::vector<const session::Counters*> NodeCalls::ListCounters() const {
  std::vector<const session::Counters*> all{&client_.counters()};
  for (const auto& each : store_.all()) all.push_back(&each->counters());
  for (const auto& sessions : reactors_) all.push_back(&sessions->counters());
  return all;
}

void NodeCalls::Stop() {
  client_.loop().RequestStop();
  client_.loop().Join();
}

void NodeCalls::UseTraces(const Traces::Set& running) {
  client_.tracer().Use(running);
  for (const auto& sessions : reactors_) {
    sessions->reactor().PostCall(
        [sessions = sessions.get(), running] { sessions->recorder().tracer().Use(running); });
  }
  store_.PostToAll([running](replica::ShardLoop& each) {
    for (const auto& shard : each.store().own_shards())
      shard->leader().Edit().tracer().Use(running);
  });
}

}  // namespace tern::admin
