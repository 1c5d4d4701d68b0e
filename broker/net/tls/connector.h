// What an outgoing TLS connection needs: trusted CAs, the name to verify, a client certificate or a
// pre-shared key. TlsPipe::MakeClient() runs the handshake.
//
// Loaded from files for each dial and immutable afterwards. Loading blocks on file I/O.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/net/tls/openssl_ptr.h"
#include "broker/net/tls/options.h"
#include "broker/net/tls/psk_keys.h"

namespace tern::tls {

struct ConnectorOptions {
  std::string server_name;  // a host name or an IP address that the certificate must be valid for
  std::string ca;           // empty: the system's CAs
  std::string cert;
  std::string key;
  std::string psk_file;       // if set, only the key authenticates the remote
  std::string psk_line = {};  // IDENTITY:HEXKEY, instead of psk_file
  std::vector<std::string> alpn;
  Version min_version = Version::k12;
  bool verify_name = true;  // false: server_name is for SNI only
};

class Connector {
 public:
  // Null if problems were appended to `problems`.
  [[nodiscard]] static std::shared_ptr<const Connector> Load(const ConnectorOptions& options,
                                                             std::vector<Complaint>& problems);
  // The problems that Load() would find in the files.
  [[nodiscard]] static std::vector<Complaint> CheckFiles(const ConnectorOptions& options);

  Connector(const Connector&) = delete;
  Connector& operator=(const Connector&) = delete;

  // The connector must outlive the connection's handshake. Null when OpenSSL has no memory.
  [[nodiscard]] SslPtr CreateConnection() const;
  // After a completed handshake: whether the remote proved the key or a verified certificate.
  [[nodiscard]] bool IsRemoteAuthenticated(const SSL* ssl) const;
  // Why the handshake failed and what to do. `error` is from ERR_peek_error(), or 0.
  [[nodiscard]] std::string ExplainFailure(const SSL* ssl, unsigned long error) const;

 private:
  explicit Connector(ConnectorOptions options);

  void LoadFiles(std::vector<Complaint>& problems);
  void LoadCas(std::vector<Complaint>& problems);
  void LoadCertificate(std::vector<Complaint>& problems);
  bool ReadPsk(std::vector<Complaint>& problems);
  void LoadPsk(std::vector<Complaint>& problems);
  void SetServerName(std::vector<Complaint>& problems);
  void SetAlpn(std::vector<Complaint>& problems);
  [[nodiscard]] std::string ExplainCertificate(long verify_result) const;
  [[nodiscard]] bool uses_psk() const {
    return !options_.psk_file.empty() || !options_.psk_line.empty();
  }

  static int CheckNameMismatch(int verified, X509_STORE_CTX* store);
  static unsigned ProvidePsk(SSL* ssl, const char* hint, char* identity, unsigned identity_max,
                             unsigned char* key, unsigned key_max);

  const ConnectorOptions options_;
  const ContextPtr context_;
  PskKeys psk_;
  std::string sni_;      // empty for an IP address
  std::string address_;  // empty for a host name
};

// Describes an alert from the server. `error` is from ERR_peek_error().
[[nodiscard]] std::string ExplainRemoteAlert(unsigned long error);

}  // namespace tern::tls
