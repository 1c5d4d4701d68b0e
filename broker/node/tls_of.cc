#include "broker/node/tls_of.h"

#include <string>

#include "broker/net/dial/dialer.h"
#include "broker/net/tls/connector.h"
#include "broker/net/tls/context_set.h"
#include "broker/net/tls/node_certificate.h"
#include "broker/net/tls/pem.h"

namespace tern::node {
namespace {

tls::Version VersionOf(config::TlsVersion version) {
  return version == config::TlsVersion::k12 ? tls::Version::k12 : tls::Version::k13;
}

tls::UserNameFrom UserNameOf(config::TlsUserName user_name) {
  switch (user_name) {
    case config::TlsUserName::kNone:
      return tls::UserNameFrom::kNone;
    case config::TlsUserName::kCommonName:
      return tls::UserNameFrom::kCommonName;
    case config::TlsUserName::kDnsName:
      return tls::UserNameFrom::kDnsName;
    case config::TlsUserName::kEmail:
      return tls::UserNameFrom::kEmail;
    case config::TlsUserName::kSubject:
      return tls::UserNameFrom::kSubject;
    case config::TlsUserName::kUri:
      return tls::UserNameFrom::kUri;
  }
  return tls::UserNameFrom::kNone;
}

// "ternmq.yaml:12: listeners[0].tls.cert: ...", or without a place where the key has its default.
void AddComplaints(config::Loaded& loaded, const std::string& prefix,
                   const tls::Complaints& complaints) {
  const auto format = [&](const tls::Complaint& complaint) {
    const std::string key = prefix + complaint.key;
    const auto origin = loaded.origins.find(key);
    const std::string place = origin == loaded.origins.end() ? "default" : origin->second;
    return place + ": " + key + ": " + complaint.sentence;
  };
  for (const tls::Complaint& one : complaints.problems) loaded.problems.push_back(format(one));
  for (const tls::Complaint& one : complaints.warnings) loaded.warnings.push_back(format(one));
}

// gRPC reads these files itself and reports no failure, so they are loaded here as those of a
// listener that verifies its clients.
void CheckClusterTlsFiles(config::Loaded& loaded) {
  const config::Cluster& cluster = loaded.settings.cluster;
  if (cluster.seeds.empty() || cluster.tls.ca.empty()) return;
  tls::Options options;
  options.certs = {cluster.tls.cert};
  options.keys = {cluster.tls.key};
  options.client_ca = cluster.tls.ca;
  tls::Complaints complaints;
  if (tls::ContextSet::Load(options, complaints) != nullptr) {
    // Only a warning: a running node waits until the certificate is replaced.
    const std::string why =
        tls::VerifyNodeCertificate(cluster.tls.cert, cluster.tls.ca, cluster.advertise.host);
    if (!why.empty()) {
      complaints.warnings.push_back(
          {"cert",
           "other nodes will refuse " + cluster.tls.cert + ": " + why +
               "; it must be signed by cluster.tls.ca for server and client use, and name " +
               cluster.advertise.host});
    }
  }
  for (auto* list : {&complaints.problems, &complaints.warnings}) {
    for (tls::Complaint& complaint : *list) {
      if (complaint.key == "client_ca") complaint.key = "ca";
    }
  }
  AddComplaints(loaded, "cluster.tls.", complaints);
}

// For the files of a hook or a bridge.
template <typename ClientTls>
std::vector<tls::Complaint> WarnOfSkippedBlocks(const std::string& prefix, const ClientTls& files) {
  std::vector<tls::Complaint> warnings;
  for (const auto& [key, path] :
       {std::pair("ca", &files.ca), std::pair("cert", &files.cert), std::pair("key", &files.key)}) {
    for (std::string& warning : tls::ListSkippedBlocks(*path)) {
      warnings.push_back({prefix + key, std::move(warning)});
    }
  }
  return warnings;
}

// gRPC and libcurl read these files themselves, and would fail only at the first call.
void CheckHookTlsFiles(config::Loaded& loaded) {
  for (std::size_t i = 0; i < loaded.settings.hooks.size(); ++i) {
    const config::HookTls& settings = loaded.settings.hooks[i].tls;
    if (!settings.enabled) continue;
    tls::ConnectorOptions options;
    options.ca = settings.ca;
    options.cert = settings.cert;
    options.key = settings.key;
    AddComplaints(loaded, "hooks[" + std::to_string(i) + "].tls.",
                  {tls::Connector::CheckFiles(options), WarnOfSkippedBlocks("", settings)});
  }
}

}  // namespace

tls::Options TlsOptionsOf(const config::ListenerTls& settings) {
  tls::Options options;
  options.certs = settings.cert;
  options.keys = settings.key;
  options.chain_ca = settings.chain_ca;
  options.client_ca = settings.client_ca;
  options.require_client_cert = settings.require_client_cert;
  options.crl = settings.crl;
  options.user_name = UserNameOf(settings.user_name);
  options.psk_file = settings.psk_file;
  options.psk_hint = settings.psk_hint;
  options.psk_user_name = settings.psk_user_name;
  options.min_version = VersionOf(settings.min_version);
  options.max_version = VersionOf(settings.max_version);
  options.ciphers = settings.ciphers;
  options.ciphersuites = settings.ciphersuites;
  options.groups = settings.groups;
  options.ticket_secret_file = settings.ticket_secret_file;
  return options;
}

// The handshake does not require a client certificate, because health checks need none.
tls::Options TlsOptionsOf(const config::AdminTls& settings) {
  tls::Options options;
  options.certs = {settings.cert};
  options.keys = {settings.key};
  options.client_ca = settings.client_ca;
  options.crl = settings.crl;
  options.min_version = VersionOf(settings.min_version);
  return options;
}

bool TakesUserFromTls(const config::Listener& listener) {
  return listener.tls.user_name != config::TlsUserName::kNone ||
         (!listener.tls.psk_file.empty() && listener.tls.psk_user_name);
}

void CheckTlsFiles(config::Loaded& loaded) {
  for (std::size_t i = 0; i < loaded.settings.listeners.size(); ++i) {
    const config::Listener& listener = loaded.settings.listeners[i];
    if (!listener.has_tls()) continue;
    tls::Complaints complaints;
    (void)tls::ContextSet::Load(TlsOptionsOf(listener.tls), complaints);
    AddComplaints(loaded, "listeners[" + std::to_string(i) + "].tls.", complaints);
  }
  const config::Admin& admin = loaded.settings.admin;
  if (!admin.http.empty() && !admin.tls.cert.empty()) {
    tls::Complaints complaints;
    (void)tls::ContextSet::Load(TlsOptionsOf(admin.tls), complaints);
    AddComplaints(loaded, "admin.tls.", complaints);
  }
  for (std::string& warning : tls::ListSkippedBlocks(loaded.settings.auth.http.ca_file)) {
    AddComplaints(loaded, "auth.http.", {{}, {{"ca_file", std::move(warning)}}});
  }
  CheckClusterTlsFiles(loaded);
  CheckHookTlsFiles(loaded);
  CheckBridgeFiles(loaded);
}

void CheckBridgeFiles(config::Loaded& loaded) {
  for (std::size_t i = 0; i < loaded.settings.bridges.size(); ++i) {
    AddComplaints(loaded, "bridges[" + std::to_string(i) + "].",
                  {net::CheckDialFiles(loaded.settings.bridges[i]),
                   WarnOfSkippedBlocks("tls.", loaded.settings.bridges[i].tls)});
  }
}

std::vector<std::string> CheckClusterAndHookFiles(config::Loaded loaded) {
  CheckClusterTlsFiles(loaded);
  CheckHookTlsFiles(loaded);
  return std::move(loaded.problems);
}

}  // namespace tern::node
