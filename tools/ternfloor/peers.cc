#include "tools/ternfloor/peers.h"

#include <sys/eventfd.h>

#include <stdexcept>
#include <thread>
#include <utility>

#include "tools/ternfloor/system_call.h"

namespace tern::floor {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kAppend};

}  // namespace

Peers::Peers(std::uint32_t node, const std::vector<std::string>& addresses)
    : node_(node), wake_fd_(Require(::eventfd(0, 0), "eventfd")), links_(addresses.size()) {
  if (addresses.empty()) return;
  peer::ChannelOptions options;
  options.self = {"floor", std::to_string(node), peer::Incarnation(1), {1, 1}};
  options.listen = addresses.at(node);
  int port = 0;
  if (const Status status = peer::OpenChannel(options, channel_, port); !status.ok())
    throw std::runtime_error(status.sentence());
  std::vector<peer::Peer> peers;
  for (std::size_t other = 0; other < addresses.size(); ++other) {
    if (other != node) peers.push_back({std::to_string(other), addresses[other], {}});
  }
  channel_->SetOwner(kLane.kind, this);
  channel_->SetPeers(peers);
  channel_->Start();
  for (const peer::Peer& peer : peers) {
    const auto& link = links_[std::stoul(peer.node)] = channel_->Find(peer.node);
    while (!link->Up(kLane)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void Peers::OnFrames(peer::Batch batch) {
  {
    const std::scoped_lock lock(mutex_);
    inbox_.push_back(std::move(batch));
  }
  ::eventfd_write(wake_fd_, 1);
}

std::vector<peer::Batch> Peers::TakeBatches() {
  eventfd_t count = 0;
  ::eventfd_read(wake_fd_, &count);
  const std::scoped_lock lock(mutex_);
  return std::exchange(inbox_, {});
}

void Peers::Send(std::uint32_t to, FrameKind kind, const SharedBytes& bytes) {
  if (links_.at(to)->Send(kLane, peer::FrameKind(kind), bytes) != peer::SendResult::kQueued) {
    throw std::runtime_error("node " + std::to_string(to) + " is down or too far behind");
  }
}

void Peers::Flush(std::uint32_t to) {
  links_.at(to)->Flush(kLane);
}

}  // namespace tern::floor
