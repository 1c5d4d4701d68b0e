// What overrides the file: variables of the environment and --set KEY=VALUE.
#include <unistd.h>

#include <algorithm>
#include <cctype>

#include "broker/config/assignment.h"
#include "broker/config/known_keys.h"
#include "broker/config/nearest_key.h"

extern char** environ;

namespace tern::config {
namespace {

constexpr std::string_view kPrefix = "TERNMQ_";

// A scalar setting takes its text as it stands; only lists and sections are YAML, because
// "[::1]:1883" would be a list there.
void ReadText(std::string_view key, const std::string& text, const std::string& where,
              std::vector<Assignment>& assignments, std::vector<std::string>& problems) {
  const bool structured = text.starts_with('[') || text.starts_with('{');
  if (structured && !IsScalarKey(key)) {
    ReadYamlValue(key, text, where, assignments, problems);
    return;
  }
  Assignment& assignment = assignments.emplace_back();
  assignment.key = key;
  assignment.where = where;
  if (IsListKey(key)) {
    assignment.kind = Assignment::Kind::kList;
    for (std::size_t begin = 0; begin < text.size();) {
      const std::size_t end = std::min(text.find(',', begin), text.size());
      assignment.items.push_back(text.substr(begin, end - begin));
      begin = end + 1;
    }
  } else {
    assignment.text = text;
  }
}

bool IsNumber(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

// "LISTENERS__0__BIND" -> "listeners[0].bind".
std::string KeyOfVariable(std::string_view name) {
  std::string key;
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find("__", begin), name.size());
    const std::string_view segment = name.substr(begin, end - begin);
    if (IsNumber(segment)) {
      key.append("[").append(segment).append("]");
    } else {
      if (!key.empty()) key += '.';
      for (const char c : segment) {
        key += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      }
    }
    begin = end + 2;
  }
  return key;
}

// Pads the indexes in a variable's name, so that entry 10 sorts after entry 9.
std::string PadIndexes(std::string_view name) {
  constexpr std::size_t kDigits = 4;
  std::string padded;
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find("__", begin), name.size());
    const std::string_view segment = name.substr(begin, end - begin);
    if (IsNumber(segment) && segment.size() < kDigits) padded.append(kDigits - segment.size(), '0');
    padded.append(segment).append("__");
    begin = end + 2;
  }
  return padded;
}

std::string WithoutUnderscores(std::string_view text) {
  std::string result(text);
  std::erase(result, '_');
  return result;
}

// A variable without "__" is none of ours (Kubernetes sets TERNMQ_SERVICE_HOST and the like for a
// service of that name), unless it is a key with the underscores miscounted.
void CheckForeignVariable(const std::string& name, std::vector<std::string>& problems) {
  const std::string squeezed = WithoutUnderscores(name);
  for (const std::string& key : ScalarKeys()) {
    const std::string variable = VariableOfKey(key);
    if (WithoutUnderscores(variable) == squeezed) {
      problems.push_back("environment: " + name + ": unknown variable; did you mean " + variable +
                         "? (sections are separated by two underscores)");
    }
  }
}

}  // namespace

Variables ProcessEnvironment() {
  Variables variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    variables.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

void ReadEnvironment(const Variables& environment, std::vector<Assignment>& assignments,
                     std::vector<std::string>& problems) {
  Variables ours;
  for (const auto& [name, value] : environment) {
    if (!name.starts_with(kPrefix)) continue;
    const std::string rest = name.substr(kPrefix.size());
    if (rest == "LISTENERS" || rest == "BRIDGES" || rest == "HOOKS" || rest == "STREAMS" ||
        rest == "QUEUES" || rest == "SINKS" || rest.find("__") != std::string::npos) {
      ours.emplace_back(name, value);
    } else {
      CheckForeignVariable(name, problems);
    }
  }
  // The order of an environment means nothing; sorted, listener 0 comes before listener 1.
  std::ranges::sort(ours, {}, [](const auto& variable) {
    return std::pair(PadIndexes(variable.first), variable.second);
  });
  for (const auto& [name, value] : ours) {
    ReadText(KeyOfVariable(name.substr(kPrefix.size())), value, "environment " + name, assignments,
             problems);
  }
}

void ReadSets(const std::vector<std::string>& sets, std::vector<Assignment>& assignments,
              std::vector<std::string>& problems) {
  for (const std::string& set : sets) {
    const std::size_t equals = set.find('=');
    if (equals == std::string::npos || equals == 0) {
      problems.push_back("--set " + set + ": expected KEY=VALUE, for example mqtt.max_inflight=64");
      continue;
    }
    ReadText(set.substr(0, equals), set.substr(equals + 1), "--set", assignments, problems);
  }
}

}  // namespace tern::config
