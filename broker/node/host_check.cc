#include "broker/node/host_check.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>

#include "broker/admission/memory_watch.h"
#include "broker/config/assignment.h"
#include "broker/config/field.h"
#include "broker/config/tenant_warnings.h"
#include "broker/node/file_budget.h"
#include "cluster/bootstrap/cluster_file.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/real_files.h"
#include "storage/home/replacement.h"
#include "storage/home/stale_mark.h"
#include "storage/home/verify.h"
#include "storage/journal/segment.h"

namespace tern::node {
namespace {

// Returns errno, or 0. A socket that does not listen is in no other socket's way.
int ProbeBind(const addrinfo& address, bool both_families) {
  const int fd = ::socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int on = 1;
  const int v6_only = both_families ? 0 : 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (address.ai_family == AF_INET6) {
    ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof(v6_only));
  }
  const int error = ::bind(fd, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno;
  ::close(fd);
  return error;
}

// Returns 0 if one address of the host can be bound, and EADDRNOTAVAIL if it has none.
int ProbeHost(const config::HostPort& bind) {
  const bool both_families = bind.host == "*";
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(both_families ? "::" : bind.host.c_str(), std::to_string(bind.port).c_str(),
                    &hints, &found) != 0) {
    return EADDRNOTAVAIL;
  }
  int error = EADDRNOTAVAIL;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    error = ProbeBind(*entry, both_families);
    if (error == 0 || error == EADDRINUSE) break;
  }
  ::freeaddrinfo(found);
  return both_families && error == EAFNOSUPPORT ? ProbeHost({"0.0.0.0", bind.port}) : error;
}

// The pid of the process that has locked the file, or nothing. Trying the lock instead could make a
// broker fail that starts at this moment.
std::string FindLockHolder(const std::filesystem::path& file) {
  struct stat status {};
  std::string pid;
  if (::stat(file.c_str(), &status) != 0 || !(std::ifstream(file) >> pid)) return "";
  std::ifstream locks("/proc/locks");
  for (std::string line; std::getline(locks, line);) {
    if (line.find(' ' + pid + ' ') != std::string::npos &&
        line.find(':' + std::to_string(status.st_ino) + ' ') != std::string::npos) {
      return pid;
    }
  }
  return "";
}

// Connecting instead would show up in the other process's log.
bool IsUnixSocketBound(const std::string& path) {
  std::ifstream sockets("/proc/net/unix");
  for (std::string line; std::getline(sockets, line);) {
    if (line.ends_with(' ' + path)) return true;
  }
  return false;
}

class HostChecker {
 public:
  explicit HostChecker(config::Loaded& loaded) : loaded_(loaded), settings_(loaded.settings) {}

  ExitCode Run() {
    CheckOpenFileLimit();
    const bool may_open_files = loaded_.ok();
    const std::string problem = FindDataDirectoryProblem();
    if (!problem.empty()) AddProblem("node.data_dir", problem);
    if (!settings_.cluster.seeds.empty()) CheckAddress("cluster.listen", settings_.cluster.listen);
    if (settings_.node.role != config::NodeRole::kArbiter) {
      for (std::size_t i = 0; i < settings_.listeners.size(); ++i) {
        CheckAddress("listeners[" + std::to_string(i) + "].bind", settings_.listeners[i].bind);
      }
    }
    if (!settings_.admin.http.empty()) CheckAddress("admin.http", settings_.admin.http);
    if (settings_.cluster.seeds.empty()) CheckTenantQuotas();
    config::MakeOneLineEach(loaded_.problems);
    config::MakeOneLineEach(loaded_.warnings);
    return may_open_files && !problem.empty() ? ExitCode::kDataDirectory : ExitCode::kFailure;
  }

 private:
  [[nodiscard]] std::string Locate(const std::string& key, const std::string& sentence) const {
    const auto origin = loaded_.origins.find(key);
    return config::Problem(origin != loaded_.origins.end() ? origin->second : "default", key,
                           sentence);
  }
  void AddProblem(const std::string& key, const std::string& sentence) {
    loaded_.problems.push_back(Locate(key, sentence));
  }
  void WarnInUse(const std::string& key, const std::string& what, const std::string& holder) {
    loaded_.warnings.push_back(
        Locate(key, what + " is in use by " + holder + ", which must stop before the start"));
  }

  // Against the whole disk, because the start decides on the journal and the reserve.
  void CheckTenantQuotas() {
    std::vector<tenancy::Quotas> quotas;
    quotas.reserve(settings_.tenants.size());
    for (const config::Tenant& tenant : settings_.tenants) quotas.push_back(tenant.quotas);
    std::error_code error;
    std::filesystem::path path = MakeAbsolute(settings_.node.data_dir);
    while (path.has_relative_path() && !std::filesystem::exists(path, error))
      path = path.parent_path();
    const std::uint64_t disk_bytes = std::filesystem::space(path, error).capacity;
    const config::NodeCapacity node{
        error ? 0 : disk_bytes, admission::BudgetOf(settings_.node.memory),
        config::GetConnectionLimit(settings_, PlanFileBudget(settings_).client_fd_limit)};
    for (std::string& warning : config::ListOvercommitments(settings_, quotas, 0, {&node, 1})) {
      loaded_.warnings.push_back(std::move(warning));
    }
  }

  void CheckOpenFileLimit() {
    try {
      RaiseOpenFileLimit();
      RequireRoomForClients(PlanFileBudget(settings_));
    } catch (const std::runtime_error& error) {
      loaded_.problems.emplace_back(error.what());
    }
  }

  void CheckAddress(const std::string& key, const config::HostPort& bind) {
    if (bind.is_unix()) return CheckUnixSocket(key, bind.host.substr(bind.host.find(':') + 1));
    const int error = ProbeHost(bind);
    const std::string address = config::FormatHostPort(bind);
    if (error == 0) return;
    if (error == EADDRINUSE) return WarnInUse(key, address, "another process");
    AddProblem(key, "cannot listen on " + address + ": " + std::generic_category().message(error) +
                        (error == EACCES ? "; ports below 1024 need CAP_NET_BIND_SERVICE"
                                         : "; use an address of this machine"));
  }

  void CheckUnixSocket(const std::string& key, const std::string& path) {
    std::error_code ignored;
    const std::filesystem::file_status status = std::filesystem::symlink_status(path, ignored);
    const std::filesystem::path folder = MakeAbsolute(path).parent_path();
    // The start creates the data directory and its parents first.
    const bool is_created =
        !std::filesystem::exists(folder, ignored) &&
        (MakeAbsolute(settings_.node.data_dir) / "").string().starts_with((folder / "").string());
    if (std::filesystem::exists(status) && !std::filesystem::is_socket(status)) {
      AddProblem(key, path + " exists and is not a socket; remove it, or use another path");
    } else if (const std::string problem = FindAccessProblem(folder / ".", W_OK | X_OK);
               !problem.empty() && !is_created) {
      AddProblem(key, "cannot create " + path + " in its directory: " + problem);
    } else if (std::filesystem::is_socket(status) && IsUnixSocketBound(path)) {
      WarnInUse(key, path, "another process");
    }
  }

  static std::filesystem::path MakeAbsolute(const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::absolute(path, ignored).lexically_normal();
  }

  // This and the following functions return an empty string if there is no problem.
  static std::string FindAccessProblem(const std::filesystem::path& path, int mode) {
    return ::access(path.c_str(), mode) == 0 ? "" : std::generic_category().message(errno);
  }

  std::string FindDataDirectoryProblem() {
    const std::filesystem::path directory = MakeAbsolute(settings_.node.data_dir);
    std::error_code ignored;
    std::filesystem::path existing = directory;
    while (existing.has_relative_path() &&
           !std::filesystem::exists(std::filesystem::symlink_status(existing, ignored))) {
      existing = existing.parent_path();
    }
    const bool is_new = existing != directory;
    if (const std::string problem =
            FindAccessProblem(existing / ".", W_OK | X_OK | (is_new ? 0 : R_OK));
        !problem.empty()) {
      return directory.string() + (is_new ? " cannot be created: " : " is not writable: ") +
             problem + "; use a directory that this user can write to";
    }
    if (is_new) return "";
    if (const std::string pid = FindLockHolder(directory / "LOCK"); !pid.empty()) {
      WarnInUse("node.data_dir", directory.string(), "another ternmq (pid " + pid + ')');
    }
    const std::string problem = FindUnusableFile(directory);
    return problem.empty() ? FindIdentityProblem(directory) : problem;
  }

  // A start as root leaves such files behind.
  static std::string FindUnusableFile(const std::filesystem::path& directory) {
    std::string found;
    const auto check = [&found](const std::filesystem::path& path, int mode) {
      if (!found.empty() || ::access(path.c_str(), mode) == 0 || errno == ENOENT) return;
      const std::string reason = std::generic_category().message(errno);
      found = path.string() + " cannot be used: " + reason + "; make this user its owner";
    };
    check(directory / "LOCK", R_OK | W_OK);
    for (const char* folder : {journal::kJournalFolder, home::kTablesFolder}) {
      check(directory / folder, R_OK | W_OK | X_OK);
      std::error_code error;
      for (std::filesystem::directory_iterator entry(directory / folder, error), end;
           !error && entry != end; entry.increment(error)) {
        check(entry->path(), R_OK);
      }
    }
    return found;
  }

  [[nodiscard]] std::string FindIdentityProblem(const std::filesystem::path& directory) const {
    disk::RealFiles files(directory);
    if (home::IsReplacementPending(files)) return "";  // the start finishes it
    std::optional<life::Card> card;
    try {
      card = bootstrap::ReadClusterFile(files);
    } catch (const disk::DataDirError& error) {
      return error.what();
    }
    const bool is_standalone = settings_.cluster.seeds.empty();
    const bool is_member = card && card->record;
    if (is_standalone && is_member) {
      return directory.string() +
             " belongs to a cluster node, but cluster.seeds is empty; set cluster.seeds, or use a "
             "different directory";
    }
    if (card && card->left) return "";  // it rejoins empty
    // A member of a cluster takes its name and the number of shards from its data.
    home::Options options;
    options.folder = directory;
    options.node = settings_.node.name;
    options.node_is_chosen = is_standalone && loaded_.origins.contains("node.name");
    options.shards = settings_.cluster.shards;
    options.shards_are_chosen = is_standalone && loaded_.origins.contains("cluster.shards");
    Status status = home::VerifyIdentity(files, options);
    const bool replaces_damage = is_member && settings_.cluster.auto_rejoin;
    if (replaces_damage && (status.ok() || status.kind() == Status::Kind::kCorrupt)) return "";
    std::string stale;
    if (status.ok() && !is_standalone) status = home::ReadStaleMark(files, stale);
    return status.ok() ? stale : status.sentence();
  }

  config::Loaded& loaded_;
  const config::Settings& settings_;
};

}  // namespace

ExitCode CheckHost(config::Loaded& loaded) {
  return HostChecker(loaded).Run();
}

}  // namespace tern::node
