// The TLS layer of a listener or of the admin port, with the watch that reloads its files.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/net/tls/tls_layer.h"
#include "broker/node/watched_files.h"

namespace tern::node {

class CertificateFiles {
 public:
  // With problems in `complaints`, the object may only be destroyed.
  CertificateFiles(std::string listener, const tls::Options& options, tls::Complaints& complaints);
  CertificateFiles(const CertificateFiles&) = delete;
  CertificateFiles& operator=(const CertificateFiles&) = delete;

  [[nodiscard]] WatchedFiles& files() { return files_; }
  // Any thread.
  [[nodiscard]] tls::TlsLayer* layer() const { return layer_.get(); }

 private:
  void Load(std::vector<std::string>& problems);

  const std::string listener_;
  WatchedFiles files_;
  std::unique_ptr<tls::TlsLayer> layer_;
};

}  // namespace tern::node
