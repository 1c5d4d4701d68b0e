// Questions about keys, answered from the setting table.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tern::config {

// "listeners[2].bind" is entry 2 and key "bind"; "listeners[2]" has an empty key.
struct EntryKey {
  std::size_t index = 0;
  std::string_view key;  // points into what was parsed
};
[[nodiscard]] std::optional<EntryKey> ParseEntryKey(std::string_view list, std::string_view key);
[[nodiscard]] std::string FormatEntryKey(std::string_view list, std::size_t index);
[[nodiscard]] std::optional<EntryKey> ParseListenerKey(std::string_view key);
[[nodiscard]] std::optional<EntryKey> ParseHookKey(std::string_view key);

// "bridges[1].tls.ca" is bridge 1 and key "tls.ca"; "bridges[1].topics[2].qos" is bridge 1, rule 2
// and key "qos". The key is empty for a bridge or a rule itself.
struct BridgeKey {
  std::size_t bridge = 0;
  std::optional<std::size_t> rule;
  std::string_view key;  // points into what was parsed
};
[[nodiscard]] std::optional<BridgeKey> ParseBridgeKey(std::string_view key);

// A key of the table that holds one value (also one below a listener or bridge), or a list of them.
[[nodiscard]] bool IsScalarKey(std::string_view key);
[[nodiscard]] bool IsListKey(std::string_view key);

// "mqtt", "mqtt.shared_subscriptions", "listeners", "listeners[0]", "listeners[0].tls".
[[nodiscard]] bool IsSection(std::string_view key);

// The variable of the environment for a key: "TERNMQ_LISTENERS__0__BIND" for "listeners[0].bind".
[[nodiscard]] std::string VariableOfKey(std::string_view key);

// Keys of the table outside of listeners that hold one value.
[[nodiscard]] std::vector<std::string> ScalarKeys();

// All keys and sections that `key` might have meant.
[[nodiscard]] std::vector<std::string> Candidates(std::string_view key);

}  // namespace tern::config
