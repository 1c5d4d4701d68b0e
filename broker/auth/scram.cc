#include "broker/auth/scram.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <optional>
#include <span>
#include <utility>

#include "broker/auth/identity.h"
#include "broker/mqtt/protocol.h"
#include "storage/base/fields.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

constexpr std::size_t kKeyBytes = SHA256_DIGEST_LENGTH;
constexpr std::size_t kMessageBytesMax = 4096;
constexpr std::size_t kNonceBytesMax = 256;

using Key = std::array<std::uint8_t, kKeyBytes>;

Key Hmac(std::span<const std::uint8_t> key, std::string_view text) {
  Key mac{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), AsBytes(text).data(), text.size(),
       mac.data(), &size);
  return mac;
}

// The value of "x=value" in front of `message`, which is cut off with its comma.
std::optional<std::string_view> TakeAttribute(std::string_view& message, char name) {
  if (message.size() < 2 || message[0] != name || message[1] != '=') return std::nullopt;
  const std::size_t comma = message.find(',');
  const std::string_view value =
      message.substr(2, comma == std::string_view::npos ? comma : comma - 2);
  message = comma == std::string_view::npos ? std::string_view() : message.substr(comma + 1);
  return value;
}

// "=2C" and "=3D" stand for comma and equals sign (RFC 5802, section 5.1).
std::optional<std::string> DecodeName(std::string_view text) {
  std::string name;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '=') {
      name += text[i];
    } else if (text.substr(i, 3) == "=2C") {
      name += ',';
      i += 2;
    } else if (text.substr(i, 3) == "=3D") {
      name += '=';
      i += 2;
    } else {
      return std::nullopt;
    }
  }
  if (name.empty() || !ValidUserName(name)) return std::nullopt;
  return name;
}

bool ValidNonce(std::string_view nonce) {
  return !nonce.empty() && nonce.size() <= kNonceBytesMax &&
         std::all_of(nonce.begin(), nonce.end(),
                     [](char c) { return c > ' ' && c < 0x7F && c != ','; });
}

// Returns what is wrong, or an empty text.
std::string ParseKeys(std::string_view text, ScramUser& user) {
  constexpr std::string_view kPrefix = "SCRAM-SHA-256$";
  if (!text.starts_with(kPrefix))
    return "expected NAME:SCRAM-SHA-256$...; add users with ternctl passwd --scram";
  text.remove_prefix(kPrefix.size());
  const std::size_t colon = text.find(':');
  const std::size_t dollar = text.find('$');
  if (colon == std::string_view::npos || dollar == std::string_view::npos || dollar < colon) {
    return "expected ITERATIONS:SALT$STOREDKEY:SERVERKEY";
  }
  const std::string_view number = text.substr(0, colon);
  const auto [rest, error] =
      std::from_chars(number.data(), number.data() + number.size(), user.iterations);
  if (error != std::errc{} || rest != number.data() + number.size() ||
      user.iterations < ScramUser::kIterationsMin) {
    return "fewer than 4096 iterations";
  }
  const std::string_view keys = text.substr(dollar + 1);
  const std::size_t between = keys.find(':');
  if (between == std::string_view::npos) return "STOREDKEY or SERVERKEY is missing";
  auto salt = DecodeBase64(text.substr(colon + 1, dollar - colon - 1));
  auto stored = DecodeBase64(keys.substr(0, between));
  auto server = DecodeBase64(keys.substr(between + 1));
  if (!salt || salt->empty()) return "the salt is not Base64";
  if (!stored || !server || stored->size() != kKeyBytes || server->size() != kKeyBytes) {
    return "a key is not Base64 of 32 bytes";
  }
  user.salt = std::move(*salt);
  user.stored_key = std::move(*stored);
  user.server_key = std::move(*server);
  return {};
}

}  // namespace

ParsedScram ParseScramFile(std::string_view text) {
  ParsedScram parsed;
  ForEachLine(text, [&](std::size_t number, std::string_view line) {
    const auto wrong = [&](std::string sentence) {
      parsed.problems.push_back({number, std::move(sentence)});
    };
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) return wrong("expected NAME:SCRAM-SHA-256$...");
    const std::string_view name = Trim(line.substr(0, colon));
    if (name.empty()) return wrong("the user name is empty");
    if (name.size() > mqtt::kMaxStringSize) return wrong("the user name is too long");
    ScramUser user;
    const std::string problem = ParseKeys(StripComment(line.substr(colon + 1)), user);
    if (!problem.empty()) return wrong(problem);
    if (!parsed.file.users.emplace(name, std::move(user)).second) {
      return wrong("duplicate user");
    }
  });
  return parsed;
}

std::uint64_t Mark(const ScramUser& user) {
  return std::hash<std::string_view>{}(std::string_view(
             reinterpret_cast<const char*>(user.stored_key.data()), user.stored_key.size())) +
         user.iterations;
}

ScramUser ScramExchange::MakeUp() const {
  const Key salt = Hmac(secret_, user_name_);
  ScramUser nobody;
  nobody.salt.assign(salt.begin(), salt.begin() + 16);
  nobody.stored_key.assign(kKeyBytes, 0);
  nobody.server_key.assign(kKeyBytes, 0);
  return nobody;
}

bool ScramExchange::First(std::string_view message, std::string& answer) {
  answer.clear();
  if (message.size() > kMessageBytesMax)
    return Refuse("the SCRAM client-first message is too long");
  // The header: no channel binding, since there is no channel that both ends could name.
  if (!message.starts_with("n,") && !message.starts_with("y,")) {
    return Refuse("not a SCRAM message, or it requires unsupported channel binding");
  }
  std::string_view rest = message.substr(2);
  std::string_view acts_as;
  if (const auto name = TakeAttribute(rest, 'a')) {
    acts_as = *name;
  } else if (rest.starts_with(',')) {
    rest.remove_prefix(1);
  } else {
    return Refuse("the SCRAM client-first message is malformed");
  }
  const std::string_view header = message.substr(0, message.size() - rest.size());
  channel_ = EncodeBase64(AsBytes(header));
  auth_message_ = rest;

  const auto name = TakeAttribute(rest, 'n');
  const auto nonce = TakeAttribute(rest, 'r');
  if (!name || !nonce || !ValidNonce(*nonce))
    return Refuse("the SCRAM client-first message is malformed");
  auto decoded = DecodeName(*name);
  if (!decoded) return Refuse("the user name is malformed");
  if (!acts_as.empty() && acts_as != *name)
    return Refuse("a SCRAM authorization identity other than the user is not supported");
  user_name_ = std::move(*decoded);

  const auto found = file_.users.find(user_name_);
  known_ = found != file_.users.end();
  user_ = known_ ? found->second : MakeUp();
  nonce_ = std::string(*nonce) + nonce_;
  answer =
      "r=" + nonce_ + ",s=" + EncodeBase64(user_.salt) + ",i=" + std::to_string(user_.iterations);
  auth_message_ += ',' + answer;
  return true;
}

bool ScramExchange::Final(std::string_view message, std::string& answer) {
  answer.clear();
  if (message.size() > kMessageBytesMax)
    return Refuse("the SCRAM client-final message is too long");
  const std::size_t proof_at = message.rfind(",p=");
  if (proof_at == std::string_view::npos)
    return Refuse("the SCRAM client-final message is malformed");
  std::string_view rest = message.substr(0, proof_at);
  auth_message_ += ',';
  auth_message_ += rest;
  const auto channel = TakeAttribute(rest, 'c');
  const auto nonce = TakeAttribute(rest, 'r');
  const auto proof = DecodeBase64(message.substr(proof_at + 3));
  if (!channel || !nonce || !proof || proof->size() != kKeyBytes) {
    return Refuse("the SCRAM client-final message is malformed");
  }
  if (*channel != channel_)
    return Refuse("the SCRAM channel binding does not match the client-first message");
  if (*nonce != nonce_) return Refuse("the SCRAM nonce does not match");

  const Key signature = Hmac(user_.stored_key, auth_message_);
  Key client_key{};
  for (std::size_t i = 0; i < kKeyBytes; ++i) client_key[i] = (*proof)[i] ^ signature[i];
  Key stored{};
  SHA256(client_key.data(), client_key.size(), stored.data());
  const bool right = CRYPTO_memcmp(stored.data(), user_.stored_key.data(), kKeyBytes) == 0;
  if (!known_) return Refuse("unknown user");
  if (!right) return Refuse("wrong password");
  const Key server_signature = Hmac(user_.server_key, auth_message_);
  answer = "v=" + EncodeBase64(server_signature);
  return true;
}

}  // namespace tern::auth
