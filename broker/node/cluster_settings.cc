#include "broker/node/cluster_settings.h"

#include "broker/config/check.h"
#include "broker/config/field.h"
#include "cluster/life/admission.h"
#include "storage/base/log.h"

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
  // More leaders than that are one per shard, to which the cluster changes after its bootstrap.
  if (cluster.store_leaders <= config::kFoundingSetsMax) options.shard_sets = cluster.store_leaders;
  options.formats = FormatsOf(cluster);
  options.tls = TlsFilesOf(cluster);
  return options;
}

std::optional<Membership> JoinCluster(const config::Settings& settings, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const bootstrap::ReportPhase& report) {
  const bootstrap::Options options = MakeBootstrapOptions(settings);
  std::optional<Membership> membership = bootstrap::FindCluster(options, files, stopped, report);
  if (membership && membership->record.sections != settings.cluster.store_leaders &&
      options.formats < life::kLeadsByShard) {
    log::Warn("ignoring cluster.store_leaders: it differs from the value fixed at bootstrap",
              {{"here", settings.cluster.store_leaders}, {"founded", membership->record.sections}});
  }
  return membership;
}

directory::FormatVersion FormatsOf(const config::Cluster& cluster) {
  return cluster.formats == 0 ? life::kUnderstood : directory::FormatVersion(cluster.formats);
}

peer::TlsFiles TlsFilesOf(const config::Cluster& cluster) {
  return {cluster.tls.ca, cluster.tls.cert, cluster.tls.key};
}

}  // namespace tern::node
