#include "broker/admission/admin_tokens.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>
#include <utility>

namespace tern::admission {
namespace {

constexpr std::size_t kTokenBytesMin = 16;

bool IsPrintable(std::string_view word) {
  return std::ranges::all_of(word, [](char c) { return c > ' ' && c <= '~'; });
}

// Returns what is wrong with the line.
const char* TakeLine(const std::string& line, std::size_t number, AdminTokens& tokens) {
  std::istringstream words(line);
  std::string token;
  std::string role = "write";
  std::string name = "line " + std::to_string(number);
  std::string rest;
  if (!(words >> token) || token.front() == '#') return nullptr;
  if (words >> role) words >> name >> rest;
  if (role != "read" && role != "write")
    return "expected TOKEN ROLE NAME, where ROLE is read or write";
  if (!rest.empty()) return "expected TOKEN ROLE NAME, where NAME is one word";
  return tokens.Add(token, {name, role == "read" ? AdminRole::kRead : AdminRole::kWrite});
}

}  // namespace

AdminTokens::Sum AdminTokens::SumOf(std::string_view token) {
  Sum sum;
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(), sum.data());
  return sum;
}

const char* AdminTokens::Add(std::string_view token, Owner owner) {
  if (token.size() < kTokenBytesMin || !IsPrintable(token)) {
    return "expected TOKEN ROLE NAME, where TOKEN has at least 16 printable characters";
  }
  const Sum sum = SumOf(token);
  for (const Entry& entry : entries_) {
    if (entry.sum == sum) return "duplicate token";
    if (entry.owner.name == owner.name) return "duplicate name";
  }
  entries_.push_back({sum, std::move(owner)});
  return nullptr;
}

const AdminTokens::Owner* AdminTokens::Find(std::string_view token) const {
  const Sum sum = SumOf(token);
  const Owner* found = nullptr;
  for (const Entry& entry : entries_) {
    if (CRYPTO_memcmp(entry.sum.data(), sum.data(), sum.size()) == 0) found = &entry.owner;
  }
  return found;
}

ParsedAdminTokens ParseAdminTokens(std::string_view text) {
  ParsedAdminTokens parsed;
  std::istringstream lines{std::string(text)};
  std::string line;
  for (std::size_t number = 1; std::getline(lines, line); ++number) {
    if (const char* problem = TakeLine(line, number, parsed.tokens)) {
      parsed.problems.push_back(std::to_string(number) + ": " + problem);
    }
  }
  return parsed;
}

ParsedAdminTokens ReadAdminTokens(const std::string& path) {
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  std::string text;
  for (std::string line; std::getline(in, line);) text.append(line).push_back('\n');
  ParsedAdminTokens parsed;
  if (!in.is_open() || in.bad()) {
    const char* reason = errno != 0 ? std::strerror(errno) : "input error";
    parsed.problems.push_back(path + ": cannot be read: " + reason);
    return parsed;
  }
  parsed = ParseAdminTokens(text);
  for (std::string& problem : parsed.problems) problem.insert(0, path + ":");
  if (parsed.problems.empty() && parsed.tokens.empty()) {
    parsed.problems.push_back(path + ": contains no token");
  }
  return parsed;
}

}  // namespace tern::admission
