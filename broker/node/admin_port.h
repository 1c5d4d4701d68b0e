// The admin port through the life of a process. Until Serve() it reports the phase of the start:
// live, not ready, a few metrics, and 503 for every authenticated API call.
//
// Life: made by main before the storage, then owned by the node. Used by the main thread.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/server.h"
#include "broker/auth/jwt_keys.h"
#include "broker/config/settings.h"
#include "broker/node/certificate_files.h"

namespace tern::node {

class AdminPort {
 public:
  // `settings` must outlive the port.
  explicit AdminPort(const config::Settings& settings);
  ~AdminPort() { Close(); }
  AdminPort(const AdminPort&) = delete;
  AdminPort& operator=(const AdminPort&) = delete;

  // Does nothing if the port is open or off. Throws admin::StartError.
  void Open();
  // For the first moment of a start. Failure is left to a later Open(), so that a locked or
  // corrupted data directory still decides the exit code.
  void TryOpen();
  // Waits for the requests in progress.
  void Close() { server_.reset(); }
  // The tokens, JWT keys and certificates. Empty while the port is closed.
  [[nodiscard]] std::vector<WatchedFiles*> ListWatchedFiles();
  // Takes effect at the next reload of those files.
  void SetJwt(const config::AdminJwt& jwt) { jwt_ = jwt; }
  // Of tokens and JWT keys. Any thread.
  [[nodiscard]] std::uint64_t CountFailedReloads() const {
    return token_file_.failures() + jwt_files_.failures();
  }
  [[nodiscard]] bool HasRefusedFiles() const {
    return token_file_.is_refused() || jwt_files_.is_refused();
  }
  // Requires Open(). This object must outlive the readers of `metrics`.
  void RegisterMetrics(admin::Metrics& metrics) const;

  void SetPhase(std::string phase);
  // The last phase. `quorum` must stay valid until Close().
  void WaitForQuorum(const admin::QuorumWatch& quorum);
  // Ends the start. The arguments must stay valid until Close().
  void Serve(admin::Metrics& metrics, admin::Probes probes, admin::Api* api);

  // 0 while closed.
  [[nodiscard]] std::uint16_t port() const { return server_ ? server_->port() : 0; }
  // Null without TLS. After Open(), any thread.
  [[nodiscard]] const tls::TlsLayer* tls_layer() const { return tls_ ? tls_->layer() : nullptr; }

 private:
  void LoadCertificates();
  // These two return the problems, in which case the previous credentials stay in force.
  [[nodiscard]] std::vector<std::string> LoadTokens();
  [[nodiscard]] std::vector<std::string> LoadJwtKeys();
  void ApplyCredentials();
  // Any thread.
  [[nodiscard]] std::string DescribeStart() const;
  [[nodiscard]] const admin::QuorumWatch* GetQuorum() const;

  const config::Admin& settings_;
  const std::vector<net::Network> proxy_from_;
  std::unique_ptr<CertificateFiles> tls_;  // null without TLS
  WatchedFiles token_file_;
  WatchedFiles jwt_files_;
  std::shared_ptr<const admission::AdminTokens> tokens_;  // null without a file
  config::AdminJwt jwt_;
  auth::JwtKeys jwt_keys_;
  mutable std::mutex mutex_;  // of the next two
  std::string phase_ = "opening storage";
  const admin::QuorumWatch* quorum_ = nullptr;
  admin::Metrics metrics_;
  admin::Api api_;
  admin::Api* current_api_ = &api_;  // the node's after Serve()
  std::unique_ptr<admin::Server> server_;
};

}  // namespace tern::node
