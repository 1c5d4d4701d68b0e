#include "broker/config/apply.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>

#include "broker/config/bridge_address.h"
#include "broker/config/bridge_table.h"
#include "broker/config/hook_table.h"
#include "broker/config/key_aliases.h"
#include "broker/config/known_keys.h"
#include "broker/config/nearest_key.h"
#include "broker/config/setting_table.h"
#include "broker/config/sink_table.h"
#include "broker/config/stream_table.h"
#include "broker/streams/definitions/validation.h"
#include "broker/tenancy/names.h"

namespace tern::config {
namespace {

using Kind = Assignment::Kind;

constexpr std::string_view kVariable = "environment ";  // how Assignment::where begins

// Keys are suggested the way they were written.
std::string UnknownKey(std::string_view key, bool variable) {
  const std::vector<std::string> candidates = Candidates(key);
  const auto nearest = NearestKey(key, candidates);
  if (!nearest) return "unknown key";
  return "unknown key; did you mean " + (variable ? VariableOfKey(*nearest) : *nearest) + "?";
}

std::string Quoted(std::string_view text) {
  constexpr std::size_t kShown = 60;
  std::string quoted = "\"";
  quoted.append(text.substr(0, kShown));
  return quoted.append(text.size() > kShown ? "...\"" : "\"");
}

// Empty if the user has none.
std::string FindHomeDirectory() {
  if (const char* home = std::getenv("HOME"); home != nullptr && *home != '\0') return home;
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  getpwuid_r(geteuid(), &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? found->pw_dir : "";
}

// A list of maps: its limit, and how errors describe it.
struct EntryList {
  std::string_view noun;
  std::size_t max;
  std::string_view example;
};

constexpr EntryList kBridgeList{
    "bridge", kMaxBridges,
    R"({name: cloud, addresses: ["mqtts://broker.example.org"], topics: [{filter: "sensors/#"}]})"};
constexpr EntryList kRuleList{"rule", kMaxBridgeRules,
                              R"({filter: "sensors/#", direction: out, qos: 1})"};
constexpr EntryList kHookList{"hook", kMaxHooks,
                              R"({name: policy, grpc: "unix:hook.sock", authenticate: true})"};
constexpr EntryList kTenantList{"tenant", tenancy::kTenantsMax,
                                "{name: acme, max_connections: 1000}"};
constexpr EntryList kStreamList{"stream", streams::kStreamsMax,
                                R"({name: telemetry, filters: ["sensors/#"]})"};
constexpr EntryList kQueueList{"queue", streams::kStreamsMax, R"({name: jobs, filter: "jobs/#"})"};
constexpr EntryList kSinkList{
    "sink", kMaxSinks,
    R"({name: app, filter: "sensors/#", http: {url: "https://app.example.org/ingest"}})"};

// The part of Apply() that is about one source.
class Source {
 public:
  explicit Source(Loaded& loaded) : loaded_(loaded) {}

  void Apply(const Assignment& assignment) {
    if (BelowRefused(assignment.key)) return;
    if (assignment.key == "listeners") {
      ReplaceListeners(assignment);
    } else if (const auto listener = ParseListenerKey(assignment.key)) {
      ApplyToListener(assignment, *listener);
    } else if (assignment.key == "bridges") {
      ReplaceEntries(assignment, kBridgeList, loaded_.settings.bridges);
    } else if (const auto bridge = ParseBridgeKey(assignment.key)) {
      ApplyToBridge(assignment, *bridge);
    } else if (assignment.key == "hooks") {
      ReplaceEntries(assignment, kHookList, loaded_.settings.hooks);
    } else if (const auto hook = ParseHookKey(assignment.key)) {
      ApplyToList(assignment, kHookList, *hook, HookSettings(), loaded_.settings.hooks);
    } else if (assignment.key == "tenants") {
      ReplaceEntries(assignment, kTenantList, loaded_.settings.tenants);
    } else if (const auto tenant = ParseEntryKey("tenants", assignment.key)) {
      ApplyToList(assignment, kTenantList, *tenant, TenantSettings(), loaded_.settings.tenants);
    } else if (assignment.key == "streams") {
      ReplaceEntries(assignment, kStreamList, loaded_.settings.streams);
    } else if (const auto stream = ParseEntryKey("streams", assignment.key)) {
      ApplyToList(assignment, kStreamList, *stream, StreamSettings(), loaded_.settings.streams);
    } else if (assignment.key == "queues") {
      ReplaceEntries(assignment, kQueueList, loaded_.settings.queues);
    } else if (const auto queue = ParseEntryKey("queues", assignment.key)) {
      ApplyToList(assignment, kQueueList, *queue, QueueSettings(), loaded_.settings.queues);
    } else if (assignment.key == "sinks") {
      ReplaceEntries(assignment, kSinkList, loaded_.settings.sinks);
    } else if (const auto sink = ParseEntryKey("sinks", assignment.key)) {
      ApplyToSink(assignment, *sink);
    } else if (const std::string_view other = FindOtherName(assignment.key); !other.empty()) {
      ApplyToAliasedRow(assignment, other);
    } else {
      ApplyToRow(assignment, assignment.key, NodeSettings(), loaded_.settings);
    }
  }

 private:
  void Refuse(const Assignment& assignment, std::string_view sentence) {
    loaded_.problems.push_back(Problem(assignment.where, assignment.key, sentence));
    refused_.insert(assignment.key);
  }

  // One problem for an unknown section, not one for each key in it.
  [[nodiscard]] bool BelowRefused(std::string_view key) const {
    for (std::size_t end = key.find_first_of(".["); end != std::string_view::npos;
         end = key.find_first_of(".[", end + 1)) {
      if (refused_.contains(key.substr(0, end))) return true;
    }
    return false;
  }

  // One source may give both names, as EffectiveYaml() does, if the values agree.
  void ApplyToAliasedRow(const Assignment& assignment, std::string_view other_name) {
    const Settings before = loaded_.settings;
    ApplyToRow(assignment, assignment.key, NodeSettings(), loaded_.settings);
    aliased_.insert(assignment.key);
    if (aliased_.contains(other_name) && !Changes(before, loaded_.settings).empty()) {
      Refuse(assignment, std::string("is the same setting as ")
                             .append(other_name)
                             .append(", which has another value; remove one of them"));
    }
  }

  void ReplaceListeners(const Assignment& assignment) {
    if (assignment.kind != Kind::kList || !assignment.items.empty()) {
      Refuse(assignment,
             "expected a list of listeners, for example "
             "[{type: mqtt, bind: \"127.0.0.1:1883\"}]");
      return;
    }
    loaded_.settings.listeners.clear();
    std::erase_if(loaded_.origins,
                  [](const auto& origin) { return origin.first.starts_with("listeners["); });
    loaded_.origins["listeners"] = assignment.where;
  }

  void ApplyToListener(const Assignment& assignment, const EntryKey& key) {
    std::vector<Listener>& listeners = loaded_.settings.listeners;
    if (key.index > listeners.size()) {
      Refuse(assignment,
             "listener index out of range; listeners are numbered from 0 without gaps, and the "
             "next index is " +
                 std::to_string(listeners.size()));
      return;
    }
    if (key.key.empty() && assignment.kind != Kind::kSection) {
      Refuse(assignment, "expected a listener, for example {type: mqtt, bind: \"127.0.0.1:1883\"}");
      return;
    }
    if (key.index == listeners.size()) listeners.emplace_back();
    if (key.key.empty()) return;
    ApplyToRow(assignment, key.key, ListenerSettings(), listeners[key.index]);
  }

  void ApplyToBridge(const Assignment& assignment, const BridgeKey& key) {
    Bridge* bridge =
        FindOrAddEntry(assignment, kBridgeList, "bridges", key.bridge, loaded_.settings.bridges);
    if (bridge == nullptr) return;
    if (key.rule) {
      BridgeTopic* rule =
          FindOrAddEntry(assignment, kRuleList, FormatBridgeKey(key.bridge) + ".topics", *key.rule,
                         bridge->topics);
      if (rule != nullptr)
        ApplyToEntry(assignment, kRuleList, key.key, BridgeRuleSettings(), *rule);
    } else if (key.key == "topics") {
      ReplaceEntries(assignment, kRuleList, bridge->topics);
    } else {
      ApplyToEntry(assignment, kBridgeList, key.key, BridgeSettings(), *bridge);
    }
  }

  void ApplyToSink(const Assignment& assignment, const EntryKey& key) {
    Sink* sink = FindOrAddEntry(assignment, kSinkList, "sinks", key.index, loaded_.settings.sinks);
    if (sink == nullptr) return;
    const Setting<Sink>* const row = FindMappingAbove(key.key);
    if (row == nullptr) return ApplyToEntry(assignment, kSinkList, key.key, SinkSettings(), *sink);
    std::string value;
    if (const auto problem = Write(assignment, *row, &value)) return Refuse(assignment, *problem);
    SinkMapping& mapping = *std::get<SinkMapping*>(row->field(*sink));
    const std::string_view name = key.key.substr(row->key.size() + 1);
    const auto entry = std::ranges::find(mapping, name, &SinkMapping::value_type::first);
    if (entry != mapping.end()) {
      entry->second = value;
    } else if (mapping.size() < kMaxSinkMappingEntries) {
      mapping.emplace_back(name, value);
    } else {
      Refuse(assignment, "exceeds the limit of 256 entries");
      refused_.insert(FormatEntryKey("sinks", key.index).append(".").append(row->key));
    }
    loaded_.origins[assignment.key] = assignment.where;
  }

  template <typename Entry>
  void ApplyToList(const Assignment& assignment, const EntryList& list, const EntryKey& key,
                   std::span<const Setting<Entry>> rows, std::vector<Entry>& entries) {
    Entry* entry =
        FindOrAddEntry(assignment, list, std::string(list.noun) + 's', key.index, entries);
    if (entry != nullptr) ApplyToEntry(assignment, list, key.key, rows, *entry);
  }

  // Empties the list; its new entries follow as assignments of their own. A key without a value is
  // an empty list, as when all entries are commented out.
  template <typename Entry>
  void ReplaceEntries(const Assignment& assignment, const EntryList& list,
                      std::vector<Entry>& entries) {
    const bool is_list = assignment.kind == Kind::kList && assignment.items.empty();
    if (!is_list && assignment.kind != Kind::kNothing) {
      Refuse(assignment, std::string("expected a list of ")
                             .append(list.noun)
                             .append("s, for example [")
                             .append(list.example)
                             .append("]"));
      return;
    }
    entries.clear();
    const std::string prefix = assignment.key + '[';
    auto origin = loaded_.origins.lower_bound(prefix);
    while (origin != loaded_.origins.end() && origin->first.starts_with(prefix)) {
      origin = loaded_.origins.erase(origin);
    }
    loaded_.origins[assignment.key] = assignment.where;
  }

  // Returns nullptr, after reporting the problem, if the index is out of range.
  template <typename Entry>
  Entry* FindOrAddEntry(const Assignment& assignment, const EntryList& list,
                        const std::string& list_key, std::size_t index,
                        std::vector<Entry>& entries) {
    const std::string noun(list.noun);
    if (index > entries.size()) {
      Refuse(assignment, noun + " index out of range; " + noun +
                             "s are numbered from 0 without gaps, and the next index is " +
                             std::to_string(entries.size()));
      return nullptr;
    }
    if (index >= list.max) {
      Refuse(assignment, "exceeds the limit of " + std::to_string(list.max) + ' ' + noun + 's');
      refused_.insert(list_key);  // one problem for all further entries
      return nullptr;
    }
    if (index == entries.size()) {
      entries.emplace_back();
      loaded_.origins[list_key + '[' + std::to_string(index) + ']'] = assignment.where;
    }
    return &entries[index];
  }

  template <typename Entry>
  void ApplyToEntry(const Assignment& assignment, const EntryList& list, std::string_view key,
                    std::span<const Setting<Entry>> rows, Entry& entry) {
    if (!key.empty()) {
      ApplyToRow(assignment, key, rows, entry);
    } else if (assignment.kind != Kind::kSection) {
      Refuse(assignment, std::string("expected a ")
                             .append(list.noun)
                             .append(", for example ")
                             .append(list.example));
    }
  }

  template <typename Struct>
  void ApplyToRow(const Assignment& assignment, std::string_view key,
                  std::span<const Setting<Struct>> rows, Struct& target) {
    const auto row = std::ranges::find(rows, key, &Setting<Struct>::key);
    if (row != rows.end()) {
      Set(assignment, *row, target);
    } else if (!IsSection(assignment.key)) {
      Refuse(assignment, UnknownKey(assignment.key, assignment.where.starts_with(kVariable)));
    } else if (assignment.kind != Kind::kSection && assignment.kind != Kind::kNothing) {
      Refuse(assignment, "is a section; expected nested keys");
    }
  }

  template <typename Struct>
  void Set(const Assignment& assignment, const Setting<Struct>& setting, Struct& target) {
    // The new value is made apart, so that a refused one changes nothing.
    Struct changed = target;
    const Field field = setting.field(changed);
    if (auto problem = Write(assignment, setting, field)) {
      Refuse(assignment, *problem);
      return;
    }
    target = std::move(changed);
    SetOrigin(loaded_, assignment.key, assignment.where);
  }

  // Returns the problem, if there is one.
  template <typename Struct>
  std::optional<std::string> Write(const Assignment& assignment, const Setting<Struct>& setting,
                                   const Field& field) {
    const std::string expected = "expected " + DescribeValues(setting.form, setting.range, field);
    if (assignment.kind == Kind::kNothing) return "has no value; " + expected;
    if (assignment.kind == Kind::kSection) {
      auto* mapping = std::get_if<SinkMapping*>(&field);
      if (mapping == nullptr) return "must not have nested keys; " + expected;
      (*mapping)->clear();  // Its entries follow.
      return std::nullopt;
    }
    auto* texts = std::get_if<std::vector<std::string>*>(&field);
    auto* addresses = std::get_if<std::vector<HostPort>*>(&field);
    auto* urls = std::get_if<std::vector<BridgeAddress>*>(&field);
    const auto quote = [&](const std::string& value) {
      if (setting.form == Form::kSecret || setting.form == Form::kUrl)
        return std::string("the value");
      return Quoted(urls != nullptr ? RedactCredentials(value) : value);
    };
    const bool is_list = assignment.kind == Kind::kList;
    if (urls != nullptr) (*urls)->clear();
    if (texts != nullptr) (*texts)->clear();
    if (addresses != nullptr) (*addresses)->clear();
    if (is_list && IsList(field)) {
      for (const std::string& item : assignment.items) {
        const auto problem = WriteText(assignment, item, setting.form, setting.range, field);
        if (problem) return quote(item) + " is not valid; " + *problem;
      }
      return std::nullopt;
    }
    if (is_list || addresses != nullptr) {
      return (IsList(field) ? "is not a list; " : "is a list; ") + expected;
    }
    const auto problem = WriteText(assignment, assignment.text, setting.form, setting.range, field);
    if (problem) return quote(assignment.text) + " is not valid; " + *problem;
    return std::nullopt;
  }

  std::optional<std::string> WriteText(const Assignment& assignment, const std::string& text,
                                       Form form, Range range, const Field& field) {
    if (form == Form::kService && text.starts_with("unix:")) {
      return WriteSocketPath(assignment, text, field);
    }
    const std::string literal = InItsFolder(assignment, text, form);
    if (form != Form::kPath || (text != "~" && !text.starts_with("~/"))) {
      return ParseValue(literal, form, range, field);
    }
    // Release 0.1.0 took '~' literally. A node that stored its data there must not start empty.
    if (std::error_code ignored; std::filesystem::exists(literal, ignored)) {
      loaded_.warnings.push_back(Problem(
          assignment.where, assignment.key,
          "uses " + literal +
              ", which exists in a directory named '~'; move it to use the home directory"));
      return ParseValue(literal, form, range, field);
    }
    const std::string home = FindHomeDirectory();
    if (home.empty()) return "the user has no home directory; set HOME or write the full path";
    return ParseValue(home + text.substr(1), form, range, field);
  }

  // gRPC's own form unix:///path is accepted too.
  std::optional<std::string> WriteSocketPath(const Assignment& assignment, const std::string& text,
                                             const Field& field) {
    std::string path = text.substr(text.find(':') + 1);
    while (path.starts_with("//")) path.erase(0, 1);
    auto problem = WriteText(assignment, path, Form::kPath, {}, field);
    if (!problem) std::get<std::string*>(field)->insert(0, "unix:");
    return problem;
  }

  static std::string InItsFolder(const Assignment& assignment, const std::string& text, Form form) {
    const std::filesystem::path path(text);
    const bool relative = form == Form::kPath && !text.empty() && path.is_relative();
    if (!relative || assignment.folder.empty() || assignment.folder == ".") return text;
    return (assignment.folder / path).string();
  }

  Loaded& loaded_;
  std::set<std::string, std::less<>> refused_;
  std::set<std::string, std::less<>> aliased_;  // the given keys that have another name
};

}  // namespace

void Apply(const std::vector<Assignment>& assignments, Loaded& loaded) {
  Source source(loaded);
  for (const Assignment& assignment : assignments) source.Apply(assignment);
}

}  // namespace tern::config
