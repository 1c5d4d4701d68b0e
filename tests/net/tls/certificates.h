// Certificates, keys and revocation lists that tests make for themselves, as PEM files in a folder
// that goes with the test. Keys are of P-256, which take no time to make.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"

namespace tern::tls {

// A temporary folder.
class TestFolder {
 public:
  TestFolder();
  TestFolder(const TestFolder&) = delete;
  TestFolder& operator=(const TestFolder&) = delete;
  ~TestFolder();

  [[nodiscard]] std::string Path(std::string_view name) const { return folder_ / name; }
  // The path of a new file, readable by its owner only.
  std::string Write(std::string_view name, std::string_view text) const;

 private:
  std::filesystem::path folder_;
};

struct Subject {
  std::vector<std::string> common_names = {};
  // In the notation of OpenSSL's configuration: "DNS:a.example,email:me@a.example".
  std::string alternative_names = {};
  int begins_in_days = -1;
  int ends_in_days = 30;
  bool rsa = false;
};

// A certificate and its key, as objects.
struct Credential {
  X509Ptr certificate;
  KeyPtr key;

  [[nodiscard]] std::string CertificatePem() const;
  [[nodiscard]] std::string KeyPem() const;
};

class TestAuthority {
 public:
  explicit TestAuthority(const std::string& name = "test authority");

  [[nodiscard]] Credential Issue(const Subject& subject);
  // Revokes `revoked` (may be empty); valid for `days`.
  [[nodiscard]] std::string RevocationListPem(const std::vector<const Credential*>& revoked,
                                              int days = 30) const;
  [[nodiscard]] std::string CertificatePem() const { return self_.CertificatePem(); }
  [[nodiscard]] const Credential& credential() const { return self_; }
  [[nodiscard]] X509* certificate() const { return self_.certificate.get(); }

 private:
  Credential self_;
  long serial_ = 100;
};

// The pair as two files of the folder, NAME.crt and NAME.key.
struct PairFiles {
  std::string cert;
  std::string key;
};
[[nodiscard]] PairFiles WritePair(const TestFolder& folder, const std::string& name,
                                  const Credential& credential);

}  // namespace tern::tls
