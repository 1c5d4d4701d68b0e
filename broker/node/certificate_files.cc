#include "broker/node/certificate_files.h"

#include <utility>

#include "storage/base/log.h"

namespace tern::node {

// A renewed certificate is often shorter than the old one, and a truncated one is invalid.
CertificateFiles::CertificateFiles(std::string listener, const tls::Options& options,
                                   tls::Complaints& complaints)
    : listener_(std::move(listener)),
      files_([this](auto& problems) { Load(problems); }, /*truncated_seconds=*/1) {
  std::vector<std::string> paths{options.chain_ca, options.client_ca, options.crl, options.psk_file,
                                 options.ticket_secret_file};
  paths.insert(paths.end(), options.certs.begin(), options.certs.end());
  paths.insert(paths.end(), options.keys.begin(), options.keys.end());
  files_.Watch(WatchPaths(std::move(paths)));
  layer_ = std::make_unique<tls::TlsLayer>(options, complaints);
}

void CertificateFiles::Load(std::vector<std::string>& problems) {
  tls::Complaints complaints;
  const bool done = layer_->Reload(complaints);
  for (const tls::Complaint& problem : complaints.problems) {
    log::Error(
        "failed to reload certificates; keeping the previous ones",
        {{"listener", listener_}, {"key", "tls." + problem.key}, {"problem", problem.sentence}});
    problems.push_back("listener " + listener_ + ": tls." + problem.key + ": " + problem.sentence);
  }
  for (const tls::Complaint& warning : complaints.warnings) {
    log::Warn(
        "certificates",
        {{"listener", listener_}, {"key", "tls." + warning.key}, {"warning", warning.sentence}});
  }
  if (done) {
    log::Info("certificates reloaded",
              {{"listener", listener_}, {"valid_until", layer_->not_after()}});
  }
}

}  // namespace tern::node
