// Several nodes in one process: hosts over a network that a test cuts, journals that forget, tables
// on real files.
//
// One thread turns all of them, in virtual time that stands still while a journal works. Tasks for
// the I/O pool wait in a row, and a node runs one in each of its turns, so that a crash can come
// between any two. Or, with ClusterOptions::real, over the loopback device, with I/O pools and in
// real time.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "cluster/group/host.h"
#include "cluster/snapshot/transfers.h"
#include "cluster/wire/group_transport.h"
#include "storage/disk/io_pool.h"
#include "tests/disk/memory_files.h"
#include "tests/group/rows_machine.h"
#include "tests/peer/simulated_net.h"

namespace tern::group {

struct ClusterOptions {
  bool real = false;
  std::uint32_t groups = 1;
  std::size_t voters = 3;
  std::uint64_t seed = 1;
  bool piggybacks_commit = false;
  HostOptions host;  // callbacks are the node's own
  peer::Limits lanes;
  snapshot::Sender::Options sender;
  snapshot::Receiver::Options receiver;
  snapshot::Comparison::Options comparison;
  std::size_t segment_bytes = 1U << 20U;
  bool sync = true;  // false: the journal reports what it has not synced
};

class Cluster;

// Replica N of every group, on the node "tern-N".
class Node {
 public:
  Node(Cluster& cluster, std::uint64_t number) : cluster_(cluster), number_(number) {}
  ~Node();

  [[nodiscard]] std::string name() const { return "tern-" + std::to_string(number_); }
  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] bool Up() const { return host_ != nullptr; }
  [[nodiscard]] Host& host() { return *host_; }
  [[nodiscard]] table::Engine& engine() { return *engine_; }
  [[nodiscard]] disk::MemoryFiles& files() { return files_; }
  [[nodiscard]] peer::Channel& channel() { return *channel_; }
  [[nodiscard]] wire::GroupTransport& transport() { return *transport_; }
  [[nodiscard]] snapshot::Transfers& transfers() { return *transfers_; }
  [[nodiscard]] RowsMachine::Board& board(std::uint32_t group) { return boards_[group]; }
  // Tasks that the I/O pool has run since the start.
  [[nodiscard]] std::size_t io_done() const { return io_done_; }
  // Tasks wait while it says no.
  void SetIoGate(std::function<bool()> gate) { io_gate_ = std::move(gate); }
  // Of the tables' device; a test may take it away.
  void SetRoom(bool room) { room_ = room; }
  // Of its journal, in use.
  [[nodiscard]] std::int64_t segments() const { return journal_->counters().segments.Value(); }

  // `members` found the groups where the disk does not have them; none: the node joins.
  void Start(const std::vector<raft::ReplicaId>& members);
  // Where the others are, after a start of any of them.
  void SetPeers();
  [[nodiscard]] const std::string& address() const { return address_; }
  void Turn(std::uint64_t now_ms);
  // What a journal has not answered yet.
  [[nodiscard]] bool AwaitsDisk();

  // As a process that was asked to end, its peers turning meanwhile.
  void Stop();
  // The process is gone, between two steps. What the journal had not synced is there or not; of the
  // tables what was flushed, which may be everything so far.
  void Crash(disk::MemoryFiles::Survivors survivors, std::uint64_t seed, bool flushed = false);
  void LoseDisk();

 private:
  void Post(std::function<void()> task);
  [[nodiscard]] bool RunIo(std::function<void()> task);
  void OpenStorage();
  void OpenChannel();
  void AddGroup(std::uint32_t id, const std::vector<raft::ReplicaId>& members);
  void Close();
  [[nodiscard]] std::filesystem::path Folder() const;

  Cluster& cluster_;
  const std::uint64_t number_;
  disk::MemoryFiles files_;
  std::map<std::uint32_t, RowsMachine::Board> boards_;
  std::atomic<bool> gone_{false};  // its end is no failure of the test

  std::unique_ptr<table::Engine> engine_;
  journal::Recovery recovery_;
  std::unique_ptr<journal::Journal> journal_;
  std::unique_ptr<peer::Channel> channel_;
  std::unique_ptr<wire::GroupTransport> transport_;
  std::unique_ptr<Host> host_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  std::string address_;
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_;  // under mutex_
  std::unique_ptr<disk::IoPool> pool_;         // of a real one; else:
  std::deque<std::function<void()>> io_;
  std::size_t io_done_ = 0;
  std::function<bool()> io_gate_;
  std::atomic<bool> room_{true};
};

class Cluster {
 public:
  explicit Cluster(ClusterOptions options);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  [[nodiscard]] const ClusterOptions& options() const { return options_; }
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  [[nodiscard]] peer::SimulatedNet& net() { return net_; }
  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_; }
  // By number, from 1.
  [[nodiscard]] Node& node(std::uint64_t number) { return *nodes_[number - 1]; }
  [[nodiscard]] std::vector<std::unique_ptr<Node>>& nodes() { return nodes_; }
  std::unique_ptr<peer::Channel> NewChannel(peer::ChannelOptions options, std::string& address);

  // The founding voters.
  [[nodiscard]] std::vector<raft::ReplicaId> Founders() const;
  void StartAll();
  // Those that are down.
  void StartMissing();
  // One more node, with an empty disk.
  Node& Join();

  // Everybody once.
  void Turn();
  // Turns until it holds; false when that takes a minute of real time.
  bool Until(const std::function<bool()>& condition);
  void Pass(std::uint64_t ms);

  // The node that leads and may propose; nullptr while there is none.
  [[nodiscard]] Node* Leader(std::uint32_t group);
  // Waits for a leader and until it has answered this command.
  bool Commit(std::uint32_t group, const std::string& command);
  // The same for "prefixN=...", N in [from, to), many at once.
  bool CommitMany(std::uint32_t group, const std::string& prefix, int from, int to,
                  std::size_t value_bytes = 8);
  // All nodes that are up have the rows of the leader, who has applied everything.
  bool Agree(std::uint32_t group);

 private:
  // Proposes the commands again whenever a change of leader drops them.
  bool CommitBatch(std::uint32_t group, const std::vector<SharedBytes>& commands);

  ClusterOptions options_;
  std::filesystem::path folder_;
  peer::SimulatedNet net_;
  std::uint64_t now_ms_ = 1;
  std::uint64_t last_tag_ = 0;
  std::vector<std::unique_ptr<Node>> nodes_;
};

}  // namespace tern::group
