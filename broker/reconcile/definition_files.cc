#include "broker/reconcile/definition_files.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <system_error>
#include <utility>

#include "broker/accounts/encoding.h"
#include "broker/accounts/validation.h"
#include "broker/config/known_keys.h"
#include "broker/streams/definitions/encoding.h"
#include "broker/tenancy/names.h"
#include "storage/base/crc32c.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

// Without an entry, the edit releases the tenant from the file.
accounts::TenantEdit MakeFileTenantEdit(const std::map<std::string, tenancy::Quotas>& entries,
                                        const std::string& name) {
  if (!entries.contains(name)) return {accounts::Mode::kUpdate, name, {}, {}, false};
  return {accounts::Mode::kPut, name, accounts::MakeQuotaEdit(entries.at(name)), {}, true};
}

// Empty if the entry `name` of all nodes is as in `own`.
std::string ExplainDifferingNodes(const DefinitionService::Files& files,
                                  const DefinitionService::FileEntries& own,
                                  const std::string& name) {
  const auto find = [&name](const DefinitionService::FileEntries& entries) -> std::int64_t {
    return entries.contains(name) ? std::int64_t{entries.at(name)} : -1;
  };
  std::string nodes;
  for (const auto& [node, entries] : files) {
    if (find(entries) != find(own)) nodes.append(nodes.empty() ? "" : ", ").append(node);
  }
  if (nodes.empty()) return {};
  return (own.contains(name) ? "it differs or is missing in the configuration of "
                             : "it is missing here, but still in the configuration of ") +
         nodes;
}

bool IsInEffect(const streams::Catalog& catalog, const streams::StreamSpec& spec) {
  const streams::Stream* const stream = catalog.FindStream(spec.name);
  if (stream == nullptr || stream->role != streams::Stream::Role::kPlain) return false;
  streams::StreamSpec current = MakeSpec(*stream);
  if (spec.max_bytes == 0) current.max_bytes = 0;
  return stream->is_from_file && current == spec;
}

bool IsInEffect(const streams::Catalog& catalog, const streams::QueueSpec& spec) {
  const streams::Queue* const queue = catalog.FindQueue(spec.name);
  if (queue == nullptr) return false;
  streams::QueueSpec current = MakeSpec(catalog.definitions(), *queue);
  if (spec.max_bytes == 0) current.max_bytes = 0;
  if (spec.dead_max_bytes == 0) current.dead_max_bytes = 0;
  return queue->is_from_file && current == spec;
}

// For the entries of a change, which are those without a reason.
void RecordChangeOutcome(const Outcome& outcome, std::span<config::UnappliedEntry> entries) {
  if (outcome.done()) return;
  for (config::UnappliedEntry& entry : entries) {
    if (!entry.reason.empty()) continue;
    entry.reason = outcome.sentence();
    entry.is_refused =
        outcome.kind() != Outcome::Kind::kUnavailable && outcome.kind() != Outcome::Kind::kTimeout;
  }
}

}  // namespace

void FileDefinitions::Start() {
  Synchronize(entries_, std::chrono::seconds(10));
}

std::vector<config::UnappliedEntry> FileDefinitions::Reload(const config::Settings& settings) {
  TakeEntries(settings);
  if (AwaitIdle(std::chrono::seconds(3))) {
    Poll();
    if (AwaitIdle(std::chrono::seconds(5))) return ListUnapplied();
  }
  std::vector<Difference> differences = ListDifferences(*entries_, *accounts_.Get());
  std::ranges::move(ListDifferences(*entries_, *service_.ReadCatalog()),
                    std::back_inserter(differences));
  RecordChangeOutcome(
      {Outcome::Kind::kTimeout, "a node or a disk is slow to respond; see ternctl health"},
      differences);
  return differences;
}

void FileDefinitions::Poll() {
  if (!AwaitIdle({})) return;
  const auto current = accounts_.Get();
  if (matching_revision_ == current->revision || ListDifferences(*entries_, *current).empty()) {
    matching_revision_ = current->revision;
    if (ListDifferences(*entries_, *service_.ReadCatalog()).empty()) return SetProblems({});
  }
  try {
    attempt_ = std::async(std::launch::async, [this, entries = entries_] {
      Synchronize(entries, std::chrono::seconds(1));
    });
  } catch (const std::system_error& error) {
    log::Warn("cannot start a thread to apply streams and queues; retrying",
              {{"error", error.what()}});
  }
}

void FileDefinitions::Stop() {
  if (attempt_.valid()) attempt_.wait();
}

std::map<std::string, std::string> FileDefinitions::ListProblems() const {
  std::map<std::string, std::string> reasons;
  for (const Difference& problem : ListUnapplied()) {
    reasons[MakeFileEntryKey(problem.kind, problem.name)] = problem.reason;
  }
  return reasons;
}

std::vector<config::UnappliedEntry> FileDefinitions::ListUnapplied() const {
  const std::lock_guard lock(mutex_);
  return problems_;
}

bool FileDefinitions::IsDefined(std::string_view kind, const std::string& name) const {
  if (kind == "tenant") return accounts_.Get()->tenants.Find(name) != nullptr;
  const auto catalog = service_.ReadCatalog();
  if (const streams::Queue* const queue = catalog->FindQueue(name))
    return kind == (queue->is_sink ? "sink" : "queue");
  return kind == "stream" && catalog->FindStream(name) != nullptr;
}

void FileDefinitions::TakeEntries(const config::Settings& settings) {
  Entries entries;
  std::map<std::string_view, std::size_t> counts;
  const auto add_key = [&](std::string_view list, const std::string& name) {
    entries.keys[name] = config::FormatEntryKey(list, counts[list]++);
  };
  const auto add = [&](std::string_view list, const auto& spec, auto& specs) {
    const auto& qualified = specs.emplace_back(Qualify(spec));
    entries.checksums[qualified.name] = ComputeChecksum(qualified);
    add_key(list, qualified.name);
  };
  for (const auto& spec : settings.streams) add("streams", spec, entries.stream_specs);
  for (const auto& spec : settings.queues) add("queues", spec, entries.queue_specs);
  for (const auto& sink : settings.sinks) add("sinks", sink.source, entries.queue_specs);
  for (const config::Tenant& tenant : settings.tenants) {
    add_key("tenants", MakeFileEntryKey("tenant", tenant.name));
    entries.tenants[tenant.name] = tenant.quotas;
    entries.checksums[MakeFileEntryKey("tenant", tenant.name)] =
        Crc32c(accounts::EncodeChange({0, {MakeFileTenantEdit(entries.tenants, tenant.name)}}));
  }
  // Only for CheckTenantIsUnconfigured().
  for (const config::Bridge& bridge : settings.bridges) {
    if (bridge.tenant.empty()) continue;
    entries.checksums[tenancy::QualifyStream(bridge.tenant, bridge.name) + " (a bridge)"] = 0;
  }
  matching_revision_.reset();
  service_.SetFileEntries(entries.checksums);
  entries_ = std::make_shared<const Entries>(std::move(entries));
}

bool FileDefinitions::AwaitIdle(std::chrono::seconds timeout) const {
  return !attempt_.valid() || attempt_.wait_for(timeout) == std::future_status::ready;
}

void FileDefinitions::Synchronize(const std::shared_ptr<const Entries>& entries,
                                  std::chrono::seconds patience) {
  // One entry can make room for an earlier one, so a refusal only counts once nothing else changes.
  for (std::size_t remaining = SIZE_MAX;;) {
    std::vector<Difference> differences = SynchronizeTenants(*entries, patience);
    std::ranges::move(SynchronizeStreams(*entries, differences, patience),
                      std::back_inserter(differences));
    for (const Difference& difference : differences) {
      if (!difference.reason.empty()) continue;
      log::Info(entries->checksums.contains(MakeFileEntryKey(difference.kind, difference.name))
                    ? "configured definition is in effect"
                    : "definition was removed from the configuration; it stays until it is deleted "
                      "with ternctl",
                {{difference.kind, difference.name}});
    }
    const auto applied =
        std::erase_if(differences, [](const Difference& one) { return one.reason.empty(); });
    if (applied == 0 || differences.empty() || differences.size() >= remaining)
      return SetProblems(differences);
    remaining = differences.size();
  }
}

void FileDefinitions::CheckTenant(const Entries& entries, const DefinitionService::Files& files,
                                  Difference& difference) const {
  const std::string& name = difference.name;
  const auto current = accounts_.Get();
  const tenancy::Tenant* const old = current->tenants.Find(name);
  if (old != nullptr && old->state == tenancy::State::kDeleting) {
    difference.reason = "a tenant of that name is being deleted";
    return;
  }
  difference.reason =
      ExplainDifferingNodes(files, entries.checksums, MakeFileEntryKey("tenant", name));
  if (!entries.tenants.contains(name)) return;
  const auto catalog = service_.ReadCatalog();
  std::string too_small = streams::ExplainTooSmallQuota(catalog->definitions(), name,
                                                        entries.tenants.at(name).max_stored_bytes);
  if (too_small.empty()) return;
  // Its streams may shrink when the other nodes have reloaded.
  difference.is_refused =
      std::ranges::none_of(ListDifferences(entries, *catalog), [&](const Difference& stream) {
        return tenancy::SplitStream(stream.name).tenant == name &&
               !ExplainDifferingNodes(files, entries.checksums, stream.name).empty();
      });
  if (difference.is_refused || difference.reason.empty()) difference.reason = std::move(too_small);
}

std::vector<FileDefinitions::Difference> FileDefinitions::SynchronizeTenants(
    const Entries& entries, std::chrono::seconds patience) {
  std::vector<Difference> differences = ListDifferences(entries, *accounts_.Get());
  if (differences.empty()) return {};
  DefinitionService::Files files;
  Outcome outcome = service_.ReadFiles(patience, files);
  for (auto next = differences.begin(); next != differences.end();) {
    std::vector<accounts::Edit> edits;
    const auto first = next;
    for (; next != differences.end() && edits.size() < accounts::kEditsMax; ++next) {
      if (outcome.done()) CheckTenant(entries, files, *next);
      if (next->reason.empty()) edits.emplace_back(MakeFileTenantEdit(entries.tenants, next->name));
    }
    if (outcome.done() && !edits.empty()) outcome = change_tenants_(std::move(edits));
    RecordChangeOutcome(outcome, std::span(first, next));
  }
  return differences;
}

std::vector<FileDefinitions::Difference> FileDefinitions::SynchronizeStreams(
    const Entries& entries, std::span<const Difference> tenants, std::chrono::seconds patience) {
  std::vector<Difference> differences = ListDifferences(entries, *service_.ReadCatalog());
  if (differences.empty()) return {};
  const auto edit = [&](streams::Editor& editor, const DefinitionService::Files& files) {
    Resolve(entries, tenants, files, editor, differences);
    return std::nullopt;
  };
  DefinitionService::Changed changed;
  RecordChangeOutcome(service_.Change(edit, patience, changed), differences);
  return differences;
}

std::vector<FileDefinitions::Difference> FileDefinitions::ListDifferences(
    const Entries& entries, const auth::Accounts& current) {
  std::vector<Difference> differences;
  for (const auto& [name, quotas] : entries.tenants) {
    const tenancy::Tenant* const tenant = current.tenants.Find(name);
    if (tenant != nullptr && tenant->is_from_file && tenant->quotas == quotas) continue;
    differences.push_back({name, "tenant", entries.keys.at(MakeFileEntryKey("tenant", name))});
  }
  current.tenants.VisitAfter("", [&](const tenancy::Tenant& tenant) {
    if (tenant.is_from_file && !entries.tenants.contains(tenant.name)) {
      differences.push_back({tenant.name, "tenant"});
    }
    return true;
  });
  return differences;
}

std::vector<FileDefinitions::Difference> FileDefinitions::ListDifferences(
    const Entries& entries, const streams::Catalog& catalog) {
  std::vector<Difference> differences;
  for (const streams::StreamSpec& spec : entries.stream_specs) {
    if (!IsInEffect(catalog, spec))
      differences.push_back({spec.name, "stream", entries.keys.at(spec.name)});
  }
  for (const streams::QueueSpec& spec : entries.queue_specs) {
    if (!IsInEffect(catalog, spec))
      differences.push_back(
          {spec.name, spec.is_sink ? "sink" : "queue", entries.keys.at(spec.name)});
  }
  const auto was_removed = [&](const auto& row) {
    return row.is_from_file && !entries.checksums.contains(row.name);
  };
  for (const auto& [id, stream] : catalog.definitions().streams) {
    if (stream.role == streams::Stream::Role::kPlain && was_removed(stream))
      differences.push_back({stream.name, "stream"});
  }
  for (const auto& [id, queue] : catalog.definitions().queues) {
    if (was_removed(queue)) differences.push_back({queue.name, queue.is_sink ? "sink" : "queue"});
  }
  return differences;
}

streams::MaybeRejection FileDefinitions::Apply(const Entries& entries, const Difference& difference,
                                               streams::Editor& editor) {
  const std::string& name = difference.name;
  if (!entries.checksums.contains(name)) {
    editor.ReleaseFromFile(name);
    return {};
  }
  const auto put = [&]<typename Spec>(const std::vector<Spec>& specs) {
    return editor.Put(*std::ranges::find(specs, name, &Spec::name), streams::Editor::Mode::kFile);
  };
  return difference.kind != "stream" ? put(entries.queue_specs) : put(entries.stream_specs);
}

void FileDefinitions::Resolve(const Entries& entries, std::span<const Difference> tenants,
                              const DefinitionService::Files& files, streams::Editor& editor,
                              std::span<Difference> differences) {
  for (Difference& difference : differences) {
    difference.is_refused = false;
    difference.reason = ExplainDifferingNodes(files, entries.checksums, difference.name);
    if (!difference.reason.empty()) continue;
    if (const auto rejection = Apply(entries, difference, editor))
      difference.reason = rejection->ToText();
  }
  // An entry is refused if it would fail even when all nodes had this configuration. The first pass
  // applies what it may depend on.
  streams::Editor trial = editor;
  for (const Difference& difference : differences) Apply(entries, difference, trial);
  for (Difference& difference : differences) {
    if (difference.reason.empty()) continue;
    const auto rejection = Apply(entries, difference, trial);
    if (!rejection) continue;
    const auto tenant =
        std::ranges::find(tenants, tenancy::SplitStream(difference.name).tenant, &Difference::name);
    const bool tenant_waits =
        tenant != tenants.end() && !tenant->reason.empty() && !tenant->is_refused;
    // The trial has neither that tenant nor its new quota.
    if (tenant_waits &&
        (rejection->code == streams::Rejection::Code::kNotFound || rejection->key == "max_bytes"))
      continue;
    difference.reason = rejection->ToText();
    difference.is_refused = true;
  }
}

void FileDefinitions::SetProblems(const std::vector<Difference>& problems) {
  auto logged = ListProblems();
  const std::lock_guard lock(mutex_);
  problems_ = problems;
  for (const Difference& problem : problems) {
    if (logged[MakeFileEntryKey(problem.kind, problem.name)] == problem.reason) continue;
    log::Warn("configured definition is not in effect",
              {{problem.kind, problem.name}, {"reason", problem.reason}});
  }
}

}  // namespace tern::admin
