#include "cluster/peer/handshake_pacer.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace tern::peer {
namespace {

using std::chrono::milliseconds;

class HandshakePacerTest : public testing::Test {
 protected:
  class ManualTimer : public Timer {
   public:
    explicit ManualTimer(HandshakePacerTest& test) : test_(test) {}
    void After(milliseconds delay, Event& done) override {
      EXPECT_EQ(std::exchange(test_.armed_, &done), nullptr);
      test_.pause_ = delay;
    }
    void Cancel() override {}

   private:
    HandshakePacerTest& test_;
  };

  // Records `name` when it starts, which takes `cost`.
  HandshakePacer::Start MakeStart(char name, milliseconds cost = {}) {
    return [this, name, cost] {
      started_ += name;
      now_ += cost;
    };
  }
  void QueueDials(int count, milliseconds cost = {}) {
    for (int i = 0; i < count; ++i) pacer_.QueueDial(LaneClass::kAppend, MakeStart('a', cost));
  }
  void EndPause(milliseconds lateness = {}) {
    ASSERT_NE(armed_, nullptr);
    now_ += pause_ + lateness;
    std::exchange(armed_, nullptr)->Run(true);
  }

  HandshakePacer::Clock::time_point now_;
  Event* armed_ = nullptr;
  milliseconds pause_{};
  std::string started_;
  HandshakePacer pacer_{std::make_unique<ManualTimer>(*this), [this] { return now_; }};
};

TEST_F(HandshakePacerTest, StartsTheFirstAtOnceAndThenOnePerPause) {
  QueueDials(3);
  EXPECT_EQ(started_, "a");
  EXPECT_EQ(pacer_.GetTotals().waiting, 2U);
  EndPause();
  EXPECT_EQ(started_, "aa");
  EndPause();
  EndPause();
  EXPECT_EQ(armed_, nullptr);
  QueueDials(1);
  EXPECT_EQ(pacer_.GetTotals().dialled, 4U);
  EXPECT_EQ(pacer_.GetTotals().waiting, 0U);
}

TEST_F(HandshakePacerTest, HardlyPausesOnAnIdleMachine) {
  QueueDials(10, milliseconds(4));
  for (int i = 0; i < 9; ++i) {
    EndPause(milliseconds(3));
    EXPECT_EQ(pause_, HandshakePacer::kPauseMin);
  }
}

TEST_F(HandshakePacerTest, PausesLongerThanASlowStartTook) {
  QueueDials(1, milliseconds(100));
  EXPECT_GT(pause_, milliseconds(100));
}

TEST_F(HandshakePacerTest, BacksOffWhileTheThreadIsLateAndRecoversGradually) {
  QueueDials(20);
  EndPause(milliseconds(100));
  EXPECT_GT(pause_, milliseconds(100));
  EndPause(std::chrono::minutes(1));
  EXPECT_EQ(pause_, HandshakePacer::kPauseMax);
  EndPause();
  EXPECT_EQ(pause_, HandshakePacer::kPauseMax / 2);
  for (int i = 0; i < 8; ++i) EndPause();
  EXPECT_EQ(pause_, HandshakePacer::kPauseMin);
}

TEST_F(HandshakePacerTest, DialsHeartbeatLanesFirst) {
  QueueDials(1);
  pacer_.QueueDial(LaneClass::kSnapshot, MakeStart('s'));
  QueueDials(1);
  pacer_.QueueDial(LaneClass::kMessages, MakeStart('m'));
  pacer_.QueueDial(LaneClass::kConfirm, MakeStart('1'));
  pacer_.QueueDial(LaneClass::kConfirm, MakeStart('2'));
  while (armed_ != nullptr) EndPause();
  EXPECT_EQ(started_, "a12mas");
}

TEST_F(HandshakePacerTest, RepeatedUrgentDialsDoNotShutOutOthers) {
  QueueDials(1);
  pacer_.QueueDial(LaneClass::kSnapshot, MakeStart('s'));
  for (int i = 0; i < 20; ++i) {
    pacer_.QueueDial(LaneClass::kConfirm, MakeStart('c'));
    EndPause(milliseconds(100));
  }
  EXPECT_NE(started_.find('s'), std::string::npos);
}

TEST_F(HandshakePacerTest, AlternatesBetweenDialsAndAccepts) {
  QueueDials(3);
  for (int i = 0; i < 4; ++i) pacer_.QueueAccept(MakeStart('<'));
  while (armed_ != nullptr) EndPause();
  EXPECT_EQ(started_, "a<a<a<<");
  EXPECT_EQ(pacer_.GetTotals().accepted, 4U);
}

TEST_F(HandshakePacerTest, StartsNothingAfterStop) {
  QueueDials(2);
  pacer_.Stop();
  EndPause();
  QueueDials(1);
  pacer_.QueueAccept(MakeStart('<'));
  EXPECT_EQ(started_, "a");
}

}  // namespace
}  // namespace tern::peer
