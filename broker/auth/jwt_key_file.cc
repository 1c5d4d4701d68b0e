#include "broker/auth/jwt_key_file.h"

#include <openssl/asn1.h>
#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "storage/base/text_file.h"

namespace tern::auth {
namespace {

// Nested encodings that are unwrapped: a Kubernetes Secret adds one to a Base64 key.
constexpr int kEncodingDepthMax = 3;
// PEM keys have no ID, so a token is tried against each of them.
constexpr std::size_t kPemKeysMax = 64;
constexpr const char* kPrivateKeyProblem = "contains a private key; provide the public key instead";

constexpr auto kKeyMarkers = std::to_array<std::string_view>({
    // Object identifiers in DER: PKCS #1, ecPublicKey, DSA, X25519, X448, Ed25519, Ed448.
    "\x2a\x86\x48\x86\xf7\x0d\x01\x01",
    "\x2a\x86\x48\xce\x3d\x02\x01",
    "\x2a\x86\x48\xce\x38\x04\x01",
    "\x06\x03\x2b\x65\x6e",
    "\x06\x03\x2b\x65\x6f",
    "\x06\x03\x2b\x65\x70",
    "\x06\x03\x2b\x65\x71",
    // Damaged PEM, JWK in other notations, OpenSSH, XML and `openssl pkey -text`.
    "PUBLIC KEY",
    "BEGIN CERTIFICATE",
    "\"kty\"",
    "'kty'",
    "kty: ",
    "ssh-rsa",
    "ssh-dss",
    "ssh-ed25519",
    "ecdsa-sha2-",
    "KeyValue>",
    "Public-Key:",
    "Modulus=",
});

std::string_view ViewAsText(const Bytes& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// Drops the byte order mark, and the zero bytes of ASCII text that was saved as UTF-16.
std::string NormalizeText(std::string_view text) {
  for (const std::string_view mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
    if (text.starts_with(mark)) text.remove_prefix(mark.size());
  }
  std::string plain(text);
  std::erase(plain, '\0');
  return std::string(Trim(plain));
}

// Decodes hex or Base64 that may be broken into lines.
std::optional<Bytes> DecodeTextEncoding(std::string text) {
  std::erase_if(text, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  Bytes bytes(text.size() / 2);
  std::size_t size = 0;
  if (OPENSSL_hexstr2buf_ex(bytes.data(), bytes.size(), &size, text.c_str(), ':') == 1) {
    bytes.resize(size);
    return bytes;
  }
  return DecodeAnyBase64(text);
}

bool IsDerPrivateKey(std::string_view der) {
  const auto* next = reinterpret_cast<const unsigned char*>(der.data());
  EVP_PKEY* const key = d2i_AutoPrivateKey(nullptr, &next, static_cast<long>(der.size()));
  const bool found = key != nullptr;
  EVP_PKEY_free(key);
  return found;
}

bool HasKeyMarker(std::string_view bytes) {
  return std::ranges::any_of(kKeyMarkers,
                             [bytes](std::string_view marker) { return bytes.contains(marker); });
}

// Finds keys that are truncated, quoted, or part of other text such as KEY=MIIB...
bool ContainsKeyMaterial(std::string_view bytes) {
  constexpr std::string_view kBase64Letters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_";
  constexpr std::size_t kWordBytesMin = 32;
  const std::string text = NormalizeText(bytes);
  if (HasKeyMarker(bytes) || HasKeyMarker(text)) return true;
  for (std::string_view rest = text; !rest.empty();) {
    std::string word(rest.substr(0, rest.find_first_not_of(kBase64Letters)));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    if (word.size() < kWordBytesMin) continue;
    word.append((4 - word.size() % 4) % 4, 'A');
    const std::optional<Bytes> decoded = DecodeTextEncoding(std::move(word));
    if (!decoded) continue;
    if (HasKeyMarker(ViewAsText(*decoded)) || ParseBinaryPublicKey(ViewAsText(*decoded))) {
      return true;
    }
  }
  return false;
}

// `in_chain`: an earlier certificate was issued by a CA. The CAs that follow it must not be able to
// sign tokens.
std::string ReadPemBlock(std::string_view block, bool& in_chain, JwtKeys& keys) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(
      BIO_new_mem_buf(block.data(), static_cast<int>(block.size())), &BIO_free);
  EVP_PKEY* key = nullptr;
  if (block.starts_with("-----BEGIN CERTIFICATE-----")) {
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(
        PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr), &X509_free);
    if (certificate != nullptr) {
      if (in_chain && X509_check_ca(certificate.get()) != 0) {
        return "it is a CA certificate of a chain";
      }
      in_chain = in_chain || X509_self_signed(certificate.get(), 1) != 1;
      key = X509_get_pubkey(certificate.get());
    }
  } else {
    key = PEM_read_bio_PUBKEY(bio.get(), nullptr, nullptr, nullptr);
  }
  if (key == nullptr) return "contains no PEM public key";
  return AddPublicKey({key, &EVP_PKEY_free}, keys);
}

std::string ReadPemKeys(std::string_view text, JwtKeys& keys, std::vector<std::string>& skipped) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  constexpr std::string_view kEnd = "-----END ";
  if (text.contains("PRIVATE KEY-----")) return kPrivateKeyProblem;
  const std::size_t keys_before = keys.keys.size();
  std::string outside(text.substr(0, text.find(kBegin)));
  text.remove_prefix(outside.size());
  std::string problem;
  bool in_chain = false;
  for (std::size_t number = 1; !text.empty(); ++number) {
    if (number > kPemKeysMax) {
      skipped.push_back("only the first " + std::to_string(kPemKeysMax) +
                        " PEM blocks are used; put more keys into auth.jwt.jwks_file");
      break;
    }
    const std::string_view block = text.substr(0, text.find(kBegin, kBegin.size()));
    text.remove_prefix(block.size());
    const std::size_t end = std::min(block.find('\n', block.find(kEnd)), block.size());
    outside += block.substr(end);
    problem = ReadPemBlock(block.substr(0, end), in_chain, keys);
    if (problem.empty()) continue;
    skipped.push_back("PEM block " + std::to_string(number) + " is skipped: " + problem);
  }
  if (keys.keys.size() == keys_before) return problem;
  if (ContainsKeyMaterial(outside)) {
    skipped.emplace_back("text outside the PEM blocks looks like a key, and is skipped");
  }
  return {};
}

// What follows the first DER value of `bytes`; empty if they do not begin with a sequence.
std::string_view GetBytesAfterDer(std::string_view bytes) {
  const auto* const begin = reinterpret_cast<const unsigned char*>(bytes.data());
  const unsigned char* content = begin;
  long size = 0;
  int tag = 0;
  int tag_class = 0;
  const int kind = ASN1_get_object(&content, &size, &tag, &tag_class, std::ssize(bytes));
  if (kind != V_ASN1_CONSTRUCTED) return {};
  return bytes.substr(static_cast<std::size_t>(content - begin + size));
}

// Returns nothing if `bytes` is in none of the supported formats; else the problem or "".
std::optional<std::string> ReadSupportedKey(std::string_view bytes, JwtKeys& keys,
                                            std::vector<std::string>& skipped) {
  const std::string text = NormalizeText(bytes);
  if (text.starts_with('{') && nlohmann::json::accept(text)) return ReadJwks(text, keys, skipped);
  if (text.contains("-----BEGIN ")) return ReadPemKeys(text, keys, skipped);
  if (auto key = ParseBinaryPublicKey(bytes)) {
    if (!Trim(GetBytesAfterDer(bytes)).empty()) {
      skipped.emplace_back("data after the first DER key is skipped; use PEM for several keys");
    }
    return AddPublicKey(std::move(key), keys);
  }
  if (IsDerPrivateKey(bytes)) return kPrivateKeyProblem;
  return std::nullopt;
}

// Nobody can tell whether white space at the ends is part of a secret or was added by an editor,
// and issuers differ. So each plausible reading becomes a key.
std::string AddSecret(std::string_view file, JwtKeys& keys) {
  const std::string_view trimmed = Trim(file);
  const bool is_text = std::ranges::all_of(trimmed, [](char c) { return c >= ' ' && c <= '~'; });
  if ((is_text ? trimmed : file).size() < JwtKey::kSecretBytesMin) {
    return "secret is shorter than 32 bytes";
  }
  std::string_view line = file;
  if (line.ends_with('\n')) line.remove_suffix(is_text && line.ends_with("\r\n") ? 2 : 1);
  const std::string decoded = DecodeText(file);
  for (const std::string_view secret : std::set{file, line, trimmed, Trim(decoded)}) {
    if (secret.size() < JwtKey::kSecretBytesMin) continue;
    keys.keys.emplace_back().secret.assign(secret.begin(), secret.end());
  }
  return {};
}

std::string ReadKeyOrSecret(std::string_view text, JwtKeys& keys,
                            std::vector<std::string>& skipped) {
  std::string layer(text);
  bool has_key_material = false;
  for (int depth = 0; depth <= kEncodingDepthMax; ++depth) {
    if (auto problem = ReadSupportedKey(layer, keys, skipped)) return std::move(*problem);
    has_key_material = has_key_material || ContainsKeyMaterial(layer);
    const std::optional<Bytes> decoded = DecodeTextEncoding(NormalizeText(layer));
    if (!decoded) break;
    layer = ViewAsText(*decoded);
  }
  if (has_key_material) {
    return "contains a public key that is corrupted or in an unsupported format; convert it to "
           "PEM, DER or JWK";
  }
  const std::string_view secret = Trim(text);
  if (secret.starts_with("https://") || secret.starts_with("http://")) {
    return "contains a URL, not a key; download the key set and name the file in "
           "auth.jwt.jwks_file";
  }
  return AddSecret(text, keys);
}

}  // namespace

std::string ReadKeyFile(std::string_view text, JwtKeys& keys, std::vector<std::string>& skipped) {
  std::string problem = ReadKeyOrSecret(text, keys, skipped);
  ERR_clear_error();  // Of the formats that did not match.
  return problem;
}

JwtKeys LoadJwtKeys(std::string_view section, const config::AuthJwt& settings,
                    std::vector<std::string>& problems, std::vector<std::string>& warnings) {
  JwtKeys keys;
  const auto add = [&](const char* key, const std::string& path, auto&& read) {
    if (path.empty()) return;
    std::string problem;
    std::vector<std::string> skipped;
    if (const auto text = ReadWholeFile(path, problem)) problem = read(*text, keys, skipped);
    const std::string where = path + ": " + std::string(section) + "." + key + ": ";
    if (!problem.empty()) problems.push_back(where + problem);
    for (const std::string& warning : skipped) warnings.push_back(where + warning);
  };
  add("key_file", settings.key_file, ReadKeyFile);
  add("jwks_file", settings.jwks_file, ReadJwks);
  return keys;
}

}  // namespace tern::auth
