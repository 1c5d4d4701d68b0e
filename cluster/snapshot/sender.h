// The leader's side: what its cores want followers to have, on its way to them.
//
//   core wants it -> waits for its turn -> read a frame <-> queue it -> all sent -> taken
//                                             any trouble -> a pause -> the core is told, and asks
//                                             anew
//
// A transfer lasts as long as the core waits for it: it is looked at in each turn, so whatever ends
// the wait (another leader, a member that is gone, a follower that got on by itself) ends the
// transfer. After a broken lane the last pieces, as many as a lane can lose, are sent again and the
// rest follows. If it stays broken the transfer is given up: nobody holds an old state for somebody
// who may never come back. A replica that mends asks again then.
//
// The follower's last word on a transfer can be lost with a lane. So after the last piece, a silent
// follower is asked to resume at the end. That changes nothing while it has the transfer, and is
// refused once it has not.
//
// Home thread: the host's.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/group/host.h"
#include "cluster/group/io_task.h"
#include "cluster/peer/channel.h"
#include "cluster/snapshot/frame.h"
#include "cluster/snapshot/source.h"
#include "storage/base/counter.h"

namespace tern::snapshot {

struct SenderCounters {
  Gauge wanted;    // under way, or waiting for their turn
  Counter sent;    // all of them
  Counter failed;  // and begun anew, if still wanted
  Counter bytes;
};

class Sender {
 public:
  struct Options {
    std::size_t at_once = 2;  // but always one for each node
    std::size_t frame_bytes = 256 * 1024;
    std::size_t pieces_kept = 32;  // the lane's queue and its window
    std::uint64_t retry_ms = 500;
    std::uint64_t silence_ms = 1500;  // above Receiver::Options::word_ms
    std::uint64_t checkpoint_backoff_max_ms = 16'000;
  };

  Sender(peer::Channel& channel, group::Host& host, const Options& options,
         std::function<void()> wake);

  // A core's kSnapshot message to a replica on `node`. From within the host's calls.
  void Send(raft::Message message, std::string node);
  // A replica on `node` knows that its own state is wrong, and asks until it has another one.
  void Mend(const std::string& node, raft::GroupId group, const StateMark& wanted);
  // What the follower says to it.
  void Hear(const std::string& node, const Frame& frame);
  // Nothing that was sent to this node has to have arrived.
  void LaneDown(const std::string& node);
  void Turn(std::uint64_t now_ms);
  void Stop();

  [[nodiscard]] const SenderCounters& counters() const { return counters_; }

 private:
  enum class Stage : std::uint8_t { kWaiting, kReading, kQueueing, kSent, kPausing };
  struct Transfer {
    TransferId id;
    raft::Message wanted;
    std::string node;
    group::IoTask task;
    Stage stage = Stage::kWaiting;
    std::shared_ptr<Source> source = nullptr;
    std::uint64_t until_ms = 0;          // kPausing: its end; kSent: when to ask
    bool is_asked = false;               // kSent: since the follower's last word
    bool mends = false;                  // the follower wants it, not the core
    std::uint64_t frames = 0;            // queued for the first time: the offer, then pieces
    std::deque<SharedBytes> kept = {};   // the last pieces
    std::deque<SharedBytes> again = {};  // to be queued before anything new
    std::optional<std::uint64_t> broken_ms = std::nullopt;  // first break since something new went
  };

  [[nodiscard]] static bool IsUnderWay(const Transfer& transfer) {
    return transfer.stage != Stage::kWaiting && transfer.stage != Stage::kPausing;
  }
  [[nodiscard]] bool IsAwaited(const Transfer& transfer) const;
  // False when it is over.
  bool Advance(Transfer& transfer);
  void Read(Transfer& transfer);
  void Queue(Transfer& transfer);
  [[nodiscard]] peer::SendResult Put(const Transfer& transfer, const SharedBytes& frame);
  void Rewind(Transfer& transfer);
  // True when nothing is left to be sent again.
  [[nodiscard]] bool Repeat(Transfer& transfer);
  void AskIfSilent(Transfer& transfer);
  void MaybeHastenCheckpoint();
  void Pause(Transfer& transfer);
  void Withdraw(const Transfer& transfer);
  void Report(const Transfer& transfer, raft::SnapshotReport report);

  peer::Channel& channel_;
  group::Host& host_;
  const Options options_;
  const std::function<void()> wake_;
  SenderCounters counters_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t checkpoint_backoff_ms_ = 0;  // 0: no refusal since a snapshot was last taken
  std::uint64_t hastened_ms_ = 0;
  TransferId last_;
  std::size_t under_way_ = 0;     // in this turn
  std::set<std::string> served_;  // the nodes that those go to
  // In the order in which they were wanted; at most one for each member of a group that leads.
  std::vector<std::unique_ptr<Transfer>> transfers_;
};

}  // namespace tern::snapshot
