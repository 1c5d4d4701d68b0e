// The TLS keys of a configured listener as the TLS layer takes them.
#pragma once

#include "broker/config/load.h"
#include "broker/net/tls/options.h"

namespace tern::node {

[[nodiscard]] tls::Options TlsOptionsOf(const config::ListenerTls& settings);
[[nodiscard]] tls::Options TlsOptionsOf(const config::AdminTls& settings);

// Whether a client certificate or a pre-shared key gives the user name.
[[nodiscard]] bool TakesUserFromTls(const config::Listener& listener);

// Loads the files of every TLS listener, admin.tls, cluster.tls, hook and bridge, and adds what is
// wrong to the problems and warnings of the configuration, with place and key: for the start and
// for
// --check.
void CheckTlsFiles(config::Loaded& loaded);
// The part for bridges alone, for a reload.
void CheckBridgeFiles(config::Loaded& loaded);
// The problems of the files of cluster.tls and hooks, which gRPC and libcurl reread by themselves.
[[nodiscard]] std::vector<std::string> CheckClusterAndHookFiles(config::Loaded loaded);

}  // namespace tern::node
