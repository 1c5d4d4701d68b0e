// Whole states of groups between nodes: for a follower that is too far behind, because the leader's
// log begins after what it has, for a replica that joins with an empty disk, and for one that has
// found out that its state is not that of the others.
//
//   leader's core wants it -> Sender -> lane of class kSnapshot -> Receiver -> Host::Install()
//
// To be wired where a node has a channel, a GroupTransport and a Host on a loop:
//
//   transport_options.on_snapshot = [this](raft::Message m) { transfers_->Send(std::move(m)); };
//   ...
//   transfers_ = std::make_unique<snapshot::Transfers>(
//       channel, transport, host,
//       [this](std::function<void()> task) { loop_.PostCall(std::move(task)); });
//   and in each turn: host.Receive(now); ... transfers_->Turn(now); ... host.Submit();
//
// Memory: the last pieces of each transfer that is sent, the lane's queue and window, one chunk for
// each that is received. Heartbeats and entries have connections of their own and wait for none of
// it.
//
// Life: made before Channel::Start(); ends all it does by itself when the host stops; dropped after
// Channel::Stop(). The tables outlive what is in the I/O pool. Home thread: the host's.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cluster/group/host.h"
#include "cluster/peer/channel.h"
#include "cluster/snapshot/comparison.h"
#include "cluster/snapshot/receiver.h"
#include "cluster/snapshot/sender.h"
#include "cluster/wire/group_transport.h"

namespace tern::snapshot {

class Transfers : private peer::Owner {
 public:
  // Runs the task in a turn of the host's loop. Called from any thread.
  using Post = std::function<void(std::function<void()>)>;
  struct Options {
    Sender::Options sender;
    Receiver::Options receiver;
    Comparison::Options comparison;
  };

  // Becomes the owner of the lanes for snapshots.
  Transfers(peer::Channel& channel, const wire::GroupTransport& transport, group::Host& host,
            Post post, const Options& options);
  Transfers(peer::Channel& channel, const wire::GroupTransport& transport, group::Host& host,
            Post post)
      : Transfers(channel, transport, host, std::move(post), Options()) {}

  // GroupTransport::Options::on_snapshot.
  void Send(raft::Message message);
  // See Comparison::Add().
  void Compare(raft::GroupId group, raft::LogIndex index, std::uint64_t hash, std::string part) {
    comparison_.Add(group, index, hash, std::move(part));
  }
  // Between the two halves of each turn of the host.
  void Turn(std::uint64_t now_ms);

  [[nodiscard]] const SenderCounters& sent() const { return sender_.counters(); }
  [[nodiscard]] const ReceiverCounters& received() const { return receiver_.counters(); }
  [[nodiscard]] const ComparisonCounters& compared() const { return comparison_.counters(); }

 private:
  struct Inbox {
    std::deque<peer::Batch> batches;  // bounded by their sender's credit
    std::size_t at = 0;               // frame of the first one
  };

  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity&, peer::Lane, peer::Direction) override {}
  void OnDown(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnRoom(const peer::Identity& peer, peer::Lane lane) override;

  void Work(const std::string& node, Inbox& inbox);
  // False: it has to wait.
  bool Take(const std::string& node, const peer::Frame& frame);

  const wire::GroupTransport& transport_;
  group::Host& host_;
  const Post post_;
  Sender sender_;
  Receiver receiver_;
  Comparison comparison_;
  std::map<std::string, Inbox> inboxes_;
};

}  // namespace tern::snapshot
