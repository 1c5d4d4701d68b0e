// Removes credentials from the value of a setting before it is printed, logged or served.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace tern::config {

// "https://user:password@host/" becomes "https://host/". Other text is unchanged.
[[nodiscard]] inline std::string RedactUrl(std::string value) {
  const std::size_t scheme = value.find("://");
  if (scheme == std::string::npos) return value;
  const std::size_t begin = scheme + 3;
  const std::size_t at = value.substr(0, value.find('/', begin)).rfind('@');
  if (at != std::string::npos && at >= begin) value.erase(begin, at + 1 - begin);
  return value;
}

// The same for the log and the admin API, whose readers may not read the file. It also hides all
// from the first query on, which may hold a token: "wss://host/mqtt?***".
[[nodiscard]] inline std::string RedactUrlAndQuery(const std::string& value) {
  std::string shown = RedactUrl(value);
  // In "https://host?key=a@b", what looks like the host is the end of the query.
  if (std::ranges::count(shown, '?') != std::ranges::count(value, '?')) {
    return value.substr(0, value.find("://")) + "://***";
  }
  const std::size_t query = shown.find('?', shown.find("://"));
  if (query != std::string::npos) shown.replace(query + 1, std::string::npos, "***");
  return shown;
}

}  // namespace tern::config
