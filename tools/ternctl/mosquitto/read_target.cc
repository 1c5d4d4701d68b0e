#include "tools/ternctl/mosquitto/read_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>

#include "broker/config/quantity.h"
#include "tools/ternctl/backup.h"
#include "tools/ternctl/mosquitto/plan.h"

namespace tern::ctl::mosquitto {
namespace {

// A node's effective settings, as text.
class NodeSettings {
 public:
  explicit NodeSettings(const AdminPort& port) {
    const Json answer = AskUntilItIsDone(port, "GET", "/config", {});
    for (const Json& setting : answer.at("settings")) {
      values_[setting.value("key", "")] = setting.value("value", "");
    }
  }

  [[nodiscard]] bool Has(const std::string& key) const { return values_.contains(key); }

  // Empty if the node does not know the key.
  [[nodiscard]] std::string GetText(const std::string& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? "" : found->second;
  }

  [[nodiscard]] std::uint64_t GetNumber(const std::string& key) const {
    return Require(key, config::ParseSize(GetText(key)));
  }

  [[nodiscard]] std::uint64_t GetSeconds(const std::string& key) const {
    if (GetText(key) == "never") return UINT32_MAX;
    return Require(key, config::ParseDurationMs(GetText(key))) / 1000;
  }

 private:
  static std::uint64_t Require(const std::string& key, std::optional<std::uint64_t> value) {
    if (value) return *value;
    throw std::runtime_error(
        fmt::format("cannot read the node's {}; use the ternctl of the node's version", key));
  }

  std::map<std::string, std::string> values_;
};

void ReadLimits(const NodeSettings& settings, Target& target) {
  target.max_packet_size = settings.GetNumber("mqtt.max_packet_size");
  target.max_topic_levels = settings.GetNumber("mqtt.max_topic_levels");
  target.max_queued_messages = settings.GetNumber("mqtt.durable_queue_messages");
  target.max_queued_bytes = settings.GetNumber("mqtt.durable_queue_bytes");
  target.has_own_message_limit =
      target.max_queued_messages != settings.GetNumber("mqtt.max_queued_messages");
  target.has_own_byte_limit =
      target.max_queued_bytes != settings.GetNumber("mqtt.max_queued_bytes");
  target.max_subscriptions = settings.GetNumber("mqtt.max_subscriptions");
  target.max_session_expiry_s = settings.GetSeconds("mqtt.max_session_expiry");
  target.retain_max_messages = settings.GetNumber("mqtt.retain_max_messages");
  target.retain_max_bytes = settings.GetNumber("mqtt.retain_max_bytes");
  target.retain_available = settings.GetText("mqtt.retain_available") != "false";
}

bool VerifiesOnAllListeners(const NodeSettings& settings) {
  for (const char* key : {"auth.password_file", "auth.jwt.key_file", "auth.jwt.jwks_file",
                          "auth.http.url", "auth.dynamic_security_file"}) {
    if (!settings.GetText(key).empty()) return true;
  }
  for (std::size_t i = 0; settings.Has(fmt::format("hooks[{}].name", i)); ++i) {
    if (settings.GetText(fmt::format("hooks[{}].authenticate", i)) == "true") return true;
  }
  return false;
}

void ReadListeners(const NodeSettings& settings, Target& target) {
  const bool verifies_everywhere = VerifiesOnAllListeners(settings);
  target.checks_retain_source = settings.GetText("auth.check_retain_source") == "true" &&
                                !settings.GetText("auth.acl_file").empty();
  for (std::size_t i = 0; settings.Has(fmt::format("listeners[{}].bind", i)); ++i) {
    const auto get = [&settings, i](const char* key) {
      return settings.GetText(fmt::format("listeners[{}].{}", i, key));
    };
    const std::string bind = get("bind");
    const auto port = config::ParseCount(std::string_view(bind).substr(bind.rfind(':') + 1));
    const bool psk_names_user = !get("tls.psk_file").empty() && get("tls.psk_user_name") != "false";
    target.listeners.push_back({static_cast<std::uint16_t>(port.value_or(0)),
                                verifies_everywhere || !get("password_file").empty() ||
                                    psk_names_user || get("tls.user_name") != "none"});
    if (!get("acl_file").empty()) target.checks_retain_source = false;
  }
}

void ReadBridges(const AdminPort& port, Target& target) {
  const Json answer = AskUntilItIsDone(port, "GET", "/bridges", {});
  for (const Json& bridge : answer.at("bridges")) {
    const std::string name = bridge.value("name", "");
    if (!bridge.contains("queue") || bridge["queue"].is_null()) {
      throw std::runtime_error(fmt::format(
          "bridge {} has not created its queue yet; check ternctl bridge list, then retry", name));
    }
    const Json& queue = bridge["queue"];
    const auto messages = queue.at("messages").get<std::uint64_t>();
    const auto max_messages = queue.at("max_messages").get<std::uint64_t>();
    const std::uint64_t bytes = std::stoull(queue.at("bytes").get<std::string>());
    const std::uint64_t max_bytes = std::stoull(queue.at("max_bytes").get<std::string>());
    target.bridges.push_back({name, bridge.value("client_id", ""),
                              max_messages - std::min(messages, max_messages),
                              max_bytes - std::min(bytes, max_bytes)});
  }
}

template <typename Visit>
void VisitRows(const AdminPort& port, const char* path, const char* rows, const std::string& filter,
               const Visit& visit) {
  std::string cursor;
  do {
    const Json page = AskUntilItIsDone(port, "GET", path,
                                       {{"filter", filter}, {"limit", "1000"}, {"cursor", cursor}});
    for (const Json& row : page.at(rows)) visit(row);
    cursor = page.value("next", "");
  } while (!cursor.empty());
}

void ReadUserNames(const AdminPort& port, Target& target) {
  VisitRows(port, "/users", "users", "", [&target](const Json& row) {
    if (row.value("has_password", false)) target.user_names.insert(row.value("name", ""));
  });
}

// "#" does not match topics that begin with $, so each such first level needs its own filter.
std::set<std::string> ListRetainedFilters(const Database& database) {
  std::set<std::string> filters = {"#", fmt::format("{}/#", kMarkerLevel)};
  const auto add = [&](std::size_t message) {
    const std::string_view topic = database.GetMessage(message).topic;
    if (!topic.starts_with('$') || topic == "$share" || topic.starts_with("$share/")) return;
    filters.insert(fmt::format("{}/#", topic.substr(0, topic.find('/'))));
  };
  for (const std::size_t message : database.retained) add(message);
  for (const Session& session : database.sessions) {
    for (const Delivery& delivery : session.incoming) add(delivery.message);
  }
  return filters;
}

}  // namespace

Target ReadTarget(const AdminPort& port, const Database& database) {
  Target target;
  const NodeSettings settings(port);
  ReadLimits(settings, target);
  ReadListeners(settings, target);
  ReadBridges(port, target);
  ReadUserNames(port, target);
  VisitRows(port, "/sessions", "sessions", "",
            [&target](const Json& row) { target.client_ids.insert(row.value("client_id", "")); });
  for (const std::string& filter : ListRetainedFilters(database)) {
    VisitRows(port, "/retained", "topics", filter, [&target](const Json& row) {
      target.retained_topics.insert(row.value("topic", ""));
      target.retained_payload_bytes += row.value("payload_bytes", std::uint64_t{0});
    });
  }
  return target;
}

}  // namespace tern::ctl::mosquitto
