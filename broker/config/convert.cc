#include "broker/config/convert.h"

#include <algorithm>
#include <utility>

#include "broker/config/apply.h"
#include "broker/config/bridge_check.h"
#include "broker/config/bridge_table.h"
#include "broker/config/check.h"
#include "broker/config/mosquitto_source.h"
#include "broker/config/mosquitto_translator.h"
#include "broker/config/setting_table.h"
#include "broker/config/tenant_check.h"
#include "broker/config/yaml_text.h"

namespace tern::config {
namespace {

std::string FormatYamlValue(Form form, const Field& field) {
  if (const auto* texts = std::get_if<std::vector<std::string>*>(&field)) {
    return (*texts)->size() == 1 ? YamlString((*texts)->front()) : FormatYamlList(**texts);
  }
  if (const auto* urls = std::get_if<std::vector<BridgeAddress>*>(&field)) {
    return FormatYamlList(**urls, &BridgeAddress::url);
  }
  const bool is_text =
      std::holds_alternative<std::string*>(field) || std::holds_alternative<HostPort*>(field);
  return is_text ? YamlString(FormatValue(form, field)) : FormatValue(form, field);
}

// The rows that a source has set, as nested block mappings.
template <typename Struct>
std::string FormatGivenRows(const Loaded& loaded, const std::string& prefix, std::size_t indent,
                            std::span<const Setting<Struct>> rows, Struct values) {
  std::string text;
  std::string_view previous;
  for (const Setting<Struct>& row : rows) {
    const auto origin = loaded.origins.find(prefix + std::string(row.key));
    if (origin == loaded.origins.end()) continue;
    std::size_t begin = 0;
    std::size_t blanks = indent;
    for (std::size_t dot = row.key.find('.'); dot != std::string_view::npos;
         dot = row.key.find('.', begin)) {
      if (!previous.starts_with(row.key.substr(0, dot + 1))) {
        text.append(blanks, ' ').append(row.key.substr(begin, dot - begin)).append(":\n");
      }
      begin = dot + 1;
      blanks += 2;
    }
    text.append(blanks, ' ').append(row.key.substr(begin)).append(": ");
    text += FormatYamlValue(row.form, row.field(values));
    if (origin->second == kMosquittoDefault) text.append("  # ").append(kMosquittoDefault);
    text += '\n';
    previous = row.key;
  }
  return text;
}

// One entry of a top-level list.
template <typename Struct>
std::string FormatGivenEntry(const Loaded& loaded, const std::string& key,
                             std::span<const Setting<Struct>> rows, const Struct& entry) {
  return FormatGivenRows(loaded, key + '.', 4, rows, entry).replace(0, 4, "  - ");
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): Setting::field needs a mutable rule.
std::string FormatRuleLine(const Loaded& loaded, const std::string& key, BridgeTopic rule) {
  std::string text;
  for (const Setting<BridgeTopic>& row : BridgeRuleSettings()) {
    if (!loaded.origins.contains(std::string(key).append(".").append(row.key))) continue;
    text.append(text.empty() ? "      - {" : ", ").append(row.key).append(": ");
    text += FormatYamlValue(row.form, row.field(rule));
  }
  return text + "}\n";
}

std::string FormatGivenSettings(const Loaded& loaded) {
  const Settings& settings = loaded.settings;
  std::string text = settings.listeners.empty() ? "listeners: []\n" : "listeners:\n";
  for (std::size_t i = 0; i < settings.listeners.size(); ++i) {
    text += FormatGivenEntry(loaded, "listeners[" + std::to_string(i) + ']', ListenerSettings(),
                             settings.listeners[i]);
  }
  text += FormatGivenRows(loaded, "", 0, NodeSettings(), settings);
  if (!settings.bridges.empty()) text += "bridges:\n";
  for (std::size_t i = 0; i < settings.bridges.size(); ++i) {
    const Bridge& bridge = settings.bridges[i];
    text += FormatGivenEntry(loaded, FormatBridgeKey(i), BridgeSettings(), bridge);
    text += "    topics:\n";
    for (std::size_t r = 0; r < bridge.topics.size(); ++r) {
      text += FormatRuleLine(loaded, FormatRuleKey(i, r), bridge.topics[r]);
    }
  }
  return text;
}

// The checks look at files, which may exist only on the broker's machine, so they merely warn.
void AppendCheckResults(Loaded& loaded) {
  FinishAndCheck(loaded, true);
  FinishAndCheckTenants(loaded);
  FinishAndCheckBridges(loaded);
  for (const std::string& problem : std::exchange(loaded.problems, {})) {
    loaded.warnings.push_back(problem + " (the broker will not start until this is fixed)");
  }
  if (std::ranges::any_of(loaded.settings.bridges, [](const Bridge& bridge) {
        return !bridge.password.empty() || !bridge.tls.psk.empty();
      })) {
    loaded.warnings.emplace_back(
        "the output contains a bridge's password or key; restrict who can read it");
  }
}

}  // namespace

Converted ConvertMosquittoText(const std::string& path, std::string_view bytes,
                               const MosquittoHost& host) {
  Loaded loaded;
  Apply(ReadMosquittoSource(path, bytes, host, loaded).assignments, loaded);
  std::string yaml;
  if (loaded.ok()) {
    yaml = FormatGivenSettings(loaded);
    AppendCheckResults(loaded);
  }
  // These lines are missing in the output.
  loaded.warnings.insert(loaded.warnings.end(), loaded.notes.begin(), loaded.notes.end());
  MakeOneLineEach(loaded.problems);
  MakeOneLineEach(loaded.warnings);
  return {std::move(yaml), std::move(loaded.problems), std::move(loaded.warnings)};
}

Converted ConvertMosquittoFile(const std::string& path) {
  std::string problem;
  const std::optional<std::string> bytes = ReadConfigurationFile(path, problem);
  if (bytes && IsMosquittoConfiguration(path, *bytes)) {
    return ConvertMosquittoText(path, *bytes, InspectMosquittoHost());
  }
  if (bytes) problem = "is not a Mosquitto configuration; expected lines such as \"listener 1883\"";
  return {"", {Problem(path, "", problem)}, {}};
}

}  // namespace tern::config
