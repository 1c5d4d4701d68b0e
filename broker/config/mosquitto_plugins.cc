// The plugin lines of a mosquitto.conf. Two are accepted: dynamic security, whose file is imported,
// and Sparkplug awareness, which is a setting.
#include <algorithm>

#include "broker/config/mosquitto_translator.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

std::vector<const MosquittoSection*> ListListenerSections(const MosquittoFile& file) {
  std::vector<const MosquittoSection*> sections;
  sections.reserve(file.listeners.size() + 1);
  for (const MosquittoSection& section : file.listeners) sections.push_back(&section);
  if (sections.empty() || file.default_listener.Find("port") != nullptr ||
      file.default_listener.Find("bind_address") != nullptr ||
      file.default_listener.Find("plugin") != nullptr) {
    sections.push_back(&file.default_listener);
  }
  return sections;
}

// Returns the lines that load dynamic security, and reports the others.
std::vector<const MosquittoOption*> FindDynamicSecurityLines(const MosquittoFile& file,
                                                             MosquittoReport& report) {
  std::vector<const MosquittoSection*> sections = ListListenerSections(file);
  sections.push_back(&file.global);
  std::vector<const MosquittoOption*> lines;
  for (const MosquittoSection* section : sections) {
    for (const MosquittoOption& option : section->options) {
      const std::string_view key = option.key->name;
      if (key != "plugin" && key != "global_plugin" && key != "plugin_load") continue;
      std::string_view path = StripComment(option.text);
      if (key == "plugin_load") static_cast<void>(TakeWord(path));
      if (path.substr(path.rfind('/') + 1).find("dynamic_security") != path.npos) {
        lines.push_back(&option);
        continue;
      }
      report.AddProblem(option,
                        "is not supported: TernMQ loads no plugins, and only imports the file of "
                        "dynamic security. Remove this line, and use hooks (plugins.md) for your "
                        "own logic, or password_file and acl_file");
    }
  }
  return lines;
}

bool UsesPlugin(const MosquittoFile& file, const MosquittoSection& listener) {
  return file.global.Find("plugin") != nullptr || file.global.Find("global_plugin") != nullptr ||
         listener.Find("plugin") != nullptr || listener.Find("plugin_use") != nullptr;
}

// Whether the imported passwords would open a listener that Mosquitto keeps closed to them.
bool GainsLogins(const MosquittoFile& file, const MosquittoSection& listener) {
  if (listener.Find("password_file") != nullptr || listener.IsTrue("use_identity_as_username") ||
      listener.IsTrue("use_subject_as_username")) {
    return false;
  }
  const MosquittoOption* anonymous = listener.Find("listener_allow_anonymous");
  if (anonymous == nullptr) anonymous = listener.Find("allow_anonymous");
  if (anonymous == nullptr) anonymous = file.global.Find("allow_anonymous");
  return anonymous == nullptr || anonymous->text != "true" ||
         file.global.Find("password_file") != nullptr;
}

// Run-time users belong to the whole broker.
void CheckListenerOfPlugin(const MosquittoFile& file, const MosquittoSection& listener,
                           MosquittoReport& report) {
  if (listener.options.empty()) return;
  const MosquittoOption& line = listener.options.front();
  if (UsesPlugin(file, listener)) {
    if (const MosquittoOption* passwords = listener.Find("password_file")) {
      report.AddWarning(*passwords, "this listener does not accept the imported passwords");
    }
  } else if (GainsLogins(file, listener)) {
    report.AddProblem(line,
                      "has no dynamic security, but the imported users could log in here too; load "
                      "the plugin for it, or give it a password_file with per_listener_settings");
  } else {
    report.AddWarning(line,
                      "has no dynamic security, but its rules apply to all listeners, so clients "
                      "may get less access than in Mosquitto; an acl_file for this listener can "
                      "grant what the plugin does not deny explicitly");
  }
}

// Returns the file without the lines of that plugin.
MosquittoFile TranslateSparkplugPlugin(MosquittoFile file, std::vector<Assignment>& assignments) {
  std::vector<std::string> names;  // given by plugin_load
  std::string origin;
  const auto take_line = [&](const MosquittoOption& option) {
    const std::string_view key = option.key->name;
    if (key != "plugin" && key != "global_plugin" && key != "plugin_load" && key != "plugin_use")
      return false;
    std::string_view text = StripComment(option.text);
    const std::string_view name = key.starts_with("plugin_") ? TakeWord(text) : "";
    if (key == "plugin_use"
            ? std::ranges::find(names, name) == names.end()
            : text.substr(text.rfind('/') + 1).find("sparkplug_aware") == text.npos) {
      return false;
    }
    if (key == "plugin_load") {
      names.emplace_back(name);
    } else {
      origin = option.origin();
    }
    return true;
  };
  std::erase_if(file.global.options, take_line);
  std::erase_if(file.default_listener.options, take_line);
  for (MosquittoSection& listener : file.listeners) std::erase_if(listener.options, take_line);
  if (!origin.empty())
    AssignmentWriter(assignments, "").Set("mqtt.sparkplug_aware", "true", origin);
  return file;
}

}  // namespace

void TranslateMosquittoPlugins(const MosquittoFile& whole, std::vector<Assignment>& assignments,
                               MosquittoReport& report) {
  const MosquittoFile file = TranslateSparkplugPlugin(whole, assignments);
  const std::vector<const MosquittoOption*> lines = FindDynamicSecurityLines(file, report);
  const std::vector<const MosquittoSection*> listeners = ListListenerSections(file);
  const auto uses_plugin = [&](const auto* listener) { return UsesPlugin(file, *listener); };
  if (lines.empty() || std::ranges::none_of(listeners, uses_plugin)) {
    for (const MosquittoSection* listener : listeners) {
      const MosquittoOption* use = listener->Find("plugin_use");
      if (use != nullptr && report.problems.empty()) report.AddProblem(*use, "needs plugin_load");
    }
    WarnOfUnusedKeys(file.global, {"plugin_opt_config_file"}, "no listener uses dynamic security",
                     report);
    return;
  }
  const MosquittoOption* config_file = file.global.Find("plugin_opt_config_file");
  if (config_file == nullptr) {
    report.AddProblem(*lines.front(), "needs a plugin_opt_config_file line after it");
    return;
  }
  for (const MosquittoOption* other : file.global.FindAll("plugin_opt_config_file")) {
    if (other->text == config_file->text) continue;
    report.AddProblem(*other, "only one dynamic security file is supported; merge them");
  }
  for (const MosquittoSection* listener : listeners) CheckListenerOfPlugin(file, *listener, report);
  report.AddWarning(*lines.front(),
                    "the plugin is not loaded: its file is imported at the first start, and then "
                    "`ternctl user` and `ternctl role` take the place of $CONTROL and "
                    "mosquitto_ctrl. They need the admin port (admin.http); see users.md");
  AssignmentWriter(assignments, "").CopyPath("auth.dynamic_security_file", config_file);
}

}  // namespace tern::config
