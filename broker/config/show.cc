// Settings shown to people: what is in force and why, the reference, and what a reload changes.
#include <algorithm>

#include "broker/config/load.h"
#include "broker/config/setting_table.h"

namespace tern::config {
namespace {

// FormatValue() reads only, but a Field points to what could be written.
template <typename Struct>
std::string ValueOf(const Setting<Struct>& setting, const Struct& from) {
  Struct copy = from;
  return FormatValue(setting.form, setting.field(copy));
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

std::string YamlString(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

// As a YAML scalar. Numbers, words, sizes and durations need no quotes.
template <typename Struct>
std::string Yaml(const Setting<Struct>& setting, const Struct& from) {
  const std::string value = ValueOf(setting, from);
  Struct copy = from;
  const Field field = setting.field(copy);
  if (const auto* texts = std::get_if<std::vector<std::string>*>(&field)) {
    std::string list = "[";
    for (const std::string& text : **texts) {
      if (list.size() > 1) list += ", ";
      list += YamlString(text);
    }
    return list + ']';
  }
  if (HoldsList(setting)) return '[' + value + ']';
  return HoldsText(setting) ? YamlString(value) : value;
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
      if (setting.since != Since::kNow) continue;
      const std::string key = "listeners[" + std::to_string(i) + "]." + std::string(setting.key);
      text += Line(0, bullet + std::string(setting.key),
                   Yaml(setting, loaded.settings.listeners[i]), OriginOf(loaded, key));
      bullet = "    ";
    }
  }
  return text;
}

template <typename Struct>
std::string ReferenceRow(const Setting<Struct>& setting, const std::string& prefix,
                         Struct defaults = {}) {
  const Field field = setting.field(defaults);
  std::string row = "| `" + prefix + std::string(setting.key) + "` | ";
  row += DescribeValues(setting.form, setting.range, field) + " | ";
  const std::string value = ValueOf(setting, defaults);
  row += value.empty() ? "" : '`' + value + '`';
  row += setting.reload == Reload::kRunning ? " | yes | " : " | | ";
  if (setting.since == Since::kLaterButForDefault) row += "*Only the default in this version.* ";
  if (setting.since == Since::kLater) row += "*Not in this version.* ";
  return row.append(setting.help).append(" |\n");
}

std::string_view SectionOf(std::string_view key) {
  return key.substr(0, key.find('.'));
}

void Compare(const std::string& key, const std::string& before, const std::string& after,
             Reload reload, std::vector<Change>& changes) {
  if (before != after) changes.push_back({key, before, after, reload == Reload::kRunning});
}

}  // namespace

std::string EffectiveYaml(const Loaded& loaded) {
  std::string text;
  std::vector<std::string_view> open;  // sections of the line before
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (setting.since != Since::kNow) continue;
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
  return text;
}

std::vector<Effective> EffectiveSettings(const Loaded& loaded) {
  std::vector<Effective> all;
  const auto add = [&](const std::string& key, const auto& setting, const auto& from) {
    if (setting.since != Since::kNow) return;
    all.push_back(
        {key, ValueOf(setting, from), OriginOf(loaded, key), setting.reload == Reload::kRunning});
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
  return changes;
}

void TakeOver(const Settings& loaded, Settings& running) {
  Settings from = loaded;
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (setting.reload != Reload::kRunning) continue;
    const Field source = setting.field(from);
    std::visit([&](auto* to) { *to = *std::get<decltype(to)>(source); }, setting.field(running));
  }
}

}  // namespace tern::config
