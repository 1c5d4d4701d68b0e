// What clients show: a token, SCRAM messages, and what the HTTP service answers. One byte says
// which.
//
// Demands: nothing that was not signed with the key, or proved with the password, lets in.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/http_answer.h"
#include "broker/auth/jwt.h"
#include "broker/auth/jwt_key_file.h"
#include "broker/auth/jwt_keys.h"
#include "broker/auth/scram.h"
#include "tests/fuzz/expect.h"

using namespace tern::auth;  // NOLINT: a program of its own
using tern::fuzz::Expect;

namespace {

constexpr std::string_view kSecret =
    "a secret that no fuzzer will come to know, 64 bytes or more long";

void SignedToken(std::string_view text) {
  static const JwtKeys keys = [] {
    JwtKeys made;
    std::vector<std::string> skipped;
    Expect(ReadKeyFile(kSecret, made, skipped).empty(), "the secret is a key");
    return made;
  }();
  const CheckedToken checked = CheckToken(text, keys, {}, 1'800'000'000);
  Expect(!checked.token && !checked.why.empty(), "a token that nobody signed is refused");
}

void Keys(std::string_view text) {
  JwtKeys keys;
  std::vector<std::string> skipped;
  const bool read = ReadJwks(text, keys, skipped).empty();
  Expect(!read || !keys.keys.empty(), "a set that was read has a key");
  JwtKeys one;
  Expect(ReadKeyFile(text, one, skipped).empty() != one.keys.empty(),
         "a file is a key or a problem");
}

// A first message, a line end, a last message.
void Scram(std::string_view text) {
  static const ScramFile file = [] {
    ScramFile made;
    ScramUser user;
    user.salt.assign(16, 1);
    user.stored_key.assign(32, 2);
    user.server_key.assign(32, 3);
    made.users["alice"] = user;
    return made;
  }();
  const std::size_t end = text.find('\n');
  ScramExchange exchange(file, "nonce", Bytes(32, 9));
  std::string answer;
  if (!exchange.First(text.substr(0, end), answer)) {
    Expect(answer.empty() && !exchange.why().empty(), "a refusal says why, and nothing else");
    return;
  }
  Expect(answer.starts_with("r=") && !exchange.user_name().empty(), "an answer is one");
  if (end == std::string_view::npos) return;
  Expect(!exchange.Final(text.substr(end + 1), answer), "nobody knows the password");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data + 1), size - 1);
  switch (data[0] % 4) {
    case 0:
      SignedToken(text);
      break;
    case 1:
      Keys(text);
      break;
    case 2:
      Scram(text);
      break;
    default: {
      const Verdict verdict = ReadHttpAnswer(200, text, {});
      Expect((verdict.reason == tern::mqtt::Reason::kSuccess) == (verdict.identity != nullptr),
             "whoever is let in is somebody");
      break;
    }
  }
  return 0;
}
