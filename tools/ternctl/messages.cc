#include "tools/ternctl/messages.h"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <iterator>
#include <span>
#include <stdexcept>

#include "broker/auth/base64.h"
#include "tools/ternctl/admin_commands.h"

namespace tern::ctl {
namespace {

std::string ReadPayload(const std::string& file) {
  if (file == "-") return {std::istreambuf_iterator<char>(std::cin), {}};
  errno = 0;
  std::ifstream in(file, std::ios::binary);
  if (!in) throw std::runtime_error(file + ": " + std::strerror(errno));
  return {std::istreambuf_iterator<char>(in), {}};
}

std::string Encoded(const std::string& bytes) {
  return auth::EncodeBase64({reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()});
}

}  // namespace

Answer Publish(const AdminPort& port, const PublishArguments& arguments, Output output) {
  Json body;
  body["topic"] = arguments.topic;
  body["payload"] = Encoded(arguments.file.empty() ? arguments.text : ReadPayload(arguments.file));
  body["qos"] = arguments.qos;
  body["retain"] = arguments.retain;
  if (arguments.expiry_s != 0) body["message_expiry_s"] = arguments.expiry_s;
  body["content_type"] = arguments.content_type;
  body["response_topic"] = arguments.response_topic;
  for (const std::string& property : arguments.user_properties) {
    const std::size_t equals = property.find('=');
    if (equals == std::string::npos) {
      return {kUsage, {}, "ternctl: --property: expected NAME=VALUE, not " + property + "\n"};
    }
    body["user_properties"].push_back(
        {{"name", property.substr(0, equals)}, {"value", property.substr(equals + 1)}});
  }
  const Json answer = port.Ask("POST", "/publish", {}, body);
  if (output == Output::kJson) return {0, answer.dump() + "\n", {}};
  const bool matched = answer.value("matched", false);
  return {0, matched ? "published\n" : "published; no matching subscribers\n", {}};
}

Answer GetRetained(const AdminPort& port, const std::string& topic, bool raw, Output output) {
  Json answer = port.Ask("GET", "/retained/{topic}", {{"topic", topic}});
  if (output == Output::kJson && !raw) return {0, answer.dump() + "\n", {}};
  const auto payload = auth::DecodeBase64(answer.value("payload", ""));
  if (!payload) throw std::runtime_error("the node returned a payload that is not valid base64");
  const std::string bytes(payload->begin(), payload->end());
  if (raw) return {0, bytes, {}};
  answer["payload"] = bytes;
  return {0, ShowObject(answer, output), {}};
}

Answer PurgeRetained(const AdminPort& port, const std::string& filter, Output output) {
  std::uint64_t deleted = 0;
  std::string cursor;
  do {
    const Json page =
        port.Ask("POST", "/purge/retained", {}, {{"filter", filter}, {"cursor", cursor}});
    deleted += page.value("deleted", 0U);
    cursor = page.value("next", "");
  } while (!cursor.empty());
  if (output == Output::kJson) return {0, Json{{"deleted", deleted}}.dump() + "\n", {}};
  return {0, "deleted retained messages: " + std::to_string(deleted) + "\n", {}};
}

}  // namespace tern::ctl
