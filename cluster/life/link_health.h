// Judges the link to one process of a peer by the data that arrives from it. Probes travel in order
// with each lane's data, so they are late whenever that is.
//
//   unknown --> good --a lane breaks or is late--> failing --1 s--> bad
//                ^                                    |              |
//                +---- padded probes are in time, and any probation is over
//
// Pure. Time is in milliseconds, and stands still while this process does.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "cluster/life/link_probe.h"
#include "cluster/peer/channel.h"

namespace tern::life {

inline constexpr std::array<peer::Lane, 3> kProbedLanes{
    {{peer::LaneClass::kConfirm}, {peer::LaneClass::kAppend}, {peer::LaneClass::kMessages}}};

class LinkHealth {
 public:
  // What both data lanes must carry within a round trip before a failed link is used again.
  static constexpr std::size_t kTrialBytes = std::size_t{32} << 10U;

  void RecordProbe(peer::LaneClass lane, const LinkProbe& probe, std::uint64_t now_ms);
  // Of an incoming lane. Its probes may be late if it is busy, or if this node holds its credit.
  void RecordTraffic(const peer::LaneReport& lane, std::uint64_t now_ms);
  void RecordBreak(std::uint64_t now_ms);
  // `is_needed`: there is no serving set, so the link is spared its trial and its probation.
  void Update(bool is_needed, std::uint64_t now_ms);

  [[nodiscard]] bool is_good() const { return state_ == State::kGood || state_ == State::kFailing; }
  [[nodiscard]] bool is_bad() const { return state_ == State::kBad; }
  // It pauses or is slow every few seconds. That can cost leases, but a busy peer looks the same.
  [[nodiscard]] bool IsUnsteady(std::uint64_t now_ms) const;
  [[nodiscard]] bool wants_padding() const { return wants_padding_; }
  [[nodiscard]] bool NeedsTraffic(std::uint64_t now_ms) const;
  // Why the link is bad although the peer has been heard for a while; otherwise empty.
  [[nodiscard]] std::string_view Diagnose(std::uint64_t now_ms) const;

 private:
  enum class State : std::uint8_t { kUnknown, kGood, kFailing, kBad };
  struct LaneState {
    std::uint64_t due_ms = 0;  // of the next sign that it works
    std::uint64_t bytes = 0;   // received when it was last found busy
  };
  // Counts events that come in quick succession.
  struct Series {
    void Record(std::uint64_t now_ms);
    [[nodiscard]] bool Recurs(std::uint64_t now_ms) const;

    std::uint64_t last_ms = 0;
    std::uint32_t count = 0;
  };

  void Extend(peer::LaneClass lane, std::uint64_t now_ms);
  [[nodiscard]] bool Works(std::uint64_t at_ms) const;
  [[nodiscard]] std::uint64_t GetProbationMs() const;

  State state_ = State::kUnknown;
  std::array<LaneState, kProbedLanes.size()> lanes_{};
  bool wants_padding_ = false;
  std::uint64_t failed_ms_ = 0;       // when it last ceased to be good
  std::uint64_t faulty_ms_ = 0;       // when it last did not work
  std::uint64_t counted_ms_ = 0;      // when failures_ last rose
  std::uint32_t failures_ = 1;        // in quick succession; the start may hide one
  std::uint64_t first_heard_ms_ = 0;  // since it was last good; 0: not at all
  std::uint64_t heartbeat_ms_ = 0;    // when the heartbeat lane last worked
  Series pauses_;
  Series slow_probes_;
};

}  // namespace tern::life
