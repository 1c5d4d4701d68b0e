// SCRAM-SHA-256, the server's side, against the example of RFC 7677 and a client written here.

#include "broker/auth/scram.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>
#include <string>
#include <string_view>

namespace tern::auth {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string Text(const std::array<std::uint8_t, 32>& bytes) {
  return {bytes.begin(), bytes.end()};
}
Bytes Octets(std::string_view text) {
  return {text.begin(), text.end()};
}

std::string Hmac(std::string_view key, std::string_view text) {
  std::array<std::uint8_t, 32> mac{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), mac.data(), &size);
  return Text(mac);
}
std::string Hash(std::string_view text) {
  std::array<std::uint8_t, 32> digest{};
  SHA256(reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), digest.data());
  return Text(digest);
}
std::string Salted(std::string_view password, std::string_view salt, int iterations) {
  std::array<std::uint8_t, 32> key{};
  PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                    reinterpret_cast<const std::uint8_t*>(salt.data()),
                    static_cast<int>(salt.size()), iterations, EVP_sha256(), 32, key.data());
  return Text(key);
}

std::string Line(std::string_view name, std::string_view password, std::string_view salt) {
  const std::string salted = Salted(password, salt, 4096);
  return std::string(name) + ":SCRAM-SHA-256$4096:" + EncodeBase64(Octets(salt)) + "$" +
         EncodeBase64(Octets(Hash(Hmac(salted, "Client Key")))) + ":" +
         EncodeBase64(Octets(Hmac(salted, "Server Key")));
}

// What a client answers to `server_first`, with `header` in front of its first message.
std::string ClientFinal(std::string_view password, std::string_view first_bare,
                        std::string_view server_first, std::string_view header = "n,,") {
  const std::string text(server_first);
  const std::string nonce = text.substr(2, text.find(',') - 2);
  const std::size_t s = text.find(",s=") + 3;
  const auto salt = DecodeBase64(text.substr(s, text.find(',', s) - s));
  const std::string salted = Salted(password, std::string(salt->begin(), salt->end()), 4096);
  const std::string without = "c=" + EncodeBase64(Octets(header)) + ",r=" + nonce;
  const std::string message = std::string(first_bare) + "," + text + "," + without;
  const std::string client_key = Hmac(salted, "Client Key");
  const std::string signature = Hmac(Hash(client_key), message);
  std::string proof = client_key;
  for (std::size_t i = 0; i < proof.size(); ++i)
    proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  return without + ",p=" + EncodeBase64(Octets(proof));
}

class Scram : public testing::Test {
 protected:
  Scram() {
    ParsedScram parsed = ParseScramFile("# users\n" + Line("alice", "pencil", "0123456789abcdef") +
                                        "\n" + Line("o,o=o", "x", "fedcba9876543210") + "\n");
    EXPECT_TRUE(parsed.problems.empty());
    file_ = std::move(parsed.file);
  }
  ScramExchange Exchange() { return {file_, "server", Bytes(32, 7)}; }

  // Runs a whole exchange; empty when it was refused.
  std::string Run(std::string_view name, std::string_view password) {
    ScramExchange exchange = Exchange();
    const std::string bare = "n=" + std::string(name) + ",r=client";
    std::string answer;
    if (!exchange.First("n,," + bare, answer)) return "";
    if (!exchange.Final(ClientFinal(password, bare, answer), answer)) return "";
    return answer;
  }

  ScramFile file_;
};

TEST_F(Scram, TheExampleOfTheStandard_RFC7677) {
  const std::string salt = "W22ZaJ0SNY7soEsUEjb6gQ==";
  const auto bytes = DecodeBase64(salt);
  const auto parsed =
      ParseScramFile(Line("user", "pencil", std::string(bytes->begin(), bytes->end())));
  ScramExchange exchange(parsed.file, "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", {});
  std::string answer;
  ASSERT_TRUE(exchange.First("n,,n=user,r=rOprNGfwEbeRWgbNEkqO", answer));
  EXPECT_EQ(answer,
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,"
            "i=4096");
  ASSERT_TRUE(
      exchange.Final("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                     "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
                     answer));
  EXPECT_EQ(answer, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
  EXPECT_EQ(exchange.user_name(), "user");
}

TEST_F(Scram, OnlyTheRightPasswordOfTheUserIsTaken) {
  EXPECT_THAT(Run("alice", "pencil"), StartsWith("v="));
  EXPECT_THAT(Run("o=2Co=3Do", "x"), StartsWith("v=")) << "escaped letters";
  EXPECT_EQ(Run("alice", "Pencil"), "");
  EXPECT_EQ(Run("alice", ""), "");
  EXPECT_EQ(Run("alice", "x"), "");
  EXPECT_EQ(Run("nobody", "pencil"), "");
}

TEST_F(Scram, WhoDoesNotExistLooksLikeAnybodyAndAlwaysTheSame) {
  std::string first;
  std::string again;
  std::string other;
  EXPECT_TRUE(Exchange().First("n,,n=nobody,r=c", first));
  EXPECT_TRUE(Exchange().First("n,,n=nobody,r=c", again));
  EXPECT_TRUE(Exchange().First("n,,n=somebody,r=c", other));
  EXPECT_EQ(first, again);
  EXPECT_NE(first, other);
  EXPECT_THAT(first, HasSubstr(",i=4096"));
}

TEST_F(Scram, MessagesThatAreWrongAreRefused) {
  const char* const firsts[] = {"",
                                "n",
                                "n,",
                                "n,,",
                                "n,,n=alice",
                                "n,,r=x",
                                "n,,n=,r=x",
                                "n,,n=a=b,r=x",
                                "n,,n=alice,r=",
                                "n,,n=alice,r=a b",
                                "p=tls-unique,,n=alice,r=x",
                                "n,a=bob,n=alice,r=x",
                                "n,,m=ext,n=alice,r=x",
                                "x,,n=alice,r=x"};
  for (const char* first : firsts) {
    std::string answer;
    ScramExchange exchange = Exchange();
    EXPECT_FALSE(exchange.First(first, answer)) << first;
    EXPECT_FALSE(exchange.why().empty());
  }
  std::string server_first;
  ASSERT_TRUE(Exchange().First("n,,n=alice,r=client", server_first));
  const std::string good = ClientFinal("pencil", "n=alice,r=client", server_first);
  const std::string proof = good.substr(good.find(",p="));
  const std::string bads[] = {"",
                              "c=biws",
                              "c=biws,r=clientserver",
                              "c=biws,r=clientserver,p=",
                              "c=biws,r=client" + proof,
                              "c=eSws,r=clientserver" + proof,
                              "c=biws,r=clientserver,x=y" + proof,
                              good + "A",
                              good + ",p=AAAA"};
  for (const std::string& bad : bads) {
    ScramExchange exchange = Exchange();
    std::string answer;
    ASSERT_TRUE(exchange.First("n,,n=alice,r=client", answer));
    EXPECT_FALSE(exchange.Final(bad, answer)) << bad;
  }
}

TEST_F(Scram, TheFileSaysWhatIsWrongWithIt) {
  const auto problem = [](std::string_view text) {
    const ParsedScram parsed = ParseScramFile(text);
    EXPECT_EQ(parsed.problems.size(), 1u) << text;
    return parsed.problems.empty() ? std::string() : parsed.problems.front().sentence;
  };
  const std::string good = Line("alice", "pencil", "0123456789abcdef");
  EXPECT_THAT(problem("alice"), HasSubstr("NAME:SCRAM"));
  EXPECT_THAT(problem("alice:pencil"), HasSubstr("ternctl passwd --scram"));
  EXPECT_THAT(problem(good + "\n" + good), HasSubstr("duplicate user"));
  EXPECT_THAT(problem("alice:SCRAM-SHA-256$1:AAAA$AAAA:AAAA"), HasSubstr("4096"));
  EXPECT_THAT(problem("alice:SCRAM-SHA-256$4096:AAAA$AAAA:AAAA"), HasSubstr("32 bytes"));
  EXPECT_THAT(problem("alice:SCRAM-SHA-256$4096:$AAAA:AAAA"), HasSubstr("salt"));
  EXPECT_THAT(problem("alice:SCRAM-SHA-256$4096"), HasSubstr("expected"));
}

TEST(ScramFile, SkipsAByteOrderMarkAndComments) {
  const ParsedScram parsed =
      ParseScramFile("\uFEFF" + Line("a", "x", "salt") + " # note\r" + Line("b #2", "x", "salt"));
  EXPECT_TRUE(parsed.problems.empty());
  EXPECT_TRUE(parsed.file.users.contains("a") && parsed.file.users.contains("b #2"));
}

}  // namespace
}  // namespace tern::auth
