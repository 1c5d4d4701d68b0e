#include "broker/node/admin_port.h"

#include <utility>

#include "broker/admin/api/jwt_authenticator.h"
#include "broker/admin/handlers/quorum_watch.h"
#include "broker/auth/jwt_key_file.h"
#include "broker/config/field.h"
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

void ReportAdminReload(const std::string& what, const std::vector<std::string>& found,
                       std::vector<std::string>& problems) {
  if (found.empty()) log::Info(what + " reloaded");
  for (const std::string& problem : found) {
    log::Error("failed to reload " + what + "; keeping the previous ones", {{"problem", problem}});
    problems.push_back(problem);
  }
}

}  // namespace

AdminPort::AdminPort(const config::Settings& settings)
    : settings_(settings.admin),
      proxy_from_(GetAdminProxyNetworks(settings)),
      token_file_(
          [this](auto& problems) { ReportAdminReload("admin tokens", LoadTokens(), problems); }),
      jwt_files_(
          [this](auto& problems) { ReportAdminReload("admin JWT keys", LoadJwtKeys(), problems); }),
      jwt_(settings.admin.jwt),
      api_([this] { return "the node is " + DescribeStart(); }) {
  metrics::AddStartupMetrics(metrics_, [this] { return GetQuorum(); });
  AddReadyMetric(metrics_, [] { return 0.0; });
}

void AdminPort::Open() {
  if (server_ != nullptr || settings_.http.empty()) return;
  token_file_.Watch(WatchPaths({settings_.token_file}));
  if (const auto problems = LoadTokens(); !problems.empty()) {
    throw admin::StartError("admin.token_file: " + problems.front());
  }
  jwt_files_.Watch(WatchPaths({jwt_.token.key_file, jwt_.token.jwks_file}));
  if (const auto problems = LoadJwtKeys(); !problems.empty()) {
    throw admin::StartError(problems.front());
  }
  if (!settings_.tls.cert.empty()) LoadCertificates();
  const auto ready = [this] { return admin::Health{false, DescribeStart()}; };
  server_ = std::make_unique<admin::Server>(
      settings_.http, metrics_, admin::Probes{nullptr, ready}, &api_,
      admin::PortSecurity{{tls_ ? tls_->layer() : nullptr, proxy_from_},
                          !settings_.tls.client_ca.empty()});
  const std::string address = config::FormatHostPort({settings_.http.host, server_->port()});
  if (tls_ == nullptr) {
    log::Info("admin port open", {{"http", address}});
    return;
  }
  log::Info("admin port open", {{"http", address}, {"tls", "on"}});
}

std::vector<std::string> AdminPort::LoadTokens() {
  if (settings_.token_file.empty()) return {};
  admission::ParsedAdminTokens parsed = admission::ReadAdminTokens(settings_.token_file);
  if (!parsed.problems.empty()) return std::move(parsed.problems);
  tokens_ = std::make_shared<const admission::AdminTokens>(std::move(parsed.tokens));
  ApplyCredentials();
  return {};
}

std::vector<std::string> AdminPort::LoadJwtKeys() {
  std::vector<std::string> problems;
  if (!jwt_.token.enabled()) return problems;
  std::vector<std::string> warnings;
  auth::JwtKeys keys = auth::LoadJwtKeys("admin.jwt", jwt_.token, problems, warnings);
  if (problems.empty()) jwt_keys_ = std::move(keys);
  ApplyCredentials();
  return problems;
}

void AdminPort::ApplyCredentials() {
  if (tokens_ != nullptr) current_api_->UseTokens(tokens_);
  if (jwt_.token.enabled()) {
    current_api_->UseJwt(std::make_shared<const admin::JwtAuthenticator>(jwt_, jwt_keys_));
  }
}

void AdminPort::LoadCertificates() {
  tls::Complaints complaints;
  tls_ = std::make_unique<CertificateFiles>(config::FormatHostPort(settings_.http),
                                            TlsOptionsOf(settings_.tls), complaints);
  if (complaints.problems.empty()) return;
  const tls::Complaint& problem = complaints.problems.front();
  throw admin::StartError("admin.tls." + problem.key + ": " + problem.sentence);
}

std::vector<WatchedFiles*> AdminPort::ListWatchedFiles() {
  std::vector<WatchedFiles*> all;
  if (server_ == nullptr) return all;
  if (tls_ != nullptr) all.push_back(&tls_->files());
  if (tokens_ != nullptr) all.push_back(&token_file_);
  if (jwt_.token.enabled()) all.push_back(&jwt_files_);
  return all;
}

void AdminPort::RegisterMetrics(admin::Metrics& metrics) const {
  server_->RegisterMetrics(metrics);
  if (tls_ != nullptr)
    metrics::AddTlsMetrics(metrics, config::FormatHostPort(settings_.http), tls_layer());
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
  current_api_ = api;
  ApplyCredentials();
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
