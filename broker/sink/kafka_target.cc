// Writes batches with an idempotent producer. A failed batch ends the producer, so that nothing of
// it stays queued and no fatal error outlasts it.

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <tuple>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "broker/sink/kafka_properties.h"
#include "broker/sink/template.h"
#include "storage/base/check.h"
#include "storage/base/fields.h"

namespace tern::sink {
namespace {

constexpr int kKafkaPollMs = 100;
constexpr int kKafkaMetadataWaitMsMax = 3200;
// After all servers have failed, librdkafka gets this long to try their other addresses.
constexpr std::chrono::seconds kKafkaConnectGrace{1};
constexpr std::size_t kKafkaTopicBytesMax = 249;
// Upper bounds of the framing.
constexpr std::size_t kKafkaRecordOverhead = 128;
constexpr std::size_t kKafkaHeaderOverhead = 6;

// librdkafka takes a null pointer for Kafka's null, which deletes the key in a compacted topic.
char* PointToBytes(std::string_view bytes) {
  return const_cast<char*>(bytes.empty() ? "" : bytes.data());
}

template <typename Use>
void ForEachKafkaHeader(const Item& item, std::string_view id, const Use& use) {
  use("ternmq-id", id);
  use("mqtt.topic", item.message.topic);
  use("mqtt.qos", std::string_view("012").substr(static_cast<std::size_t>(item.message.qos), 1));
  use("mqtt.retain", item.message.retain ? "true" : "false");
  use("mqtt.client_id", item.client_id);
  const auto properties = mqtt::DecodeForwarded(item.message.properties);
  if (!properties) return;
  if (const auto format = properties->payload_format)
    use("mqtt.payload_format", std::to_string(*format));
  if (const auto type = properties->content_type) use("mqtt.content_type", *type);
  if (const auto topic = properties->response_topic) use("mqtt.response_topic", *topic);
  if (const auto data = properties->correlation_data) use("mqtt.correlation_data", AsText(*data));
  for (const auto& [name, value] : properties->user_properties) {
    // A publisher cannot forge the headers above.
    if (name.starts_with("mqtt.") || name == "ternmq-id") {
      use("mqtt.user." + std::string(name), value);
    } else {
      use(name, value);
    }
  }
}

class KafkaTarget final : public Target {
 public:
  KafkaTarget(const config::Sink& sink, const std::atomic<bool>& cancelled)
      : settings_(sink.kafka), timeout_(sink.timeout), cancelled_(cancelled) {
    const auto problem = key_template_.Add(settings_.key);
    TERN_CHECK(!problem, "the settings have been checked");
  }
  KafkaTarget(const KafkaTarget&) = delete;
  KafkaTarget& operator=(const KafkaTarget&) = delete;
  ~KafkaTarget() override { Close(); }

  Result Open() override {
    Close();
    auto problem = CreateProducer();
    if (!problem) problem = FindTopic();
    if (!problem) return {};
    Close();
    return {Result::Kind::kRetry, *problem};
  }

  void ClearBatch() override { batch_.clear(); }

  std::optional<Refusal> Add(const Item& item) override {
    if (auto problem = key_template_.Render(item)) return problem;
    Entry entry{item};
    AppendId(entry.id, item);
    const Value& key = key_template_.values().front();
    entry.key = key.text;
    std::size_t bytes = kKafkaRecordOverhead + entry.key.size() + item.message.payload.size();
    ForEachKafkaHeader(item, entry.id, [&](std::string_view name, std::string_view value) {
      bytes += kKafkaHeaderOverhead + name.size() + value.size();
    });
    if (bytes > record_bytes_max_) {
      return Refusal{"the record is too large for Kafka: " + std::to_string(bytes) +
                     " bytes, and message.max.bytes is " + std::to_string(record_bytes_max_)};
    }
    entry.bytes = bytes;
    batch_.push_back(std::move(entry));
    return std::nullopt;
  }

  Result Write(const CursorMove& /*move*/) override {
    if (producer_ == nullptr) {
      if (Result opened = Open(); !opened.ok()) return opened;
    }
    rd_kafka_poll(producer_, 0);
    reports_ = {};
    if (DeliverBatch()) return {};
    Result failure = ExplainFailure();
    Close();
    return failure;
  }

  [[nodiscard]] std::string DescribeBatch() const override {
    std::string text;
    const auto add = [&](std::string_view name, std::string_view bytes) {
      const std::string value(bytes);
      text.append(name).append(": ");
      text.append(mqtt::ValidUtf8(value) ? value : absl::CHexEscape(value)).append("\n");
    };
    for (const Entry& entry : batch_) {
      add("topic", settings_.topic);
      add("key", entry.key);
      ForEachKafkaHeader(entry.item, entry.id, add);
      add("value", AsText(entry.item.message.payload));
    }
    return text;
  }

 private:
  struct Entry {
    Item item;
    std::string id = {};
    std::string key = {};
    std::size_t bytes = 0;
  };

  // What librdkafka's callbacks have said. They run on this thread, within poll and flush.
  struct Reports {
    std::size_t delivered = 0;
    rd_kafka_resp_err_t record_error = RD_KAFKA_RESP_ERR_NO_ERROR;
    bool is_too_large = false;
    bool are_all_servers_down = false;
    std::string last_error;

    void AddRecordError(rd_kafka_resp_err_t error) {
      if (record_error == RD_KAFKA_RESP_ERR_NO_ERROR) record_error = error;
      is_too_large |= error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
                      error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
    }
  };

  static void OnDelivery(rd_kafka_t* /*producer*/, const rd_kafka_message_t* message,
                         void* opaque) {
    auto& reports = *static_cast<Reports*>(opaque);
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
      ++reports.delivered;
    } else {
      reports.AddRecordError(message->err);
    }
  }

  static void OnError(rd_kafka_t* /*producer*/, int error, const char* reason, void* opaque) {
    auto& reports = *static_cast<Reports*>(opaque);
    if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
      reports.are_all_servers_down = true;
    } else {
      reports.last_error = mqtt::ValidUtf8(reason) ? reason : absl::CHexEscape(reason);
    }
  }

  std::optional<std::string> CreateProducer() {
    KafkaProperties properties;
    if (auto problem = properties.Read(settings_.properties_file)) return problem;
    record_bytes_max_ = std::stoul(properties.Get("message.max.bytes"));
    reports_ = {};
    rd_kafka_conf_set_opaque(properties.conf(), &reports_);
    rd_kafka_conf_set_dr_msg_cb(properties.conf(), &OnDelivery);
    rd_kafka_conf_set_error_cb(properties.conf(), &OnError);
    rd_kafka_conf_set_log_cb(properties.conf(), nullptr);
    std::array<char, 512> error{};
    producer_ = rd_kafka_new(RD_KAFKA_PRODUCER, properties.conf(), error.data(), error.size());
    if (producer_ == nullptr) return error.data();
    std::ignore = properties.Release();  // The producer owns it now.
    topic_ = rd_kafka_topic_new(producer_, settings_.topic.c_str(), nullptr);
    if (topic_ == nullptr) return rd_kafka_err2str(rd_kafka_last_error());
    return std::nullopt;
  }

  std::optional<std::string> FindTopic() {
    auto deadline = std::chrono::steady_clock::now() + timeout_;
    const rd_kafka_metadata_t* metadata = nullptr;
    // The call cannot be cancelled, so it waits longer only if a server is slow to answer.
    for (int wait_ms = kKafkaPollMs;;) {
      const auto error = rd_kafka_metadata(producer_, 0, topic_, &metadata, wait_ms);
      if (error == RD_KAFKA_RESP_ERR_NO_ERROR) break;
      if (error == RD_KAFKA_RESP_ERR__TIMED_OUT)
        wait_ms = std::min(wait_ms * 2, kKafkaMetadataWaitMsMax);
      rd_kafka_poll(producer_, 1);
      const auto now = std::chrono::steady_clock::now();
      if (reports_.are_all_servers_down) deadline = std::min(deadline, now + kKafkaConnectGrace);
      if (cancelled_ || now >= deadline) return ExplainFailure().error;
    }
    const auto error =
        metadata->topic_cnt == 1 ? metadata->topics->err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
    rd_kafka_metadata_destroy(metadata);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
    return "topic " + settings_.topic + ": " + rd_kafka_err2str(error);
  }

  // Each round fits into one request per partition. With several in flight, librdkafka takes a
  // later success as the acknowledgement of a failed one, trusting the server to have noticed the
  // gap.
  bool DeliverBatch() {
    const auto deadline = std::chrono::steady_clock::now() + timeout_;
    for (std::size_t next = 0; next < batch_.size();) {
      std::size_t bytes = 0;
      do {
        if (!Produce(batch_[next])) return false;
        bytes += batch_[next++].bytes;
      } while (next < batch_.size() && bytes + batch_[next].bytes <= record_bytes_max_);
      while (rd_kafka_flush(producer_, kKafkaPollMs) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (cancelled_ || std::chrono::steady_clock::now() >= deadline) return false;
      }
      if (reports_.delivered != next) return false;
    }
    return true;
  }

  // The payload is not copied: Write() returns only after delivery, or after Close().
  bool Produce(const Entry& entry) {
    rd_kafka_headers_t* const headers = rd_kafka_headers_new(8);
    ForEachKafkaHeader(entry.item, entry.id, [&](std::string_view name, std::string_view value) {
      rd_kafka_header_add(headers, PointToBytes(name), std::ssize(name), PointToBytes(value),
                          std::ssize(value));
    });
    const std::string_view payload = AsText(entry.item.message.payload);
    // Even an empty key is not null, which would scatter a topic's records over the partitions.
    const auto error = rd_kafka_producev(
        producer_, RD_KAFKA_VTYPE_RKT, topic_, RD_KAFKA_VTYPE_KEY, entry.key.data(),
        entry.key.size(), RD_KAFKA_VTYPE_VALUE, PointToBytes(payload), payload.size(),
        RD_KAFKA_VTYPE_TIMESTAMP, static_cast<std::int64_t>(entry.item.time_us / 1000),
        RD_KAFKA_VTYPE_HEADERS, headers, RD_KAFKA_VTYPE_END);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return true;
    rd_kafka_headers_destroy(headers);
    reports_.AddRecordError(error);
    return false;
  }

  [[nodiscard]] Result ExplainFailure() const {
    if (reports_.is_too_large) {
      return {Result::Kind::kRejected, "the record is too large for the Kafka topic"};
    }
    std::array<char, 512> fatal{};
    if (rd_kafka_fatal_error(producer_, fatal.data(), fatal.size()) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      return {Result::Kind::kRetry, fatal.data()};
    }
    if (reports_.record_error != RD_KAFKA_RESP_ERR_NO_ERROR) {
      return {Result::Kind::kRetry, rd_kafka_err2str(reports_.record_error)};
    }
    return {Result::Kind::kRetry,
            reports_.last_error.empty() ? "no response in time" : reports_.last_error};
  }

  void Close() {
    if (producer_ == nullptr) return;
    rd_kafka_purge(producer_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    rd_kafka_poll(producer_, 0);
    if (topic_ != nullptr) rd_kafka_topic_destroy(std::exchange(topic_, nullptr));
    rd_kafka_destroy(std::exchange(producer_, nullptr));
  }

  const config::SinkKafka& settings_;
  const std::chrono::milliseconds timeout_;
  const std::atomic<bool>& cancelled_;
  Templates key_template_;
  std::vector<Entry> batch_;
  std::size_t record_bytes_max_ = 0;
  Reports reports_;
  rd_kafka_t* producer_ = nullptr;
  rd_kafka_topic_t* topic_ = nullptr;
};

}  // namespace

std::unique_ptr<Target> MakeKafkaTarget(const config::Sink& settings,
                                        const std::atomic<bool>& cancelled) {
  return std::make_unique<KafkaTarget>(settings, cancelled);
}

std::optional<std::string> CheckKafkaSettings(const config::SinkKafka& settings) {
  const std::string& topic = settings.topic;
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
  };
  if (topic.empty() || topic.size() > kKafkaTopicBytesMax || topic == "." || topic == ".." ||
      !std::ranges::all_of(topic, is_allowed)) {
    return "kafka.topic: expected up to 249 letters, digits, '.', '_' and '-', and no placeholders";
  }
  if (auto problem = Templates().Add(settings.key)) return "kafka.key: " + *problem;
  if (settings.properties_file.empty()) {
    return "kafka.properties_file: is required, with a line bootstrap.servers=HOST:PORT";
  }
  return KafkaProperties().Read(settings.properties_file);
}

}  // namespace tern::sink
