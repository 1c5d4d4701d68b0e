#include "broker/admission/ban_list.h"

#include <optional>

#include "storage/base/text_file.h"

namespace tern::admission {
namespace {

// In a name, only a '#' between blanks begins a comment: "meter #17" is a client identifier.
std::string_view StripNameComment(std::string_view text) {
  for (std::size_t at = FindComment(text); at != std::string_view::npos;
       at = FindComment(text, at + 1)) {
    if (Trim(text.substr(at + 1, 1)).empty()) return Trim(text.substr(0, at));
  }
  return text;
}

// Returns a warning, or null.
const char* AddName(std::string_view text, std::unordered_set<std::string>& names) {
  const std::string_view name = StripNameComment(text);
  names.emplace(name);
  // A name may itself contain " # ". Banning both readings lets nobody in by mistake.
  names.emplace(text);
  if (FindComment(name) != std::string_view::npos) {
    return "'#' and the text after it are part of the name; for a comment, put a blank after '#'";
  }
  if (name.size() > 1 && name.front() == name.back() && (name[0] == '"' || name[0] == '\'')) {
    return "the quotes are part of the name; write the name without quotes";
  }
  return nullptr;
}

void AddBan(std::size_t number, std::string_view line, ParsedBans& parsed) {
  const auto report = [number](std::vector<std::string>& to, const std::string& sentence) {
    to.push_back(std::to_string(number) + ": " + sentence);
  };
  const std::string_view word = TakeWord(line);
  const bool is_client = EqualsIgnoringCase(word, "client");
  if (line.empty()) {
    report(parsed.problems, "expected \"client NAME\", \"user NAME\" or \"network ADDRESS/BITS\"");
  } else if (is_client || EqualsIgnoringCase(word, "user")) {
    const char* warning = AddName(line, is_client ? parsed.list.clients : parsed.list.users);
    if (warning != nullptr) report(parsed.warnings, warning);
    parsed.entries.push_back({is_client ? "client" : "user", std::string(StripNameComment(line))});
  } else if (!EqualsIgnoringCase(word, "network")) {
    report(parsed.problems, "\"" + std::string(word) + "\" is not client, user or network");
  } else if (const auto network = net::Network::Parse(StripComment(line))) {
    parsed.list.networks.push_back(*network);
    parsed.entries.push_back({"network", std::string(StripComment(line))});
  } else {
    report(parsed.problems,
           "\"" + std::string(StripComment(line)) +
               "\" is not a valid network; expected CIDR notation such as 10.0.0.0/8");
  }
}

}  // namespace

ParsedBans ParseBans(std::string_view text) {
  ParsedBans parsed;
  ForEachLine(text,
              [&](std::size_t number, std::string_view line) { AddBan(number, line, parsed); });
  return parsed;
}

ParsedBans ReadBans(const std::string& path) {
  ParsedBans parsed;
  if (path.empty()) return parsed;
  std::string failure;
  const std::optional<std::string> text = ReadWholeFile(path, failure);
  if (!text) {
    parsed.problems.push_back(path + ": " + failure);
    return parsed;
  }
  parsed = ParseBans(*text);
  for (std::string& problem : parsed.problems) problem.insert(0, path + ":");
  for (std::string& warning : parsed.warnings) warning.insert(0, path + ":");
  return parsed;
}

}  // namespace tern::admission
