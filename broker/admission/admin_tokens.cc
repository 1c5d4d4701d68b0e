#include "broker/admission/admin_tokens.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

#include "broker/tenancy/names.h"
#include "storage/base/log.h"
#include "storage/base/text_file.h"

namespace tern::admission {
namespace {

constexpr std::size_t kTokenBytesMin = 16;

bool IsPrintable(std::string_view word) {
  return std::ranges::all_of(word, [](char c) { return c > ' ' && c <= '~'; });
}

// Removes tenant=TENANT from "[NAME] tenant=TENANT".
std::optional<std::string_view> TakeTokenTenant(std::string_view& words) {
  constexpr std::string_view kKey = "tenant=";
  std::string_view last = words;
  std::string_view name = TakeWord(last);
  if (last.empty()) std::swap(name, last);
  const bool is_comment = name == "#" || last.find_first_of(" \t") != std::string_view::npos;
  if (is_comment || name.find('=') != std::string_view::npos ||
      !EqualsIgnoringCase(last.substr(0, kKey.size()), kKey)) {
    return std::nullopt;
  }
  words = name;
  return last.substr(kKey.size());
}

// Whether they differ only in one place, of at most two letters.
bool IsTypoOf(std::string_view word, std::string_view key) {
  while (!word.empty() && key.starts_with(word.front())) {
    word.remove_prefix(1);
    key.remove_prefix(1);
  }
  while (!word.empty() && key.ends_with(word.back())) {
    word.remove_suffix(1);
    key.remove_suffix(1);
  }
  return word.size() <= 2 && key.size() <= 2;
}

// Whether a name could be a mistyped tenant=TENANT. Names such as tenant-admin and
// CN=alice are not.
bool ResemblesConfinement(std::string_view text) {
  constexpr std::string_view kKey = "tenant";
  std::string word;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    if (std::isalpha(c) != 0) {
      word += static_cast<char>(std::tolower(c));
      continue;
    }
    const bool has_key = word.find(kKey) != std::string::npos;
    if ((c == '=' || c == ':') && (has_key || IsTypoOf(word, kKey) || word == "t")) return true;
    if (word == kKey && std::isdigit(c) == 0 &&
        std::string_view("-_.@").find(text[i]) == std::string_view::npos)
      return true;
    word.clear();
  }
  return false;
}

// Returns what is wrong with the line.
const char* AddToken(std::string_view line, std::size_t number, ParsedAdminTokens& parsed) {
  const std::string_view token = TakeWord(line);
  if (line.starts_with('#')) line = {};
  const std::string_view role = line.empty() ? "write" : TakeWord(line);
  const bool reads = EqualsIgnoringCase(role, "read");
  if (!reads && !EqualsIgnoringCase(role, "write"))
    return "expected TOKEN ROLE NAME, where ROLE is read or write";
  // One word is a name even if it begins with '#'.
  std::string_view name = StripComment(line);
  const auto tenant = TakeTokenTenant(name);
  if (tenant && !tenancy::IsValidName(*tenant)) return tenancy::kNameRule;
  if (name.find_first_of(" \t") != std::string_view::npos) {
    if (name.front() != '#' || (name[1] > ' ' && ResemblesConfinement(name)))
      return "expected TOKEN ROLE NAME, where NAME is one word; only tenant=TENANT may follow";
    name = {};
  }
  if (!tenant && (ResemblesConfinement(name) || token.find("tenant=") != std::string_view::npos)) {
    return "the token seems meant for one tenant, but would reach all; write TOKEN ROLE NAME "
           "tenant=TENANT with plain spaces, or choose another name";
  }
  if (!tenant && (name.find('=') != std::string_view::npos || name.starts_with("tenant") ||
                  line.find("tenant=") != std::string_view::npos)) {
    parsed.doubtful_lines.push_back(number);
  }
  return parsed.tokens.Add(
      token, {name.empty() ? "line " + std::to_string(number) : std::string(name),
              reads ? AdminRole::kRead : AdminRole::kWrite, std::string(tenant.value_or(""))});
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
  ForEachLine(text, [&](std::size_t number, std::string_view line) {
    if (const char* problem = AddToken(line, number, parsed)) {
      parsed.problems.push_back(std::to_string(number) + ": " + problem);
    }
  });
  return parsed;
}

ParsedAdminTokens ReadAdminTokens(const std::string& path) {
  std::string failure;
  const std::optional<std::string> text = ReadWholeFile(path, failure);
  ParsedAdminTokens parsed;
  if (!text) {
    parsed.problems.push_back(path + ": " + failure);
    return parsed;
  }
  parsed = ParseAdminTokens(*text);
  for (const std::size_t line : parsed.doubtful_lines) {
    log::Warn(
        "an admin token reaches all tenants; only tenant=TENANT confines a token, not its name or "
        "a comment",
        {{"file", path}, {"line", line}});
  }
  for (std::string& problem : parsed.problems) problem.insert(0, path + ":");
  if (parsed.problems.empty() && parsed.tokens.empty()) {
    parsed.problems.push_back(path + ": contains no token");
  }
  return parsed;
}

}  // namespace tern::admission
