// The syncs and RPCs of a replicated commit, for one node or three.
// Node 0 always leads, and nothing is ever read back.
//
//   follower -> records -> leader -> append -> every node syncs -> acknowledgement -> commit
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternfloor/clients.h"
#include "tools/ternfloor/peers.h"

namespace tern::floor {

class ReplicatedLog {
 public:
  // `has_spare`: node 2 syncs only every tenth entry, like a spare follower during group commit.
  ReplicatedLog(const std::string& file, Peers& peers, Clients& clients, bool has_spare);

  // The leader appends its followers' records to `records`.
  void Receive(std::string& records);
  void Propose(std::string_view records);

 private:
  void Write(const SharedBytes& entry);
  void Commit();
  // From the leader to its followers, or from a follower to the leader. Flush() must follow.
  void Send(FrameKind kind, const SharedBytes& bytes = {});
  void Flush();

  Peers& peers_;
  Clients& clients_;
  const std::uint32_t node_;
  const bool has_spare_;
  const int file_;
  std::size_t offset_ = 0;
  std::size_t unsynced_ = 0;  // entries of a follower
  std::deque<SharedBytes> uncommitted_;
  std::uint64_t committed_ = 0;
  std::map<std::string, std::uint64_t> acknowledged_;  // by follower
  std::vector<std::uint32_t> recipients_;
};

}  // namespace tern::floor
