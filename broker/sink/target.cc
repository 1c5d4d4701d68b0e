#include "broker/sink/target.h"

#include <algorithm>

#include "broker/auth/access_rule.h"
#include "broker/mqtt/filter_overlap.h"
#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"

namespace tern::sink {

Item LocalizeItem(const config::Sink& settings, Item item) {
  const auto topic = tenancy::SplitTopic(item.message.topic);
  item.tenant = topic.tenant;
  if (settings.source.tenant.empty()) return item;
  item.message.topic = topic.local;
  const auto publisher = tenancy::SplitName(item.client_id);
  item.client_id = publisher.local;
  if (publisher.tenant != settings.source.tenant) item.client_id = item.user = "";
  return item;
}

bool IsExcluded(const config::Sink& settings, const Item& item) {
  return std::ranges::any_of(settings.exclude, [&item](const std::string& filter) {
    return mqtt::Matches(filter, item.message.topic);
  });
}

std::string_view NameTarget(const config::Sink& settings) {
  if (!settings.postgresql.url.empty()) return "postgresql";
  if (!settings.http.url.empty()) return "http";
  return settings.influxdb.url.empty() ? "kafka" : "influxdb";
}

std::unique_ptr<Target> MakeTarget(const config::Sink& settings,
                                   const std::atomic<bool>& cancelled) {
  const std::string_view name = NameTarget(settings);
  if (name == "postgresql") return MakePostgresqlTarget(settings, cancelled);
  if (name == "http") return MakeHttpTarget(settings, cancelled);
  if (name == "influxdb") return MakeInfluxdbTarget(settings, cancelled);
  return MakeKafkaTarget(settings, cancelled);
}

std::optional<std::string> CheckTargetSettings(const config::Sink& settings) {
  const std::string& taken = settings.source.filter;
  for (const std::string& filter : settings.exclude) {
    if (const char* rule = mqtt::TopicFilterRule(filter))
      return "exclude: \"" + filter + "\" is not a topic filter: " + rule;
    if (auth::Covers(filter, taken.empty() ? "#" : std::string_view(taken)))
      return "exclude: \"" + filter + "\" would skip every message";
    if (!taken.empty() && !mqtt::FiltersOverlap(filter, taken))
      return "exclude: \"" + filter + "\" matches no topic of the sink's filter";
  }
  const std::string_view name = NameTarget(settings);
  if (name == "http" && settings.if_missing == config::SinkIfMissing::kSkip)
    return "if_missing: has no effect, because http takes no placeholders";
  if (name == "postgresql") return CheckPostgresqlSettings(settings.postgresql);
  if (name == "http") return CheckHttpSettings(settings.http);
  if (name == "influxdb") return CheckInfluxdbSettings(settings.influxdb);
  return CheckKafkaSettings(settings.kafka);
}

}  // namespace tern::sink
