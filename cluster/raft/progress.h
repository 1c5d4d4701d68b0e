// What a leader knows of one member, and whether it may send to it now.
//
// Three states, each with its own pace:
//   probe      the leader guesses where the logs agree: one append, then it waits for the answer or
//              the next heartbeat's;
//   replicate  the place is known: appends are sent ahead of their answers, within the window;
//   snapshot   what the member needs is compacted away: no appends until the snapshot is there.
// A leader makes one for each member when it takes office and drops it with the office.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "cluster/raft/inflight.h"
#include "cluster/raft/types.h"

namespace tern::raft {

enum class ProgressState : std::uint8_t { kProbe, kReplicate, kSnapshot };

[[nodiscard]] std::string_view Name(ProgressState state);

class Progress {
 public:
  Progress(ReplicaId id, LogIndex next, Inflight window)
      : id_(id), next_(next), window_(std::move(window)) {}

  [[nodiscard]] ReplicaId id() const { return id_; }
  [[nodiscard]] ProgressState state() const { return state_; }
  // Durable there and equal to our log up to here. Never goes back.
  [[nodiscard]] LogIndex match() const { return match_; }
  // The first entry to send next; greater than match.
  [[nodiscard]] LogIndex next() const { return next_; }
  [[nodiscard]] LogIndex pending_snapshot() const { return pending_snapshot_; }
  [[nodiscard]] const Inflight& window() const { return window_; }
  [[nodiscard]] bool Paused() const;

  // An append with entries up to `last` (or none: last = next - 1) of `bytes` was sent.
  void Sent(LogIndex last, bool has_entries, std::size_t bytes);
  // Durable there up to `match`. False if that was known before.
  bool Acknowledged(LogIndex match);
  // The entry at `refused` did not match; logs may agree up to `retry`. False if the answer is
  // stale: what it says was overtaken by later answers.
  bool Refused(LogIndex refused, LogIndex retry);
  // A heartbeat was answered: whatever we waited for may be lost, so one more message may go.
  void Alive();
  void Unreachable();

  void SnapshotSent(LogIndex index);
  // Delivered or failed: probe from behind it, or from where we were. One message may go at the
  // next sign of life.
  void SnapshotEnded(bool delivered);

  bool recently_active = false;      // since the last quorum check
  LogIndex commit_sent;              // the commit index it was told, as far as we know
  bool probe_now = false;            // send an append even without news
  Round round;                       // the last question it answered
  std::uint32_t snapshot_ticks = 0;  // since the last report on the snapshot under way
  std::uint64_t match_order = 0;     // among members with the same match, the first has the lowest
  LogIndex skipped_through;          // see Core::SkipSpareFollowers()

 private:
  void ToProbe(LogIndex next);

  ReplicaId id_;
  ProgressState state_ = ProgressState::kProbe;
  LogIndex match_;
  LogIndex next_;
  bool probe_sent_ = false;
  LogIndex pending_snapshot_;
  Inflight window_;
};

}  // namespace tern::raft
