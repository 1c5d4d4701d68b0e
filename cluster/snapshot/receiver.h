// The follower's side: states that leaders send, into the tables beside the ones in use, and when
// one is whole into the host's hands.
//
//   offer -> wanted? -> chunk -> [checked, written] -> chunk ... last -> Host::Install() -> in its
//   place
//
// In brackets: on the I/O pool, one chunk of a transfer at a time; what came meanwhile waits with
// its lane's credit. Nothing of a state counts before it is whole, so whatever goes wrong before
// that (a damaged chunk, another leader, no room) ends the transfer and leaves what was there. The
// leader is told and sends it anew. One whose lane breaks waits a while to be resumed.
//
// Home thread: the host's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/group/host.h"
#include "cluster/group/io_task.h"
#include "cluster/peer/channel.h"
#include "cluster/snapshot/frame.h"
#include "cluster/wire/group_transport.h"
#include "storage/base/counter.h"
#include "storage/table/engine.h"

namespace tern::snapshot {

struct ReceiverCounters {
  Gauge under_way;
  Gauge stalled;     // groups whose last snapshot the tables did not take
  Counter taken;     // whole states handed to the host
  Counter refused;   // offers, and transfers that ended before they were whole
  Counter unstored;  // those of them that the tables did not take
  Counter resumed;   // transfers that went on after a broken lane
  Counter bytes;     // of chunks
};

class Receiver {
 public:
  struct Options {
    std::size_t at_once = 4;
    // What one chunk may take in memory: a row, and the largest is a queued message of the largest
    // size that MQTT has.
    std::size_t chunk_bytes_max = 300U << 20U;
    std::uint64_t word_ms = 1000;  // between two signs of life to the leader
  };

  Receiver(peer::Channel& channel, const wire::GroupTransport& transport, group::Host& host,
           const Options& options, std::function<void()> wake);

  // False: it has to wait, and all that comes after it.
  [[nodiscard]] bool Take(const std::string& node, const Frame& frame);
  void LaneDown(const std::string& node);
  void Turn(std::uint64_t now_ms);
  void Stop();
  // A state for this group is on its way.
  [[nodiscard]] bool Has(raft::GroupId group) const { return transfers_.contains(group); }

  [[nodiscard]] const ReceiverCounters& counters() const { return counters_; }

 private:
  // Used by one task at a time.
  struct Rows {
    std::unique_ptr<table::Import> import;
  };
  struct Transfer {
    std::string node;
    raft::GroupId group;
    TransferId id;
    raft::Message message;  // until the host has it
    group::IoTask task;
    std::shared_ptr<Rows> rows = std::make_shared<Rows>();
    std::vector<std::uint8_t> chunk = {};  // pieces of one that is not whole
    bool over = false;                     // but for the task that still runs
    bool whole = false;                    // the host has it
    std::uint64_t next_word_ms = 0;
    std::uint64_t pieces = 0;                               // that were taken
    std::uint64_t repeated = 0;                             // so many of them come again
    std::optional<std::uint64_t> broken_ms = std::nullopt;  // since when it waits to be resumed
  };

  // The one that this frame belongs to, unless it is over.
  [[nodiscard]] Transfer* Find(const std::string& node, const Frame& frame);
  void TakeOffer(const std::string& node, const Frame& frame);
  void TakeResume(const std::string& node, const Frame& frame);
  [[nodiscard]] bool TakePiece(Transfer& transfer, const Frame& frame);
  // `chunk` is a part of what `owner` holds.
  void Write(Transfer& transfer, std::shared_ptr<const void> owner,
             std::span<const std::uint8_t> chunk);
  // False when it is over.
  bool Advance(Transfer& transfer);
  bool HandOver(Transfer& transfer);
  bool Discard(Transfer& transfer);
  void Refuse(Transfer& transfer);
  void Refuse(const std::string& node, const Frame& frame);
  void Say(const std::string& node, FrameType word, raft::GroupId group, TransferId id);

  peer::Channel& channel_;
  const wire::GroupTransport& transport_;
  group::Host& host_;
  const Options options_;
  const std::function<void()> wake_;
  ReceiverCounters counters_;
  std::uint64_t now_ms_ = 0;
  std::map<raft::GroupId, Transfer> transfers_;
  std::map<raft::GroupId, std::uint64_t> stalled_until_ms_;
};

}  // namespace tern::snapshot
