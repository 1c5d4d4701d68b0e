#include "broker/config/entry_checker.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "broker/config/assignment.h"

namespace tern::config {

bool EntryChecker::WasRejected(const std::string& key) const {
  const std::string mention = ": " + key + ": ";
  return std::ranges::any_of(parse_problems_,
                             [&](const std::string& problem) { return problem.contains(mention); });
}

std::string EntryChecker::FindOrigin(std::string key) const {
  for (;;) {
    const auto origin = loaded_.origins.find(key);
    if (origin != loaded_.origins.end()) return origin->second;
    const std::size_t dot = key.rfind('.');
    if (dot == std::string::npos) return "default";
    key.resize(dot);
  }
}

void EntryChecker::Report(const std::string& key, std::string_view sentence) {
  if (!WasRejected(key)) loaded_.problems.push_back(Problem(FindOrigin(key), key, sentence));
}

void EntryChecker::CheckTlsClient(const std::string& cert, const std::string& key,
                                  const std::string& server_name) {
  if (!cert.empty() && key.empty()) Report(key_ + ".tls.key", "is required with tls.cert");
  if (cert.empty() && !key.empty()) Report(key_ + ".tls.cert", "is required with tls.key");
  if (!server_name.empty() && !IsHostName(server_name) && !IsNumericAddress(server_name)) {
    Report(key_ + ".tls.server_name", "expected a host name, without scheme or port");
  }
}

void EntryChecker::CheckFile(std::string_view row_key, const std::string& path,
                             bool may_be_directory) {
  if (path.empty()) return;
  const std::string key = key_ + '.' + std::string(row_key);
  std::error_code error;
  if (access(path.c_str(), R_OK) != 0) {
    error.assign(errno, std::generic_category());
    Report(key, path + " cannot be read: " + error.message());
  } else if (!may_be_directory && std::filesystem::is_directory(path, error)) {
    Report(key, path + " is a directory, not a file");
  }
}

}  // namespace tern::config
