#include "broker/auth/jwt.h"

#include <openssl/crypto.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>

#include <array>
#include <cmath>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "broker/auth/acl_file.h"
#include "broker/auth/identity.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

using Json = nlohmann::json;

// Bounds the work for a token that names no key: 64 keys of auth.jwt.key_file and 64 of a set.
constexpr std::size_t kKeysTriedMax = 128;

const std::uint8_t* Octets(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}

bool CheckHmac(const JwtAlgorithm& algorithm, const JwtKey& key, std::string_view signed_part,
               std::span<const std::uint8_t> signature) {
  // RFC 7518, section 3.2: a key at least as long as the hash.
  if (std::cmp_less(key.secret.size(), EVP_MD_get_size(algorithm.digest()))) return false;
  std::array<std::uint8_t, EVP_MAX_MD_SIZE> mac;
  unsigned size = 0;
  return HMAC(algorithm.digest(), key.secret.data(), static_cast<int>(key.secret.size()),
              Octets(signed_part), signed_part.size(), mac.data(), &size) != nullptr &&
         signature.size() == size && CRYPTO_memcmp(signature.data(), mac.data(), size) == 0;
}

// The two numbers side by side, as the DER that OpenSSL wants.
Bytes ToDer(std::span<const std::uint8_t> signature) {
  Bytes der;
  const std::size_t half = signature.size() / 2;
  ECDSA_SIG* const numbers = ECDSA_SIG_new();
  BIGNUM* const r = BN_bin2bn(signature.data(), static_cast<int>(half), nullptr);
  BIGNUM* const s = BN_bin2bn(signature.data() + half, static_cast<int>(half), nullptr);
  if (ECDSA_SIG_set0(numbers, r, s) == 1) {
    const int size = i2d_ECDSA_SIG(numbers, nullptr);
    if (size > 0) {
      der.resize(static_cast<std::size_t>(size));
      std::uint8_t* to = der.data();
      i2d_ECDSA_SIG(numbers, &to);
    }
  } else {
    BN_free(r);
    BN_free(s);
  }
  ECDSA_SIG_free(numbers);
  return der;
}

// RFC 7518, section 3.5: the salt of PSS is as long as the hash.
bool SetRsaPadding(const JwtAlgorithm& algorithm, EVP_PKEY_CTX* context) {
  if (!algorithm.pss) return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PADDING) > 0;
  return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) > 0;
}

bool CheckPublic(const JwtAlgorithm& algorithm, const JwtKey& key, std::string_view signed_part,
                 std::span<const std::uint8_t> signature) {
  Bytes der;
  if (algorithm.family == JwtFamily::kEc) {
    if (signature.size() != 2 * algorithm.number_bytes) return false;
    der = ToDer(signature);
    signature = der;
  }
  EVP_MD_CTX* const context = EVP_MD_CTX_new();
  EVP_PKEY_CTX* key_context = nullptr;
  const EVP_MD* const digest = algorithm.digest != nullptr ? algorithm.digest() : nullptr;
  const bool good =
      EVP_DigestVerifyInit(context, &key_context, digest, nullptr, key.key.get()) == 1 &&
      (algorithm.family != JwtFamily::kRsa || SetRsaPadding(algorithm, key_context)) &&
      EVP_DigestVerify(context, signature.data(), signature.size(), Octets(signed_part),
                       signed_part.size()) == 1;
  EVP_MD_CTX_free(context);
  ERR_clear_error();
  return good;
}

bool Fits(const JwtKey& key, const JwtAlgorithm& algorithm, std::string_view key_id) {
  return key.Supports(algorithm) && (key_id.empty() || key.id.empty() || key.id == key_id);
}

std::optional<std::string> TextClaim(const Json& claims, const std::string& name) {
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_string()) return std::nullopt;
  return found->get<std::string>();
}

// Unix seconds; nothing when there is no such number.
std::optional<std::int64_t> TimeClaim(const Json& claims, const char* name) {
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return std::nullopt;
  const double value = found->get<double>();
  if (!std::isfinite(value) || std::abs(value) > 1e15) return std::nullopt;
  return static_cast<std::int64_t>(value);
}

bool IsFor(const Json& claims, const std::string& audience) {
  const auto found = claims.find("aud");
  if (found == claims.end()) return false;
  if (found->is_string()) return *found == audience;
  if (!found->is_array()) return false;
  for (const Json& one : *found) {
    if (one == audience) return true;
  }
  return false;
}

// A name may contain dots itself, as a URL does, so the longest name wins at each level.
const Json* FindNestedClaim(const Json& claims, std::string_view path) {
  const Json* parent = &claims;
  std::size_t end = path.size();
  while (end != 0 && end != std::string_view::npos) {
    const auto found = parent->find(std::string(path.substr(0, end)));
    if (found == parent->end()) {
      end = path.rfind('.', end - 1);
      continue;
    }
    if (end == path.size()) return &*found;
    parent = &*found;
    path.remove_prefix(end + 1);
    end = path.size();
  }
  return nullptr;
}

// The claim is a string or a list of strings. Anything else names no role.
std::vector<std::string> ReadRoles(const Json& claims, std::string_view path) {
  std::vector<std::string> roles;
  const Json* claim = FindNestedClaim(claims, path);
  if (claim == nullptr || claim->is_object()) return roles;
  for (const Json& role : *claim) {  // a scalar iterates over itself
    if (role.is_string()) roles.push_back(role.get<std::string>());
  }
  return roles;
}

CheckedToken No(std::string_view why) {
  return {std::nullopt, why};
}

CheckedToken ReadClaims(const Json& claims, const config::AuthJwt& settings, std::int64_t now_s) {
  const std::int64_t skew_s = settings.skew.count();
  const auto expires = TimeClaim(claims, "exp");
  if (!expires) return No("the token has no valid exp claim");
  if (now_s >= *expires + skew_s) return No("the token has expired");
  if (claims.contains("nbf")) {
    const auto begins = TimeClaim(claims, "nbf");
    if (!begins || now_s + skew_s < *begins) return No("the token is not valid yet");
  }
  if (!settings.issuer.empty() && TextClaim(claims, "iss") != settings.issuer) {
    return No("the token's issuer does not match");
  }
  if (!settings.audience.empty() && !IsFor(claims, settings.audience)) {
    return No("the token's audience does not match");
  }

  Token token;
  token.expires_at_s = *expires + skew_s;
  token.audience_unchecked = settings.audience.empty() && claims.contains("aud");
  auto user = TextClaim(claims, settings.user_claim);
  if (!user || user->empty() || !ValidUserName(*user)) {
    return No("the token has no valid user name claim");
  }
  token.user_name = std::move(*user);
  if (!settings.client_id_claim.empty()) {
    token.client_id = TextClaim(claims, settings.client_id_claim);
    if (!token.client_id) return No("the token has no valid client identifier claim");
  }
  const Json* tenant = FindNestedClaim(claims, settings.tenant_claim);
  if (tenant != nullptr && tenant->is_string()) token.tenant = tenant->get<std::string>();
  const auto acl = claims.find(settings.acl_claim);
  if (!settings.acl_claim.empty() && acl != claims.end() && !acl->is_null()) {
    if (!acl->is_array()) return No("the token's ACL claim is not a list");
    auto rules = std::make_shared<RuleList>();
    for (const Json& text : *acl) {
      AccessRule rule;
      if (!text.is_string() || !ParseRule(text.get_ref<const std::string&>(), true, rule).empty()) {
        return No("the token has a malformed ACL rule");
      }
      rules->Add(std::move(rule));
    }
    token.rules = std::move(rules);
  }
  return {std::move(token), {}};
}

// A part as a JSON object; discarded when it is none.
Json ReadPart(std::string_view part) {
  const auto bytes = DecodeBase64Url(part);
  if (!bytes) return Json(Json::value_t::discarded);
  Json json = Json::parse(bytes->begin(), bytes->end(), nullptr, false);
  if (!json.is_object()) return Json(Json::value_t::discarded);
  return json;
}

}  // namespace

bool LooksLikeToken(std::string_view text) {
  const std::size_t first = text.find('.');
  if (first == std::string_view::npos) return false;
  const std::size_t second = text.find('.', first + 1);
  if (second == std::string_view::npos || text.find('.', second + 1) != std::string_view::npos) {
    return false;
  }
  if (text.starts_with("eyJ")) return true;  // {" in Base64
  // The header may have white space around its brace (RFC 7515, section 3).
  const auto header =
      first <= kTokenBytesMax ? DecodeBase64Url(text.substr(0, first)) : std::nullopt;
  if (!header) return false;
  const std::string_view json =
      Trim({reinterpret_cast<const char*>(header->data()), header->size()});
  return json.starts_with('{') && json.find("\"alg\"") != std::string_view::npos;
}

CheckedToken CheckToken(std::string_view text, const JwtKeys& keys, const config::AuthJwt& settings,
                        std::int64_t now_s, std::string_view role_claim) {
  if (text.size() > kTokenBytesMax) return No("the token is too large");
  if (!LooksLikeToken(text)) return No("malformed token");
  const std::size_t first = text.find('.');
  const std::size_t second = text.find('.', first + 1);
  const Json header = ReadPart(text.substr(0, first));
  const auto signature = DecodeBase64Url(text.substr(second + 1));
  if (header.is_discarded() || !signature) return No("malformed token");
  if (header.contains("crit")) return No("the token has an unsupported crit header");
  const JwtAlgorithm* algorithm = FindJwtAlgorithm(TextClaim(header, "alg").value_or(""));
  if (algorithm == nullptr) return No("the token's algorithm is not supported");
  if (header.contains("kid") && !header["kid"].is_string() && !header["kid"].is_null()) {
    return No("malformed token");
  }
  const std::string key_id = TextClaim(header, "kid").value_or("");

  std::size_t tried = 0;
  bool good = false;
  const std::string_view signed_part = text.substr(0, second);
  for (const JwtKey& key : keys.keys) {
    if (!Fits(key, *algorithm, key_id)) continue;
    ++tried;
    good = key.family == JwtFamily::kHmac ? CheckHmac(*algorithm, key, signed_part, *signature)
                                          : CheckPublic(*algorithm, key, signed_part, *signature);
    if (good || tried == kKeysTriedMax) break;
  }
  if (tried == 0) return No("no configured key matches the token");
  if (!good) return No("the token's signature is invalid");
  const Json claims = ReadPart(text.substr(first + 1, second - first - 1));
  if (claims.is_discarded()) return No("the token's claims are not a JSON object");
  CheckedToken checked = ReadClaims(claims, settings, now_s);
  if (checked.token) checked.token->roles = ReadRoles(claims, role_claim);
  return checked;
}

}  // namespace tern::auth
