#include "broker/admission/ban_list.h"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>

namespace tern::admission {
namespace {

constexpr std::string_view kBlank = " \t\r";

std::string_view Trim(std::string_view text) noexcept {
  const std::size_t begin = text.find_first_not_of(kBlank);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlank) - begin + 1);
}

// Returns what was expected, when the line is not right.
std::optional<std::string> TakeLine(std::string_view line, BanList& list) {
  const std::size_t end = line.find_first_of(kBlank);
  const std::string_view word = line.substr(0, end);
  const std::string_view what = end == std::string_view::npos ? "" : Trim(line.substr(end));
  if (what.empty()) return "expected \"client NAME\", \"user NAME\" or \"network ADDRESS/BITS\"";
  if (word == "client") {
    list.clients.emplace(what);
  } else if (word == "user") {
    list.users.emplace(what);
  } else if (word == "network") {
    const auto network = net::Network::Parse(what);
    if (!network)
      return "\"" + std::string(what) +
             "\" is not a valid network; expected CIDR notation such as 10.0.0.0/8";
    list.networks.push_back(*network);
  } else {
    return "\"" + std::string(word) + "\" is not client, user or network";
  }
  return std::nullopt;
}

}  // namespace

ParsedBans ParseBans(std::string_view text) {
  ParsedBans parsed;
  std::size_t number = 0;
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    const std::string_view line = Trim(text.substr(0, end));
    text = end == std::string_view::npos ? std::string_view{} : text.substr(end + 1);
    ++number;
    if (line.empty() || line.front() == '#') continue;
    if (const auto problem = TakeLine(line, parsed.list)) {
      parsed.problems.push_back(std::to_string(number) + ": " + *problem);
    }
  }
  return parsed;
}

ParsedBans ReadBans(const std::string& path) {
  if (path.empty()) return {};
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  std::string text;
  for (std::string line; std::getline(in, line);) text.append(line).push_back('\n');
  if (in.is_open() && !in.bad()) {
    ParsedBans parsed = ParseBans(text);
    for (std::string& problem : parsed.problems) problem.insert(0, path + ":");
    return parsed;
  }
  ParsedBans parsed;
  parsed.problems.push_back(
      path + ": cannot be read: " + (errno != 0 ? std::strerror(errno) : "input error"));
  return parsed;
}

}  // namespace tern::admission
