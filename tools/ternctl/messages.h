// Publishes a message, and reads and purges retained ones.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct PublishArguments {
  std::string topic;
  std::string text;
  std::string file;  // instead of `text`; "-": stdin
  std::uint32_t qos = 0;
  bool retain = false;
  std::uint32_t expiry_s = 0;  // 0: never
  std::string content_type;
  std::string response_topic;
  std::vector<std::string> user_properties;  // "NAME=VALUE"
};

[[nodiscard]] Answer Publish(const AdminPort& port, const PublishArguments& arguments,
                             Output output);

// With `raw` the payload alone, byte by byte.
[[nodiscard]] Answer GetRetained(const AdminPort& port, const std::string& topic, bool raw,
                                 Output output);

[[nodiscard]] Answer PurgeRetained(const AdminPort& port, const std::string& filter, Output output);

}  // namespace tern::ctl
