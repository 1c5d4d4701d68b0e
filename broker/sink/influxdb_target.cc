// Posts batches to InfluxDB's /write or /api/v2/write.

#include <absl/strings/ascii.h>

#include <algorithm>
#include <utility>

#include "broker/sink/http_client.h"
#include "broker/sink/influxdb_lines.h"
#include "storage/base/check.h"

namespace tern::sink {
namespace {

std::optional<std::string> ReadTokenFile(const std::string& path, HttpClient::Headers& headers) {
  if (path.empty()) return std::nullopt;
  std::string token;
  if (auto problem = ReadSecretFile(path, token)) return "influxdb.token_file: " + *problem;
  if (std::ranges::any_of(token, absl::ascii_iscntrl)) {
    return "influxdb.token_file: " + path + ": expected a token or USER:PASSWORD";
  }
  const bool has_user = token.contains(':');
  headers.push_back("Authorization: " +
                    (has_user ? EncodeBasicCredentials(token) : "Token " + token));
  return std::nullopt;
}

class InfluxdbTarget final : public Target {
 public:
  InfluxdbTarget(const config::Sink& sink, const std::atomic<bool>& cancelled)
      : settings_(sink.influxdb),
        client_(settings_.url, settings_.tls, sink.timeout, cancelled,
                HttpClient::Success::kNoContent) {
    const auto problem = lines_.Configure(settings_);
    TERN_CHECK(!problem, "the settings have been checked");
  }

  Result Open() override {
    HttpClient::Headers headers;
    if (auto problem = ReadTokenFile(settings_.token_file, headers)) {
      return {Result::Kind::kRetry, *problem};
    }
    return client_.Open(std::move(headers), "text/plain; charset=utf-8");
  }

  // An empty write checks the credentials and the database. Some versions then reject it as empty.
  Result Probe() override {
    const Result result = client_.Post("");
    return result.kind == Result::Kind::kRejected ? Result{} : result;
  }

  void ClearBatch() override {
    body_.clear();
    line_count_ = 0;
  }

  std::optional<Refusal> Add(const Item& item) override {
    const std::size_t size = body_.size();
    auto problem = lines_.Append(body_, item);
    if (problem) {
      body_.resize(size);
    } else {
      if (line_count_++ == 0) first_item_ = item;
    }
    return problem;
  }

  Result Write(const CursorMove& /*move*/) override {
    Result result = client_.Post(body_);
    while (result.kind == Result::Kind::kRejected && line_count_ == 1 &&
           lines_.ResolveTypeConflict(first_item_, result.error)) {
      body_.clear();
      if (lines_.Append(body_, first_item_)) break;
      result = client_.Post(body_);
    }
    if (result.kind != Result::Kind::kRejected || line_count_ > 1) return result;
    // A wrong parameter in the URL also gets status 400, but then so does an empty write.
    const Result empty = client_.Post("");
    if (empty.error == result.error) result.kind = Result::Kind::kRetry;
    return result;
  }

  [[nodiscard]] std::string DescribeBatch() const override { return body_; }

 private:
  const config::SinkInfluxdb& settings_;
  HttpClient client_;
  InfluxdbLines lines_;
  std::string body_;
  std::size_t line_count_ = 0;
  Item first_item_;
};

}  // namespace

std::unique_ptr<Target> MakeInfluxdbTarget(const config::Sink& settings,
                                           const std::atomic<bool>& cancelled) {
  return std::make_unique<InfluxdbTarget>(settings, cancelled);
}

std::optional<std::string> CheckInfluxdbSettings(const config::SinkInfluxdb& settings) {
  if (auto problem = CheckHttpEndpoint(settings.url, settings.tls)) return "influxdb." + *problem;
  bool has_database = false;
  for (const auto& [name, value] : ListUrlParameters(settings.url)) {
    has_database |= (name == "db" || name == "bucket") && !value.empty();
    if (name == "precision" && value != "ns" && value != "n") {
      return "influxdb.url: times are sent in nanoseconds; remove the parameter precision";
    }
  }
  if (!has_database) {
    return "influxdb.url: must end like /write?db=NAME or /api/v2/write?org=NAME&bucket=NAME";
  }
  if (auto problem = InfluxdbLines().Configure(settings)) return "influxdb." + *problem;
  HttpClient::Headers headers;
  return ReadTokenFile(settings.token_file, headers);
}

}  // namespace tern::sink
