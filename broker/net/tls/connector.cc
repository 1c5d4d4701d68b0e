#include "broker/net/tls/connector.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "broker/net/system_cas.h"
#include "broker/net/tls/context_defaults.h"
#include "broker/net/tls/handshake_result.h"
#include "broker/net/tls/pem.h"

namespace tern::tls {
namespace {

// In TLS 1.3 a key without a hash of its own is bound to SHA-256 (RFC 8446, section 4.2.11).
constexpr const char* kClientPskSuites = "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";
constexpr std::size_t kNameBytesMax = 255;  // of a server name or an ALPN protocol

// A TLS 1.3 server that does not know the identity may fall back to its certificate.
int RejectCertificate(X509_STORE_CTX* store, void*) {
  X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
  return 0;
}

const char* AdviseOnAlert(int alert) {
  switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "it requires a client certificate: set tls.cert and tls.key";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_CERTIFICATE_EXPIRED:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_ACCESS_DENIED:
      return "it rejected the client certificate: check tls.cert and the CAs that the remote "
             "trusts";
    case SSL_AD_PROTOCOL_VERSION:
      return "there is no common TLS version: check tls.min_version";
    case SSL_AD_NO_APPLICATION_PROTOCOL:
      return "check tls.alpn";
    case SSL_AD_UNRECOGNIZED_NAME:
      return "check the address and tls.server_name";
    case SSL_AD_HANDSHAKE_FAILURE:
      return "check whether it requires a client certificate or a pre-shared key";
    default:
      return "see the remote's log";
  }
}

std::string DescribeAlert(int alert) {
  // OpenSSL 3.0 has no text for this one.
  const char* name = alert == SSL_AD_CERTIFICATE_REQUIRED ? "certificate required"
                                                          : SSL_alert_desc_string_long(alert);
  return "tls: the remote sent alert " + std::to_string(alert) + " (" + name + ")";
}

int ExtractAlert(unsigned long error) {
  return ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET;
}

bool LoadSystemCas(SSL_CTX* context) {
  const bool has_default = std::getenv(X509_get_default_cert_file_env()) != nullptr ||
                           ::access(X509_get_default_cert_file(), F_OK) == 0;
  const char* bundle = has_default ? nullptr : FindSystemCaFile();
  // As with OpenSSL's own default, a bundle that is empty or invalid only fails the handshakes.
  if (bundle != nullptr) SSL_CTX_load_verify_file(context, bundle);
  return SSL_CTX_set_default_verify_paths(context) == 1;
}

}  // namespace

std::string ExplainRemoteAlert(unsigned long error) {
  const int alert = ExtractAlert(error);
  return DescribeAlert(alert) + "; " + AdviseOnAlert(alert);
}

Connector::Connector(ConnectorOptions options)
    : options_(std::move(options)), context_(SSL_CTX_new(TLS_client_method())) {}

std::shared_ptr<const Connector> Connector::Load(const ConnectorOptions& options,
                                                 std::vector<Complaint>& problems) {
  const std::size_t known_problems = problems.size();
  const std::shared_ptr<Connector> connector(new Connector(options));
  connector->LoadFiles(problems);
  if (problems.size() > known_problems) return nullptr;
  SSL_CTX* context = connector->context_.get();
  ConfigureForPipe(context);
  SSL_CTX_set_min_proto_version(
      context, options.min_version == Version::k12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  // Sessions are never resumed, so that each dial verifies the remote anew.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_app_data(context, connector.get());
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, &CheckNameMismatch);
  if (options.ca.empty() && !connector->uses_psk() && !LoadSystemCas(context)) {
    problems.push_back({"ca", "is not set, and the system's CAs cannot be loaded: " + TakeError()});
  }
  connector->SetServerName(problems);
  connector->SetAlpn(problems);
  ERR_clear_error();
  return problems.size() > known_problems ? nullptr : connector;
}

std::vector<Complaint> Connector::CheckFiles(const ConnectorOptions& options) {
  std::vector<Complaint> problems;
  Connector(options).LoadFiles(problems);
  return problems;
}

void Connector::LoadFiles(std::vector<Complaint>& problems) {
  if (context_ == nullptr) {
    problems.push_back({"ca", "cannot create a TLS context: " + TakeError()});
    return;
  }
  if (!options_.ca.empty()) LoadCas(problems);
  if (!options_.cert.empty() || !options_.key.empty()) LoadCertificate(problems);
  if (uses_psk()) LoadPsk(problems);
  ERR_clear_error();
}

void Connector::LoadCas(std::vector<Complaint>& problems) {
  std::string problem;
  const std::vector<X509Ptr> cas = ReadCaCertificates(options_.ca, problem);
  if (cas.empty()) return problems.push_back({"ca", problem});
  X509_STORE* store = SSL_CTX_get_cert_store(context_.get());
  for (const X509Ptr& ca : cas) {
    if (X509_STORE_add_cert(store, ca.get()) != 1) {
      return problems.push_back({"ca", options_.ca + " cannot be used: " + TakeError()});
    }
  }
  // Every certificate in the file is a trust anchor, also an intermediate without its root.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
}

void Connector::LoadCertificate(std::vector<Complaint>& problems) {
  if (options_.cert.empty()) return problems.push_back({"cert", "must be set together with key"});
  if (options_.key.empty()) return problems.push_back({"key", "must be set together with cert"});
  std::string problem;
  const std::vector<X509Ptr> chain = ReadCertificates(options_.cert, problem);
  if (chain.empty()) return problems.push_back({"cert", problem});
  const KeyPtr key = ReadKey(options_.key, problem);
  if (key == nullptr) return problems.push_back({"key", problem});
  if (X509_check_private_key(chain.front().get(), key.get()) != 1) {
    return problems.push_back(
        {"key", options_.key + " does not match the certificate " + options_.cert});
  }
  bool used =
      SSL_CTX_use_cert_and_key(context_.get(), chain.front().get(), key.get(), nullptr, 1) == 1;
  // Selects the pair, which the calls below extend.
  used = used && SSL_CTX_select_current_cert(context_.get(), chain.front().get()) == 1;
  for (std::size_t i = 1; used && i < chain.size(); ++i) {
    used = SSL_CTX_add1_chain_cert(context_.get(), chain[i].get()) == 1;
  }
  if (!used) problems.push_back({"cert", options_.cert + " cannot be used: " + TakeError()});
}

bool Connector::ReadPsk(std::vector<Complaint>& problems) {
  const auto reject = [&](const char* key, std::string sentence) {
    problems.push_back({key, std::move(sentence)});
    return false;
  };
  const std::string& path = options_.psk_file;
  std::string problem;
  if (path.empty()) {
    return (psk_.Parse(options_.psk_line, problem) && psk_.size() == 1) ||
           reject("psk",
                  "expected 1 to 512 bytes in hexadecimal, and an identity of up to 255 bytes "
                  "without ':'");
  }
  std::optional<std::string> text = ReadFile(path, problem);
  if (!text) return reject("psk_file", problem);
  std::string& secret = *text;
  const bool parsed = psk_.Parse(secret, problem);
  OPENSSL_cleanse(secret.data(), secret.size());
  if (!parsed) return reject("psk_file", path + ": " + problem);
  return psk_.size() == 1 || reject("psk_file", path + " contains " + std::to_string(psk_.size()) +
                                                    " keys; expected one line, IDENTITY:HEXKEY");
}

void Connector::LoadPsk(std::vector<Complaint>& problems) {
  if (!ReadPsk(problems)) return;
  SSL_CTX* context = context_.get();
  if (SSL_CTX_set_cipher_list(context, std::string(kPskCiphers).c_str()) != 1 ||
      SSL_CTX_set_ciphersuites(context, kClientPskSuites) != 1) {
    return problems.push_back({"psk_file", "cannot be used: " + TakeError()});
  }
  SSL_CTX_set_psk_client_callback(context, &ProvidePsk);
  SSL_CTX_set_cert_verify_callback(context, &RejectCertificate, nullptr);
}

void Connector::SetServerName(std::vector<Complaint>& problems) {
  // Neither the zone of an IPv6 address nor the dot of an absolute name appears in a certificate.
  std::string name = options_.server_name.substr(0, options_.server_name.find('%'));
  if (name.ends_with('.')) name.pop_back();
  X509_VERIFY_PARAM* verify = SSL_CTX_get0_param(context_.get());
  if (X509_VERIFY_PARAM_set1_ip_asc(verify, name.c_str()) == 1) {
    address_ = std::move(name);
    return;
  }
  X509_VERIFY_PARAM_set_hostflags(verify, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  // OpenSSL checks no name if it is empty, and accepts every subdomain if it begins with a dot.
  if (name.empty() || name.front() == '.' || name.size() > kNameBytesMax || name.contains('\0') ||
      X509_VERIFY_PARAM_set1_host(verify, name.data(), name.size()) != 1) {
    return problems.push_back({"server_name", "must be a host name or an IP address"});
  }
  sni_ = std::move(name);
}

// Accepts a wrong name without verify_name, and an IP address that the certificate has as a DNS
// name or, lacking those, as its common name. Many private certificates rely on Mosquitto 2.0 doing
// so.
int Connector::CheckNameMismatch(int verified, X509_STORE_CTX* store) {
  const int error = X509_STORE_CTX_get_error(store);
  if (verified == 1 ||
      (error != X509_V_ERR_IP_ADDRESS_MISMATCH && error != X509_V_ERR_HOSTNAME_MISMATCH)) {
    return verified;
  }
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* connector = static_cast<const Connector*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const std::string& address = connector->address_;
  const bool accepted =
      !connector->options_.verify_name ||
      (!address.empty() &&
       X509_check_host(X509_STORE_CTX_get0_cert(store), address.data(), address.size(),
                       X509_CHECK_FLAG_NO_WILDCARDS, nullptr) == 1);
  if (accepted) X509_STORE_CTX_set_error(store, X509_V_OK);
  return accepted ? 1 : 0;
}

void Connector::SetAlpn(std::vector<Complaint>& problems) {
  if (options_.alpn.empty()) return;
  std::vector<unsigned char> list;
  for (const std::string& protocol : options_.alpn) {
    if (protocol.empty() || protocol.size() > kNameBytesMax) {
      return problems.push_back({"alpn", "each protocol name must have 1 to 255 bytes"});
    }
    list.push_back(static_cast<unsigned char>(protocol.size()));
    list.insert(list.end(), protocol.begin(), protocol.end());
  }
  // Unlike its neighbours, this call returns 0 on success.
  if (SSL_CTX_set_alpn_protos(context_.get(), list.data(), static_cast<unsigned>(list.size())) !=
      0) {
    problems.push_back({"alpn", "cannot be used: " + TakeError()});
  }
}

unsigned Connector::ProvidePsk(SSL* ssl, const char*, char* identity, unsigned identity_max,
                               unsigned char* key, unsigned key_max) {
  const PskKeys& psk = static_cast<Connector*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)))->psk_;
  const std::string_view name = psk.only_identity();
  const std::span<const std::uint8_t> secret = psk.Find(name);
  if (name.size() >= identity_max || secret.size() > key_max) return 0;
  *std::copy(name.begin(), name.end(), identity) = '\0';
  std::copy(secret.begin(), secret.end(), key);
  return static_cast<unsigned>(secret.size());
}

SslPtr Connector::CreateConnection() const {
  SslPtr ssl(SSL_new(context_.get()));
  if (ssl == nullptr || sni_.empty()) return ssl;
  if (SSL_set_tlsext_host_name(ssl.get(), sni_.c_str()) != 1) return nullptr;
  return ssl;
}

bool Connector::IsRemoteAuthenticated(const SSL* ssl) const {
  if (!uses_psk()) {
    return SSL_get0_peer_certificate(ssl) != nullptr && SSL_get_verify_result(ssl) == X509_V_OK;
  }
  if (SSL_version(ssl) >= TLS1_3_VERSION) return SSL_session_reused(ssl) == 1;
  return SSL_CIPHER_get_auth_nid(SSL_get_current_cipher(ssl)) == NID_auth_psk;
}

std::string Connector::ExplainCertificate(long verify_result) const {
  if (uses_psk()) {
    return "tls: the remote presented a certificate instead of proving the pre-shared key; check "
           "that it knows the identity in tls.psk_file";
  }
  const std::string reason = X509_verify_cert_error_string(verify_result);
  switch (verify_result) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "tls: the remote's certificate is not valid for " + options_.server_name + " (" +
             reason + "); use a name from the certificate in the address or in tls.server_name";
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "tls: the remote's certificate or its CA is outside its validity period (" + reason +
             "); renew it, or correct this node's clock";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return "tls: the remote's certificate is from an unknown CA (" + reason + "); " +
             (options_.ca.empty() ? "the system's CAs were used: set tls.ca to the remote's CA"
                                  : "add the remote's CA to " + options_.ca);
    default:
      return "tls: the remote's certificate is invalid (" + reason +
             "); check the certificate and tls.ca";
  }
}

std::string Connector::ExplainFailure(const SSL* ssl, unsigned long error) const {
  const long verify_result = SSL_get_verify_result(ssl);
  if (verify_result != X509_V_OK) return ExplainCertificate(verify_result);
  if (error == 0 && SSL_is_init_finished(ssl) == 1) {
    return "tls: the remote did not authenticate itself; check its TLS settings";
  }
  const char* text = ERR_reason_error_string(error);
  const std::string reason = text == nullptr ? "unknown error" : text;
  if (error == 0 || ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
    return "tls: the remote closed the connection during the handshake; check that the port "
           "serves TLS, and see the remote's log";
  }
  switch (Classify(error)) {
    case HandshakeResult::kRefusedByPeer:
      // Servers report a wrong identity or key with many different alerts.
      if (uses_psk() && ExtractAlert(error) != SSL_AD_PROTOCOL_VERSION) {
        return DescribeAlert(ExtractAlert(error)) +
               "; check that it accepts the identity and the key in tls.psk_file";
      }
      return ExplainRemoteAlert(error);
    case HandshakeResult::kNotTls:
      return "tls: the remote's response is not TLS (" + reason +
             "); check the scheme and the port";
    case HandshakeResult::kVersion:
      return "tls: there is no common TLS version (" + reason + "); check tls.min_version";
    default:
      return "tls: the handshake failed (" + reason + "); check the remote's TLS settings";
  }
}

}  // namespace tern::tls
