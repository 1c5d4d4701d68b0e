#include "tools/ternctl/health.h"

#include <curl/curl.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

namespace tern::ctl {
namespace {

constexpr long kHealthTimeoutMs = 5000;
constexpr std::size_t kBodyBytesMax = 64 * 1024;

struct Check {
  std::string name;  // "live", "ready"
  bool ok = false;
  std::string reason;  // where it is not
};

std::size_t AppendBody(char* data, std::size_t size, std::size_t count, void* to) {
  auto& body = *static_cast<std::string*>(to);
  const std::size_t bytes = size * count;
  if (body.size() + bytes > kBodyBytesMax) return 0;
  body.append(data, bytes);
  return bytes;
}

// A probe answers {"live":true} or {"live":false,"reason":"..."}, whatever its status.
Check Judge(std::string name, long status, const std::string& body) {
  const auto json = nlohmann::json::parse(body, nullptr, false);
  const auto word = json.is_object() ? json.find(name) : json.end();
  if (!json.is_object() || word == json.end() || !word->is_boolean()) {
    return {std::move(name), false,
            "returned HTTP status " + std::to_string(status) +
                " and no TernMQ response; check that --endpoint is the admin port"};
  }
  const bool ok = word->get<bool>() && status == 200;
  return {std::move(name), ok, ok ? "" : json.value("reason", "no reason given")};
}

Check Ask(const std::string& endpoint, const char* path, std::string name) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(curl_easy_init(),
                                                                 &curl_easy_cleanup);
  if (curl == nullptr) return {std::move(name), false, "out of memory"};
  const std::string url = "http://" + endpoint + path;
  std::string body;
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT_MS, kHealthTimeoutMs);
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  // What stands between here and the web has no part in this.
  curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, &AppendBody);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &body);
  const CURLcode result = curl_easy_perform(curl.get());
  if (result != CURLE_OK) return {std::move(name), false, curl_easy_strerror(result)};
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  return Judge(std::move(name), status, body);
}

// An arbiter is never ready for clients, and must not fail a container's health check for that.
Check AskReadiness(const std::string& endpoint) {
  Check ready = Ask(endpoint, "/readyz", "ready");
  if (!ready.reason.starts_with("this node is an arbiter")) return ready;
  const Check healthy = Ask(endpoint, "/healthz", "healthy");
  return {ready.name, healthy.ok, healthy.reason};
}

std::string Table(const std::vector<Check>& checks) {
  std::string text = "CHECK  STATE  REASON\n";
  for (const Check& check : checks) {
    std::string line = check.name + std::string(7 - check.name.size(), ' ');
    line += check.ok ? "ok" : "no     " + check.reason;
    text += line + "\n";
  }
  return text;
}

std::string AsJson(const std::string& endpoint, const std::vector<Check>& checks) {
  nlohmann::ordered_json json;
  json["endpoint"] = endpoint;
  for (const Check& check : checks) {
    json[check.name]["ok"] = check.ok;
    if (!check.ok) json[check.name]["reason"] = check.reason;
  }
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

Answer Health(const std::string& endpoint, bool live_only, Output output) {
  std::vector<Check> checks{Ask(endpoint, "/livez", "live")};
  if (!live_only) checks.push_back(AskReadiness(endpoint));
  Answer answer;
  answer.output = output == Output::kJson ? AsJson(endpoint, checks) : Table(checks);
  for (const Check& check : checks) {
    if (check.ok) continue;
    answer.exit_code = kFailed;
    answer.problem += "ternctl: " + endpoint + " is not " + check.name + ": " + check.reason + "\n";
  }
  return answer;
}

}  // namespace tern::ctl
