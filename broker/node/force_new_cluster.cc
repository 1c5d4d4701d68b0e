#include "broker/node/force_new_cluster.h"

#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "broker/node/file_budget.h"
#include "broker/recovery/rebuild.h"
#include "broker/store/state/limits.h"
#include "cluster/bootstrap/cluster_file.h"
#include "cluster/life/succession.h"
#include "storage/base/log.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/real_files.h"
#include "storage/home/replacement.h"
#include "storage/home/stale_mark.h"

namespace tern::node {
namespace {

// The new journal holds one record per group. The node makes segments of its own size later.
constexpr std::uint64_t kRecoverySegmentBytes = std::uint64_t{1} << 20U;

// The original data directory, as read.
struct Survivor {
  home::Identity identity;
  life::Card card;
  journal::Recovery journal;
  replica::ShardLimits limits;
  recovery::Report report;
};

[[noreturn]] void RefuseRecovery(const std::string& why) {
  bootstrap::RejectDataDirectory("cannot force a new cluster: " + why);
}

void RequireForRecovery(const Status& status) {
  if (!status.ok()) RefuseRecovery(status.sentence());
}

// Before the lock is taken, which would create the directory.
void RequireOwnDirectory(const std::filesystem::path& folder) {
  struct stat found {};
  if (stat((folder / journal::kJournalFolder).c_str(), &found) != 0 &&
      stat((folder / home::kTablesFolder).c_str(), &found) != 0) {
    RefuseRecovery(folder.string() +
                   " holds no data, or is not readable; check node.data_dir and the user");
  }
  // Root could write files that the service then cannot read.
  if (geteuid() == 0 && found.st_uid != 0) {
    RefuseRecovery(folder.string() + " belongs to user ID " + std::to_string(found.st_uid) +
                   "; run this command as that user, not as root");
  }
}

void ReadSurvivor(const config::Settings& settings, disk::Files& files, Survivor& survivor) {
  RequireForRecovery(home::ReadIdentity(files, survivor.identity));
  const home::Identity& identity = survivor.identity;
  const std::optional<life::Card> card = bootstrap::ReadClusterFile(files);
  if (!card || !card->record) {
    RefuseRecovery(files.Describe(bootstrap::kClusterFile) +
                   " names no cluster: this is a standalone node, or the file was lost");
  }
  if (card->left) {
    RefuseRecovery("node " + identity.node +
                   " has left its cluster, so its data is outdated; use another node");
  }
  if (card->record->cluster != identity.cluster || card->self.disk != identity.directory) {
    RefuseRecovery(files.Describe(bootstrap::kClusterFile) + " belongs to another data directory");
  }
  survivor.card = *card;
  const replica::SessionLimits configured = replica::GetUnloggedLimits(settings.mqtt);
  survivor.limits = {configured.queue, configured.subscriptions, card->record->sections};
  table::Options options;
  options.folder = std::filesystem::path(settings.node.data_dir) / home::kTablesFolder;
  options.identity = identity.directory;
  options.must_exist = true;
  options.read_only = true;
  std::unique_ptr<table::Engine> tables;
  RequireForRecovery(table::Engine::Open(options, tables));
  RequireForRecovery(journal::Inspect(files, identity.directory, survivor.journal));
  RequireForRecovery(recovery::MakeReport({*tables, survivor.journal.groups}, identity,
                                          survivor.limits, survivor.report));
}

// Fills home::kStagedFolder.
void StageNewCluster(const config::Settings& settings, const Survivor& survivor) {
  home::Options options;
  options.folder = std::filesystem::path(settings.node.data_dir) / home::kStagedFolder;
  options.node = survivor.identity.node;
  options.journal.segment_bytes = kRecoverySegmentBytes;
  options.tables.free_bytes_min = settings.storage.free_bytes_min;
  disk::RealFiles files(options.folder);
  home::Identity identity = survivor.identity;
  identity.cluster = life::DeriveSuccessorId(identity.cluster, home::DrawId());
  identity.complete = false;
  RequireForRecovery(home::WriteIdentity(files, identity));

  life::Card card = survivor.card;
  card.expect = 1;
  card.complete = true;
  card.record->cluster = identity.cluster;
  card.record->founders = {{identity.node, identity.directory, card.self.address, {}}};
  bootstrap::WriteClusterFile(files, card);

  std::unique_ptr<home::DataDirectory> target;
  RequireForRecovery(home::DataDirectory::Open(files, options, target));
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  RequireForRecovery(recovery::Rebuild(
      survivor.journal.groups, survivor.report,
      {card.self.address, survivor.limits, static_cast<std::uint64_t>(now.count())}, *target));
}

void PrepareRecovery(const config::Settings& settings, disk::Files& files,
                     const Survivor& survivor) {
  try {
    RequireForRecovery(home::BeginReplacement(files, settings.node.data_dir));
    StageNewCluster(settings, survivor);
    RequireForRecovery(home::CommitReplacement(files));
  } catch (const disk::DataDirError& error) {
    // The next attempt or start removes what this cannot.
    static_cast<void>(home::AbortReplacement(settings.node.data_dir));
    bootstrap::RejectDataDirectory(error.what() + std::string(". The original data is unchanged"));
  }
}

// Returns where the original data is.
std::string FinishRecovery(disk::Files& files) {
  std::string original;
  const Status status = home::FinishReplacement(files, original);
  if (!status.ok()) {
    bootstrap::RejectDataDirectory("cannot finish --force-new-cluster: " + status.sentence() +
                                   "; remove the cause and repeat the command");
  }
  return files.Describe(original);
}

}  // namespace

void ForceNewCluster(const config::Settings& settings, bool confirmed, std::ostream& out) {
  RaiseOpenFileLimit();
  RequireOwnDirectory(settings.node.data_dir);
  const disk::DataDirLock lock(settings.node.data_dir, confirmed);
  disk::RealFiles files(settings.node.data_dir);
  if (home::IsReplacementPending(files)) {
    out << "An earlier recovery was interrupted and has yet to be finished.\n";
  } else {
    Survivor survivor;
    ReadSurvivor(settings, files, survivor);
    out << recovery::FormatReport(survivor.identity, survivor.report) << std::flush;
    std::string stale;
    RequireForRecovery(home::ReadStaleMark(files, stale));
    if (!stale.empty()) {
      out << "\nWARNING: " << stale
          << ".\nOther nodes have newer data. Recover from this one only if all of them are "
             "lost.\n";
    }
    if (confirmed) PrepareRecovery(settings, files, survivor);
  }
  if (!confirmed) {
    out << "\nNothing was changed. To proceed, make sure that the other members stay stopped,\n"
           "and repeat the command with --accept-data-loss.\n";
    return;
  }
  const std::string original = FinishRecovery(files);
  home::Identity identity;
  RequireForRecovery(home::ReadIdentity(files, identity));
  out << "\nNode " << identity.node << " is now the only member of the new cluster "
      << home::ToText(identity.cluster) << ".\n"
      << "Start it, then start the other nodes with empty data directories.\n"
      << "The original data is in " << original << "; delete it when the cluster is whole.\n";
}

void ResolveInterruptedRecovery(const config::Settings& settings, disk::Files& files) {
  if (const Status status = home::AbortReplacement(settings.node.data_dir); !status.ok()) {
    log::Warn(status.sentence());
  }
  if (!home::IsReplacementPending(files)) return;
  const std::string original = FinishRecovery(files);
  log::Warn("finished an interrupted --force-new-cluster", {{"original_data", original}});
}

}  // namespace tern::node
