#include "tools/ternctl/problems.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <utility>
#include <vector>

#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr auto kProblemsTimeout = std::chrono::seconds(2);
constexpr std::size_t kResolvedRowsMax = 10;

// Empty if `object` has no such string.
std::string GetProblemText(const Json& object, const char* field) {
  const auto found = object.find(field);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

Json GetProblemArray(const Json& object, const char* field) {
  const auto found = object.find(field);
  return found != object.end() && found->is_array() ? *found : Json::array();
}

Json RequestProblems(const ConnectionOptions& options, HttpClient& client,
                     const Endpoint& endpoint) {
  if (!endpoint.verify_certificate && !options.token_file.empty()) {
    throw std::runtime_error("a token is sent only to a verified node; use --endpoint https://...");
  }
  const std::string token = options.token_file.empty() ? "" : AdminPort(options).token();
  const HttpResult result =
      client.Send(endpoint, {"GET", "/api/v1/problems", kProblemsTimeout, token});
  if (!result.error.empty()) throw std::runtime_error(result.error);
  Json response = Json::parse(result.body, nullptr, false);
  if (result.status == 200 && response.contains("problems")) return response;
  const std::string message = GetProblemText(response, "message");
  throw std::runtime_error(message.empty() ? DescribeForeignResponse(result.status) : message);
}

// `titles` and `fields` are those of the first columns.
std::string FormatProblemTable(const Json& items, std::size_t rows_max,
                               std::vector<std::string> titles,
                               const std::vector<const char*>& fields) {
  if (items.empty()) return {};
  titles.insert(titles.end(), {"SUBJECT", "RUNBOOK", "MESSAGE"});
  TextTable table(std::move(titles));
  for (std::size_t i = 0; i < std::min(items.size(), rows_max); ++i) {
    const Json& item = items[i];
    std::vector<std::string> cells;
    cells.reserve(fields.size() + 3);
    for (const char* const field : fields) cells.push_back(GetProblemText(item, field));
    const std::string subject = GetProblemText(item, "subject");
    cells.push_back(GetProblemText(item, "subject_type") + (subject.empty() ? "" : " " + subject));
    cells.push_back(GetProblemText(item, "runbook"));
    const auto times = item.find("occurrences");
    const bool has_recurred = times != item.end() && times->is_number() && *times > 1;
    cells.push_back(GetProblemText(item, "message") +
                    (has_recurred ? " (" + times->dump() + " times)" : ""));
    table.Add(std::move(cells));
  }
  std::string text = "\n" + table.Take();
  if (items.size() <= rows_max) return text;
  return text + "and " + std::to_string(items.size() - rows_max) + " more; see --output json\n";
}

}  // namespace

Json FetchProblems(const ConnectionOptions& options, HttpClient& client, const Endpoint& endpoint) {
  try {
    const Json response = RequestProblems(options, client, endpoint);
    return {{"problems", GetProblemArray(response, "problems")},
            {"resolved_problems", GetProblemArray(response, "resolved")},
            {"unchecked_nodes", GetProblemArray(response, "missing")}};
  } catch (const std::runtime_error& error) {
    return {{"problems_error", error.what()}};
  }
}

std::string FormatProblems(const Json& fetched) {
  std::string text =
      FormatProblemTable(GetProblemArray(fetched, "problems"), SIZE_MAX, {"PROBLEM", "SINCE"},
                         {"severity", "since"}) +
      FormatProblemTable(GetProblemArray(fetched, "resolved_problems"), kResolvedRowsMax,
                         {"RESOLVED", "SINCE"}, {"until", "since"});
  const Json unchecked = GetProblemArray(fetched, "unchecked_nodes");
  if (unchecked.empty()) return text;
  TextTable table({"NOT CHECKED", "REASON"});
  for (const Json& node : unchecked) {
    table.Add({GetProblemText(node, "node"), GetProblemText(node, "reason")});
  }
  return text + "\n" + table.Take();
}

}  // namespace tern::ctl
