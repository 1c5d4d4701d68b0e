// Settings shown to people: what is in force and why, the reference, and what a reload changes.
#include <algorithm>

#include "broker/config/bridge_table.h"
#include "broker/config/hook_table.h"
#include "broker/config/known_keys.h"
#include "broker/config/load.h"
#include "broker/config/redact.h"
#include "broker/config/setting_table.h"
#include "broker/config/sink_table.h"
#include "broker/config/stream_table.h"
#include "broker/config/yaml_text.h"

namespace tern::config {
namespace {

constexpr const char* kHiddenSecret = "***";

// FormatValue() reads only, but a Field points to what could be written.
template <typename Struct>
std::string ValueOf(const Setting<Struct>& setting, const Struct& from) {
  Struct copy = from;
  std::string value = FormatValue(setting.form, setting.field(copy));
  if (setting.form == Form::kSecret && !value.empty()) value = kHiddenSecret;
  return value;
}

template <typename Struct>
bool HoldsText(const Setting<Struct>& setting) {
  Struct scratch;
  const Field field = setting.field(scratch);
  return std::holds_alternative<std::string*>(field) || std::holds_alternative<HostPort*>(field);
}

template <typename Struct>
bool HoldsList(const Setting<Struct>& setting) {
  Struct scratch;
  return IsList(setting.field(scratch));
}

// Of a sink, only its own target is shown.
template <typename Struct>
bool IsShown(const Setting<Struct>& /*setting*/, const Struct& /*entry*/) {
  return true;
}

bool IsShown(const Setting<Sink>& setting, const Sink& sink) {
  return !IsOfUnusedTarget(sink, setting.key);
}

// As a YAML scalar. Numbers, words, sizes and durations need no quotes.
template <typename Struct>
std::string Yaml(const Setting<Struct>& setting, const Struct& from) {
  const std::string value = ValueOf(setting, from);
  Struct copy = from;
  const Field field = setting.field(copy);
  if (const auto* texts = std::get_if<std::vector<std::string>*>(&field)) {
    return FormatYamlList(**texts);
  }
  if (const auto* urls = std::get_if<std::vector<BridgeAddress>*>(&field)) {
    return FormatYamlList(**urls, &BridgeAddress::url);
  }
  if (HoldsList(setting)) return '[' + value + ']';
  if (setting.form == Form::kUrl) return YamlString(RedactUrlAndQuery(value));
  return HoldsText(setting) ? YamlString(RedactUrl(value)) : value;
}

std::string OriginOf(const Loaded& loaded, const std::string& key) {
  const auto origin = loaded.origins.find(key);
  return origin == loaded.origins.end() ? "default" : origin->second;
}

std::string Line(std::size_t depth, std::string_view key, const std::string& value,
                 const std::string& origin) {
  std::string line(depth * 2, ' ');
  line.append(key).append(": ").append(value);
  if (line.size() < 44) line.resize(44, ' ');
  return line.append("  # ").append(origin).append("\n");
}

std::string ListenersYaml(const Loaded& loaded) {
  std::string text = "listeners:\n";
  for (std::size_t i = 0; i < loaded.settings.listeners.size(); ++i) {
    std::string bullet = "  - ";
    for (const Setting<Listener>& setting : ListenerSettings()) {
      const std::string key = "listeners[" + std::to_string(i) + "]." + std::string(setting.key);
      text += Line(0, bullet + std::string(setting.key),
                   Yaml(setting, loaded.settings.listeners[i]), OriginOf(loaded, key));
      bullet = "    ";
    }
  }
  return text;
}

// One entry of a YAML list, indented by `depth` levels.
template <typename Struct>
std::string FormatEntryYaml(const Loaded& loaded, std::size_t depth, const std::string& entry_key,
                            std::span<const Setting<Struct>> rows, const Struct& entry) {
  std::string text;
  for (const Setting<Struct>& setting : rows) {
    if (!IsShown(setting, entry)) continue;
    const std::string key(setting.key);
    text += Line(depth, (text.empty() ? "- " : "  ") + key, Yaml(setting, entry),
                 OriginOf(loaded, std::string(entry_key).append(".").append(key)));
  }
  return text;
}

std::string FormatBridgesYaml(const Loaded& loaded) {
  const std::vector<Bridge>& bridges = loaded.settings.bridges;
  if (bridges.empty()) return Line(0, "bridges", "[]", OriginOf(loaded, "bridges"));
  std::string text = "bridges:\n";
  for (std::size_t i = 0; i < bridges.size(); ++i) {
    text += FormatEntryYaml(loaded, 1, FormatBridgeKey(i), BridgeSettings(), bridges[i]);
    text += "    topics:\n";
    for (std::size_t r = 0; r < bridges[i].topics.size(); ++r) {
      text += FormatEntryYaml(loaded, 3, FormatRuleKey(i, r), BridgeRuleSettings(),
                              bridges[i].topics[r]);
    }
  }
  return text;
}

template <typename Struct>
std::string FormatListYaml(const Loaded& loaded, const std::string& list,
                           std::span<const Setting<Struct>> rows,
                           const std::vector<Struct>& entries) {
  if (entries.empty()) return Line(0, list, "[]", OriginOf(loaded, list));
  std::string text = list + ":\n";
  for (std::size_t i = 0; i < entries.size(); ++i) {
    text += FormatEntryYaml(loaded, 1, FormatEntryKey(list, i), rows, entries[i]);
  }
  return text;
}

std::string FormatHooksYaml(const Loaded& loaded) {
  std::vector<Hook> hooks = loaded.settings.hooks;
  for (Hook& hook : hooks)
    std::erase(hook.intercept.topics, "");  // derived, and not valid as input
  return FormatListYaml(loaded, "hooks", HookSettings(), hooks);
}

template <typename Struct>
std::string ReferenceRow(const Setting<Struct>& setting, const std::string& prefix,
                         Struct defaults = {}) {
  const Field field = setting.field(defaults);
  std::string row = "| `" + prefix + std::string(setting.key) + "` | ";
  row += DescribeValues(setting.form, setting.range, field) + " | ";
  const std::string value = ValueOf(setting, defaults);
  row += value.empty() || value == "{}" ? "" : '`' + value + '`';
  row += setting.reload == Reload::kRunning ? " | yes | " : " | | ";
  return row.append(setting.help).append(" |\n");
}

std::string_view SectionOf(std::string_view key) {
  return key.substr(0, key.find('.'));
}

void Compare(const std::string& key, const std::string& before, const std::string& after,
             Reload reload, std::vector<Change>& changes) {
  if (before == after) return;
  changes.push_back(
      {key, RedactUrlAndQuery(before), RedactUrlAndQuery(after), reload == Reload::kRunning});
}

template <typename Struct>
std::string GetEntryName(const Struct& entry) {
  if constexpr (requires { streams::Qualify(entry); }) return streams::Qualify(entry).name;
  return entry.name;
}

template <>
std::string GetEntryName(const Sink& entry) {
  return GetEntryName(entry.source);
}

template <typename Struct>
std::string JoinEntryNames(const std::vector<Struct>& entries) {
  std::string names;
  for (const Struct& entry : entries)
    names.append(names.empty() ? "" : ",").append(GetEntryName(entry));
  return names;
}

void CompareBridge(std::size_t index, const Bridge& before, const Bridge& after,
                   std::vector<Change>& changes) {
  for (const Setting<Bridge>& setting : BridgeSettings()) {
    Compare(FormatBridgeKey(index).append(".").append(setting.key), ValueOf(setting, before),
            ValueOf(setting, after), setting.reload, changes);
  }
  // Two hidden secrets look alike.
  const auto compare_secret = [&](const char* key, const std::string& a, const std::string& b) {
    if (a.empty() || b.empty() || a == b) return;
    changes.push_back({FormatBridgeKey(index).append(key), kHiddenSecret, kHiddenSecret, true});
  };
  compare_secret(".password", before.password, after.password);
  compare_secret(".tls.psk", before.tls.psk, after.tls.psk);
  for (std::size_t r = 0; r < std::max(before.topics.size(), after.topics.size()); ++r) {
    for (const Setting<BridgeTopic>& setting : BridgeRuleSettings()) {
      const auto value = [&](const Bridge& of) {
        return r < of.topics.size() ? ValueOf(setting, of.topics[r]) : std::string();
      };
      Compare(FormatRuleKey(index, r).append(".").append(setting.key), value(before), value(after),
              setting.reload, changes);
    }
  }
}

// Bridges are matched by name, so that removing one does not change those after it. Added and
// removed bridges appear as one change of `bridges`, whose value is the list of names.
void CompareBridges(const std::vector<Bridge>& before, const std::vector<Bridge>& after,
                    std::vector<Change>& changes) {
  Compare("bridges", JoinEntryNames(before), JoinEntryNames(after), Reload::kRunning, changes);
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto old = std::ranges::find(before, after[i].name, &Bridge::name);
    if (old != before.end() && *old != after[i]) CompareBridge(i, *old, after[i], changes);
  }
}

// Tenants, streams, queues and sinks are matched like bridges.
template <typename Spec>
void CompareSpecs(const std::string& list, std::span<const Setting<Spec>> rows,
                  const std::vector<Spec>& before, const std::vector<Spec>& after,
                  std::vector<Change>& changes) {
  Compare(list, JoinEntryNames(before), JoinEntryNames(after), Reload::kRunning, changes);
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto old = std::ranges::find(before, GetEntryName(after[i]), &GetEntryName<Spec>);
    if (old == before.end()) continue;
    for (const Setting<Spec>& setting : rows) {
      Compare(FormatEntryKey(list, i).append(".").append(setting.key), ValueOf(setting, *old),
              ValueOf(setting, after[i]), setting.reload, changes);
    }
  }
}

// Hooks are matched by position, because their order matters. A missing one has the defaults.
void CompareHooks(std::vector<Hook> before, std::vector<Hook> after, std::vector<Change>& changes) {
  const std::size_t count = std::max(before.size(), after.size());
  before.resize(count);
  after.resize(count);
  for (std::size_t i = 0; i < count; ++i) {
    for (const Setting<Hook>& setting : HookSettings()) {
      Compare(FormatHookKey(i).append(".").append(setting.key), ValueOf(setting, before[i]),
              ValueOf(setting, after[i]), setting.reload, changes);
    }
  }
}

}  // namespace

std::string EffectiveYaml(const Loaded& loaded) {
  std::string text;
  std::vector<std::string_view> open;  // sections of the line before
  for (const Setting<Settings>& setting : NodeSettings()) {
    std::string_view rest = setting.key;
    std::size_t depth = 0;
    for (std::size_t dot = rest.find('.'); dot != std::string_view::npos; dot = rest.find('.')) {
      const std::string_view section = rest.substr(0, dot);
      rest.remove_prefix(dot + 1);
      if (depth >= open.size() || open[depth] != section) {
        if (depth == 0 && section == "auth") text += ListenersYaml(loaded);
        open.resize(depth);
        open.push_back(section);
        text += std::string(depth * 2, ' ').append(section).append(":\n");
      }
      ++depth;
    }
    open.resize(depth);
    text += Line(depth, rest, Yaml(setting, loaded.settings),
                 OriginOf(loaded, std::string(setting.key)));
  }
  text += FormatListYaml(loaded, "tenants", TenantSettings(), loaded.settings.tenants);
  text += FormatListYaml(loaded, "streams", StreamSettings(), loaded.settings.streams);
  text += FormatListYaml(loaded, "queues", QueueSettings(), loaded.settings.queues);
  text += FormatListYaml(loaded, "sinks", SinkSettings(), loaded.settings.sinks);
  return text + FormatHooksYaml(loaded) + FormatBridgesYaml(loaded);
}

std::vector<Effective> EffectiveSettings(const Loaded& loaded) {
  std::vector<Effective> all;
  const auto add = [&](const std::string& key, const auto& setting, const auto& from) {
    all.push_back({key, RedactUrlAndQuery(ValueOf(setting, from)), OriginOf(loaded, key),
                   setting.reload == Reload::kRunning});
  };
  const auto add_listeners = [&] {
    for (std::size_t i = 0; i < loaded.settings.listeners.size(); ++i) {
      for (const Setting<Listener>& setting : ListenerSettings()) {
        add("listeners[" + std::to_string(i) + "]." + std::string(setting.key), setting,
            loaded.settings.listeners[i]);
      }
    }
  };
  std::string_view section;
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (SectionOf(setting.key) == "auth" && section != "auth") add_listeners();
    section = SectionOf(setting.key);
    add(std::string(setting.key), setting, loaded.settings);
  }
  const auto add_list = [&](std::string_view list, const auto& rows, const auto& entries) {
    for (std::size_t i = 0; i < entries.size(); ++i) {
      for (const auto& setting : rows) {
        if (!IsShown(setting, entries[i])) continue;
        add(FormatEntryKey(list, i).append(".").append(setting.key), setting, entries[i]);
      }
    }
  };
  add_list("tenants", TenantSettings(), loaded.settings.tenants);
  add_list("streams", StreamSettings(), loaded.settings.streams);
  add_list("queues", QueueSettings(), loaded.settings.queues);
  add_list("sinks", SinkSettings(), loaded.settings.sinks);
  add_list("hooks", HookSettings(), loaded.settings.hooks);
  for (std::size_t i = 0; i < loaded.settings.bridges.size(); ++i) {
    const Bridge& bridge = loaded.settings.bridges[i];
    for (const Setting<Bridge>& setting : BridgeSettings()) {
      add(FormatBridgeKey(i).append(".").append(setting.key), setting, bridge);
    }
    for (std::size_t r = 0; r < bridge.topics.size(); ++r) {
      for (const Setting<BridgeTopic>& setting : BridgeRuleSettings()) {
        add(FormatRuleKey(i, r).append(".").append(setting.key), setting, bridge.topics[r]);
      }
    }
  }
  return all;
}

std::string Reference() {
  std::string text = "| key | values | default | reload | meaning |\n|---|---|---|---|---|\n";
  // The reference shows the defaults that apply with a configuration file.
  Settings defaults;
  defaults.auth.allow_anonymous = false;
  std::string_view section;
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (SectionOf(setting.key) == "auth" && section != "auth") {
      for (const Setting<Listener>& listener : ListenerSettings()) {
        text += ReferenceRow(listener, "listeners[].");
      }
    }
    section = SectionOf(setting.key);
    text += ReferenceRow(setting, "", defaults);
  }
  for (const auto& setting : TenantSettings()) text += ReferenceRow(setting, "tenants[].");
  for (const auto& setting : StreamSettings()) text += ReferenceRow(setting, "streams[].");
  for (const auto& setting : QueueSettings()) text += ReferenceRow(setting, "queues[].");
  for (const auto& setting : SinkSettings()) text += ReferenceRow(setting, "sinks[].");
  for (const Setting<Hook>& setting : HookSettings()) text += ReferenceRow(setting, "hooks[].");
  for (const Setting<Bridge>& setting : BridgeSettings())
    text += ReferenceRow(setting, "bridges[].");
  for (const Setting<BridgeTopic>& setting : BridgeRuleSettings()) {
    text += ReferenceRow(setting, "bridges[].topics[].");
  }
  return text;
}

std::vector<Change> Changes(const Settings& before, const Settings& after) {
  std::vector<Change> changes;
  for (const Setting<Settings>& setting : NodeSettings()) {
    Compare(std::string(setting.key), ValueOf(setting, before), ValueOf(setting, after),
            setting.reload, changes);
  }
  const std::size_t listeners = std::max(before.listeners.size(), after.listeners.size());
  for (std::size_t i = 0; i < listeners; ++i) {
    for (const Setting<Listener>& setting : ListenerSettings()) {
      const auto value = [&](const Settings& of) {
        return i < of.listeners.size() ? ValueOf(setting, of.listeners[i]) : std::string();
      };
      Compare("listeners[" + std::to_string(i) + "]." + std::string(setting.key), value(before),
              value(after), setting.reload, changes);
    }
  }
  CompareSpecs("tenants", TenantSettings(), before.tenants, after.tenants, changes);
  CompareSpecs("streams", StreamSettings(), before.streams, after.streams, changes);
  CompareSpecs("queues", QueueSettings(), before.queues, after.queues, changes);
  CompareSpecs("sinks", SinkSettings(), before.sinks, after.sinks, changes);
  CompareHooks(before.hooks, after.hooks, changes);
  CompareBridges(before.bridges, after.bridges, changes);
  return changes;
}

void TakeOver(const Settings& loaded, Settings& running) {
  Settings from = loaded;
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (setting.reload != Reload::kRunning) continue;
    const Field source = setting.field(from);
    std::visit([&](auto* to) { *to = *std::get<decltype(to)>(source); }, setting.field(running));
  }
  running.bridges = loaded.bridges;
  running.tenants = loaded.tenants;
  running.streams = loaded.streams;
  running.queues = loaded.queues;
  running.sinks = loaded.sinks;
}

}  // namespace tern::config
