#include "broker/auth/jwt_keys.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

namespace tern::auth {

namespace {

using Json = nlohmann::json;

constexpr int kRsaBitsMin = 2048;

struct Freed {
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
  void operator()(OSSL_PARAM_BLD* builder) const { OSSL_PARAM_BLD_free(builder); }
  void operator()(OSSL_PARAM* parameters) const { OSSL_PARAM_free(parameters); }
  void operator()(BIGNUM* number) const { BN_free(number); }
};
template <typename T>
using Owned = std::unique_ptr<T, Freed>;

std::shared_ptr<EVP_PKEY> Share(EVP_PKEY* key) {
  return {key, [](EVP_PKEY* last) { EVP_PKEY_free(last); }};
}

struct Curve {
  const char* jwk;
  const char* openssl;
  std::size_t bytes;
};
constexpr Curve kCurves[] = {
    {"P-256", "prime256v1", 32}, {"P-384", "secp384r1", 48}, {"P-521", "secp521r1", 66}};

constexpr auto kJwtAlgorithms = std::to_array<JwtAlgorithm>({
    {"HS256", JwtFamily::kHmac, &EVP_sha256},
    {"HS384", JwtFamily::kHmac, &EVP_sha384},
    {"HS512", JwtFamily::kHmac, &EVP_sha512},
    {"RS256", JwtFamily::kRsa, &EVP_sha256},
    {"RS384", JwtFamily::kRsa, &EVP_sha384},
    {"RS512", JwtFamily::kRsa, &EVP_sha512},
    {"PS256", JwtFamily::kRsa, &EVP_sha256, "", 0, true},
    {"PS384", JwtFamily::kRsa, &EVP_sha384, "", 0, true},
    {"PS512", JwtFamily::kRsa, &EVP_sha512, "", 0, true},
    {"ES256", JwtFamily::kEc, &EVP_sha256, "P-256", 32},
    {"ES384", JwtFamily::kEc, &EVP_sha384, "P-384", 48},
    {"ES512", JwtFamily::kEc, &EVP_sha512, "P-521", 66},
    {"EdDSA", JwtFamily::kEdwards},
    {"Ed25519", JwtFamily::kEdwards, nullptr, "Ed25519"},
    {"Ed448", JwtFamily::kEdwards, nullptr, "Ed448"},
});

// With the exponent 1 a message is its own signature.
bool HasValidExponent(const EVP_PKEY* key) {
  BIGNUM* number = nullptr;
  if (EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &number) != 1) return false;
  const Owned<BIGNUM> exponent(number);
  return BN_is_odd(number) == 1 && BN_is_one(number) == 0;
}

// Says what kind of key it is and whether it is strong enough.
std::string Classify(JwtKey& key) {
  EVP_PKEY* const pkey = key.key.get();
  if (EVP_PKEY_is_a(pkey, "RSA") == 1 || EVP_PKEY_is_a(pkey, "RSA-PSS") == 1) {
    key.family = JwtFamily::kRsa;
    if (!HasValidExponent(pkey)) return "an RSA key with an invalid exponent";
    return EVP_PKEY_get_bits(pkey) >= kRsaBitsMin ? "" : "RSA key is shorter than 2048 bits";
  }
  for (const char* curve : {"Ed25519", "Ed448"}) {
    if (EVP_PKEY_is_a(pkey, curve) != 1) continue;
    key.family = JwtFamily::kEdwards;
    key.curve = curve;
    return {};
  }
  if (EVP_PKEY_is_a(pkey, "EC") != 1) return "not an RSA, EC, Ed25519 or Ed448 key";
  key.family = JwtFamily::kEc;
  std::array<char, 64> name{};
  std::size_t size = 0;
  if (EVP_PKEY_get_group_name(pkey, name.data(), name.size(), &size) == 1) {
    for (const Curve& curve : kCurves) {
      if (std::string_view(name.data(), size) == curve.openssl) key.curve = curve.jwk;
    }
  }
  return key.curve.empty() ? "unsupported EC curve; expected P-256, P-384 or P-521" : "";
}

std::shared_ptr<EVP_PKEY> FromParameters(const char* kind, OSSL_PARAM_BLD* builder) {
  const Owned<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder));
  const Owned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, kind, nullptr));
  EVP_PKEY* key = nullptr;
  if (parameters == nullptr || context == nullptr || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1) {
    return nullptr;
  }
  return Share(key);
}

std::optional<Bytes> Member(const Json& jwk, const char* name) {
  const auto found = jwk.find(name);
  if (found == jwk.end() || !found->is_string()) return std::nullopt;
  auto bytes = DecodeAnyBase64(found->get_ref<const std::string&>());
  if (!bytes || bytes->empty() || bytes->size() > 4096) return std::nullopt;
  return bytes;
}

std::shared_ptr<EVP_PKEY> RsaKey(const Json& jwk) {
  const auto n = Member(jwk, "n");
  const auto e = Member(jwk, "e");
  if (!n || !e) return nullptr;
  const Owned<BIGNUM> modulus(BN_bin2bn(n->data(), static_cast<int>(n->size()), nullptr));
  const Owned<BIGNUM> exponent(BN_bin2bn(e->data(), static_cast<int>(e->size()), nullptr));
  const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new());
  if (OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get()) != 1) {
    return nullptr;
  }
  return FromParameters("RSA", builder.get());
}

std::string Text(const Json& jwk, const char* name) {
  const auto found = jwk.find(name);
  return found != jwk.end() && found->is_string() ? found->get<std::string>() : std::string();
}

// Null unless the point is on the curve.
std::shared_ptr<EVP_PKEY> MakeEcKey(const Curve& curve, const void* point, std::size_t size) {
  const Owned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new());
  if (OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.openssl,
                                      0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point, size) != 1) {
    return nullptr;
  }
  return FromParameters("EC", builder.get());
}

std::shared_ptr<EVP_PKEY> EcKey(const Json& jwk) {
  for (const Curve& curve : kCurves) {
    if (Text(jwk, "crv") != curve.jwk) continue;
    std::string point(1, '\4');  // uncompressed
    for (const char* name : {"x", "y"}) {
      auto number = Member(jwk, name);
      if (!number) return nullptr;
      // Some issuers drop leading zeros, others add one as a sign.
      if (number->size() > curve.bytes && number->front() == 0) number->erase(number->begin());
      if (number->size() > curve.bytes) return nullptr;
      point.append(curve.bytes - number->size(), '\0');
      point.append(reinterpret_cast<const char*>(number->data()), number->size());
    }
    return MakeEcKey(curve, point.data(), point.size());
  }
  return nullptr;
}

// RFC 8037, section 2.
std::shared_ptr<EVP_PKEY> ReadEdwardsKey(const Json& jwk) {
  const std::string curve = Text(jwk, "crv");
  const auto x = Member(jwk, "x");
  if (!x || (curve != "Ed25519" && curve != "Ed448")) return nullptr;
  return Share(
      EVP_PKEY_new_raw_public_key_ex(nullptr, curve.c_str(), nullptr, x->data(), x->size()));
}

// The key of the first certificate in "x5c" (RFC 7517, section 4.7).
std::shared_ptr<EVP_PKEY> ReadCertificateKey(const Json& jwk) {
  const auto chain = jwk.find("x5c");
  if (chain == jwk.end() || !chain->is_array() || chain->empty() || !chain->front().is_string()) {
    return nullptr;
  }
  const auto der = DecodeAnyBase64(chain->front().get_ref<const std::string&>());
  if (!der) return nullptr;
  return ParseBinaryPublicKey({reinterpret_cast<const char*>(der->data()), der->size()});
}

// RFC 7517, sections 4.2 and 4.3.
bool IsForVerification(const Json& jwk) {
  const std::string use = Text(jwk, "use");
  if (!use.empty() && use != "sig") return false;
  const auto operations = jwk.find("key_ops");
  if (operations == jwk.end() || !operations->is_array() || operations->empty()) return true;
  return std::any_of(operations->begin(), operations->end(), [](const Json& operation) {
    return operation == "verify" || operation == "sign";
  });
}

std::string ReadKeyMaterial(const Json& jwk, JwtKey& key) {
  const std::string kind = Text(jwk, "kty");
  if (kind == "oct") {
    auto secret = Member(jwk, "k");
    if (!secret || secret->size() < JwtKey::kSecretBytesMin) {
      return "secret must be base64url of at least 32 bytes";
    }
    key.family = JwtFamily::kHmac;
    key.secret = std::move(*secret);
    return {};
  }
  if (kind != "RSA" && kind != "EC" && kind != "OKP") return "\"kty\" is not RSA, EC, OKP or oct";
  if (Text(jwk, kind == "RSA" ? "n" : "x").empty()) {
    key.key = ReadCertificateKey(jwk);
  } else if (kind == "RSA") {
    key.key = RsaKey(jwk);
  } else {
    key.key = kind == "EC" ? EcKey(jwk) : ReadEdwardsKey(jwk);
  }
  if (key.key == nullptr) return "invalid key parameters or unsupported curve";
  return Classify(key);
}

// Fills the key; returns why it cannot be used.
std::string ReadJwk(const Json& jwk, JwtKey& key) {
  if (!jwk.is_object()) return "not a JSON object";
  key.id = Text(jwk, "kid");
  key.algorithm = Text(jwk, "alg");
  if (!IsForVerification(jwk)) return "\"use\" or \"key_ops\" excludes signatures";
  std::string problem = ReadKeyMaterial(jwk, key);
  if (!problem.empty() || key.algorithm.empty()) return problem;
  const JwtAlgorithm* algorithm = FindJwtAlgorithm(key.algorithm);
  if (algorithm != nullptr && key.Supports(*algorithm)) return {};
  return "\"alg\" is not a supported signature algorithm for this key";
}

}  // namespace

const JwtAlgorithm* FindJwtAlgorithm(std::string_view name) {
  for (const JwtAlgorithm& algorithm : kJwtAlgorithms) {
    if (algorithm.name == name) return &algorithm;
  }
  return nullptr;
}

bool JwtKey::Supports(const JwtAlgorithm& wanted) const {
  if (family != wanted.family || (!wanted.curve.empty() && curve != wanted.curve)) return false;
  // "EdDSA" and the curve's name are two names of one algorithm.
  if (family == JwtFamily::kEdwards && (algorithm == "EdDSA" || algorithm == curve)) return true;
  return algorithm.empty() || algorithm == wanted.name;
}

std::shared_ptr<EVP_PKEY> ParseBinaryPublicKey(std::string_view bytes) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(bytes.data());
  const auto size = static_cast<long>(bytes.size());
  const unsigned char* next = begin;
  if (EVP_PKEY* key = d2i_PUBKEY(nullptr, &next, size)) return Share(key);
  next = begin;
  if (EVP_PKEY* key = d2i_PublicKey(EVP_PKEY_RSA, nullptr, &next, size)) return Share(key);
  next = begin;
  const Owned<X509> certificate(d2i_X509(nullptr, &next, size));
  if (certificate != nullptr) return Share(X509_get_pubkey(certificate.get()));
  for (const Curve& curve : kCurves) {
    if (bytes.size() == 1 + 2 * curve.bytes) return MakeEcKey(curve, begin, bytes.size());
  }
  return nullptr;
}

std::string AddPublicKey(std::shared_ptr<EVP_PKEY> public_key, JwtKeys& keys) {
  JwtKey key;
  key.key = std::move(public_key);
  std::string problem = Classify(key);
  if (problem.empty()) keys.keys.push_back(std::move(key));
  return problem;
}

std::string ReadJwks(std::string_view text, JwtKeys& keys, std::vector<std::string>& skipped) {
  Json set = Json::parse(text, nullptr, false);
  if (set.is_discarded()) return "not valid JSON";
  Json entries = Json::array();
  if (set.contains("keys") && set["keys"].is_array()) {
    entries = std::move(set["keys"]);
  } else if (set.contains("kty")) {
    entries.push_back(std::move(set));
  } else {
    return "expected {\"keys\": [...]} or a single JSON Web Key";
  }
  if (entries.size() > JwtKeys::kMax) return "more than " + std::to_string(JwtKeys::kMax) + " keys";
  const std::size_t keys_before = keys.keys.size();
  std::size_t number = 0;
  for (const Json& jwk : entries) {
    ++number;
    JwtKey key;
    const std::string problem = ReadJwk(jwk, key);
    if (problem.empty()) {
      keys.keys.push_back(std::move(key));
      continue;
    }
    skipped.push_back("key " + std::to_string(number) +
                      (key.id.empty() ? "" : " (" + key.id + ")") + " is skipped: " + problem);
  }
  if (keys.keys.size() > keys_before) return {};
  return "contains no usable signature verification key" +
         (entries.empty() ? "" : "; " + skipped.back());
}

}  // namespace tern::auth
