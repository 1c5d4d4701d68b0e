#include "broker/admin/streams/definition_files.h"

#include <algorithm>
#include <optional>
#include <system_error>
#include <utility>

#include "broker/streams/definitions/encoding.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

// Returns the nodes whose entry `name` is not as in `own`, as text.
std::string ListDifferingNodes(const DefinitionService::Files& files,
                               const DefinitionService::FileEntries& own, const std::string& name) {
  const auto find = [&name](const DefinitionService::FileEntries& entries) -> std::int64_t {
    return entries.contains(name) ? std::int64_t{entries.at(name)} : -1;
  };
  std::string nodes;
  for (const auto& [node, entries] : files) {
    if (find(entries) != find(own)) nodes.append(nodes.empty() ? "" : ", ").append(node);
  }
  return nodes;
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

}  // namespace

void FileDefinitions::Start() {
  Synchronize(entries_, std::chrono::seconds(10));
}

void FileDefinitions::Reload(const config::Settings& settings) {
  TakeEntries(settings);
  if (!AwaitIdle(std::chrono::seconds(1))) return;
  Poll();
  static_cast<void>(AwaitIdle(std::chrono::seconds(2)));
}

void FileDefinitions::Poll() {
  if (!AwaitIdle({})) return;
  if (ListDifferences(*entries_, *service_.ReadCatalog()).empty()) return SetProblems({});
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
  const std::lock_guard lock(mutex_);
  return problems_;
}

void FileDefinitions::TakeEntries(const config::Settings& settings) {
  Entries entries{settings.streams, settings.queues};
  for (const config::Sink& sink : settings.sinks) entries.queue_specs.push_back(sink.source);
  for (const auto& spec : settings.streams) entries.checksums[spec.name] = ComputeChecksum(spec);
  for (const auto& spec : entries.queue_specs) entries.checksums[spec.name] = ComputeChecksum(spec);
  service_.SetFileEntries(entries.checksums);
  entries_ = std::make_shared<const Entries>(std::move(entries));
}

bool FileDefinitions::AwaitIdle(std::chrono::seconds timeout) const {
  return !attempt_.valid() || attempt_.wait_for(timeout) == std::future_status::ready;
}

void FileDefinitions::Synchronize(const std::shared_ptr<const Entries>& entries,
                                  std::chrono::seconds patience) {
  std::vector<Difference> differences = ListDifferences(*entries, *service_.ReadCatalog());
  if (differences.empty()) return;
  const auto edit = [&](streams::Editor& editor, const DefinitionService::Files& files) {
    for (Difference& difference : differences)
      difference.reason = Resolve(*entries, difference, files, editor);
    return std::nullopt;
  };
  DefinitionService::Changed changed;
  const Outcome outcome = service_.Change(edit, patience, changed);
  for (Difference& difference : differences) {
    if (difference.reason.empty()) difference.reason = outcome.sentence();
    if (!difference.reason.empty()) continue;
    log::Info(entries->checksums.contains(difference.name)
                  ? "configured definition is in effect"
                  : "definition was removed from the configuration; it stays until it is deleted "
                    "with ternctl",
              {{difference.kind, difference.name}});
  }
  std::erase_if(differences, [](const Difference& one) { return one.reason.empty(); });
  SetProblems(differences);
}

std::vector<FileDefinitions::Difference> FileDefinitions::ListDifferences(
    const Entries& entries, const streams::Catalog& catalog) {
  std::vector<Difference> differences;
  for (const streams::StreamSpec& spec : entries.stream_specs) {
    if (!IsInEffect(catalog, spec)) differences.push_back({spec.name, "stream"});
  }
  for (const streams::QueueSpec& spec : entries.queue_specs) {
    if (!IsInEffect(catalog, spec))
      differences.push_back({spec.name, spec.is_sink ? "sink" : "queue"});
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

std::string FileDefinitions::Resolve(const Entries& entries, const Difference& difference,
                                     const DefinitionService::Files& files,
                                     streams::Editor& editor) {
  const std::string& name = difference.name;
  const std::string nodes = ListDifferingNodes(files, entries.checksums, name);
  if (!entries.checksums.contains(name)) {
    if (!nodes.empty()) return "it is missing here, but still in the configuration of " + nodes;
    editor.ReleaseFromFile(name);
    return {};
  }
  if (!nodes.empty()) return "it differs or is missing in the configuration of " + nodes;
  const auto put = [&]<typename Spec>(const std::vector<Spec>& specs) {
    return editor.Put(*std::ranges::find(specs, name, &Spec::name), streams::Editor::Mode::kFile);
  };
  const auto rejection =
      difference.kind != "stream" ? put(entries.queue_specs) : put(entries.stream_specs);
  return rejection ? rejection->ToText() : "";
}

void FileDefinitions::SetProblems(const std::vector<Difference>& problems) {
  const std::lock_guard lock(mutex_);
  auto logged = std::exchange(problems_, {});
  for (const Difference& problem : problems) {
    problems_[problem.name] = problem.reason;
    if (logged[problem.name] == problem.reason) continue;
    log::Warn("configured definition is not in effect",
              {{problem.kind, problem.name}, {"reason", problem.reason}});
  }
}

}  // namespace tern::admin
