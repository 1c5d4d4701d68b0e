#include "cluster/snapshot/transfers.h"

#include <optional>
#include <utility>

namespace tern::snapshot {

Transfers::Transfers(peer::Channel& channel, const wire::GroupTransport& transport,
                     group::Host& host, Post post, const Options& options)
    : transport_(transport),
      host_(host),
      post_(std::move(post)),
      sender_(channel, host, options.sender, [wake = post_] { wake([] {}); }),
      receiver_(channel, transport, host, options.receiver, [wake = post_] { wake([] {}); }),
      comparison_(channel, transport, host, receiver_, options.comparison) {
  channel.SetOwner(peer::LaneClass::kSnapshot, this);
}

void Transfers::Send(raft::Message message) {
  std::string node = transport_.NodeOf(message.group, message.to);
  sender_.Send(std::move(message), std::move(node));
}

void Transfers::Turn(std::uint64_t now_ms) {
  if (host_.Stopping()) {
    sender_.Stop();
    receiver_.Stop();
    inboxes_.clear();
    return;
  }
  sender_.Turn(now_ms);
  receiver_.Turn(now_ms);
  for (auto& [node, inbox] : inboxes_) Work(node, inbox);
  comparison_.Turn(now_ms);
}

void Transfers::Work(const std::string& node, Inbox& inbox) {
  while (!inbox.batches.empty()) {
    const std::vector<peer::Frame>& frames = inbox.batches.front().frames();
    while (inbox.at < frames.size()) {
      if (!Take(node, frames[inbox.at])) return;
      ++inbox.at;
    }
    inbox.batches.pop_front();
    inbox.at = 0;
  }
}

bool Transfers::Take(const std::string& node, const peer::Frame& frame) {
  std::optional<Frame> decoded;
  if (frame.kind == kSnapshotFrame) decoded = DecodeFrame(frame.bytes);
  // A transfer that lacks a frame ends by what comes next or by the leader's patience.
  if (!decoded) return true;
  switch (decoded->type) {
    case FrameType::kCompared:
    case FrameType::kWanted: {
      const StateMark mark = MarkOf(*decoded);
      // Nobody speaks for a replica that is elsewhere.
      if (transport_.NodeOf(decoded->group, mark.replica) != node) return true;
      if (decoded->type == FrameType::kWanted) {
        sender_.Mend(node, decoded->group, mark);
      } else {
        comparison_.Hear(decoded->group, mark);
      }
      return true;
    }
    case FrameType::kTaking:
    case FrameType::kTaken:
    case FrameType::kRefused:
      sender_.Hear(node, *decoded);
      return true;
    default:
      return receiver_.Take(node, *decoded);
  }
}

// Peer thread, these three.
void Transfers::OnFrames(peer::Batch batch) {
  post_([this, shared = std::make_shared<peer::Batch>(std::move(batch))] {
    const std::string node = shared->from().node;
    inboxes_[node].batches.push_back(std::move(*shared));
  });
}

void Transfers::OnDown(const peer::Identity& peer, peer::Lane, peer::Direction direction) {
  post_([this, node = peer.node, direction] {
    if (direction == peer::Direction::kTo) return sender_.LaneDown(node);
    receiver_.LaneDown(node);
    inboxes_.erase(node);
  });
}

void Transfers::OnRoom(const peer::Identity&, peer::Lane) {
  post_([] {});
}

}  // namespace tern::snapshot
