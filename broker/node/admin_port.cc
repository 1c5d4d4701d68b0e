#include "broker/node/admin_port.h"

#include <utility>

#include "broker/admin/api/jwt_authenticator.h"
#include "broker/admin/handlers/quorum_watch.h"
#include "broker/auth/jwt_key_file.h"
#include "broker/metrics/node_metrics.h"
#include "broker/node/listeners.h"
#include "broker/node/tls_of.h"
#include "storage/base/log.h"

namespace tern::node {
namespace {

// A cloud load balancer that sends a PROXY header to a listener also sends one with its health
// checks, so by default the admin port trusts the same networks.
std::vector<net::Network> GetAdminProxyNetworks(const config::Settings& settings) {
  std::vector<std::string> networks = settings.admin.proxy_from;
  if (networks.empty()) {
    for (const config::Listener& listener : settings.listeners) {
      networks.insert(networks.end(), listener.proxy_from.begin(), listener.proxy_from.end());
    }
  }
  return NetworksOf(networks);
}

void AddReadyMetric(admin::Metrics& metrics, std::function<double()> read) {
  metrics.AddGauge("ternmq_ready", "1 while /readyz answers 200; always 0 on an arbiter.", {},
                   std::move(read));
}

}  // namespace

AdminPort::AdminPort(const config::Settings& settings)
    : settings_(settings.admin),
      proxy_from_(GetAdminProxyNetworks(settings)),
      api_([this] { return "the node is " + DescribeStart(); }) {
  metrics::AddStartupMetrics(metrics_, [this] { return GetQuorum(); });
  AddReadyMetric(metrics_, [] { return 0.0; });
}

void AdminPort::Open() {
  if (server_ != nullptr || settings_.http.empty()) return;
  if (!settings_.token_file.empty()) {
    admission::ParsedAdminTokens parsed = admission::ReadAdminTokens(settings_.token_file);
    if (!parsed.problems.empty()) {
      throw admin::StartError("admin.token_file: " + parsed.problems.front());
    }
    api_.UseTokens(std::make_shared<const admission::AdminTokens>(std::move(parsed.tokens)));
  }
  if (const auto problems = ConfigureJwt(settings_.jwt, api_); !problems.empty()) {
    throw admin::StartError(problems.front());
  }
  if (!settings_.tls.cert.empty()) LoadCertificates();
  const auto ready = [this] { return admin::Health{false, DescribeStart()}; };
  server_ = std::make_unique<admin::Server>(
      settings_.http, metrics_, admin::Probes{nullptr, ready}, &api_,
      admin::PortSecurity{{tls_.get(), proxy_from_}, !settings_.tls.client_ca.empty()});
  const std::string address = BindText({settings_.http.host, server_->port()});
  if (tls_ == nullptr) {
    log::Info("admin port open", {{"http", address}});
    return;
  }
  certificate_files_ = std::make_unique<CertificateFiles>();
  certificate_files_->Add(BindText(settings_.http), *tls_);
  certificate_files_->Start();
  log::Info("admin port open", {{"http", address}, {"tls", "on"}});
}

std::vector<std::string> AdminPort::ConfigureJwt(const config::AdminJwt& jwt, admin::Api& api) {
  std::vector<std::string> problems;
  if (!jwt.token.enabled()) return problems;
  std::vector<std::string> warnings;
  auth::JwtKeys keys = auth::LoadJwtKeys("admin.jwt", jwt.token, problems, warnings);
  if (problems.empty()) jwt_keys_ = std::move(keys);
  api.UseJwt(std::make_shared<const admin::JwtAuthenticator>(jwt, jwt_keys_));
  return problems;
}

void AdminPort::LoadCertificates() {
  tls::Complaints complaints;
  tls_ = std::make_unique<tls::TlsLayer>(TlsOptionsOf(settings_.tls), complaints);
  if (complaints.problems.empty()) return;
  const tls::Complaint& problem = complaints.problems.front();
  throw admin::StartError("admin.tls." + problem.key + ": " + problem.sentence);
}

void AdminPort::Close() {
  server_.reset();
  if (certificate_files_ != nullptr) certificate_files_->Stop();
  certificate_files_.reset();
}

void AdminPort::ReloadCertificates(std::vector<std::string>& problems) {
  if (certificate_files_ != nullptr) certificate_files_->ReloadAll(problems);
}

void AdminPort::RegisterMetrics(admin::Metrics& metrics) const {
  server_->RegisterMetrics(metrics);
  if (tls_ != nullptr) metrics::AddTlsMetrics(metrics, BindText(settings_.http), tls_.get());
}

void AdminPort::TryOpen() {
  try {
    Open();
  } catch (const admin::StartError& error) {
    log::Warn("cannot open the admin port; trying again at the end of the start",
              {{"error", error.what()}});
  }
}

void AdminPort::SetPhase(std::string phase) {
  const std::scoped_lock lock(mutex_);
  phase_ = std::move(phase);
}

void AdminPort::WaitForQuorum(const admin::QuorumWatch& quorum) {
  const std::scoped_lock lock(mutex_);
  phase_ = "waiting for quorum";
  quorum_ = &quorum;
}

void AdminPort::Serve(admin::Metrics& metrics, admin::Probes probes, admin::Api* api) {
  AddReadyMetric(metrics, [ready = probes.ready] { return ready().ok ? 1.0 : 0.0; });
  if (server_ != nullptr) server_->Switch(metrics, std::move(probes), api);
}

std::string AdminPort::DescribeStart() const {
  std::unique_lock lock(mutex_);
  std::string text = "starting: " + phase_;
  const admin::QuorumWatch* const quorum = quorum_;
  lock.unlock();
  if (quorum != nullptr) text += ": " + quorum->ExplainMissingLease();
  return text;
}

const admin::QuorumWatch* AdminPort::GetQuorum() const {
  const std::scoped_lock lock(mutex_);
  return quorum_;
}

}  // namespace tern::node
