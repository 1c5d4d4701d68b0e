#include "tools/ternctl/admin_port.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "storage/base/text_file.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

// A reload may read large files.
constexpr auto kRequestTimeout = std::chrono::seconds(40);
constexpr auto kProbeTimeout = std::chrono::seconds(3);

// Proxies rewrite slashes and dots in a path, even percent-encoded ones.
bool IsPlainSegment(const std::string& value) {
  return value.find_first_not_of(
             "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-") == value.npos;
}

// The path with its fields, and the others behind it. A field of the path that is not plain becomes
// the parameter `id`.
std::string Target(std::string_view path, const AdminPort::Fields& fields) {
  std::string target(path);
  std::string query;
  const auto add_parameter = [&query](const std::string& name, const std::string& value) {
    query.append(query.empty() ? "?" : "&").append(name).append("=").append(EscapeUrlPart(value));
  };
  for (const auto& [name, value] : fields) {
    const std::size_t at = target.find("{" + name + "}");
    if (at == std::string::npos) {
      if (!value.empty()) add_parameter(name, value);
    } else if (!IsPlainSegment(value)) {
      target.replace(at, name.size() + 2, "-");
      add_parameter("id", value);
    } else {
      target.replace(at, name.size() + 2, EscapeUrlPart(value));
    }
  }
  return target + query;
}

std::string FirstToken(const std::string& file) {
  std::string problem;
  const std::optional<std::string> text = ReadWholeFile(file, problem);
  if (!text) throw std::runtime_error(file + ": " + problem);
  std::string token;
  ForEachLine(*text, [&](std::size_t, std::string_view line) {
    if (token.empty()) token = TakeWord(line);
  });
  if (token.empty()) throw std::runtime_error(file + ": contains no token");
  return token;
}

// A string field of the response, safe to print; empty if there is none.
std::string GetResponseText(const HttpResult& result, const char* field) {
  const Json json = Json::parse(result.body, nullptr, false);
  if (!json.is_object() || !json.contains(field) || !json[field].is_string()) return {};
  return Printable(json[field].get<std::string>());
}

std::string DescribeFailure(const HttpResult& result, const char* field) {
  if (!result.error.empty()) return result.error;
  const std::string text = GetResponseText(result, field);
  return text.empty() ? "HTTP status " + std::to_string(result.status) : text;
}

// Another node may do better.
bool IsNodeFailure(const HttpResult& result) {
  return !result.error.empty() || (result.status >= 502 && result.status <= 504);
}

}  // namespace

AdminPort::AdminPort(const ConnectionOptions& options)
    : endpoints_(ParseEndpoints(options)),
      token_(options.token_file.empty() ? "" : FirstToken(options.token_file)),
      tenant_(options.tenant),
      client_(options) {}

AdminPort::AdminPort(const AdminPort& other)
    : endpoints_(other.endpoints_),
      token_(other.token_),
      tenant_(other.tenant_),
      client_(other.client_.options()) {
  for (std::size_t i = 0; i < endpoints_.size(); ++i) {
    if (other.current_ == &other.endpoints_[i]) current_ = &endpoints_[i];
    if (other.reported_.contains(&other.endpoints_[i])) reported_.insert(&endpoints_[i]);
  }
}

Json AdminPort::Ask(const std::string& verb, std::string_view path, const Fields& fields,
                    const Json& body) const {
  Fields scoped = fields;
  // An import reads the configuration, which belongs to no tenant.
  if (!tenant_.empty() && path != "/config") scoped.emplace_back("tenant", tenant_);
  const auto [endpoint, result] = Send({verb, "/api/v1" + Target(path, scoped), kRequestTimeout,
                                        token_, body.is_null() ? "" : body.dump()});
  if (result.status == 200) {
    Json json = Json::parse(result.body, nullptr, false);
    if (json.is_object()) return json;
  }
  std::string message = GetResponseText(result, "message");
  if (result.status == 404 && message.starts_with("unknown path")) {
    message =
        "the broker lacks this call; if it is older than ternctl, use the ternctl of its release";
  }
  if (!message.empty()) throw Refusal(result.status, message);
  throw std::runtime_error(endpoint->name + " " + DescribeForeignResponse(result.status));
}

std::optional<double> AdminPort::ReadMetric(const std::string& name) const {
  const HttpResult result = Send({"GET", "/metrics", kRequestTimeout, token_}).second;
  const std::size_t line = result.body.find('\n' + name + ' ');
  if (result.status != 200 || line == std::string::npos) return std::nullopt;
  return std::strtod(result.body.c_str() + line + name.size() + 2, nullptr);
}

std::pair<const Endpoint*, HttpResult> AdminPort::Send(const HttpCall& call) const {
  std::vector<const Endpoint*> candidates;
  candidates.reserve(endpoints_.size());
  for (const Endpoint& endpoint : endpoints_) candidates.push_back(&endpoint);
  // The last 502 to 504, which says more than a later connection error.
  std::pair<const Endpoint*, HttpResult> unavailable;
  for (;;) {
    const Endpoint* const endpoint = current_ != nullptr ? current_ : ChooseEndpoint(candidates);
    std::erase(candidates, endpoint);
    HttpResult result = client_.Send(*endpoint, call);
    current_ = IsNodeFailure(result) ? nullptr : endpoint;
    const bool may_have_effect = call.verb != "GET" && result.sent;
    if (current_ == nullptr && !may_have_effect && !candidates.empty()) {
      ReportSkipped(*endpoint, DescribeFailure(result, "message"));
      if (result.error.empty()) unavailable = {endpoint, std::move(result)};
      continue;
    }
    if (result.error.empty()) return {endpoint, std::move(result)};
    if (unavailable.first != nullptr) return unavailable;
    throw std::runtime_error(
        endpoint->name + ": " + result.error +
        (may_have_effect ? "; the request may have taken effect, so it was not repeated" : ""));
  }
}

// Probing first keeps a change away from a node that hangs or is starting: it could not be repeated
// elsewhere afterwards.
const Endpoint* AdminPort::ChooseEndpoint(std::vector<const Endpoint*>& candidates) const {
  const Endpoint* first_alive = nullptr;
  for (const Endpoint* endpoint : std::vector(candidates)) {
    if (candidates.size() == 1) return candidates.front();
    const HttpResult probe = client_.Send(*endpoint, {"GET", "/readyz", kProbeTimeout});
    if (probe.error.empty() && probe.status == 200) return endpoint;
    const std::string reason = GetResponseText(probe, "reason");
    if (reason.empty()) {
      ReportSkipped(*endpoint, DescribeFailure(probe, "message"));
      std::erase(candidates, endpoint);
    } else {
      ReportSkipped(*endpoint, "not ready: " + reason);
      if (first_alive == nullptr) first_alive = endpoint;
    }
  }
  return first_alive;
}

void AdminPort::ReportSkipped(const Endpoint& endpoint, const std::string& reason) const {
  if (!reported_.insert(&endpoint).second) return;
  std::cerr << "ternctl: " << endpoint.name << ": " << reason << "; trying the other endpoints\n";
}

}  // namespace tern::ctl
