#include "cluster/peer/grpc_credentials.h"

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <openssl/crypto.h>
#include <sys/stat.h>

namespace tern::peer {
namespace {

constexpr unsigned kCertificateLookSeconds = 1;

// gRPC gives up a handshake in a thread of its own, which may outlive main: OpenSSL, told before
// its first use, leaves what that thread needs in place when the process ends.
[[maybe_unused]] const int kStaysUntilTheEnd = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

}  // namespace

Status Credentials::Load(const TlsFiles& tls, Credentials& credentials) {
  if (tls.ca_file.empty()) return {};
  for (const std::string& file : {tls.ca_file, tls.certificate_file, tls.key_file}) {
    struct stat found {};
    if (stat(file.c_str(), &found) != 0) {
      return {Status::Kind::kNotFound, "cannot read " + file + " for the cluster port"};
    }
  }
  credentials.provider_ = std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
      tls.key_file, tls.certificate_file, tls.ca_file, kCertificateLookSeconds);
  return {};
}

std::shared_ptr<grpc::ChannelCredentials> Credentials::Client() const {
  if (!provider_) return grpc::InsecureChannelCredentials();
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(provider_);
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  return grpc::experimental::TlsCredentials(options);
}

std::shared_ptr<grpc::ServerCredentials> Credentials::Server() const {
  if (!provider_) return grpc::InsecureServerCredentials();
  grpc::experimental::TlsServerCredentialsOptions options(provider_);
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  return grpc::experimental::TlsServerCredentials(options);
}

}  // namespace tern::peer
