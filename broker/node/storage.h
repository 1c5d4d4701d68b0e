// What a node keeps on its disk, opened as its settings say: the lock, the data directory, the I/O
// pool; and how it fares.
//
// Life: made first thing by main, before the node, which it outlives; Close() last of all.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/admission/disk_plan.h"
#include "broker/admission/node_state.h"
#include "broker/config/settings.h"
#include "broker/node/cluster_settings.h"
#include "broker/store/loop/shard_groups.h"
#include "storage/disk/data_dir_lock.h"
#include "storage/disk/io_pool.h"
#include "storage/disk/real_files.h"
#include "storage/home/data_directory.h"

namespace tern::node {

// Settings that somebody gave, rather than their defaults; only those have to fit what is there.
struct Chosen {
  bool node_name = true;
  bool shards = true;
};

class Storage {
 public:
  // Founds or recalls the cluster, once the folder is locked; see JoinCluster(). Empty: alone.
  using Join = std::function<std::optional<Membership>(disk::Files& files)>;
  // Throws disk::DataDirError with a sentence that names the file and the way out, and what `join`
  // throws.
  Storage(const config::Settings& settings, const Chosen& chosen, const Join& join = {});
  ~Storage();
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;

  // Nothing: a cluster of one.
  [[nodiscard]] const std::optional<Membership>& membership() const { return membership_; }
  // The node's name as its data directory has it.
  [[nodiscard]] const std::string& node_name() const { return data_->identity().node; }
  [[nodiscard]] replica::Backing backing();
  [[nodiscard]] home::DataDirectory& data() { return *data_; }
  [[nodiscard]] disk::IoPool& io() { return io_; }

  // The next start may begin anew, see bootstrap::RecordDeparture(). A thread of the I/O pool.
  void KeepLeft();
  // Call when the store serves.
  void NoteConverted();

  // Whether this standalone node had the Raft group of run-time users, roles and bans at its start.
  [[nodiscard]] bool has_account_group() const { return has_account_group_; }
  // Must succeed before a standalone node adds that group. Blocks.
  Status RecordAccountGroup();

  // Any thread. Nothing: the device cannot be asked.
  [[nodiscard]] std::optional<std::uint64_t> FreeBytes();
  [[nodiscard]] bool WaitsForRoom() const {
    return data_->journal().GetState() == journal::State::kFull;
  }
  // Any thread; see admission::DiskPlan.
  [[nodiscard]] std::uint64_t GetWorkingBytes(std::uint64_t log_bytes) const;
  [[nodiscard]] std::uint64_t GetUsableBytes() const;
  // Any thread.
  [[nodiscard]] std::uint64_t ReadCapacity() const;
  [[nodiscard]] admission::FullDisk DescribeFullDisk(std::uint64_t free_bytes) const;
  // Any thread. Runs table::Engine::CompactDeletions() on the I/O pool, unless its queue is full.
  void ScheduleCompaction();

  // The groups have ended: runs what is queued, makes the journal durable, closes the tables.
  void Close();

 private:
  const config::Settings& settings_;
  disk::DataDirLock lock_;
  disk::RealFiles files_;
  const admission::DiskPlan plan_;
  disk::IoPool io_;
  std::optional<Membership> membership_;
  std::unique_ptr<home::DataDirectory> data_;
  bool has_account_group_ = false;
};

}  // namespace tern::node
