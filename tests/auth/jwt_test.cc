// Tokens: what is taken, and every way in which one must not be.

#include "broker/auth/jwt.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ec.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/jwt_key_file.h"

namespace tern::auth {
namespace {

using testing::HasSubstr;

constexpr std::int64_t kNow = 1'800'000'000;
constexpr const char* kSecret = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

std::string Url(std::string_view bytes) {
  std::string text =
      EncodeBase64({reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()});
  for (char& c : text) {
    if (c == '+') c = '-';
    if (c == '/') c = '_';
  }
  while (text.ends_with('=')) text.pop_back();
  return text;
}

const EVP_MD* DigestOf(std::string_view algorithm) {
  if (algorithm.starts_with("Ed")) return nullptr;
  return algorithm.ends_with("512")   ? EVP_sha512()
         : algorithm.ends_with("384") ? EVP_sha384()
                                      : EVP_sha256();
}

struct Signer {
  std::string secret;
  std::shared_ptr<EVP_PKEY> key;

  static Signer Hmac(std::string secret = kSecret) { return {std::move(secret), nullptr}; }
  static Signer Rsa(unsigned bits = 2048) { return {{}, {EVP_RSA_gen(bits), &EVP_PKEY_free}}; }
  static Signer Ec(const char* curve) { return {{}, {EVP_EC_gen(curve), &EVP_PKEY_free}}; }
  static Signer Edwards(const char* curve) {
    return {{}, {EVP_PKEY_Q_keygen(nullptr, nullptr, curve), &EVP_PKEY_free}};
  }

  [[nodiscard]] std::string PublicPem() const {
    BIO* bio = BIO_new(BIO_s_mem());
    PEM_write_bio_PUBKEY(bio, key.get());
    char* data = nullptr;
    const long size = BIO_get_mem_data(bio, &data);
    std::string pem(data, static_cast<std::size_t>(size));
    BIO_free(bio);
    return pem;
  }
  [[nodiscard]] std::string PrivatePem() const {
    BIO* bio = BIO_new(BIO_s_mem());
    PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    char* data = nullptr;
    const long size = BIO_get_mem_data(bio, &data);
    std::string pem(data, static_cast<std::size_t>(size));
    BIO_free(bio);
    return pem;
  }

  [[nodiscard]] std::string Sign(std::string_view algorithm, std::string_view text) const {
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(text.data());
    if (key == nullptr) {
      std::uint8_t mac[EVP_MAX_MD_SIZE];
      unsigned size = 0;
      HMAC(DigestOf(algorithm), secret.data(), static_cast<int>(secret.size()), bytes, text.size(),
           mac, &size);
      return {reinterpret_cast<const char*>(mac), size};
    }
    EVP_MD_CTX* context = EVP_MD_CTX_new();
    std::size_t size = 0;
    EVP_PKEY_CTX* key_context = nullptr;
    EVP_DigestSignInit(context, &key_context, DigestOf(algorithm), nullptr, key.get());
    if (algorithm.starts_with("PS")) {
      EVP_PKEY_CTX_set_rsa_padding(key_context, RSA_PKCS1_PSS_PADDING);
      EVP_PKEY_CTX_set_rsa_pss_saltlen(key_context, RSA_PSS_SALTLEN_DIGEST);
    }
    EVP_DigestSign(context, nullptr, &size, bytes, text.size());
    std::string signature(size, '\0');
    EVP_DigestSign(context, reinterpret_cast<std::uint8_t*>(signature.data()), &size, bytes,
                   text.size());
    signature.resize(size);
    EVP_MD_CTX_free(context);
    if (!algorithm.starts_with("ES")) return signature;
    const auto* der = reinterpret_cast<const std::uint8_t*>(signature.data());
    ECDSA_SIG* numbers = d2i_ECDSA_SIG(nullptr, &der, static_cast<long>(signature.size()));
    const int half = algorithm == "ES512" ? 66 : algorithm == "ES384" ? 48 : 32;
    std::string raw(static_cast<std::size_t>(2 * half), '\0');
    auto* to = reinterpret_cast<std::uint8_t*>(raw.data());
    BN_bn2binpad(ECDSA_SIG_get0_r(numbers), to, half);
    BN_bn2binpad(ECDSA_SIG_get0_s(numbers), to + half, half);
    ECDSA_SIG_free(numbers);
    return raw;
  }

  [[nodiscard]] std::string Token(std::string_view algorithm, std::string_view claims,
                                  std::string_view more_header = "") const {
    const std::string header = "{\"alg\":\"" + std::string(algorithm) + "\",\"typ\":\"JWT\"" +
                               std::string(more_header) + "}";
    const std::string text = Url(header) + "." + Url(claims);
    return text + "." + Url(Sign(algorithm, text));
  }
};

std::string Claims(std::string_view more = "", std::int64_t expires_s = kNow + 60) {
  return "{\"sub\":\"alice\",\"exp\":" + std::to_string(expires_s) + std::string(more) + "}";
}

JwtKeys Keys(std::string_view file) {
  JwtKeys keys;
  std::vector<std::string> skipped;
  EXPECT_EQ(ReadKeyFile(file, keys, skipped), "");
  return keys;
}

CheckedToken Check(const std::string& token, const JwtKeys& keys,
                   const config::AuthJwt& settings = {}, std::int64_t now_s = kNow) {
  return CheckToken(token, keys, settings, now_s);
}

TEST(Jwt, EveryAlgorithmIsTakenWithItsKey) {
  for (const char* algorithm : {"HS256", "HS384", "HS512"}) {
    const auto checked = Check(Signer::Hmac().Token(algorithm, Claims()), Keys(kSecret));
    ASSERT_TRUE(checked.token) << algorithm << ": " << checked.why;
    EXPECT_EQ(checked.token->user_name, "alice");
    EXPECT_EQ(checked.token->expires_at_s, kNow + 90);
  }
  const Signer rsa = Signer::Rsa();
  for (const char* algorithm : {"RS256", "RS384", "RS512"}) {
    EXPECT_TRUE(Check(rsa.Token(algorithm, Claims()), Keys(rsa.PublicPem())).token) << algorithm;
  }
  const std::pair<const char*, const char*> curves[] = {
      {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"}};
  for (const auto& [algorithm, curve] : curves) {
    const Signer ec = Signer::Ec(curve);
    EXPECT_TRUE(Check(ec.Token(algorithm, Claims()), Keys(ec.PublicPem())).token) << algorithm;
    EXPECT_FALSE(Check(ec.Token(algorithm, Claims()), Keys(Signer::Ec(curve).PublicPem())).token);
  }
}

TEST(Jwt, TheAlgorithmIsNeverTheTokensChoice) {
  const Signer rsa = Signer::Rsa();
  const JwtKeys keys = Keys(rsa.PublicPem());
  // The public key as a secret: the classical confusion.
  EXPECT_FALSE(Check(Signer::Hmac(rsa.PublicPem()).Token("HS256", Claims()), keys).token);
  const std::string text = Url("{\"alg\":\"none\"}") + "." + Url(Claims());
  for (const std::string& token : {text + ".", text + "." + Url("x")}) {
    EXPECT_FALSE(Check(token, keys).token);
    EXPECT_FALSE(Check(token, Keys(kSecret)).token);
  }
  for (const char* algorithm : {"NONE", "hs256", "", "ES256K", "HS1"}) {
    EXPECT_EQ(Check(Signer::Hmac().Token(algorithm, Claims()), Keys(kSecret)).why,
              "the token's algorithm is not supported");
  }
  const Signer ec = Signer::Ec("P-256");
  EXPECT_FALSE(Check(ec.Token("ES384", Claims()), Keys(ec.PublicPem())).token);
  // RFC 7518, section 3.2: a secret shorter than the hash.
  const std::string short_secret(40, 'k');
  EXPECT_TRUE(Check(Signer::Hmac(short_secret).Token("HS256", Claims()), Keys(short_secret)).token);
  EXPECT_FALSE(
      Check(Signer::Hmac(short_secret).Token("HS512", Claims()), Keys(short_secret)).token);
}

TEST(Jwt, NothingOfATokenMayBeChanged) {
  const JwtKeys keys = Keys(kSecret);
  const std::string token = Signer::Hmac().Token("HS256", Claims());
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(Check(changed, keys).token) << i;
    EXPECT_FALSE(Check(token.substr(0, i), keys).token) << i;
  }
  EXPECT_FALSE(Check(token + ".x", keys).token);
  EXPECT_FALSE(Check(Signer::Hmac().Token("HS256", Claims(), ",\"crit\":[\"exp\"]"), keys).token);
  EXPECT_FALSE(Check(Signer::Hmac().Token("HS256", Claims(), ",\"kid\":7"), keys).token);
  EXPECT_FALSE(Check(Signer::Hmac().Token("HS256", "[1]"), keys).token);
  EXPECT_EQ(Check("eyJ" + std::string(kTokenBytesMax, 'x'), keys).why, "the token is too large");
}

TEST(Jwt, TimesCountWithTheSkew) {
  const JwtKeys keys = Keys(kSecret);
  const auto why = [&](const std::string& claims, std::int64_t now_s = kNow) {
    return Check(Signer::Hmac().Token("HS256", claims), keys, {}, now_s).why;
  };
  EXPECT_EQ(why(Claims("", kNow - 29)), "");
  EXPECT_EQ(why(Claims("", kNow - 30)), "the token has expired");
  EXPECT_EQ(why("{\"sub\":\"a\"}"), "the token has no valid exp claim");
  EXPECT_EQ(why("{\"sub\":\"a\",\"exp\":\"tomorrow\"}"), "the token has no valid exp claim");
  EXPECT_EQ(why("{\"sub\":\"a\",\"exp\":1e300}"), "the token has no valid exp claim");
  EXPECT_EQ(why("{\"sub\":\"a\",\"exp\":1800000060.5}"), "");
  EXPECT_EQ(why(Claims(",\"nbf\":" + std::to_string(kNow + 30))), "");
  EXPECT_EQ(why(Claims(",\"nbf\":" + std::to_string(kNow + 31))), "the token is not valid yet");
  EXPECT_EQ(why(Claims(",\"nbf\":null")), "the token is not valid yet");
}

TEST(Jwt, ClaimsBecomeUserClientAndRules) {
  const JwtKeys keys = Keys(kSecret);
  config::AuthJwt settings;
  settings.issuer = "me";
  settings.audience = "mqtt";
  settings.user_claim = "name";
  settings.client_id_claim = "device";
  const auto check = [&](const std::string& claims) {
    return Check(Signer::Hmac().Token("HS256", Claims(claims)), keys, settings);
  };
  const std::string good =
      ",\"iss\":\"me\",\"aud\":[\"web\",\"mqtt\"],\"name\":\"bob\",\"device\":\"d\"";
  const auto checked = check(good + ",\"acl\":[\"read a/#\",\"deny a/b\",\"write dev/%c/+\"]");
  ASSERT_TRUE(checked.token) << checked.why;
  EXPECT_EQ(checked.token->user_name, "bob");
  EXPECT_EQ(checked.token->client_id, "d");
  ASSERT_NE(checked.token->rules, nullptr);
  const Names names{"bob", "d"};
  EXPECT_EQ(checked.token->rules->Ask(Action::kReceive, "a/x", names), Opinion::kAllowed);
  EXPECT_EQ(checked.token->rules->Ask(Action::kReceive, "a/b", names), Opinion::kDenied);
  EXPECT_EQ(checked.token->rules->Ask(Action::kPublish, "dev/d/x", names), Opinion::kAllowed);
  EXPECT_EQ(check(good).token->rules, nullptr);
  const std::pair<std::string, const char*> bad[] = {
      {",\"aud\":\"mqtt\",\"name\":\"b\",\"device\":\"d\"", "issuer does not match"},
      {",\"iss\":\"me\",\"aud\":\"web\",\"name\":\"b\",\"device\":\"d\"",
       "audience does not match"},
      {",\"iss\":\"me\",\"aud\":7,\"name\":\"b\",\"device\":\"d\"", "audience does not match"},
      {",\"iss\":\"me\",\"aud\":\"mqtt\",\"device\":\"d\"", "no valid user name"},
      {",\"iss\":\"me\",\"aud\":\"mqtt\",\"name\":\"\",\"device\":\"d\"", "no valid user name"},
      {",\"iss\":\"me\",\"aud\":\"mqtt\",\"name\":\"a\\u0000b\",\"device\":\"d\"",
       "no valid user name"},
      {",\"iss\":\"me\",\"aud\":\"mqtt\",\"name\":\"b\"", "no valid client identifier"},
      {good + ",\"acl\":\"read #\"", "not a list"},
      {good + ",\"acl\":[7]", "malformed ACL rule"},
      {good + ",\"acl\":[\"read a/#/b\"]", "malformed ACL rule"},
  };
  for (const auto& [claims, why] : bad) {
    EXPECT_THAT(std::string(check(claims).why), HasSubstr(why)) << claims;
  }
}

TEST(JwtKeys, AFileIsAKeyOrSaysWhyNot) {
  const auto problem = [](std::string_view text) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    return ReadKeyFile(text, keys, skipped);
  };
  EXPECT_EQ(problem(std::string(kSecret) + "\n"), "");
  EXPECT_THAT(problem("short"), HasSubstr("32 bytes"));
  EXPECT_THAT(problem(Signer::Rsa().PrivatePem()), HasSubstr("private key"));
  EXPECT_THAT(problem(Signer::Rsa(1024).PublicPem()), HasSubstr("2048"));
  EXPECT_THAT(problem("-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n"),
              HasSubstr("no PEM public key"));
  EXPECT_THAT(problem(Signer::Ec("secp256k1").PublicPem()), HasSubstr("curve"));
}

TEST(JwtKeys, ASetHasKeysThatAreChosenByTheirNames) {
  JwtKeys keys;
  std::vector<std::string> skipped;
  const std::string set = "{\"keys\":[{\"kty\":\"oct\",\"kid\":\"old\",\"k\":\"" + Url(kSecret) +
                          "\"},"
                          "{\"kty\":\"oct\",\"kid\":\"new\",\"alg\":\"HS512\",\"k\":\"" +
                          Url(std::string(64, 'n')) +
                          "\"},"
                          "{\"kty\":\"OKP\",\"kid\":\"other\"},{\"kty\":\"RSA\",\"use\":\"enc\"}]}";
  ASSERT_EQ(ReadJwks(set, keys, skipped), "");
  EXPECT_EQ(keys.keys.size(), 2u);
  EXPECT_EQ(skipped.size(), 2u);
  const Signer old_key = Signer::Hmac();
  const Signer new_key = Signer::Hmac(std::string(64, 'n'));
  EXPECT_TRUE(Check(old_key.Token("HS256", Claims(), ",\"kid\":\"old\""), keys).token);
  EXPECT_TRUE(Check(new_key.Token("HS512", Claims(), ",\"kid\":\"new\""), keys).token);
  EXPECT_TRUE(Check(new_key.Token("HS512", Claims()), keys).token)
      << "without a name all are tried";
  EXPECT_FALSE(Check(new_key.Token("HS256", Claims(), ",\"kid\":\"new\""), keys).token)
      << "the key is for HS512 only";
  EXPECT_FALSE(Check(new_key.Token("HS512", Claims(), ",\"kid\":\"old\""), keys).token);
  EXPECT_EQ(Check(new_key.Token("HS512", Claims(), ",\"kid\":\"gone\""), keys).why,
            "no configured key matches the token");
}

// RFC 7515, appendix A.2 and A.3: the keys of the standard's examples.
TEST(JwtKeys, PublicKeysOfTheStandard) {
  JwtKeys keys;
  std::vector<std::string> skipped;
  ASSERT_EQ(
      ReadJwks(
          "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0"
          "l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32"
          "690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2Ca"
          "pHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2"
          "ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ\",\"e\":\"AQAB\"},"
          "{\"kty\":\"EC\",\"crv\":\"P-256\","
          "\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
          "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}]}",
          keys, skipped),
      "");
  EXPECT_EQ(keys.keys.size(), 2u);
  // The example of A.3, whose claims have expired long ago: the signature was found good.
  const std::string token =
      "eyJhbGciOiJFUzI1NiJ9."
      "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNv"
      "bS9pc19yb290Ijp0cnVlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQx"
      "fKTUJqPP3-Kg6NU1Q";
  EXPECT_EQ(Check(token, keys).why, "the token has expired");
  EXPECT_EQ(Check(token, keys, {}, 1'300'819'000).why, "the token has no valid user name claim");
}

TEST(JwtKeys, BrokenSetsSayWhy) {
  const auto problem = [](std::string_view text) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    return ReadJwks(text, keys, skipped);
  };
  EXPECT_THAT(problem("{"), HasSubstr("JSON"));
  EXPECT_THAT(problem("[]"), HasSubstr("keys"));
  EXPECT_THAT(problem("{\"keys\":[]}"), HasSubstr("no usable signature verification key"));
  EXPECT_THAT(problem("{\"keys\":[7]}"), HasSubstr("key 1"));
  EXPECT_THAT(problem("{\"keys\":[{\"kty\":\"oct\",\"k\":\"AAAA\"}]}"), HasSubstr("32 bytes"));
  EXPECT_THAT(problem("{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQ\",\"e\":\"AQAB\"}]}"),
              HasSubstr("key 1"));
  EXPECT_THAT(problem("{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\"}]}"),
              HasSubstr("invalid key parameters"));
}

template <typename Object, typename Write>
std::string EncodeDer(Object* object, Write write) {
  unsigned char* der = nullptr;
  const int size = write(object, &der);
  std::string bytes(reinterpret_cast<const char*>(der), static_cast<std::size_t>(size));
  OPENSSL_free(der);
  return bytes;
}

std::string EncodePadded(std::string_view bytes) {
  return EncodeBase64({reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()});
}

std::string EncodeHex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const char c : bytes) {
    hex += kDigits[static_cast<std::uint8_t>(c) / 16U];
    hex += kDigits[static_cast<std::uint8_t>(c) % 16U];
  }
  return hex;
}

std::string MakeCertificate(const Signer& signer) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), &X509_free);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 60);
  X509_set_pubkey(certificate.get(), signer.key.get());
  X509_sign(certificate.get(), signer.key.get(), EVP_sha256());
  return EncodeDer(certificate.get(), &i2d_X509);
}

// Big-endian, without leading zeros.
std::string GetKeyNumber(const Signer& signer, const char* name) {
  BIGNUM* number = nullptr;
  EVP_PKEY_get_bn_param(signer.key.get(), name, &number);
  std::string bytes(static_cast<std::size_t>(BN_num_bytes(number)), '\0');
  BN_bn2bin(number, reinterpret_cast<unsigned char*>(bytes.data()));
  BN_free(number);
  return bytes;
}

std::string MakeRsaJwk(const Signer& rsa, const std::string& more = "") {
  return R"({"kty":"RSA","e":"AQAB","n":")" + Url(GetKeyNumber(rsa, "n")) + "\"" + more + "}";
}

TEST(Jwt, EveryPublicKeyAlgorithmRefusesAnotherKeyOfTheSameKind) {
  const auto expect_only = [](const Signer& right, const Signer& wrong, const char* algorithm) {
    const JwtKeys keys = Keys(right.PublicPem());
    EXPECT_EQ(Check(right.Token(algorithm, Claims()), keys).why, "") << algorithm;
    EXPECT_EQ(Check(wrong.Token(algorithm, Claims()), keys).why, "the token's signature is invalid")
        << algorithm;
  };
  const Signer rsa = Signer::Rsa();
  const Signer other_rsa = Signer::Rsa();
  for (const char* algorithm : {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}) {
    expect_only(rsa, other_rsa, algorithm);
  }
  for (const char* curve : {"Ed25519", "Ed448"}) {
    expect_only(Signer::Edwards(curve), Signer::Edwards(curve), "EdDSA");
    expect_only(Signer::Edwards(curve), Signer::Edwards(curve), curve);
  }
  const Signer ed448 = Signer::Edwards("Ed448");
  EXPECT_FALSE(Check(ed448.Token("Ed25519", Claims()), Keys(ed448.PublicPem())).token);
  for (const auto& [named, used] : {std::pair{"RS256", "PS256"}, std::pair{"PS256", "RS256"}}) {
    const std::string text = Url(std::string(R"({"alg":")") + named + "\"}") + "." + Url(Claims());
    EXPECT_FALSE(Check(text + "." + Url(rsa.Sign(used, text)), Keys(rsa.PublicPem())).token);
  }
}

TEST(Jwt, EveryHmacAlgorithmRefusesAnotherSecret) {
  for (const char* algorithm : {"HS256", "HS384", "HS512"}) {
    EXPECT_EQ(
        Check(Signer::Hmac(std::string(64, 'x')).Token(algorithm, Claims()), Keys(kSecret)).why,
        "the token's signature is invalid");
  }
}

TEST(Jwt, AcceptsAnyJsonLayout) {
  const std::string claims = Claims(R"(, "nbf": -62135596800, "iat": 1.8E9, "acl": null)");
  for (const char* header :
       {R"({ "alg": "HS256" })", "{\n  \"alg\": \"HS256\"\n}\n", "{\r\n\t\"alg\":\"HS256\"}",
        R"( {"alg":"HS256"})", R"({"alg":"HS256","kid":null})"}) {
    const std::string text = Url(header) + "." + Url(claims);
    const std::string token = text + "." + Url(Signer::Hmac().Sign("HS256", text));
    EXPECT_TRUE(LooksLikeToken(token)) << header;
    EXPECT_EQ(Check(token, Keys(kSecret)).why, "") << header;
  }
  for (const char* password : {"correct.horse.battery", "..", "e30.a.b"}) {
    EXPECT_FALSE(LooksLikeToken(password)) << password;
  }
}

TEST(JwtKeyFile, ReadsAPublicKeyInEveryEncodingAndNeverAsASecret) {
  const auto expect_public = [](const Signer& signer, const char* algorithm,
                                const std::string& key) {
    std::string lines = EncodePadded(key);
    lines.insert(40, "\r\n");
    for (const std::string& file : {key, EncodePadded(key) + "\n", lines, Url(key), EncodeHex(key),
                                    EncodePadded(EncodePadded(key))}) {
      SCOPED_TRACE(testing::PrintToString(file));
      const JwtKeys keys = Keys(file);
      EXPECT_EQ(Check(signer.Token(algorithm, Claims()), keys).why, "");
      EXPECT_EQ(Check(Signer::Hmac(file).Token("HS256", Claims()), keys).why,
                "no configured key matches the token");
    }
  };
  const Signer rsa = Signer::Rsa();
  std::string utf16 = "\xff\xfe";
  for (const char c : rsa.PublicPem()) utf16 += {c, '\0'};
  const std::string pkcs1 = EncodeDer(rsa.key.get(), &i2d_PublicKey);
  const std::string pkcs1_pem =
      "-----BEGIN RSA PUBLIC KEY-----\n" + EncodePadded(pkcs1) + "\n-----END RSA PUBLIC KEY-----\n";
  for (const std::string& key :
       {rsa.PublicPem(), "\xef\xbb\xbf" + rsa.PublicPem(), utf16, pkcs1, pkcs1_pem,
        EncodeDer(rsa.key.get(), &i2d_PUBKEY), MakeCertificate(rsa), MakeRsaJwk(rsa),
        R"({"keys":[)" + MakeRsaJwk(rsa) + "]}"}) {
    expect_public(rsa, "RS256", key);
  }
  const Signer ec = Signer::Ec("P-256");
  expect_public(ec, "ES256", EncodeDer(ec.key.get(), &i2d_PUBKEY));
  expect_public(ec, "ES256", EncodeDer(ec.key.get(), &i2d_PublicKey));
  const Signer edwards = Signer::Edwards("Ed25519");
  expect_public(edwards, "EdDSA", EncodeDer(edwards.key.get(), &i2d_PUBKEY));
}

TEST(JwtKeyFile, RefusesKeysThatItCannotRead) {
  const Signer rsa = Signer::Rsa();
  const std::string der = EncodeDer(rsa.key.get(), &i2d_PUBKEY);
  const std::string base64 = EncodePadded(der);
  const std::string modulus = EncodePadded(GetKeyNumber(rsa, "n"));
  const std::vector<std::string> files = {
      der.substr(0, 200),
      base64.substr(0, 201),
      "\"" + base64 + "\"",
      "PUBLIC_KEY=" + base64,
      "key: " + EncodePadded(EncodeDer(rsa.key.get(), &i2d_PublicKey)),
      rsa.PublicPem().substr(3),
      R"({"realm":"iot","public_key":")" + base64 + "\"}",
      "[" + MakeRsaJwk(rsa) + "]",
      MakeRsaJwk(rsa).substr(0, 100),
      "ssh-rsa " + modulus + " issuer",
      "<RSAKeyValue><Modulus>" + modulus + "</Modulus></RSAKeyValue>",
      "https://issuer.example/.well-known/jwks.json",
      EncodeDer(rsa.key.get(), &i2d_PrivateKey),
      EncodePadded(EncodeDer(Signer::Ec("P-256").key.get(), &i2d_PrivateKey)),
      EncodePadded(EncodeDer(Signer::Rsa(1024).key.get(), &i2d_PUBKEY)),
  };
  for (const std::string& file : files) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    EXPECT_NE(ReadKeyFile(file, keys, skipped), "") << testing::PrintToString(file);
    EXPECT_TRUE(keys.keys.empty());
  }
}

TEST(JwtKeyFile, UsesASecretAsItIsWritten) {
  for (int seed = 0; seed < 50; ++seed) {
    const std::string random = "0" + Signer::Hmac().Sign("HS512", std::to_string(seed)) + "x";
    for (const std::string& secret : {random, EncodePadded(random), Url(random), EncodeHex(random),
                                      "{a passphrase of several words, " + std::to_string(seed)}) {
      EXPECT_EQ(Check(Signer::Hmac(secret).Token("HS256", Claims()), Keys(secret + "\n")).why, "");
    }
  }
}

TEST(JwtKeyFile, WhiteSpaceAroundASecretMayBePartOfIt) {
  const auto verifies = [](const std::string& file, const std::string& secret) {
    return Check(Signer::Hmac(secret).Token("HS256", Claims()), Keys(file)).why.empty();
  };
  const std::string binary(30, '\x81');
  for (const std::string& secret :
       {"\x0c" + binary + "x", "x" + binary + "\n", " " + binary + "\r"}) {
    EXPECT_TRUE(verifies(secret, secret));
    EXPECT_TRUE(verifies(secret + "\n", secret));
  }
  const std::string text = kSecret;
  for (const std::string& file :
       {text + "\n", text + "\r\n", " " + text + " \n\n", "\xef\xbb\xbf" + text}) {
    EXPECT_TRUE(verifies(file, text));
    EXPECT_TRUE(verifies(file, file));
    EXPECT_FALSE(verifies(file, text.substr(1)));
  }
  for (const std::string& file : {std::string(31, 'x') + "\n", std::string(40, ' ')}) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    EXPECT_THAT(ReadKeyFile(file, keys, skipped), HasSubstr("32 bytes"));
  }
}

// Of `subject`, marked as a CA like those of `openssl req -x509`.
std::string MakeCaCertificatePem(const Signer& subject, const Signer& issuer) {
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), &X509_free);
  X509_set_version(certificate.get(), X509_VERSION_3);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 60);
  X509_set_pubkey(certificate.get(), subject.key.get());
  X509_EXTENSION* const ca =
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "CA:TRUE");
  X509_add_ext(certificate.get(), ca, -1);
  X509_EXTENSION_free(ca);
  X509_sign(certificate.get(), issuer.key.get(), EVP_sha256());
  return "-----BEGIN CERTIFICATE-----\n" + EncodePadded(EncodeDer(certificate.get(), &i2d_X509)) +
         "\n-----END CERTIFICATE-----\n";
}

TEST(JwtKeyFile, UsesEveryKeyOrSaysWhyNot) {
  const Signer first = Signer::Ec("P-256");
  const Signer second = Signer::Ec("P-256");
  const std::string pem = first.PublicPem();
  const auto der = [](const Signer& signer) { return EncodeDer(signer.key.get(), &i2d_PUBKEY); };
  // The warning, or "" if the second key must be used.
  const std::vector<std::pair<std::string, std::string>> files = {
      {pem + second.PublicPem(), ""},
      {pem.substr(0, pem.size() - 1) + second.PublicPem(), ""},
      {pem + "# next\n\xef\xbb\xbf" + MakeCaCertificatePem(second, second), ""},
      {MakeCaCertificatePem(first, first) + MakeCaCertificatePem(second, second), ""},
      {MakeCaCertificatePem(first, second) + MakeCaCertificatePem(second, second),
       "PEM block 2 is skipped: it is a CA certificate"},
      {pem + second.PublicPem().substr(0, 80), "PEM block 2 is skipped"},
      {Signer::Ec("secp256k1").PublicPem() + pem, "PEM block 1 is skipped: unsupported EC curve"},
      {pem + second.PublicPem().substr(3), "outside the PEM blocks"},
      {der(first) + der(second), "after the first DER key"}};
  for (const auto& [file, warning] : files) {
    SCOPED_TRACE(testing::PrintToString(file));
    JwtKeys keys;
    std::vector<std::string> skipped;
    ASSERT_EQ(ReadKeyFile(file, keys, skipped), "");
    EXPECT_EQ(Check(first.Token("ES256", Claims()), keys).why, "");
    EXPECT_EQ(Check(second.Token("ES256", Claims()), keys).why.empty(), warning.empty());
    ASSERT_EQ(skipped.size(), warning.empty() ? 0U : 1U);
    for (const std::string& said : skipped) EXPECT_THAT(said, HasSubstr(warning));
  }
}

TEST(JwtKeys, SkipsUnusableKeysOfASet) {
  const Signer rsa = Signer::Rsa();
  const std::string modulus = Url(GetKeyNumber(rsa, "n"));
  const std::vector<std::string> unusable = {
      "null",
      "{}",
      R"({"kty":"RSA","use":"sig"})",
      R"({"kty":"AKP","alg":"ML-DSA-44","pub":"AAAA"})",
      R"({"kty":"EC","crv":"secp256k1","x":"AQ","y":"AQ"})",
      R"({"kty":"OKP","crv":"X25519","x":")" + Url(std::string(32, 'x')) + "\"}",
      R"({"kty":"OKP","crv":"Ed25519","x":"AQ"})",
      R"({"kty":"oct","k":"AAAA"})",
      R"({"kty":"RSA","e":"AQ","n":")" + modulus + "\"}",
      MakeRsaJwk(Signer::Rsa(1024)),
      MakeRsaJwk(rsa, R"(,"use":"enc")"),
      MakeRsaJwk(rsa, R"(,"key_ops":["wrapKey"])"),
      MakeRsaJwk(rsa, R"(,"alg":"RSA-OAEP")"),
      MakeRsaJwk(rsa, R"(,"alg":"HS256")"),
  };
  for (const std::string& jwk : unusable) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    EXPECT_EQ(ReadJwks(R"({"keys":[)" + jwk + "," + MakeRsaJwk(rsa) + "]}", keys, skipped), "");
    EXPECT_THAT(skipped, testing::ElementsAre(HasSubstr("key 1 is skipped"))) << jwk;
    EXPECT_EQ(keys.keys.size(), 1U) << jwk;
    EXPECT_TRUE(Check(rsa.Token("RS256", Claims()), keys).token) << jwk;
  }
}

TEST(JwtKeys, ReadsKeysAsIssuersPublishThem) {
  const auto expect_usable = [](const std::string& jwks, const std::string& token) {
    JwtKeys keys;
    std::vector<std::string> skipped;
    EXPECT_EQ(ReadJwks("\xef\xbb\xbf{ \"keys\": [" + jwks + "] }\n", keys, skipped), "") << jwks;
    EXPECT_EQ(Check(token, keys).why, "") << jwks;
  };
  const Signer rsa = Signer::Rsa();
  const std::string token = rsa.Token("PS256", Claims(), R"(,"kid":"k")");
  std::string many;
  for (int i = 0; i < 100; ++i) many += MakeRsaJwk(rsa, R"(,"kid":"old")") + ",";
  for (const std::string& jwks :
       {MakeRsaJwk(rsa, R"(,"kid":"k","alg":"PS256","key_ops":["verify"],"issuer":"i")"),
        MakeRsaJwk(rsa, R"(,"kid":null,"use":null,"alg":null,"key_ops":[],"x5c":null)"),
        R"({"kty":"RSA","e":"AQAB","n":")" + EncodePadded('\0' + GetKeyNumber(rsa, "n")) + "\"}",
        R"({"kty":"RSA","x5c":[")" + EncodePadded(MakeCertificate(rsa)) + "\"]}",
        many + MakeRsaJwk(rsa, R"(,"kid":"k")")}) {
    expect_usable(jwks, token);
  }
  // Every second coordinate of P-521 has a leading zero.
  for (int i = 0; i < 8; ++i) {
    const Signer ec = Signer::Ec("P-521");
    expect_usable(R"({"kty":"EC","crv":"P-521","x":")" + Url(GetKeyNumber(ec, "qx")) +
                      R"(","y":")" + Url(GetKeyNumber(ec, "qy")) + "\"}",
                  ec.Token("ES512", Claims()));
  }
  const Signer edwards = Signer::Edwards("Ed25519");
  const std::string der = EncodeDer(edwards.key.get(), &i2d_PUBKEY);
  for (const char* algorithm : {"EdDSA", "Ed25519"}) {
    expect_usable(R"({"kty":"OKP","crv":"Ed25519","alg":"EdDSA","x":")" +
                      Url(der.substr(der.size() - 32)) + "\"}",
                  edwards.Token(algorithm, Claims()));
  }
}

}  // namespace
}  // namespace tern::auth
