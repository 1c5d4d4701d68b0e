#include "broker/config/known_keys.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "broker/config/bridge_table.h"
#include "broker/config/hook_table.h"
#include "broker/config/setting_table.h"
#include "broker/config/sink_table.h"
#include "broker/config/stream_table.h"

namespace tern::config {
namespace {

constexpr std::string_view kListeners = "listeners";

template <typename Struct>
bool IsListSetting(const Setting<Struct>& setting) {
  Struct scratch;
  return IsList(setting.field(scratch));
}

enum class KeyShape : std::uint8_t { kUnknown, kScalar, kList, kMapping };

template <typename Struct>
KeyShape FindShape(std::span<const Setting<Struct>> rows, std::string_view key) {
  const auto row = std::ranges::find(rows, key, &Setting<Struct>::key);
  if (row == rows.end()) return KeyShape::kUnknown;
  if (Struct scratch; std::holds_alternative<SinkMapping*>(row->field(scratch)))
    return KeyShape::kMapping;
  return IsListSetting(*row) ? KeyShape::kList : KeyShape::kScalar;
}

KeyShape FindShape(std::string_view key) {
  if (const auto listener = ParseListenerKey(key))
    return FindShape(ListenerSettings(), listener->key);
  if (const auto bridge = ParseBridgeKey(key)) {
    return bridge->rule ? FindShape(BridgeRuleSettings(), bridge->key)
                        : FindShape(BridgeSettings(), bridge->key);
  }
  if (const auto hook = ParseHookKey(key)) return FindShape(HookSettings(), hook->key);
  if (const auto tenant = ParseEntryKey("tenants", key))
    return FindShape(TenantSettings(), tenant->key);
  if (const auto stream = ParseEntryKey("streams", key))
    return FindShape(StreamSettings(), stream->key);
  if (const auto queue = ParseEntryKey("queues", key))
    return FindShape(QueueSettings(), queue->key);
  if (const auto sink = ParseEntryKey("sinks", key)) {
    return FindMappingAbove(sink->key) != nullptr ? KeyShape::kScalar
                                                  : FindShape(SinkSettings(), sink->key);
  }
  return FindShape(NodeSettings(), key);
}

// Whether some key of the rows stands below `section`.
template <typename Struct>
bool HasKeysBelow(std::span<const Setting<Struct>> rows, std::string_view section) {
  return std::ranges::any_of(rows, [&](const Setting<Struct>& row) {
    return row.key.size() > section.size() && row.key.starts_with(section) &&
           row.key[section.size()] == '.';
  });
}

template <typename Struct>
void AppendKeysAndSections(std::span<const Setting<Struct>> rows, const std::string& prefix,
                           std::vector<std::string>& out) {
  for (const Setting<Struct>& row : rows) {
    out.push_back(prefix + std::string(row.key));
    for (std::size_t dot = row.key.find('.'); dot != std::string_view::npos;
         dot = row.key.find('.', dot + 1)) {
      const std::string section = prefix + std::string(row.key.substr(0, dot));
      if (std::ranges::find(out, section) == out.end()) out.push_back(section);
    }
  }
}

}  // namespace

std::optional<EntryKey> ParseEntryKey(std::string_view list, std::string_view key) {
  if (!key.starts_with(list)) return std::nullopt;
  key.remove_prefix(list.size());
  if (!key.starts_with('[')) return std::nullopt;
  EntryKey result;
  const char* end = key.data() + key.size();
  const auto [rest, error] = std::from_chars(key.data() + 1, end, result.index);
  if (error != std::errc{} || rest == end || *rest != ']') return std::nullopt;
  result.key = std::string_view(rest + 1, static_cast<std::size_t>(end - rest - 1));
  if (result.key.empty()) return result;
  if (result.key.front() != '.' || result.key.size() == 1) return std::nullopt;
  result.key.remove_prefix(1);
  return result;
}

std::string FormatEntryKey(std::string_view list, std::size_t index) {
  return std::string(list).append("[").append(std::to_string(index)).append("]");
}

std::optional<EntryKey> ParseListenerKey(std::string_view key) {
  return ParseEntryKey(kListeners, key);
}

std::optional<EntryKey> ParseHookKey(std::string_view key) {
  return ParseEntryKey("hooks", key);
}

std::optional<BridgeKey> ParseBridgeKey(std::string_view key) {
  const auto bridge = ParseEntryKey("bridges", key);
  if (!bridge) return std::nullopt;
  const auto rule = ParseEntryKey("topics", bridge->key);
  if (!rule) return BridgeKey{bridge->index, std::nullopt, bridge->key};
  return BridgeKey{bridge->index, rule->index, rule->key};
}

bool IsScalarKey(std::string_view key) {
  return FindShape(key) == KeyShape::kScalar;
}

bool IsListKey(std::string_view key) {
  return FindShape(key) == KeyShape::kList;
}

bool IsSection(std::string_view key) {
  if (key == kListeners) return true;
  if (const auto listener = ParseListenerKey(key)) {
    return listener->key.empty() || HasKeysBelow(ListenerSettings(), listener->key);
  }
  if (const auto bridge = ParseBridgeKey(key)) {
    return bridge->key.empty() || (!bridge->rule && HasKeysBelow(BridgeSettings(), bridge->key));
  }
  if (const auto hook = ParseHookKey(key)) {
    return hook->key.empty() || HasKeysBelow(HookSettings(), hook->key);
  }
  if (const auto tenant = ParseEntryKey("tenants", key)) return tenant->key.empty();
  if (const auto stream = ParseEntryKey("streams", key)) return stream->key.empty();
  if (const auto queue = ParseEntryKey("queues", key)) {
    return queue->key.empty() || HasKeysBelow(QueueSettings(), queue->key);
  }
  if (const auto sink = ParseEntryKey("sinks", key)) {
    return sink->key.empty() || HasKeysBelow(SinkSettings(), sink->key);
  }
  return HasKeysBelow(NodeSettings(), key);
}

std::string VariableOfKey(std::string_view key) {
  std::string name = "TERNMQ_";
  for (const char c : key) {
    if (c == '.' || c == '[') {
      name += "__";
    } else if (c != ']') {
      name += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    }
  }
  return name;
}

std::vector<std::string> ScalarKeys() {
  std::vector<std::string> keys;
  for (const Setting<Settings>& setting : NodeSettings()) {
    if (!IsListSetting(setting)) keys.emplace_back(setting.key);
  }
  return keys;
}

std::vector<std::string> Candidates(std::string_view key) {
  std::vector<std::string> candidates;
  const auto listener = ParseListenerKey(key);
  const auto bridge = ParseBridgeKey(key);
  if (listener && !listener->key.empty()) {
    const std::string prefix = std::string(key.substr(0, key.size() - listener->key.size()));
    AppendKeysAndSections(ListenerSettings(), prefix, candidates);
  } else if (bridge && bridge->rule) {
    AppendKeysAndSections(BridgeRuleSettings(), FormatRuleKey(bridge->bridge, *bridge->rule) + '.',
                          candidates);
  } else if (bridge) {
    const std::string prefix = FormatBridgeKey(bridge->bridge) + '.';
    candidates.push_back(prefix + "topics");  // first: it wins a tie with state.topic
    AppendKeysAndSections(BridgeSettings(), prefix, candidates);
  } else if (const auto hook = ParseHookKey(key)) {
    AppendKeysAndSections(HookSettings(), FormatHookKey(hook->index) + '.', candidates);
  } else if (const auto tenant = ParseEntryKey("tenants", key)) {
    AppendKeysAndSections(TenantSettings(), FormatEntryKey("tenants", tenant->index) + '.',
                          candidates);
  } else if (const auto stream = ParseEntryKey("streams", key)) {
    AppendKeysAndSections(StreamSettings(), FormatEntryKey("streams", stream->index) + '.',
                          candidates);
  } else if (const auto queue = ParseEntryKey("queues", key)) {
    AppendKeysAndSections(QueueSettings(), FormatEntryKey("queues", queue->index) + '.',
                          candidates);
  } else if (const auto sink = ParseEntryKey("sinks", key)) {
    AppendKeysAndSections(SinkSettings(), FormatEntryKey("sinks", sink->index) + '.', candidates);
  } else {
    AppendKeysAndSections(NodeSettings(), "", candidates);
    candidates.emplace_back("bridges");
    candidates.emplace_back("hooks");
    candidates.emplace_back("tenants");
    candidates.emplace_back("streams");
    candidates.emplace_back("queues");
    candidates.emplace_back("sinks");
    candidates.emplace_back(kListeners);
  }
  return candidates;
}

}  // namespace tern::config
