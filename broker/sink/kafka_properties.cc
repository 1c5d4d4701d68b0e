#include "broker/sink/kafka_properties.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/net/system_cas.h"
#include "storage/base/check.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

// The file may repeat these, and change those that are also allowed below.
constexpr auto kKafkaPresets = std::to_array<std::pair<const char*, const char*>>({
    {"acks", "all"},
    {"enable.idempotence", "true"},
    // No record may overtake one that has failed or timed out. The sink has its own timeout.
    {"enable.gapless.guarantee", "true"},
    {"message.timeout.ms", "0"},
    {"partitioner", "murmur2_random"},
    // The sink forms the batches, and flushes each.
    {"linger.ms", "1000"},
    {"batch.num.messages", "1000000"},
    {"batch.size", "1000000000"},
    {"queue.buffering.max.messages", "10000000"},
    // Otherwise librdkafka runs kinit through a shell.
    {"sasl.kerberos.min.time.before.relogin", "0"},
    {"allow.auto.create.topics", "false"},
    {"client.id", "ternmq"},
    {"socket.keepalive.enable", "true"},
    {"socket.nagle.disable", "true"},
});

// Beginnings of names. A list of forbidden ones would miss aliases and those of later versions.
// clang-format off
constexpr auto kKafkaAllowedPrefixes = std::to_array<std::string_view>({
    "allow.auto.create.topics", "bootstrap.servers", "broker.address.", "client.",
    "compression.", "connections.max.idle.ms", "enable.ssl.certificate.verification",
    "message.max.bytes", "metadata.", "reconnect.", "request.timeout.ms", "retry.backoff.",
    "sasl.kerberos.principal", "sasl.kerberos.service.name", "sasl.mechanism", "sasl.oauthbearer.",
    "sasl.password", "sasl.username", "security.protocol", "socket.", "ssl.ca.", "ssl.certificate.",
    "ssl.cipher.", "ssl.crl.", "ssl.curves.", "ssl.endpoint.", "ssl.key.", "ssl.keystore.",
    "ssl.sigalgs.", "topic.metadata."});
// clang-format on

}  // namespace

std::optional<std::string> KafkaProperties::Read(const std::string& path) {
  for (const auto& [name, value] : kKafkaPresets) {
    const auto result = Set(name, value);
    TERN_CHECK(result == RD_KAFKA_CONF_OK, "librdkafka knows each preset");
  }
  std::string problem;
  ForEachLine(ReadWholeFile(path, problem).value_or(""), [&](std::size_t number, auto line) {
    if (!problem.empty()) return;
    if (auto error = ApplyLine(line)) problem = "line " + std::to_string(number) + ": " + *error;
  });
  if (problem.empty() && Get("bootstrap.servers").empty()) problem = "bootstrap.servers is missing";
  if (!problem.empty()) return "kafka.properties_file: " + path + ": " + problem;
  if (Get("ssl.ca.location").empty() && Get("ssl.ca.pem").empty()) {
    if (const char* file = FindSystemCaFile()) Set("ssl.ca.location", file);
  }
  return std::nullopt;
}

std::string KafkaProperties::Get(const char* name) const {
  std::size_t size = 0;  // includes the terminator
  if (rd_kafka_conf_get(conf(), name, nullptr, &size) != RD_KAFKA_CONF_OK || size == 0) return {};
  std::string value(size, '\0');
  rd_kafka_conf_get(conf(), name, value.data(), &size);
  value.pop_back();
  return value;
}

rd_kafka_conf_res_t KafkaProperties::Set(const char* name, const char* value) {
  std::array<char, 512> error{};  // quotes the value
  return rd_kafka_conf_set(conf(), name, value, error.data(), error.size());
}

std::optional<std::string> KafkaProperties::ApplyLine(std::string_view line) {
  const std::size_t equals = line.find('=');
  const std::string name(Trim(line.substr(0, equals)));
  if (equals == std::string_view::npos || name.empty() ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz._") != std::string::npos) {
    return "expected name=value";
  }
  const std::string value(Trim(line.substr(equals + 1)));
  if (std::ranges::any_of(kKafkaAllowedPrefixes,
                          [&](auto prefix) { return name.starts_with(prefix); })) {
    const auto result = Set(name.c_str(), value.c_str());
    if (result == RD_KAFKA_CONF_OK) return std::nullopt;
    return name + ": librdkafka " + rd_kafka_version_str() +
           (result == RD_KAFKA_CONF_UNKNOWN ? " has no such property"
                                            : " does not support this value");
  }
  for (const auto& [preset, required] : kKafkaPresets) {
    if (name != preset) continue;
    if (value == required) return std::nullopt;
    return name + " must be " + required;
  }
  return name +
         " is not allowed; a sink takes librdkafka's properties for servers, TLS, SASL, "
         "compression and message.max.bytes, unless they load a plugin or run a command";
}

}  // namespace tern::sink
