// Posts batches as NDJSON, or each payload alone.

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>

#include <algorithm>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "broker/sink/http_client.h"
#include "broker/sink/template.h"
#include "storage/base/fields.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

// Servers answer a longer header with 431 or close the connection, which would be retried forever.
constexpr std::size_t kTopicHeaderBytesMax = 4096;

std::optional<std::string> CheckHeaderLine(std::string_view line) {
  const std::string_view name = line.substr(0, line.find(':'));
  const auto is_name_character = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  const auto is_control = [](char c) { return c != '\t' && absl::ascii_iscntrl(c); };
  if (name.empty() || name.size() + 1 >= line.size() ||
      !std::ranges::all_of(name, is_name_character) || std::ranges::any_of(line, is_control)) {
    return "expected \"Name: value\"";
  }
  for (const char* own :
       {"Content-Length", "Transfer-Encoding", "Expect", "Idempotency-Key", "MQTT-Topic"}) {
    if (EqualsIgnoringCase(name, own)) return std::string(own) + " cannot be set";
  }
  return std::nullopt;
}

std::optional<std::string> ReadHeadersFile(const std::string& path, HttpClient::Headers& headers) {
  if (path.empty()) return std::nullopt;
  std::string problem;
  ForEachLine(ReadWholeFile(path, problem).value_or(""), [&](std::size_t number, auto line) {
    if (!problem.empty()) return;
    if (auto error = CheckHeaderLine(line))
      problem = "line " + std::to_string(number) + ": " + *error;
    headers.emplace_back(line);
  });
  if (problem.empty()) return std::nullopt;
  return "http.headers_file: " + path + ": " + problem;
}

void AppendJsonBase64(std::string& out, std::string_view bytes) {
  out += '"';
  out += absl::Base64Escape({bytes.data(), bytes.size()});
  out += '"';
}

void AppendJsonProperties(std::string& out, const mqtt::MessageProperties& properties) {
  const auto begin = [&](std::string_view text) -> std::string& {
    if (out.back() != '{' && out.back() != '[') out += ',';
    return out += text;
  };
  if (const auto format = properties.payload_format) {
    begin(R"("payload_format":)") += std::to_string(*format);
  }
  if (const auto type = properties.content_type)
    AppendJsonString(begin(R"("content_type":)"), *type);
  if (const auto topic = properties.response_topic) {
    AppendJsonString(begin(R"("response_topic":)"), *topic);
  }
  if (const auto data = properties.correlation_data) {
    AppendJsonBase64(begin(R"("correlation_data":)"), AsText(*data));
  }
  if (properties.user_properties.empty()) return;
  begin(R"("user_properties":[)");
  for (const mqtt::UserProperty& property : properties.user_properties) {
    AppendJsonString(begin(R"({"name":)"), property.key);
    AppendJsonString(begin(R"("value":)"), property.value);
    out += '}';
  }
  out += ']';
}

void AppendJsonLine(std::string& out, const Item& item) {
  const mqtt::MessageView& message = item.message;
  AppendId(out += R"({"id":")", item);
  AppendRfc3339(out += R"(","time":")", item.time_us);
  AppendJsonString(out += R"(","topic":)", message.topic);
  AppendJsonString(out += R"(,"client_id":)", item.client_id);
  out += R"(,"qos":)";
  out += static_cast<char>('0' + static_cast<int>(message.qos));
  out += message.retain ? R"(,"retain":true)" : R"(,"retain":false)";
  out += R"(,"properties":{)";
  if (const auto properties = mqtt::DecodeForwarded(message.properties)) {
    AppendJsonProperties(out, *properties);
  }
  if (const std::string_view payload = AsText(message.payload); mqtt::ValidUtf8(payload)) {
    AppendJsonString(out += R"(},"text":)", payload);
  } else {
    AppendJsonBase64(out += R"(},"payload":)", payload);
  }
  out += "}\n";
}

std::string PercentEncodeTopic(std::string_view topic) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : topic) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || std::string_view("/-._~").contains(c)) {
      out += c;
    } else {
      out += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
    }
  }
  return out;
}

class HttpTarget final : public Target {
 public:
  HttpTarget(const config::Sink& sink, const std::atomic<bool>& cancelled)
      : settings_(sink.http), client_(settings_.url, settings_.tls, sink.timeout, cancelled) {}

  Result Open() override {
    HttpClient::Headers headers;
    if (auto problem = ReadHeadersFile(settings_.headers_file, headers)) {
      return {Result::Kind::kRetry, *problem};
    }
    // With the message's own content type, a publisher could block the sink with status 415.
    return client_.Open(std::move(headers),
                        is_raw() ? "application/octet-stream" : "application/x-ndjson");
  }

  [[nodiscard]] std::size_t batch_items_max() const override { return is_raw() ? 1 : SIZE_MAX; }
  void ClearBatch() override { body_.clear(); }

  std::optional<Refusal> Add(const Item& item) override {
    if (!is_raw()) {
      AppendJsonLine(body_, item);
      return std::nullopt;
    }
    const std::string topic = PercentEncodeTopic(item.message.topic);
    if (topic.size() > kTopicHeaderBytesMax) {
      return Refusal{"the header MQTT-Topic would exceed " + std::to_string(kTopicHeaderBytesMax) +
                     " bytes"};
    }
    item_headers_ = {"MQTT-Topic: " + topic, "Idempotency-Key: "};
    AppendId(item_headers_.back(), item);
    body_ = AsText(item.message.payload);
    return std::nullopt;
  }

  Result Write(const CursorMove& /*move*/) override { return client_.Post(body_, item_headers_); }

  [[nodiscard]] std::string DescribeBatch() const override {
    if (!is_raw()) return body_;
    std::string text;
    for (const std::string& header : item_headers_) text += header + '\n';
    return text + '\n' + (mqtt::ValidUtf8(body_) ? body_ : absl::CHexEscape(body_));
  }

 private:
  [[nodiscard]] bool is_raw() const { return settings_.format == config::SinkHttpFormat::kRaw; }

  const config::SinkHttp& settings_;
  HttpClient client_;
  std::string body_;
  HttpClient::Headers item_headers_;
};

}  // namespace

std::unique_ptr<Target> MakeHttpTarget(const config::Sink& settings,
                                       const std::atomic<bool>& cancelled) {
  return std::make_unique<HttpTarget>(settings, cancelled);
}

std::optional<std::string> CheckHttpSettings(const config::SinkHttp& settings) {
  if (auto problem = CheckHttpEndpoint(settings.url, settings.tls)) return "http." + *problem;
  HttpClient::Headers headers;
  return ReadHeadersFile(settings.headers_file, headers);
}

}  // namespace tern::sink
