#include "broker/config/stream_check.h"

#include <algorithm>
#include <set>

#include "broker/config/assignment.h"
#include "broker/config/entry_checker.h"
#include "broker/config/known_keys.h"
#include "broker/streams/definitions/editor.h"

namespace tern::config {
namespace {

class StreamChecker : EntryChecker {
 public:
  StreamChecker(Loaded& loaded, std::span<const std::string> parse_problems)
      : EntryChecker(loaded, "", parse_problems) {}

  template <typename Spec>
  void CheckList(std::string_view list, const std::vector<Spec>& specs) {
    for (std::size_t i = 0; i < specs.size(); ++i) {
      const std::string key = FormatEntryKey(list, i);
      if (WasRejected(key)) continue;
      const Spec spec = Qualify(specs[i]);
      if (!specs[i].name.empty() && !names_.insert(spec.name).second) {
        Report(key + ".name", "another stream, queue or sink has this name");
      } else if (const auto rejection = editor_.Put(spec)) {
        ReportRejection(rejection->key.empty() ? key : key + '.' + rejection->key, *rejection);
      } else if (const auto excess = within_quotas_.Put(spec);
                 excess && excess->key == "max_bytes") {
        // Only a warning, because a node starts without the entry.
        loaded().warnings.push_back(
            Problem(FindOrigin(key), key, "will be refused: " + excess->message));
      }
    }
  }

 private:
  void ReportRejection(const std::string& key, const streams::Rejection& rejection) {
    if (rejection.code != streams::Rejection::Code::kNotFound)
      return Report(key, rejection.message);
    loaded().warnings.push_back(
        Problem(FindOrigin(key), key,
                rejection.message + " in the configuration; the entry takes effect only if that "
                                    "stream is created at run time"));
  }

  // A run-time tenant's quotas are not known.
  const tenancy::Tenant* FindTenant(std::string_view name) {
    const std::vector<Tenant>& tenants = loaded().settings.tenants;
    const auto found = std::ranges::find(tenants, name, &Tenant::name);
    found_tenant_.quotas = found == tenants.end() ? tenancy::Quotas() : found->quotas;
    return &found_tenant_;
  }

  tenancy::Tenant found_tenant_;
  streams::Editor editor_{{}, {}};
  streams::Editor within_quotas_{
      {}, {.find_tenant = [this](std::string_view name) { return FindTenant(name); }}};
  std::set<std::string> names_;
};

}  // namespace

void CheckStreams(Loaded& loaded) {
  const std::vector<std::string> parse_problems = loaded.problems;
  StreamChecker checker(loaded, parse_problems);
  checker.CheckList("streams", loaded.settings.streams);
  checker.CheckList("queues", loaded.settings.queues);
  std::vector<streams::QueueSpec> sources;
  sources.reserve(loaded.settings.sinks.size());
  for (const Sink& sink : loaded.settings.sinks) sources.push_back(sink.source);
  checker.CheckList("sinks", sources);
}

}  // namespace tern::config
