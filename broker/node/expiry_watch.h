// Tracks when the certificates, CAs and CRLs of a node expire, for the metrics, the log and the
// problem list. A listener reports the files that it has in force. All other users of TLS reread
// their files for new connections, so those are read from disk.
//
// Any thread may call the const methods. The others do file I/O on the main thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/admin/metrics.h"
#include "broker/admin/overview/node_problems.h"
#include "broker/config/settings.h"
#include "broker/net/tls/file_watch.h"
#include "broker/net/tls/tls_layer.h"
#include "broker/net/tls/validity.h"

namespace tern::node {

class ExpiryWatch {
 public:
  // By address. The layers outlive the last Poll().
  using Layers = std::vector<std::pair<std::string, const tls::TlsLayer*>>;

  // `started` has the settings that only a restart changes.
  void Configure(const config::Settings& started, const config::Settings& current, Layers layers);
  // Call about once a second.
  void Poll();

  [[nodiscard]] std::vector<admin::NodeFacts::Expiry> ListExpiring() const;
  void RegisterMetrics(admin::Metrics& metrics) const;

 private:
  struct Use {
    std::string type;  // and name: the subject of the problem
    std::string name;
    std::string setting;

    bool operator<(const Use& other) const {
      return std::tie(type, name, setting) < std::tie(other.type, other.name, other.setting);
    }
  };
  struct File {
    explicit File(const std::string& path) : watch({path}) {}

    tls::FileWatch watch;
    std::vector<tls::Validity> certificates;
    std::vector<tls::Validity> crls;
  };

  void AddFile(Use use, const std::string& path);
  static void ReadDates(const std::string& path, File& file);
  void LogExpiring(std::int64_t now_s);

  Layers layers_;
  std::map<Use, std::string> paths_;
  std::map<std::string, File> files_;  // by path
  std::map<std::string, std::int64_t> logged_days_;

  mutable std::mutex mutex_;
  std::map<Use, tls::Validity> most_urgent_;
};

}  // namespace tern::node
