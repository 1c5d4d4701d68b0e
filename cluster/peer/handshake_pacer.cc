#include "cluster/peer/handshake_pacer.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::peer {
namespace {

// A handshake takes less than this on a machine with CPU time to spare.
constexpr std::chrono::milliseconds kHarmlessDelay(10);
// So handshakes get about a third of the time of a thread that they delay.
constexpr int kPausePerDelay = 2;
// A dial overtakes only so far, or redials to dead peers would shut out the other lanes.
constexpr std::chrono::seconds kPriorityStep(1);
constexpr std::chrono::minutes kWarningInterval(1);

// Elections and leases need the first lane, and a node without the second loses its lease (rule 4).
int GetDialPriority(LaneClass kind) {
  if (kind == LaneClass::kConfirm) return 0;
  if (kind == LaneClass::kMessages) return 1;
  return kind == LaneClass::kAppend ? 2 : 3;
}

}  // namespace

HandshakePacer::HandshakePacer(std::unique_ptr<Timer> timer, std::function<Clock::time_point()> now)
    : timer_(std::move(timer)), now_(std::move(now)) {}

void HandshakePacer::QueueDial(LaneClass kind, Start start) {
  if (is_stopped_) return;
  dials_.emplace(now_() + GetDialPriority(kind) * kPriorityStep, std::move(start));
  waiting_.Add(1);
  if (!is_pausing_) StartNext({});
}

void HandshakePacer::QueueAccept(Start start) {
  if (is_stopped_) return;
  accepts_.push_back(std::move(start));
  waiting_.Add(1);
  if (!is_pausing_) StartNext({});
}

void HandshakePacer::Stop() {
  is_stopped_ = true;
  dials_.clear();
  accepts_.clear();
  waiting_.Set(0);
  timer_->Cancel();
}

HandshakeTotals HandshakePacer::GetTotals() const {
  return {dialled_.Value(), accepted_.Value(), static_cast<std::uint64_t>(waiting_.Value())};
}

void HandshakePacer::Run(bool /*ok*/) {
  is_pausing_ = false;
  if (waiting_.Value() != 0) StartNext(now_() - pause_end_);
}

void HandshakePacer::StartNext(Clock::duration lateness) {
  is_pausing_ = true;
  const Clock::time_point begin = now_();
  TakeNext()();
  const Clock::time_point end = now_();
  const auto delay = std::chrono::ceil<std::chrono::milliseconds>(lateness + (end - begin));
  // The pause shrinks gradually, because a long one hides the delay that it prevents.
  pause_ = std::clamp(std::max(kPausePerDelay * (delay - kHarmlessDelay), pause_ / 2), kPauseMin,
                      kPauseMax);
  pause_end_ = end + pause_;
  timer_->After(pause_, *this);
  if (pause_ < kPauseMax || end < next_warning_) return;
  next_warning_ = end + kWarningInterval;
  log::Warn("delaying TLS handshakes with other nodes: this node is short of CPU time",
            {{"waiting", waiting_.Value()}});
}

HandshakePacer::Start HandshakePacer::TakeNext() {
  waiting_.Add(-1);
  accepted_last_ = !accepts_.empty() && (dials_.empty() || !accepted_last_);
  if (!accepted_last_) {
    dialled_.Add();
    return std::move(dials_.extract(dials_.begin()).mapped());
  }
  accepted_.Add();
  Start start = std::move(accepts_.front());
  accepts_.pop_front();
  return start;
}

}  // namespace tern::peer
