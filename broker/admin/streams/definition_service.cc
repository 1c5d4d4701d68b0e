#include "broker/admin/streams/definition_service.h"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/calls/ask.h"
#include "broker/admin/nodes/in_force.h"
#include "broker/admin/streams/definition_warnings.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/streams/definitions/encoding.h"
#include "broker/tenancy/names.h"
#include "storage/base/fields.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/definitions.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr auto kDefinitionPollPause = std::chrono::milliseconds(10);

Outcome ConvertRejection(const streams::Rejection& rejection) {
  using Code = streams::Rejection::Code;
  if (rejection.code == Code::kInvalid) return {Outcome::Kind::kInvalid, rejection.ToText()};
  return {rejection.code == Code::kNotFound ? Outcome::Kind::kNotFound : Outcome::Kind::kConflict,
          rejection.ToText()};
}

bool HasQueueStarted(const StreamStatus& status, const streams::Queue& queue) {
  for (std::uint32_t p = 0; p < status.catalog->FindStream(queue.stream)->partitions; ++p) {
    if (!status.queues.contains({queue.id, p})) return false;
  }
  return true;
}

}  // namespace

DefinitionService::DefinitionService(NodeCalls& node, Cluster& cluster, AccountService& accounts,
                                     std::function<config::NodeCapacity()> read_capacity)
    : node_(node),
      cluster_(cluster),
      accounts_(accounts),
      read_capacity_(std::move(read_capacity)) {
  accounts.replica().WatchDefinitions([&store = node.store()](const streams::Definitions& next) {
    store.shared().catalog_source.Publish(next);
    store.Wake();
  });
  cluster.Add(rpc::GetDefinitionStatus,
              [this](const auto&, auto& status) { return ReadNodeStatus(status); });
  cluster.Add(rpc::CommitDefinitions,
              [this](const auto& request, auto&) { return CommitHere(request); });
}

void DefinitionService::SetFileEntries(FileEntries entries) {
  const std::lock_guard lock(mutex_);
  file_entries_ = std::move(entries);
}

std::shared_ptr<const streams::Catalog> DefinitionService::ReadCatalog() const {
  return GetCatalog(node_);
}

std::string DefinitionService::ExplainDiskExcess() const {
  return streams::ExplainDiskExcess(ReadCatalog()->definitions(), read_capacity_().disk_bytes,
                                    node_.name());
}

std::vector<config::NodeCapacity> DefinitionService::ReadCapacities() const {
  const auto replies = cluster_.CallAll(rpc::GetDefinitionStatus, {}, kConfirmationTimeout);
  std::vector<config::NodeCapacity> capacities(replies.listing.done() ? replies.down.size() : 1);
  for (const auto& [node, request, status, outcome] : replies) {
    capacities.push_back({status.disk_bytes(), status.memory_bytes(), status.max_connections()});
  }
  return capacities;
}

Outcome DefinitionService::Change(const Edit& edit, std::chrono::seconds patience,
                                  Changed& changed) {
  std::shared_ptr<const streams::Catalog> before;
  streams::Definitions after;
  for (const auto end = ScanClock::now() + patience;;
       std::this_thread::sleep_for(kDefinitionPollPause)) {
    before = ReadCatalog();
    Outcome outcome = TryCommit(edit, *before, after);
    if (outcome.done()) break;
    if (outcome.kind() != Outcome::Kind::kUnavailable || ScanClock::now() >= end) return outcome;
  }
  changed.revision = after.revision;
  if (after.revision == before->definitions().revision) return {};
  Outcome in_force = AwaitInForce(cluster_, rpc::GetDefinitionStatus, {}, after.revision);
  if (!in_force.done()) return in_force;
  changed.warnings = FindDefinitionWarnings(cluster_, before->definitions(), after,
                                            node_.store().shared().ledger.stored_quota_sum());
  for (const std::string& warning : changed.warnings) log::Warn(warning);
  return AwaitQueueStarts(before->definitions().last_id, after.last_id);
}

Outcome DefinitionService::DeleteTenant(const std::string& tenant) {
  const auto edit = [&](streams::Editor& editor, const Files& /*files*/) {
    // Another leader may have finished the deletion, and the name may belong to a new tenant.
    const auto current = accounts_.source().Get();
    const tenancy::Tenant* const row = current->tenants.Find(tenant);
    if (row != nullptr && row->state == tenancy::State::kDeleting) editor.DeleteTenant(tenant);
    return std::nullopt;
  };
  Changed changed;
  return Change(edit, std::chrono::seconds(1), changed);
}

Outcome DefinitionService::ReadFiles(std::chrono::seconds patience, Files& files) {
  const auto read = [&files](streams::Editor& /*editor*/, const Files& surveyed) {
    files = surveyed;
    return std::nullopt;
  };
  Changed changed;
  return Change(read, patience, changed);
}

Outcome DefinitionService::CheckTenantIsUnconfigured(const std::string& tenant) {
  Files files;
  Outcome outcome = ReadFiles(std::chrono::seconds(5), files);
  for (const auto& [node, entries] : files) {
    auto entry = entries.find(MakeFileEntryKey("tenant", tenant));
    if (entry == entries.end()) {
      entry = entries.lower_bound(tenancy::QualifyStream(tenant, ""));
      if (entry == entries.end() || tenancy::SplitStream(entry->first).tenant != tenant) continue;
    }
    return {Outcome::Kind::kConflict, "cannot delete the tenant: the configuration file of node " +
                                          node + " defines " + entry->first +
                                          "; remove that and reload first"};
  }
  return outcome;
}

Outcome DefinitionService::TryCommit(const Edit& edit, const streams::Catalog& before,
                                     streams::Definitions& after) {
  if (!accounts_.CheckLease().done()) {
    return {Outcome::Kind::kUnavailable, "nothing was changed: this node has no serving lease"};
  }
  std::random_device random;
  streams::Editor::Environment environment{before.shards(),
                                           std::uint64_t{random()} << 32U | random()};
  Files files;
  if (Outcome outcome = SurveyNodes(environment, files); !outcome.done()) return outcome;
  environment.find_tenant = [current = accounts_.source().Get()](std::string_view name) {
    return current->tenants.Find(name);
  };
  environment.allows_prefetch = node_.store().shared().format.load() >= life::kMembersTimeJobs;
  streams::Editor editor(before.definitions(), std::move(environment));
  if (const auto rejection = edit(editor, files)) return ConvertRejection(*rejection);
  after = editor.definitions();
  if (after == before.definitions()) return {};
  ++after.revision;
  v1::DefinitionEntry request;
  request.set_entry(std::string(AsText(streams::EncodeDefinitions(after))));
  v1::DefinitionStatus response;
  Outcome outcome = cluster_.CallDirectoryLeader(rpc::CommitDefinitions, request, response);
  if (outcome.kind() != Outcome::Kind::kConflict) return outcome;
  return {Outcome::Kind::kUnavailable, outcome.sentence()};
}

Outcome DefinitionService::SurveyNodes(streams::Editor::Environment& environment, Files& files) {
  const auto replies = cluster_.CallAll(rpc::GetDefinitionStatus, {}, kConfirmationTimeout);
  for (const auto& call : replies) {
    if (!call.outcome.done()) {
      return {Outcome::Kind::kUnavailable,
              "nothing was changed: cannot check the disk and configuration of node " + call.node +
                  ": " + call.outcome.sentence()};
    }
    FileEntries& entries = files[call.node];
    for (const auto& entry : call.response.file_entries()) entries[entry.first] = entry.second;
    if (call.response.disk_bytes() == 0 || call.response.disk_bytes() >= environment.disk_bytes)
      continue;
    environment.disk_bytes = call.response.disk_bytes();
    environment.disk_node = call.node;
  }
  return replies.listing;
}

Outcome DefinitionService::AwaitQueueStarts(streams::Id after_id, streams::Id last_id) {
  const auto end = ScanClock::now() + kPatience;
  StreamStatus status{ReadCatalog()};
  for (streams::Id id = after_id + 1; id <= last_id;) {
    const streams::Queue* const queue = status.catalog->FindQueue(id);
    if (queue == nullptr || HasQueueStarted(status, *queue)) {
      ++id;
    } else if (ScanClock::now() > end) {
      return {Outcome::Kind::kTimeout, (queue->is_sink ? "sink \"" : "queue \"") + queue->name +
                                           "\" is created, but has not started in all of its "
                                           "shards yet; check ternctl cluster status"};
    } else {
      std::this_thread::sleep_for(kDefinitionPollPause);
      status = FetchStreamStatus(node_, ReadCatalog(), nullptr);
    }
  }
  return {};
}

Outcome DefinitionService::ReadNodeStatus(v1::DefinitionStatus& status) const {
  status.set_revision(ReadCatalog()->definitions().revision);
  const config::NodeCapacity capacity = read_capacity_();
  status.set_memory_bytes(capacity.memory_bytes);
  status.set_max_connections(capacity.connections);
  status.set_disk_bytes(std::max<std::uint64_t>(capacity.disk_bytes, 1));  // 0 would mean unknown.
  const std::lock_guard lock(mutex_);
  status.mutable_file_entries()->insert(file_entries_.begin(), file_entries_.end());
  return {};
}

Outcome DefinitionService::CommitHere(const v1::DefinitionEntry& request) {
  // An entry that cannot be applied would stop every node.
  streams::Definitions next;
  if (const Status status = streams::DecodeDefinitions(AsBytes(request.entry()), next);
      !status.ok()) {
    return {Outcome::Kind::kInvalid, status.sentence()};
  }
  if (Outcome outcome = accounts_.MaybeAddGroup(); !outcome.done()) return outcome;
  return accounts_.CommitEntry(AsBytes(request.entry()), next.revision);
}

}  // namespace tern::admin
