#include "cluster/wire/group_transport.h"

#include <algorithm>

#include "cluster/wire/raft_message.h"

namespace tern::wire {
namespace {

constexpr peer::Lane kConfirm{peer::LaneClass::kConfirm};
constexpr peer::Lane kAppend{peer::LaneClass::kAppend};

// Big entries must not delay what keeps a leader in office.
peer::Lane LaneOf(raft::MessageType type) {
  const bool append =
      type == raft::MessageType::kAppend || type == raft::MessageType::kAppendAnswer;
  return append ? kAppend : kConfirm;
}

}  // namespace

GroupTransport::GroupTransport(peer::Channel& channel, Options options)
    : channel_(channel), options_(std::move(options)) {
  channel_.SetOwner(peer::LaneClass::kConfirm, this);
  channel_.SetOwner(peer::LaneClass::kAppend, this);
}

void GroupTransport::SetReplica(raft::GroupId group, raft::ReplicaId replica, std::string node) {
  ways_[{group, replica}] = {std::move(node), nullptr};
}

void GroupTransport::RemoveReplica(raft::GroupId group, raft::ReplicaId replica) {
  ways_.erase({group, replica});
}

std::string GroupTransport::NodeOf(raft::GroupId group, raft::ReplicaId replica) const {
  const auto found = ways_.find({group, replica});
  return found == ways_.end() ? std::string() : found->second.node;
}

void GroupTransport::Send(raft::Message message) {
  if (message.type == raft::MessageType::kSnapshot) {
    if (options_.on_snapshot) return options_.on_snapshot(std::move(message));
    return counters_.dropped_snapshot.Add();
  }
  const peer::Lane lane = LaneOf(message.type);
  const auto found = ways_.find({message.group, message.to});
  if (found == ways_.end()) return counters_.dropped_down.Add();
  Way& way = found->second;
  // A link that is down may be one to a peer that was removed and has come back since.
  if (!way.link || !way.link->Up(lane)) way.link = channel_.Find(way.node);
  if (!way.link) return counters_.dropped_down.Add();
  switch (way.link->Send(lane, kRaftFrame, EncodeMessage(message))) {
    case peer::SendResult::kQueued:
      counters_.sent.Add();
      return Touch(way.link, lane);
    case peer::SendResult::kDown:
      return counters_.dropped_down.Add();
    case peer::SendResult::kFull:
    case peer::SendResult::kTooLarge:
      return counters_.dropped_full.Add();
  }
}

void GroupTransport::SendSmall(const std::string& node, peer::FrameKind kind, SharedBytes bytes) {
  const std::shared_ptr<peer::Link> link = channel_.Find(node);
  if (!link || link->Send(kConfirm, kind, std::move(bytes)) != peer::SendResult::kQueued) {
    return counters_.dropped_down.Add();
  }
  Touch(link, kConfirm);
}

void GroupTransport::Touch(const std::shared_ptr<peer::Link>& link, peer::Lane lane) {
  const bool known = std::any_of(touched_.begin(), touched_.end(), [&](const Touched& other) {
    return other.link == link && other.lane == lane;
  });
  if (!known) touched_.push_back({link, lane});
}

void GroupTransport::Flush() {
  for (const Touched& touched : touched_) touched.link->Flush(touched.lane);
  touched_.clear();
}

void GroupTransport::Receive(const peer::Batch& batch,
                             const std::function<void(raft::Message)>& step) {
  for (const peer::Frame& frame : batch.frames()) {
    if (frame.kind == kLifeFrame && options_.on_life) {
      options_.on_life(batch.from().node, frame.bytes);
      continue;
    }
    if (frame.kind == kNoticeFrame && options_.on_notice) {
      options_.on_notice(batch.from().node, frame.bytes);
      continue;
    }
    if (frame.kind != kRaftFrame) {
      counters_.unreadable.Add();
      continue;
    }
    if (std::optional<raft::Message> message = Decode(frame.bytes)) step(*std::move(message));
  }
}

std::optional<raft::Message> GroupTransport::Decode(const SharedBytes& bytes) {
  // Entries live long and a batch has much else in it: each message gets its own buffer.
  const bool has_entries = bytes.size() > kEmptyMessageBytes;
  std::optional<raft::Message> message =
      DecodeMessage(has_entries ? SharedBytes::Copy(bytes.bytes()) : bytes);
  if (message && message->type == raft::MessageType::kSnapshot) message.reset();
  (message ? counters_.received : counters_.unreadable).Add();
  return message;
}

}  // namespace tern::wire
