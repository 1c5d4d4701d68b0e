#include "tools/ternctl/health.h"

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tools/ternctl/problems.h"
#include "tools/ternctl/progress.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

struct Check {
  std::string name;  // "live", "ready"
  bool ok = false;
  std::string reason;  // where it is not
};

// A probe answers {"live":true} or {"live":false,"reason":"..."}, whatever its status.
Check Judge(std::string name, long status, const std::string& body) {
  const auto json = nlohmann::json::parse(body, nullptr, false);
  const auto word = json.is_object() ? json.find(name) : json.end();
  if (!json.is_object() || word == json.end() || !word->is_boolean()) {
    const bool explains = json.is_object() && json.contains("code") && json.contains("message");
    return {std::move(name), false,
            explains ? json.value("message", "") : DescribeForeignResponse(status)};
  }
  const bool ok = word->get<bool>() && status == 200;
  // A node can be ready with a reservation, such as a full disk.
  if (ok && name != "ready") return {std::move(name), true, ""};
  return {std::move(name), ok, json.value("reason", ok ? "" : "no reason given")};
}

Check Ask(HttpClient& client, Endpoint& endpoint, const char* path, std::string name) {
  HttpResult result = client.Send(endpoint, {"GET", path});
  // A container's health check needs no options when TLS is on. The certificate is not verified: it
  // rarely names the loopback address, and the request carries no secret.
  if (!endpoint.has_scheme && !endpoint.tls && endpoint.is_loopback() &&
      result.body.find("\"tls_required\"") != std::string::npos) {
    endpoint.tls = true;
    endpoint.verify_certificate = false;
    result = client.Send(endpoint, {"GET", path});
  }
  if (!result.error.empty()) return {std::move(name), false, result.error};
  return Judge(std::move(name), result.status, result.body);
}

// An arbiter is never ready for clients, and must not fail a container's health check for that.
Check AskReadiness(HttpClient& client, Endpoint& endpoint) {
  Check ready = Ask(client, endpoint, "/readyz", "ready");
  if (!ready.reason.starts_with("this node is an arbiter")) return ready;
  const Check healthy = Ask(client, endpoint, "/healthz", "healthy");
  return {ready.name, healthy.ok, healthy.reason};
}

std::string AsJson(const std::string& endpoint, const std::vector<Check>& checks,
                   const Json& problems) {
  nlohmann::ordered_json json;
  json["endpoint"] = endpoint;
  for (const Check& check : checks) {
    json[check.name]["ok"] = check.ok;
    if (!check.ok) json[check.name]["reason"] = check.reason;
  }
  json.update(problems);
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

Answer Health(const ConnectionOptions& options, bool live_only, Output output) {
  std::vector<Endpoint> endpoints = ParseEndpoints(options);
  const auto make_row = [&endpoints](const std::string& first, std::vector<std::string> cells) {
    if (endpoints.size() > 1) cells.insert(cells.begin(), first);
    return cells;
  };
  HttpClient client(options);
  TextTable table(make_row("ENDPOINT", {"CHECK", "STATE", "REASON"}));
  Answer answer;
  Json shown = Json::object();  // Every node lists the whole cluster's problems.
  for (Endpoint& endpoint : endpoints) {
    std::vector<Check> checks{Ask(client, endpoint, "/livez", "live")};
    if (!live_only) checks.push_back(AskReadiness(client, endpoint));
    const bool wants_problems =
        !live_only && checks.front().ok && (output == Output::kJson || !shown.contains("problems"));
    if (wants_problems) shown = FetchProblems(options, client, endpoint);
    if (output == Output::kJson) {
      answer.output += AsJson(endpoint.name, checks, wants_problems ? shown : Json::object());
    }
    for (const Check& check : checks) {
      table.Add(make_row(endpoint.name, {check.name, check.ok ? "ok" : "no", check.reason}));
      if (check.ok) continue;
      answer.exit_code = kFailed;
      answer.problem += "ternctl: " + endpoint.name + " is not " + check.name + ": " +
                        Printable(check.reason) + "\n";
    }
  }
  if (output == Output::kJson) return answer;
  answer.output = table.Take() + FormatProblems(shown);
  // A probe without a token has not asked for the list.
  if (shown.contains("problems_error") && (!options.token_file.empty() || Progress::IsTerminal())) {
    answer.problem +=
        "ternctl: cannot list problems: " + Printable(shown.value("problems_error", "")) + "\n";
  }
  return answer;
}

}  // namespace tern::ctl
