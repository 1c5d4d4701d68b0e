#include "broker/config/stream_check.h"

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

  streams::Editor editor_{{}, {}};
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
