#include "broker/node/certificate_files.h"

#include "storage/base/log.h"

namespace tern::node {

void CertificateFiles::Start() {
  if (watched_.empty()) return;
  loop_.PostCall([this] { loop_.ArmAfter(timer_, kLookMs); });
  loop_.Start();
}

void CertificateFiles::Stop() {
  if (watched_.empty()) return;
  loop_.PostCall([this] { timer_.Cancel(); });
  loop_.RequestStop();
  loop_.Join();
}

void CertificateFiles::ReloadAll(std::vector<std::string>& problems) {
  const std::scoped_lock lock(mutex_);
  for (Watched& watched : watched_) {
    for (const tls::Complaint& problem : Reload(watched)) {
      problems.push_back("listener " + watched.listener + ": tls." + problem.key + ": " +
                         problem.sentence);
    }
  }
}

void CertificateFiles::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;
  const std::scoped_lock lock(mutex_);
  for (Watched& watched : watched_) Look(watched);
  loop_.ArmAfter(timer_, kLookMs);
}

void CertificateFiles::Look(Watched& watched) {
  const bool retry = watched.layer->stale() && ++watched.looks_since_refusal >= kLooksPerRetry;
  if (watched.layer->FilesChanged() || retry) Reload(watched);
}

std::vector<tls::Complaint> CertificateFiles::Reload(Watched& watched) {
  watched.looks_since_refusal = 0;
  tls::Complaints complaints;
  const bool done = watched.layer->Reload(complaints);
  for (const tls::Complaint& problem : complaints.problems) {
    log::Error("failed to reload certificates; keeping the previous ones",
               {{"listener", watched.listener},
                {"key", "tls." + problem.key},
                {"problem", problem.sentence}});
  }
  for (const tls::Complaint& warning : complaints.warnings) {
    log::Warn("certificates", {{"listener", watched.listener},
                               {"key", "tls." + warning.key},
                               {"warning", warning.sentence}});
  }
  if (done) {
    log::Info("certificates reloaded",
              {{"listener", watched.listener}, {"valid_until", watched.layer->not_after()}});
  }
  return complaints.problems;
}

}  // namespace tern::node
