#include "broker/net/tls/psk_keys.h"

#include <openssl/crypto.h>

#include <algorithm>

#include "storage/base/text_file.h"

namespace tern::tls {
namespace {

int Digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

PskKeys::~PskKeys() {
  for (auto& [identity, key] : keys_) OPENSSL_cleanse(key.data(), key.size());
}

bool PskKeys::Parse(std::string_view text, std::string& problem) {
  bool valid = true;
  ForEachLine(text, [&](std::size_t number, std::string_view line) {
    const char* why = valid ? AddLine(number, line) : nullptr;
    if (why == nullptr) return;
    problem = "line " + std::to_string(number) + ": " + why;
    valid = false;
  });
  return valid;
}

// Null, or why the line is wrong. The line itself is a secret and never shown.
const char* PskKeys::AddLine(std::size_t number, std::string_view line) {
  const auto warn = [&](const char* sentence) {
    constexpr std::size_t kWarningsMax = 20;
    if (warnings_.size() == kWarningsMax) return;
    warnings_.push_back("line " + std::to_string(number) + ": " + sentence);
  };
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos || colon == 0) return "expected identity:hexadecimal-key";
  const std::string_view identity = Trim(line.substr(0, colon));
  const std::string_view hex = StripComment(line.substr(colon + 1));
  if (identity.size() > kIdentityBytesMax) return "the identity is longer than 255 bytes";
  const bool plain = std::ranges::none_of(
      identity, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; });
  if (!plain) return "the identity has a control character";
  if (hex.empty() || hex.size() > 2 * kKeyBytesMax) {
    return "the key must be 1 to 512 bytes in hexadecimal";
  }
  std::vector<std::uint8_t> key;
  if (hex.size() % 2 != 0)
    warn("the key has an odd number of digits, and is read with a leading 0");
  for (std::size_t i = 1 - hex.size() % 2; i < hex.size(); i += 2) {
    const int high = i == 0 ? 0 : Digit(hex[i - 1]);
    const int low = Digit(hex[i]);
    if (high < 0 || low < 0) return "the key contains a non-hexadecimal character";
    key.push_back(static_cast<std::uint8_t>(high * 16 + low));
  }
  if (key.size() < kKeyBytesGood) has_short_key_ = true;
  const bool fresh = keys_.try_emplace(std::string(identity), std::move(key)).second;
  if (!fresh) warn("duplicate identity; the first line applies, delete the others");
  return nullptr;
}

std::span<const std::uint8_t> PskKeys::Find(std::string_view identity) const {
  const auto found = keys_.find(std::string(identity));
  if (found == keys_.end()) return {};
  return found->second;
}

}  // namespace tern::tls
