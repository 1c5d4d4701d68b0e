// Formats records in InfluxDB's line protocol, with times in nanoseconds.

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/sink/template.h"

namespace tern::sink {

class InfluxdbLines {
 public:
  // Call once. Returns what is wrong, beginning with the key, such as "tags.device: ...".
  std::optional<std::string> Configure(const config::SinkInfluxdb& settings);

  // Appends a line, or returns why there is none; `out` may end with a part of it then.
  std::optional<std::string> Append(std::string& out, const Item& item);

 private:
  std::optional<std::string> AddKeys(const config::SinkMapping& mapping,
                                     std::vector<std::string>& keys);

  Templates templates_;                  // the measurement, the tags, the fields
  std::vector<std::string> tag_keys_;    // escaped
  std::vector<std::string> field_keys_;  // escaped
};

}  // namespace tern::sink
