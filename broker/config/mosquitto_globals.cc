// The keys of mosquitto.conf that apply to the whole broker: limits, storage and logging.
#include <algorithm>
#include <array>

#include "broker/config/mosquitto_translator.h"
#include "broker/mqtt/protocol.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

constexpr std::int64_t kSessionExpiryNever = mqtt::kSessionNeverExpires;
// With less, an idle node would already apply backpressure.
constexpr std::int64_t kUsableMemoryLimitMin = std::int64_t{256} << 20U;

constexpr std::int64_t kMosquittoInflight = 20;
constexpr std::int64_t kMosquittoQueued = 1000;
constexpr std::int64_t kInflightLimitMax = 65'535;
constexpr std::int64_t kQueuedLimitMax = 100'000'000;

// Mosquitto keeps the messages in flight beside the queue, but a durable queue includes them.
void TranslateDurableQueueLimit(const MosquittoSection& global, AssignmentWriter& out) {
  const MosquittoOption* queued = global.Find("max_queued_messages");
  const MosquittoOption* inflight = global.Find("max_inflight_messages");
  std::int64_t limit = queued != nullptr ? queued->number : kMosquittoQueued;
  if (limit <= 0 || limit > kQueuedLimitMax) return;
  // An unlimited window adds nothing: it would lift the limit of offline sessions too.
  limit += inflight != nullptr ? std::clamp<std::int64_t>(inflight->number, 0, kInflightLimitMax)
                               : kMosquittoInflight;
  out.Set("mqtt.durable_queue_messages", std::to_string(std::min(limit, kQueuedLimitMax)),
          queued != nullptr ? queued->origin() : kMosquittoDefault);
}

void TranslateMessageLimits(const MosquittoSection& global, AssignmentWriter& out) {
  const auto limit = [&](std::string_view key, std::string_view theirs, std::int64_t min,
                         std::int64_t max, std::int64_t fallback) {
    const MosquittoOption* option = global.Find(theirs);
    if (option == nullptr) out.Set(key, std::to_string(fallback), kMosquittoDefault);
    out.CopyLimit(key, option, min, max);
  };
  constexpr std::int64_t kQueueBytesMax = std::int64_t{1} << 40U;
  limit("mqtt.max_packet_size", "max_packet_size", 128, mqtt::kMaxPacketSize, mqtt::kMaxPacketSize);
  limit("mqtt.max_inflight", "max_inflight_messages", 1, kInflightLimitMax, kMosquittoInflight);
  limit("mqtt.max_queued_messages", "max_queued_messages", 1, kQueuedLimitMax, kMosquittoQueued);
  TranslateDurableQueueLimit(global, out);
  limit("mqtt.max_queued_bytes", "max_queued_bytes", 1024, kQueueBytesMax, kQueueBytesMax);
  // Preallocated segments for the largest packet would take 650 MiB on an empty node.
  out.Set("storage.grow_segments", "true", kMosquittoDefault);
  out.Copy("mqtt.max_payload_size", global.Find("message_size_limit"));
}

// A count and a unit, where m is a month.
std::optional<std::int64_t> ParseClientExpiration(std::string_view text) {
  constexpr std::string_view kUnits = "shdwmy";
  constexpr std::array<std::int64_t, 6> kSeconds{1, 3600, 86'400, 604'800, 2'592'000, 31'536'000};
  const std::size_t unit = kUnits.find(text.back());
  const std::optional<std::int64_t> count = ParseMosquittoNumber(text.substr(0, text.size() - 1));
  if (unit == std::string_view::npos || !count || *count <= 0) return std::nullopt;
  return std::min(std::min(*count, kSessionExpiryNever) * kSeconds[unit], kSessionExpiryNever);
}

void TranslateSessionExpiry(const MosquittoSection& global, AssignmentWriter& out,
                            MosquittoReport& report) {
  const MosquittoOption* option = global.Find("persistent_client_expiration");
  if (option == nullptr) {
    out.Set("mqtt.max_session_expiry", std::to_string(kSessionExpiryNever), kMosquittoDefault);
  } else if (const std::optional<std::int64_t> seconds = ParseClientExpiration(option->text)) {
    out.Set("mqtt.max_session_expiry", std::to_string(*seconds), option->origin());
  } else {
    report.AddProblem(*option, "expected a number and s, h, d, w, m (months) or y, as in 14d");
  }
}

void TranslateMemoryLimit(const MosquittoSection& global, AssignmentWriter& out,
                          MosquittoReport& report) {
  const MosquittoOption* option = global.Find("memory_limit");
  if (option == nullptr || option->number == 0) return;
  if (option->number >= kUsableMemoryLimitMin) {
    out.Copy("node.memory", option);
  } else {
    report.AddWarning(*option,
                      "has no effect below 256 MiB, because TernMQ's budget covers the whole "
                      "process; set node.memory to choose a smaller one");
  }
}

// The most verbose of the listed types selects the level.
void TranslateLogLevel(const MosquittoSection& global, AssignmentWriter& out) {
  constexpr std::array<const char*, 5> kLevelNames{"off", "error", "warn", "info", "debug"};
  const MosquittoOption* selected = nullptr;
  std::size_t level = 0;
  for (const MosquittoOption* option : global.FindAll("log_type")) {
    const std::string& type = option->text;
    std::size_t wanted = 3;
    if (type == "none") wanted = level = 0;
    if (type == "error") wanted = 1;
    if (type == "warning") wanted = 2;
    if (type == "debug" || type == "all") wanted = 4;
    if (wanted < level) continue;
    level = wanted;
    selected = option;
  }
  if (selected != nullptr) out.Set("log.level", kLevelNames[level], selected->origin());
}

// `none` cancels the destinations before it.
void TranslateLogDestinations(const MosquittoSection& global, AssignmentWriter& out,
                              MosquittoReport& report) {
  for (const MosquittoOption* option : global.FindAll("log_dest")) {
    std::string_view rest = option->text;
    const std::string_view destination = TakeWord(rest);
    if (EqualsIgnoringCase(destination, "none")) {
      if (option == global.Find("log_dest")) out.Set("log.level", "off", option->origin());
    } else if (EqualsIgnoringCase(destination, "topic")) {
      report.AddWarning(*option, "has no effect: TernMQ publishes no log under $SYS/broker/log");
    } else if (!EqualsIgnoringCase(destination, "stderr")) {
      report.AddNote(*option,
                     "has no effect: TernMQ logs to stderr, which systemd and Docker collect");
    }
  }
}

}  // namespace

void TranslateMosquittoGlobals(const MosquittoSection& global, std::vector<Assignment>& assignments,
                               MosquittoReport& report) {
  AssignmentWriter out(assignments, "");
  if (const MosquittoOption* location = global.Find("persistence_location")) {
    MosquittoOption directory = *location;
    directory.text = (std::filesystem::path(location->text) / "ternmq").string();
    out.CopyPath("node.data_dir", &directory);
  }
  TranslateMessageLimits(global, out);
  TranslateSessionExpiry(global, out, report);
  TranslateMemoryLimit(global, out, report);
  TranslateLogLevel(global, out);
  TranslateLogDestinations(global, out, report);
  // 65535 is the default of early 2.0 releases, which also accept a disabled keep alive.
  if (!global.HasValue("max_keepalive", "65535")) {
    out.Copy("mqtt.max_keepalive", global.Find("max_keepalive"));
  }
  out.Set("mqtt.max_topic_levels", "201", kMosquittoDefault);
  out.Set("mqtt.reject_control_characters", "true", kMosquittoDefault);
  out.Set("mqtt.copy_per_subscription_id", "true", kMosquittoDefault);
  out.Set("auth.deny_will", "drop", kMosquittoDefault);
  out.Copy("mqtt.queue_qos0", global.Find("queue_qos0_messages"));
  out.Copy("mqtt.retain_available", global.Find("retain_available"));
  out.Copy("mqtt.sys_interval", global.Find("sys_interval"));
  out.Copy("auth.check_retain_source", global.Find("check_retain_source"));
  // The file asks for no such port. It would take 8080 from a listener or another program, and
  // give every local user access past the password file.
  out.Set("admin.http", "off", kMosquittoDefault);
}

}  // namespace tern::config
