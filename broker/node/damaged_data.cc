#include "broker/node/damaged_data.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "broker/node/cluster_settings.h"
#include "broker/node/force_new_cluster.h"
#include "cluster/bootstrap/cluster_file.h"
#include "cluster/bootstrap/replace_data.h"
#include "storage/base/damage.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/real_files.h"
#include "storage/home/stale_mark.h"

namespace tern::node {
namespace {

// Passes the problem to the new program image. Unlike STALE it ends with the process, so the next
// start tries the data again: an operator may have put the missing files back.
constexpr char kDamageVariable[] = "TERN_FOUND_DAMAGE";
// Without a quorum of others, what is still readable here may be needed for one.
constexpr std::chrono::seconds kCorruptWaitMax(60);

// Some libraries open their sockets without O_CLOEXEC.
void CloseDescriptorsOnExec() {
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error)) {
    const auto fd = static_cast<int>(std::strtol(at->path().filename().c_str(), nullptr, 10));
    if (fd > STDERR_FILENO) fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
}

// Returns only if it fails.
void ExecuteAnew(char** argv, const std::string& problem) {
  std::string variable = std::string(kDamageVariable) + "=" + problem;
  std::vector<char*> environment{variable.data()};
  for (char** each = environ; *each != nullptr; ++each) environment.push_back(*each);
  environment.push_back(nullptr);
  CloseDescriptorsOnExec();
  // The real path keeps the process name. An upgrade may have deleted that file.
  constexpr char kSelf[] = "/proc/self/exe";
  std::error_code ignored;
  execve(std::filesystem::read_symlink(kSelf, ignored).c_str(), argv, environment.data());
  execve(kSelf, argv, environment.data());
  log::Warn("cannot restart the process for cluster.auto_rejoin",
            {{"error", std::generic_category().message(errno)}});
}

std::string TakeDamageVariable() {
  const char* const value = std::getenv(kDamageVariable);
  std::string problem = value == nullptr ? "" : value;
  if (value != nullptr) unsetenv(kDamageVariable);
  return problem;
}

}  // namespace

void ResolveKnownDamage(const config::Settings& settings, const std::function<bool()>& stopped,
                        const bootstrap::ReportPhase& report) {
  if (settings.cluster.seeds.empty()) return;
  const std::string found = TakeDamageVariable();
  const disk::DataDirLock lock(settings.node.data_dir);
  disk::RealFiles files(settings.node.data_dir);
  ResolveInterruptedRecovery(settings, files);
  std::string stale;
  if (const Status status = home::ReadStaleMark(files, stale); !status.ok()) {
    bootstrap::RejectDataDirectory(status.sentence());
  }
  if (stale.empty() && found.empty()) return;
  const Damage damage = stale.empty() ? Damage::kCorrupt : Damage::kStale;
  const std::string& problem = stale.empty() ? found : stale;
  const std::optional<life::Card> card = bootstrap::ReadClusterFile(files);
  if (!settings.cluster.auto_rejoin || !card || !card->record) ExitOnDamage(damage, problem);
  bootstrap::DamagedMember member{*card, problem, std::nullopt};
  if (damage == Damage::kCorrupt) member.wait_max = kCorruptWaitMax;
  const std::string obstacle =
      bootstrap::ReplaceDamagedData(MakeBootstrapOptions(settings), files, member, stopped, report);
  if (!obstacle.empty()) ExitOnDamage(damage, problem + ". Not rejoining by itself: " + obstacle);
}

void HandleDamage(const config::Settings& settings, char** argv) {
  if (settings.cluster.seeds.empty()) return;
  const bool restarts = settings.cluster.auto_rejoin && argv != nullptr;
  SetDamageHandler(
      [folder = settings.node.data_dir, restarts, argv](Damage damage, const std::string& problem) {
        if (damage == Damage::kStale) {
          disk::RealFiles files(folder);
          const Status status = home::WriteStaleMark(files, problem);
          if (!status.ok()) log::Warn(status.sentence());
        }
        if (restarts) ExecuteAnew(argv, problem);
      });
}

}  // namespace tern::node
