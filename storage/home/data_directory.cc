#include "storage/home/data_directory.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <random>
#include <utility>
#include <vector>

#include "storage/base/damage.h"
#include "storage/base/log.h"
#include "storage/home/verify.h"
#include "storage/journal/segment.h"

namespace tern::home {
namespace {

// After a kill, the loss of what was synced in the last such interval may go unnoticed.
constexpr std::chrono::milliseconds kEndMarkInterval(10);

// What comes from the file system names the file; this adds what to do about it.
Status WithWayOut(Status status) {
  switch (status.kind()) {
    case Status::Kind::kFull:
      return {status.kind(), status.sentence() + "; free disk space and restart"};
    case Status::Kind::kNotWritable:
      return {
          status.kind(),
          status.sentence() +
              "; make it writable for the user that runs ternmq, or use a different node.data_dir"};
    case Status::Kind::kIo:
      return {status.kind(), status.sentence() + "; check the kernel log for disk errors"};
    default:
      return status;
  }
}

Status HasSegments(disk::Files& files, bool& any) {
  std::vector<std::string> names;
  const Status status = files.List(journal::kJournalFolder, names);
  any = std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return journal::ParseSegmentName(name).has_value();
  });
  return status.kind() == Status::Kind::kNotFound ? Status() : status;
}

bool HasTables(const std::filesystem::path& folder) {
  std::error_code error;
  return std::filesystem::exists(folder / "CURRENT", error);
}

// For a directory that has no IDENTITY: a new one, unless there is something in it.
Status Found(disk::Files& files, const Options& options, Identity& identity) {
  if (Status status = RequireNoData(files, options.folder); !status.ok()) return status;
  const Options::Membership member =
      options.membership.value_or(Options::Membership{DrawId(), DrawId()});
  identity.directory = member.directory;
  identity.cluster = member.cluster;
  identity.node = options.node;
  identity.shards = options.shards;
  return {};
}

Status IsOurs(disk::Files& files, const Options& options, const Identity& identity) {
  if (identity.node != options.node && options.node_is_chosen) {
    return {Status::Kind::kNotOurs,
            files.Describe(kIdentityName) + ": the data directory belongs to node " +
                identity.node + ", but this is node " + options.node +
                "; use a different node.data_dir, or restore the previous node.name"};
  }
  const bool is_doubling = options.shards % identity.shards == 0 &&
                           std::has_single_bit(options.shards / identity.shards);
  if (!is_doubling && options.shards_are_chosen) {
    return {Status::Kind::kNotOurs,
            files.Describe(kIdentityName) + ": the data directory was created with " +
                std::to_string(identity.shards) +
                " shards, which can only be doubled; set cluster.shards to the current number or "
                "twice that, or leave the setting out"};
  }
  if (options.membership && options.membership->cluster != identity.cluster) {
    return {Status::Kind::kNotOurs,
            files.Describe(kIdentityName) + ": the data directory belongs to cluster " +
                ToText(identity.cluster) + ", but this node is joining cluster " +
                ToText(options.membership->cluster) + "; use a different node.data_dir"};
  }
  bool segments = false;
  if (Status status = HasSegments(files, segments); !status.ok()) return status;
  if (identity.complete && !segments) {
    return {Status::Kind::kCorrupt, files.Describe(journal::kJournalFolder) +
                                        ": the journal is missing" + kCorruptionAdvice};
  }
  return {};
}

// Recovery makes a spare of the segment that was prepared ahead.
Status RemoveSpareSegments(disk::Files& files) {
  Identity identity;
  Status status = ReadIdentity(files, identity);
  journal::DurableEnd known_end;
  if (status.ok()) {
    status = journal::EndMark(files, {identity.directory, identity.cluster}, {}).Read(known_end);
  }
  journal::Recovery recovery;
  if (status.ok()) {
    status = journal::Recover(files, identity.directory, recovery, identity.complete, known_end);
  }
  for (const std::uint64_t spare : recovery.spares) {
    if (status.ok()) status = files.Remove(journal::SpareName(spare));
  }
  return status.ok() ? files.SyncFolder(journal::kJournalFolder) : status;
}

}  // namespace

Id DrawId() {
  std::random_device device;
  Id id;
  for (std::size_t i = 0; i < id.size(); i += 4) {
    const std::uint32_t word = device();
    for (std::size_t j = 0; j < 4; ++j) id[i + j] = static_cast<std::uint8_t>(word >> (8 * j));
  }
  return id;
}

Status RequireNoData(disk::Files& files, const std::filesystem::path& folder) {
  bool segments = false;
  if (Status status = HasSegments(files, segments); !status.ok()) return status;
  if (!segments && !HasTables(folder / kTablesFolder)) return {};
  return {Status::Kind::kCorrupt, files.Describe(kIdentityName) +
                                      ": is missing, but the directory contains data" +
                                      kCorruptionAdvice};
}

Status VerifyIdentity(disk::Files& files, const Options& options) {
  Identity identity;
  const Status status = ReadIdentity(files, identity);
  if (status.kind() == Status::Kind::kNotFound) return RequireNoData(files, options.folder);
  return status.ok() ? IsOurs(files, options, identity) : status;
}

Status DataDirectory::Open(disk::Files& files, Options options,
                           std::unique_ptr<DataDirectory>& directory) {
  Status status = TryOpen(files, options, directory);
  if (status.kind() != Status::Kind::kFull || !RemoveSpareSegments(files).ok()) return status;
  log::Warn("the disk is full; deleted the journal's spare segments in order to start");
  return TryOpen(files, std::move(options), directory);
}

Status DataDirectory::TryOpen(disk::Files& files, Options options,
                              std::unique_ptr<DataDirectory>& directory) {
  options.tables.folder = options.folder / kTablesFolder;
  std::unique_ptr<DataDirectory> made(new DataDirectory());
  Identity& identity = made->identity_;
  Status status = ReadIdentity(files, identity);
  made->fresh_ = status.kind() == Status::Kind::kNotFound;
  if (made->fresh_) {
    status = Found(files, options, identity);
  } else if (status.ok()) {
    status = IsOurs(files, options, identity);
  }
  if (!status.ok()) return WithWayOut(status);
  ++identity.boot;
  if (status = WriteIdentity(files, identity); !status.ok()) return WithWayOut(status);
  options.journal.identity = identity.directory;
  options.journal.boot_number_min = identity.boot;
  options.tables.identity = identity.directory;
  options.journal.must_exist = identity.complete;
  options.tables.must_exist = identity.complete;
  // A journal that is driven by hand must not depend on the clock.
  options.journal.end_mark = &made->end_mark_.emplace(
      files, journal::EndMark::Owner{identity.directory, identity.cluster},
      options.journal.by_hand ? std::chrono::milliseconds(0) : kEndMarkInterval);
  // Opening the journal adds a segment. With the tables first, a restart loop over damaged tables
  // does not fill the disk.
  status = table::Engine::Open(options.tables, made->tables_);
  if (status.ok())
    status = journal::Journal::Open(files, options.journal, made->recovery_, made->journal_);
  // The journal's may be higher, where an old IDENTITY was put back.
  if (status.ok() && (!identity.complete || identity.boot != made->journal_->boot().number)) {
    identity.complete = true;
    identity.boot = made->journal_->boot().number;
    status = WriteIdentity(files, identity);
  }
  if (!status.ok()) return WithWayOut(status);
  directory = std::move(made);
  return {};
}

DataDirectory::~DataDirectory() {
  Close();
}

void DataDirectory::Close() {
  if (journal_) journal_->Stop();
  tables_.reset();
}

}  // namespace tern::home
