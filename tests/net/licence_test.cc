// A reactor whose node may not serve for now: nothing is read and nothing written (G2: an answer
// that was made with a lease does not leave after it).
#include "broker/net/licence.h"

#include <gtest/gtest.h>

#include "tests/net/harness.h"

namespace tern::net {
namespace {

constexpr std::uint64_t kNever = ~std::uint64_t{0};

class FrozenReactor : public ReactorTest {
 protected:
  explicit FrozenReactor(ReactorOptions options = {},
                         std::unique_ptr<Licence> licence = std::make_unique<Licence>())
      : ReactorTest(With(options, *licence)), licence_(std::move(licence)) {
    licence_->SetUntil(kNever);
  }

  static ReactorOptions With(ReactorOptions options, const Licence& licence) {
    options.licence = &licence;
    return options;
  }

  std::unique_ptr<Licence> licence_;
};

TEST_F(FrozenReactor, ReadsNothingUntilItMayServeAgain) {
  Link* link = Connect();
  Turn(2);
  licence_->SetUntil(0);
  Turn();
  ASSERT_EQ(link->far->Send("late"), 4u);
  Turn(5);
  EXPECT_EQ(link->handler.received, "");

  licence_->SetUntil(kNever);
  EXPECT_TRUE(TurnUntil([&] { return link->handler.received == "late"; }));
}

TEST_F(FrozenReactor, StopsAtOnceAndTellsAHandlerThatWantedToStay) {
  auto link = Connect();
  link->handler.outstays_stop = true;
  licence_->SetUntil(0);
  reactor_.RequestStop();
  Turn(2);
  EXPECT_EQ(link->handler.closed, CloseCause::kShutdown);
  EXPECT_EQ(connections(), 0);
}

TEST_F(FrozenReactor, AnAnswerMadeBeforeTheLicenceEndedDoesNotLeaveAfterIt) {
  Link* link = Connect();
  link->handler.script = [&](Connection& connection, std::span<const std::uint8_t> bytes) {
    connection.Append(AsBytes("answer"));
    licence_->SetUntil(Licence::BootTimeMs());  // runs out while the turn goes on
    return InputResult{bytes.size(), 0};
  };
  ASSERT_EQ(link->far->Send("question"), 8u);
  ASSERT_TRUE(TurnUntil([&] { return link->handler.deliveries == 1; }));
  Turn(5);
  EXPECT_EQ(link->far->Receive(), "");

  licence_->SetUntil(kNever);
  std::string answer;
  EXPECT_TRUE(TurnUntil([&] {
    answer += link->far->Receive();
    return answer == "answer";
  }));
}

TEST_F(FrozenReactor, LastWordsDoNotWaitForTheNextLicence_G5_G8) {
  Link* link = Connect();
  Turn(2);
  licence_->SetUntil(0);
  link->connection->Append(AsBytes("answer"));
  link->connection->CloseAfterFlush(CloseCause::kTakenOver);
  Turn(2);
  licence_->SetUntil(kNever);
  Turn(5);
  EXPECT_EQ(link->far->Receive(), "");
  EXPECT_EQ(link->handler.closed, CloseCause::kTakenOver);
  EXPECT_EQ(connections(), 0);
}

TEST_F(FrozenReactor, ClosesConnectionsAllTheSame) {
  Link* link = Connect();
  Turn(2);
  licence_->SetUntil(0);
  Turn();
  link->connection->CloseNow(CloseCause::kTakenOver);
  Turn(2);
  EXPECT_EQ(link->handler.closed, CloseCause::kTakenOver);
  EXPECT_EQ(connections(), 0);
}

class LongFrozenReactor : public FrozenReactor {
 protected:
  static constexpr std::uint32_t kFreezeMsMax = 50;

  LongFrozenReactor() : FrozenReactor(MakeOptions()) {}

  static ReactorOptions MakeOptions() {
    ReactorOptions options;
    options.freeze_ms_max = kFreezeMsMax;
    return options;
  }

  void TurnFor(std::uint64_t time_ms) {
    const std::uint64_t end_ms = reactor_.now_ms() + time_ms;
    ASSERT_TRUE(TurnUntil([&] { return reactor_.now_ms() > end_ms; }));
  }
};

TEST_F(LongFrozenReactor, EndsTheOutputUnsentAndKeepsTheInputForTheNextLease_G6_G8) {
  Link* link = Connect();
  Turn(2);
  licence_->SetUntil(0);
  link->connection->Append(AsBytes("answer"));
  ASSERT_EQ(link->far->Send("goodbye"), 7u);
  EXPECT_EQ(ReceiveToEnd(*link), "");
  ASSERT_TRUE(link->far->ended());
  link->far.reset();
  TurnFor(Connection::kReadToEndMsMax + 100);
  EXPECT_EQ(link->handler.received, "");

  licence_->SetUntil(kNever);
  ASSERT_TRUE(TurnUntil([&] { return link->handler.closed.has_value(); }));
  EXPECT_EQ(link->handler.received, "goodbye");
  EXPECT_EQ(link->handler.closed, CloseCause::kNoLease);
}

TEST_F(LongFrozenReactor, KeepsItsConnectionsIfTheLeaseReturnsInTime) {
  Link* link = Connect();
  licence_->SetUntil(0);
  Turn();
  licence_->SetUntil(kNever);
  TurnFor(2 * kFreezeMsMax);
  link->connection->Append(AsBytes("answer"));
  EXPECT_TRUE(TurnUntil([&] { return link->far->Receive() == "answer"; }));
}

}  // namespace
}  // namespace tern::net
