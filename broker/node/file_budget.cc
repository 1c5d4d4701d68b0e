#include "broker/node/file_budget.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <stdexcept>
#include <string>
#include <system_error>

#include "cluster/directory/types.h"
#include "storage/base/log.h"
#include "storage/table/engine.h"

namespace tern::node {
namespace {

// With fewer the node may run out of descriptors before it has started.
constexpr std::uint32_t kOpenFileLimitMin = 64;
// Never reserved: what a small node opens at start, and a few clients.
constexpr std::uint32_t kUnreservedMin = 48;
// Journal segments, folder syncs, /proc, and files that a reload reads.
constexpr std::uint32_t kJournalAndMiscFiles = 16;
// The HTTP server's 64 connections, its event loop, and the files that its workers read.
constexpr std::uint32_t kAdminPortFiles = 80;
// The remote connection, a dial with its name lookup, and two pipe pairs during a handover.
constexpr std::uint32_t kBridgeFiles = 8;
// A gRPC connection, the one that it replaces, a name lookup, TLS files and gRPC's own descriptors.
constexpr std::uint32_t kGrpcHookFiles = 8;
// A connection with its name lookup, wake-ups and secret files, and the same for `sink test`.
constexpr std::uint32_t kSinkFiles = 16;
// librdkafka has a socket and a pipe for each Kafka broker.
constexpr std::uint32_t kKafkaSinkFiles = 64;
// One connection for each of five lane classes in both directions, in the largest cluster, and 64
// for handshakes and name lookups.
constexpr auto kPeerFiles = static_cast<std::uint32_t>(directory::kNodesMax * 10 + 64);

}  // namespace

FileBudget PlanFileBudget(const config::Settings& settings, std::uint32_t limit) {
  FileBudget budget;
  budget.limit = limit;
  budget.table_files = std::clamp(limit / 8, table::kOpenFilesMin, table::kOpenFilesMax);
  budget.wanted_reserve = budget.table_files + table::kPinnedFilesMax + kJournalAndMiscFiles;
  if (!settings.admin.http.empty()) budget.wanted_reserve += kAdminPortFiles;
  if (!settings.cluster.seeds.empty()) budget.wanted_reserve += kPeerFiles;
  budget.wanted_reserve += kBridgeFiles * static_cast<std::uint32_t>(settings.bridges.size());
  // Each request may also have a name lookup in progress.
  if (!settings.auth.http.url.empty()) {
    budget.wanted_reserve += 2 * settings.auth.http.max_concurrent;
  }
  for (const config::Hook& hook : settings.hooks) {
    budget.wanted_reserve += hook.grpc.empty() ? 2 * hook.max_calls + 2 : kGrpcHookFiles;
  }
  for (const config::Sink& sink : settings.sinks) {
    budget.wanted_reserve += sink.kafka.topic.empty() ? kSinkFiles : kKafkaSinkFiles;
  }
  budget.reserve =
      std::min({budget.wanted_reserve, limit / 2, limit - std::min(limit, kUnreservedMin)});
  budget.client_fd_limit = limit - budget.reserve;
  return budget;
}

FileBudget PlanFileBudget(const config::Settings& settings) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = RLIM_INFINITY;
  return PlanFileBudget(settings,
                        static_cast<std::uint32_t>(std::min<rlim_t>(limit.rlim_cur, INT_MAX)));
}

void RaiseOpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= limit.rlim_max) return;
  const rlimit raised{limit.rlim_max, limit.rlim_max};
  if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) return;
  const std::string error = std::generic_category().message(errno);
  log::Warn("cannot raise the soft limit on open files; raise it before starting (ulimit -n)",
            {{"soft", limit.rlim_cur}, {"hard", limit.rlim_max}, {"error", error}});
}

bool HasRoomForClients(const FileBudget& budget) {
  const int lowest_free = ::open("/", O_PATH | O_CLOEXEC);
  if (lowest_free >= 0) ::close(lowest_free);
  return lowest_free >= 0 && static_cast<std::uint32_t>(lowest_free) < budget.client_fd_limit;
}

void RequireRoomForClients(const FileBudget& budget) {
  if (budget.limit >= kOpenFileLimitMin && HasRoomForClients(budget)) return;
  throw std::runtime_error("the limit of " + std::to_string(budget.limit) +
                           " open files leaves none for clients; raise the hard limit (ulimit -n, "
                           "LimitNOFILE, --ulimit nofile)");
}

}  // namespace tern::node
