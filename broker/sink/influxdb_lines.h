// Formats records in InfluxDB's line protocol, with times in nanoseconds.

#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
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

 private:
  std::optional<std::string> AddKeys(const config::SinkMapping& mapping, bool are_fields);
  std::optional<std::string> ConfigureTypes(const config::SinkInfluxdb& settings);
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
};

}  // namespace tern::sink
