#include "broker/node/cluster_settings.h"

#include <algorithm>
#include "broker/config/field.h"
#include "cluster/life/admission.h"

namespace tern::node {

bootstrap::Options MakeBootstrapOptions(const config::Settings& settings) {
  const config::Cluster& cluster = settings.cluster;
  bootstrap::Options options;
  options.node_name = settings.node.name;
  options.instance = settings.node.instance;
  options.listen = FormatHostPort(cluster.listen);
  options.advertise = FormatHostPort(cluster.advertise);
  options.advertise_host = cluster.advertise.host;
  for (const config::HostPort& seed : cluster.seeds) {
    options.seeds.push_back({FormatHostPort(seed), seed.host, seed.port});
  }
  options.expect = cluster.expect;
  options.shards = cluster.shards;
  options.formats = FormatsOf(cluster);
  options.tls = TlsFilesOf(cluster);
  return options;
}

std::optional<Membership> JoinCluster(const config::Settings& settings, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const bootstrap::ReportPhase& report) {
  return bootstrap::FindCluster(MakeBootstrapOptions(settings), files, stopped, report);
}

directory::FormatVersion FormatsOf(const config::Cluster& cluster) {
  if (cluster.formats == 0) return life::kUnderstood;
  return std::max(directory::FormatVersion(cluster.formats), directory::kOldestWrittenFormat);
}

peer::TlsFiles TlsFilesOf(const config::Cluster& cluster) {
  return {cluster.tls.ca, cluster.tls.cert, cluster.tls.key};
}

}  // namespace tern::node
