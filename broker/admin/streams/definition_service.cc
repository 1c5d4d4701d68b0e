#include "broker/admin/streams/definition_service.h"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/cluster_change.h"
#include "broker/admin/streams/definition_warnings.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/streams/definitions/encoding.h"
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

DefinitionService::DefinitionService(NodeCalls& node, AccountService& accounts,
                                     std::function<config::NodeCapacity()> read_capacity)
    : node_(node), accounts_(accounts), read_capacity_(std::move(read_capacity)) {
  accounts.replica().WatchDefinitions([&store = node.store()](const streams::Definitions& next) {
    store.shared().catalog_source.Publish(next);
    store.Wake();
  });
}

CallTable DefinitionService::WithNodeCalls(CallTable table) {
  table.DescribeInternal(*v1::DefinitionStatus::descriptor()->file(), "NodeDefinitions");
  table.Add<v1::DefinitionStatusRequest, v1::DefinitionStatus>(
      "GetDefinitionStatus", [this](const auto&, auto& status) { return ReadNodeStatus(status); });
  table.Add<v1::DefinitionEntry, v1::DefinitionStatus>(
      "CommitDefinitions", [this](const auto& request, auto&) { return CommitHere(request); });
  return table;
}

void DefinitionService::Attach(Nodes* nodes, const CallTable& calls) {
  nodes_ = nodes;
  user_calls_ = calls;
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
  if (nodes_ == nullptr) return {read_capacity_()};
  const auto members = nodes_->All();
  if (!members) return {config::NodeCapacity()};
  std::vector<Nodes::Errand<v1::DefinitionStatusRequest, v1::DefinitionStatus>> calls;
  for (const Nodes::Place& node : *members) {
    if (node.up) calls.push_back({node.name, {}});
  }
  nodes_->Run("GetDefinitionStatus", calls, std::chrono::seconds(2));
  std::vector<config::NodeCapacity> capacities(members->size());
  std::ranges::transform(calls, capacities.begin(), [](const auto& call) {
    return config::NodeCapacity{call.answer.disk_bytes(), call.answer.memory_bytes(),
                                call.answer.max_connections()};
  });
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
  if (nodes_ != nullptr) {
    Outcome outcome = cluster_change::AwaitEverywhere<v1::DefinitionStatus>(
        *nodes_, "GetDefinitionStatus", v1::DefinitionStatusRequest(), after.revision,
        [this] { return ReadCatalog()->definitions().revision; });
    if (!outcome.done()) return outcome;
  }
  changed.warnings = FindDefinitionWarnings(user_calls_, before->definitions(), after,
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
  Outcome outcome = nodes_ == nullptr ? CommitHere(request)
                                      : cluster_change::CommitOnLeader(*nodes_, "CommitDefinitions",
                                                                       request, response);
  if (outcome.kind() != Outcome::Kind::kConflict) return outcome;
  return {Outcome::Kind::kUnavailable, outcome.sentence()};
}

Outcome DefinitionService::SurveyNodes(streams::Editor::Environment& environment, Files& files) {
  std::vector<Nodes::Errand<v1::DefinitionStatusRequest, v1::DefinitionStatus>> calls;
  if (nodes_ == nullptr) {
    calls.push_back({node_.name(), {}});
    calls.front().outcome = ReadNodeStatus(calls.front().answer);
  } else {
    const auto live = nodes_->Up();
    if (!live) return TooSlow();
    for (const Nodes::Place& node : *live) calls.push_back({node.name, {}});
    nodes_->Run("GetDefinitionStatus", calls, cluster_change::kConfirmationTimeout);
  }
  for (const auto& call : calls) {
    if (!call.outcome.done()) {
      return {Outcome::Kind::kUnavailable,
              "nothing was changed: cannot check the disk and configuration of node " + call.node +
                  ": " + call.outcome.sentence()};
    }
    FileEntries& entries = files[call.node];
    for (const auto& entry : call.answer.file_entries()) entries[entry.first] = entry.second;
    if (call.answer.disk_bytes() == 0 || call.answer.disk_bytes() >= environment.disk_bytes)
      continue;
    environment.disk_bytes = call.answer.disk_bytes();
    environment.disk_node = call.node;
  }
  return {};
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
