// Frames to and from the other nodes, over TernMQ's gRPC transport.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/peer/channel.h"

namespace tern::floor {

enum FrameKind : std::uint16_t { kRecords = 1, kAppend, kAcknowledge, kCommit };

inline std::string_view ViewText(const SharedBytes& bytes) {
  return {reinterpret_cast<const char*>(bytes.bytes().data()), bytes.size()};
}

inline SharedBytes CopyText(std::string_view text) {
  return SharedBytes::Copy({reinterpret_cast<const std::uint8_t*>(text.data()), text.size()});
}

class Peers final : private peer::Owner {
 public:
  // `addresses`: of all nodes, or none for a single node. Returns when the peers are connected.
  Peers(std::uint32_t node, const std::vector<std::string>& addresses);

  [[nodiscard]] std::uint32_t node() const { return node_; }
  [[nodiscard]] bool is_single() const { return links_.empty(); }
  // TakeBatches() is due when this is readable.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  std::vector<peer::Batch> TakeBatches();
  // Flush() must follow.
  void Send(std::uint32_t to, FrameKind kind, const SharedBytes& bytes = {});
  void Flush(std::uint32_t to);

 private:
  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnDown(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnRoom(const peer::Identity&, peer::Lane) override {}

  const std::uint32_t node_;
  const int wake_fd_;
  std::mutex mutex_;
  std::vector<peer::Batch> inbox_;  // under mutex_
  std::unique_ptr<peer::Channel> channel_;
  std::vector<std::shared_ptr<peer::Link>> links_;  // by node
};

}  // namespace tern::floor
