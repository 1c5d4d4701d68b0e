#include "broker/config/sink_check.h"

#include <algorithm>

#include "broker/config/entry_checker.h"
#include "broker/config/known_keys.h"
#include "broker/config/sink_table.h"

namespace tern::config {
namespace {

class SinkChecker : EntryChecker {
 public:
  SinkChecker(Loaded& loaded, std::string key) : EntryChecker(loaded, std::move(key), {}) {}

  void Run(Sink& sink) {
    if (sink.retry_min > sink.retry_max) {
      Report(entry_key() + ".retry.min", "must not exceed retry.max");
    }
    std::vector<std::pair<std::string, std::string>> targets = {
        {"postgresql.url", sink.postgresql.url},
        {"kafka.topic", sink.kafka.topic},
        {"http.url", sink.http.url},
        {"influxdb.url", sink.influxdb.url}};
    std::erase_if(targets, [&](const auto& each) { return IsOfUnusedTarget(sink, each.first); });
    if (targets.size() != 1) {
      return Report(entry_key(), "expected exactly one of postgresql, kafka, http and influxdb");
    }
    const auto& [key, value] = targets.front();
    if (value.empty()) Report(entry_key() + '.' + key, "is required");
    CheckFiles(SinkSettings(), sink);
  }
};

}  // namespace

void CheckSinks(Loaded& loaded) {
  for (std::size_t i = 0; i < loaded.settings.sinks.size(); ++i) {
    const std::string key = FormatEntryKey("sinks", i);
    const auto is_about_it = [&key](const std::string& problem) {
      return problem.find(": " + key) != std::string::npos;
    };
    // A misspelled key would cause misleading problems.
    if (std::ranges::any_of(loaded.problems, is_about_it)) continue;
    SinkChecker(loaded, key).Run(loaded.settings.sinks[i]);
  }
}

}  // namespace tern::config
