#include "broker/net/tls/pem.h"

#include <openssl/pem.h>

#include <filesystem>
#include <string_view>
#include <utility>

#include "storage/base/text_file.h"

namespace tern::tls {
namespace {

BioPtr MemoryBio(const std::string& bytes) {
  return BioPtr(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

// True when the last read failed because there was no further block, which ends a list.
bool EndOfBlocks() {
  const unsigned long error = ERR_peek_last_error();
  const bool end =
      ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
  if (end) ERR_clear_error();
  return end;
}

// A broker has nobody to ask for a passphrase.
int NoPassphrase(char*, int, int, void* asked) {
  *static_cast<bool*>(asked) = true;
  return -1;
}

template <typename Ptr, typename Read>
std::vector<Ptr> ReadAll(const std::string& path, const char* what, Read read,
                         std::string& problem) {
  std::vector<Ptr> all;
  const std::optional<std::string> bytes = ReadFile(path, problem);
  if (!bytes) return all;
  const BioPtr bio = MemoryBio(*bytes);
  ERR_clear_error();
  while (Ptr one{read(bio.get())}) all.push_back(std::move(one));
  if (!EndOfBlocks()) {
    problem = path + " contains " + what + " that cannot be decoded: " + TakeError();
    all.clear();
  } else if (all.empty()) {
    problem = path + " contains no " + what + " (PEM)";
  }
  return all;
}

bool IsHashedCertificateName(const std::string& name) {
  constexpr std::size_t kHashDigits = 8;
  return name.size() > kHashDigits + 1 && name[kHashDigits] == '.' &&
         name.find_first_not_of("0123456789abcdef") == kHashDigits &&
         name.find_first_not_of("0123456789", kHashDigits + 1) == std::string::npos;
}

}  // namespace

std::optional<std::string> ReadFile(const std::string& path, std::string& problem) {
  std::optional<std::string> bytes = ReadWholeFile(path, problem);
  if (!bytes) problem.insert(0, path + ' ');
  return bytes;
}

std::vector<X509Ptr> ReadCertificates(const std::string& path, std::string& problem) {
  const auto read = [](BIO* bio) { return PEM_read_bio_X509(bio, nullptr, nullptr, nullptr); };
  return ReadAll<X509Ptr>(path, "certificate", read, problem);
}

std::vector<X509Ptr> ReadCaCertificates(const std::string& path, std::string& problem) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) return ReadCertificates(path, problem);
  std::vector<X509Ptr> all;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code dangling;
    if (!IsHashedCertificateName(entry->path().filename()) || !entry->is_regular_file(dangling)) {
      continue;
    }
    std::vector<X509Ptr> some = ReadCertificates(entry->path(), problem);
    if (some.empty()) return {};
    for (X509Ptr& one : some) all.push_back(std::move(one));
  }
  if (error) {
    problem = path + " cannot be read: " + error.message();
    all.clear();
  } else if (all.empty()) {
    problem = path + " is a directory without hashed certificates; run openssl rehash on it";
  }
  return all;
}

std::vector<CrlPtr> ReadRevocationLists(const std::string& path, std::string& problem) {
  const auto read = [](BIO* bio) { return PEM_read_bio_X509_CRL(bio, nullptr, nullptr, nullptr); };
  return ReadAll<CrlPtr>(path, "revocation list", read, problem);
}

KeyPtr ReadKey(const std::string& path, std::string& problem) {
  std::optional<std::string> bytes = ReadFile(path, problem);
  if (!bytes) return nullptr;
  const BioPtr bio = MemoryBio(*bytes);
  ERR_clear_error();
  bool asked = false;
  KeyPtr key(PEM_read_bio_PrivateKey(bio.get(), nullptr, &NoPassphrase, &asked));
  if (key == nullptr) {
    problem = asked ? path + " is encrypted with a passphrase; provide an unencrypted key"
                    : path + " contains no private key (PEM): " + TakeError();
    ERR_clear_error();
  }
  OPENSSL_cleanse(bytes->data(), bytes->size());
  return key;
}

std::vector<std::string> ListSkippedBlocks(const std::string& path) {
  constexpr std::size_t kWarningsMax = 10;
  std::vector<std::string> warnings;
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return warnings;
  std::string problem;
  std::optional<std::string> bytes = ReadFile(path, problem);
  if (!bytes) return warnings;
  std::string_view text = *bytes;
  // OpenSSL accepts a byte order mark where it starts to read: first, and directly after a block.
  bool follows_block = true;
  bool has_key = false;
  for (std::size_t number = 1; !text.empty() && warnings.size() < kWarningsMax; ++number) {
    std::string_view line = TakeLine(text);
    if (follows_block && line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);
    follows_block = line.starts_with("-----END ");
    const std::size_t begin = line.find("-----BEGIN ");
    if (begin == std::string_view::npos || TrimLine(line).starts_with('#')) continue;
    const bool is_key = line.find("PRIVATE KEY-----") != std::string_view::npos;
    const char* why = nullptr;
    if (begin != 0) {
      why = "-----BEGIN is not at the start of the line";
    } else if (line.starts_with("-----BEGIN TRUSTED ") || line.starts_with("-----BEGIN PKCS7")) {
      why = "this format is not supported; convert it to plain certificates";
    } else if (is_key && std::exchange(has_key, true)) {
      why = "only the first private key of a file is used";
    }
    if (why == nullptr) continue;
    warnings.push_back(path + ":" + std::to_string(number) + ": PEM block is skipped: " + why);
  }
  OPENSSL_cleanse(bytes->data(), bytes->size());
  return warnings;
}

}  // namespace tern::tls
