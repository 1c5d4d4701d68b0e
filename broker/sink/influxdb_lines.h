// Formats records in InfluxDB's line protocol, with times in nanoseconds.

#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/sink/json_flattener.h"
#include "broker/sink/template.h"

namespace tern::sink {

class InfluxdbLines {
 public:
  // Call once. Returns what is wrong, beginning with the key, such as "tags.device: ...".
  std::optional<std::string> Configure(const config::SinkInfluxdb& settings);

  // Appends a line, or returns why there is none; `out` may end with a part of it then.
  std::optional<Refusal> Append(std::string& out, const Item& item);

  // InfluxDB keeps one type per field. If `error` rejects a key of `*` in `item` for its
  // type, then values of that type get a field of their own from now on, such as KEY_float.
  [[nodiscard]] bool ResolveTypeConflict(const Item& item, std::string_view error);

 private:
  std::optional<std::string> AddKeys(const config::SinkMapping& mapping, bool are_fields);
  std::optional<std::string> ConfigureTypes(const config::SinkInfluxdb& settings);
  [[nodiscard]] std::string NameField(const std::string& key) const;
  // Each field ends with a comma.
  std::optional<Refusal> AppendObject(std::string& out, const Value& object);

  // The measurement, the tags, the fields, the object for `*` if there is one, and the time.
  Templates templates_;
  std::vector<std::string> tag_keys_;    // escaped
  std::vector<std::string> field_keys_;  // escaped
  std::set<std::string, std::less<>> tag_names_;
  std::set<std::string, std::less<>> field_names_;
  config::SinkMapping types_;
  std::optional<JsonFlattener> flattener_;
  std::string converted_;
  std::string measurement_;  // of the last line
  // Measurement, field and the suffix of a rejected type. What is forgotten is learned again.
  std::set<std::tuple<std::string, std::string, std::string_view>, std::less<>> conflicts_;
};

}  // namespace tern::sink
