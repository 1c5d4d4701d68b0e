// The syncs and RPCs of a replicated commit, for one node or three, over TernMQ's gRPC transport.
// Node 0 always leads, and nothing is ever read back.
//
//   follower -> records -> leader -> append -> every node syncs -> acknowledgement -> commit
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/peer/channel.h"

namespace tern::floor {

class ReplicatedLog final : private peer::Owner {
 public:
  using Apply = std::function<void(std::string_view records)>;

  // `addresses`: of all nodes, or none for a single node. Returns when the peers are connected.
  // `has_spare`: node 2 syncs only every tenth entry, like a spare follower during group commit.
  ReplicatedLog(const std::string& file, std::uint32_t node,
                const std::vector<std::string>& addresses, bool has_spare, Apply apply);

  // Receive() is due when this is readable.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  // The leader appends its followers' records to `records`.
  void Receive(std::string& records);
  void Propose(std::string_view records);

 private:
  enum Kind : std::uint16_t { kRecords = 1, kAppend, kAcknowledge, kCommit };

  void Connect(const std::vector<std::string>& addresses);
  void Write(const SharedBytes& entry);
  void Commit();
  // From the leader to its followers, or from a follower to the leader. Flush() must follow.
  void Send(Kind kind, const SharedBytes& bytes = {});
  void Flush();

  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnDown(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnRoom(const peer::Identity&, peer::Lane) override {}

  const std::uint32_t node_;
  const bool has_spare_;
  const Apply apply_;
  const int file_;
  const int wake_fd_;
  std::size_t offset_ = 0;
  std::size_t unsynced_ = 0;  // entries of a follower
  std::deque<SharedBytes> uncommitted_;
  std::uint64_t committed_ = 0;
  std::map<std::string, std::uint64_t> acknowledged_;  // by follower
  std::mutex mutex_;
  std::vector<peer::Batch> inbox_;  // under mutex_
  std::unique_ptr<peer::Channel> channel_;
  std::vector<std::shared_ptr<peer::Link>> links_;
};

}  // namespace tern::floor
