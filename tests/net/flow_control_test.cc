// Pausing a reader, high- and low-water marks, and the hard limit of output (promise G9).
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/net/harness.h"

namespace tern::net {
namespace {

class FlowControl : public ReactorTest {
 protected:
  FlowControl() : ReactorTest(Options()) {}
  static ReactorOptions Options() {
    ReactorOptions options;
    options.limits.output_high_water = 256 << 10;
    options.limits.output_low_water = 64 << 10;
    options.limits.output_bytes_max = 1 << 20;
    return options;
  }
  std::uint64_t Pauses(PauseCause cause) const {
    return reactor_.counters().paused[static_cast<std::size_t>(cause)].Value();
  }
  // Appends until the socket is full and the connection is congested.
  void Congest(Link& link) {
    const std::string piece(16 << 10, 'o');
    ASSERT_TRUE(TurnUntil([&] {
      if (!link.connection->congested()) link.connection->Append(AsBytes(piece));
      return link.connection->congested();
    }));
  }
};

TEST_F(FlowControl, PausedMeansNothingIsRead) {
  auto link = Connect();
  link->connection->PauseReading(PauseCause::kAnswer);
  ASSERT_TRUE(SendAll(*link, "later"));
  Turn(20);
  EXPECT_EQ(reactor_.counters().bytes_in.Value(), 0u);
  link->connection->ResumeReading(PauseCause::kAnswer);
  ASSERT_TRUE(TurnUntil([&] { return link->handler.received == "later"; }));
}

TEST_F(FlowControl, EveryCauseMustResume) {
  auto link = Connect();
  link->connection->PauseReading(PauseCause::kAnswer);
  link->connection->PauseReading(PauseCause::kAnswer);
  link->connection->PauseReading(PauseCause::kUnanswered);
  EXPECT_EQ(Pauses(PauseCause::kAnswer), 1u);
  EXPECT_EQ(Pauses(PauseCause::kUnanswered), 1u);
  ASSERT_TRUE(SendAll(*link, "x"));
  link->connection->ResumeReading(PauseCause::kAnswer);
  Turn(20);
  EXPECT_TRUE(link->connection->reading_paused());
  EXPECT_TRUE(link->handler.received.empty());
  link->connection->ResumeReading(PauseCause::kUnanswered);
  link->connection->ResumeReading(PauseCause::kUnanswered);
  ASSERT_TRUE(TurnUntil([&] { return link->handler.received == "x"; }));
}

TEST_F(FlowControl, LeftoversAreDeliveredOnResumeWithoutNewBytes) {
  auto link = Connect();
  std::vector<std::string> units;
  link->handler.script = [&](Connection& connection, std::span<const std::uint8_t> bytes) {
    return ParseUnits(bytes, [&](std::span<const std::uint8_t> payload) {
      units.push_back(AsText(payload));
      connection.PauseReading(PauseCause::kUnanswered);
      return false;
    });
  };
  ASSERT_TRUE(SendAll(*link, Unit("a") + Unit("b") + Unit("c") + Unit("dd").substr(0, 5)));
  ASSERT_TRUE(TurnUntil([&] { return units.size() == 1; }));
  Turn(5);
  EXPECT_EQ(units.size(), 1u);
  EXPECT_GT(partial_bytes(), 0);
  link->connection->ResumeReading(PauseCause::kUnanswered);
  Turn();
  EXPECT_EQ(units, (std::vector<std::string>{"a", "b"})) << "delivered in the turn of the resume";
  link->connection->ResumeReading(PauseCause::kUnanswered);
  Turn();
  EXPECT_EQ(units.size(), 3u);
  // The unit that is incomplete waits for its bytes although reading goes on.
  link->connection->ResumeReading(PauseCause::kUnanswered);
  Turn(5);
  EXPECT_EQ(units.size(), 3u);
  ASSERT_TRUE(SendAll(*link, "d"));
  ASSERT_TRUE(TurnUntil([&] { return units.size() == 4; }));
  EXPECT_EQ(units.back(), "dd");
  EXPECT_EQ(partial_bytes(), 0);
}

TEST_F(FlowControl, AResumePostedByAnotherThreadDeliversInTheSameTurn) {
  auto link = Connect();
  int units = 0;
  link->handler.script = [&](Connection& connection, std::span<const std::uint8_t> bytes) {
    return ParseUnits(bytes, [&](std::span<const std::uint8_t>) {
      ++units;
      connection.PauseReading(PauseCause::kAnswer);
      return false;
    });
  };
  ASSERT_TRUE(SendAll(*link, Unit("a") + Unit("b")));
  ASSERT_TRUE(TurnUntil([&] { return units == 1; }));
  reactor_.PostCall([&] { link->connection->ResumeReading(PauseCause::kAnswer); });
  Turn();
  EXPECT_EQ(units, 2);
}

TEST_F(FlowControl, ManyPausedUnitsAreNotCopiedAgainAndAgain) {
  auto link = Connect();
  constexpr int kUnits = 2000;
  int units = 0;
  link->handler.script = [&](Connection& connection, std::span<const std::uint8_t> bytes) {
    return ParseUnits(bytes, [&](std::span<const std::uint8_t>) {
      ++units;
      connection.PauseReading(PauseCause::kUnanswered);
      return false;
    });
  };
  std::string sent;
  for (int i = 0; i < kUnits; ++i) sent += Unit(std::string(26, 'u'));
  ASSERT_TRUE(SendAll(*link, sent));
  ASSERT_TRUE(TurnUntil([&] {
    link->connection->ResumeReading(PauseCause::kUnanswered);
    return units == kUnits;
  }));
  EXPECT_LE(link->handler.deliveries, kUnits + 10);
}

TEST_F(FlowControl, ThePeersEndIsSeenAfterTheResumeAndAllBytes) {
  auto link = Connect();
  link->connection->PauseReading(PauseCause::kAnswer);
  ASSERT_TRUE(SendAll(*link, "last words"));
  link->far->ShutdownWrite();
  Turn(20);
  EXPECT_FALSE(link->handler.closed);
  link->connection->ResumeReading(PauseCause::kAnswer);
  ASSERT_TRUE(TurnUntil([&] { return link->handler.closed.has_value(); }));
  EXPECT_EQ(link->handler.received, "last words");
  EXPECT_EQ(link->handler.closed, CloseCause::kPeerClosed);
}

TEST_F(FlowControl, OutputAboveHighWaterPausesReadingUntilLowWater) {
  auto link = Connect();
  Congest(*link);
  EXPECT_TRUE(link->connection->reading_paused());
  EXPECT_EQ(Pauses(PauseCause::kOutput), 1u);
  EXPECT_EQ(reactor_.counters().congested.Value(), 1);
  ASSERT_TRUE(SendAll(*link, "unread"));
  Turn(10);
  EXPECT_TRUE(link->handler.received.empty());
  EXPECT_EQ(link->handler.drained, 0);

  std::size_t received = 0;
  bool low_when_told = false;
  link->handler.on_drained = [&](Connection& connection) {
    low_when_told = connection.output_bytes() <= reactor_.limits().output_low_water;
  };
  ASSERT_TRUE(TurnUntil([&] {
    received += link->far->Receive().size();
    return link->handler.drained == 1 && link->handler.received == "unread";
  }));
  EXPECT_TRUE(low_when_told);
  EXPECT_FALSE(link->connection->congested());
  EXPECT_EQ(reactor_.counters().congested.Value(), 0);
  ASSERT_TRUE(TurnUntil([&] {
    received += link->far->Receive().size();
    return output_bytes() == 0;
  }));
  EXPECT_EQ(link->handler.drained, 1);
}

TEST_F(FlowControl, ABurstThatTheSocketTakesIsNoCongestion) {
  auto link = Connect();
  // More than the high-water mark in one turn, but the peer's window takes it.
  const std::string piece(32 << 10, 'b');
  for (int i = 0; i < 9; ++i) link->connection->Append(AsBytes(piece));
  EXPECT_LT(link->connection->output_bytes(), reactor_.limits().output_high_water);
  EXPECT_FALSE(link->connection->congested());
}

TEST_F(FlowControl, APeerThatDoesNotReadIsClosedAtTheHardLimitAndCostsNoMore) {
  auto slow = Connect();
  auto other = Connect();
  const std::string piece(64 << 10, 's');
  std::int64_t most = 0;
  ASSERT_TRUE(TurnUntil([&] {
    if (!slow->handler.closed) slow->connection->Append(AsBytes(piece));
    most = std::max(most, output_bytes());
    return slow->handler.closed.has_value();
  }));
  EXPECT_EQ(slow->handler.closed, CloseCause::kSlowConsumer);
  EXPECT_LE(most, (1 << 20) + (64 << 10));
  EXPECT_EQ(reactor_.Find(slow->handle), nullptr);
  Turn();
  EXPECT_EQ(output_bytes(), 0);
  EXPECT_EQ(reactor_.chunk_pool().used_bytes(), 0u);
  EXPECT_EQ(reactor_.counters().congested.Value(), 0);
  // Nobody else noticed.
  ASSERT_TRUE(SendAll(*other, "fine"));
  ASSERT_TRUE(TurnUntil([&] { return other->handler.received == "fine"; }));
  EXPECT_FALSE(other->handler.closed);
}

TEST_F(FlowControl, APayloadLargerThanTheLimitGoesThroughInOnePiece) {
  auto link = Connect();
  const std::string payload(8 << 20, 'L');
  link->connection->Append(AsBytes("head"));
  link->connection->AppendShared(SharedBytes::Copy(AsBytes(payload)));
  link->connection->Append(AsBytes("tail"));
  std::size_t received = 0;
  ASSERT_TRUE(TurnUntil([&] {
    received += link->far->Receive().size();
    return received == payload.size() + 8;
  }));
  EXPECT_FALSE(link->handler.closed);
  EXPECT_EQ(link->handler.drained, 1);
}

TEST_F(FlowControl, ADrainedHandlerMayFillAgainWithoutEnd) {
  auto link = Connect();
  constexpr std::size_t kTotal = std::size_t{20} << 20;
  std::size_t appended = 0;
  const std::string piece(10'000, 'd');
  const auto fill = [&](Connection& connection) {
    while (!connection.congested() && appended < kTotal) {
      connection.Append(AsBytes(piece));
      appended += piece.size();
    }
  };
  link->handler.on_drained = fill;
  fill(*link->connection);
  std::size_t received = 0;
  ASSERT_TRUE(TurnUntil([&] {
    received += link->far->Receive(1 << 20).size();
    return appended >= kTotal && received == appended;
  }));
  EXPECT_GT(link->handler.drained, 1);
}

TEST_F(FlowControl, InputIsReadAlthoughTheHandlerAlwaysFillsAgain) {
  auto link = Connect();
  const std::string piece(10'000, 'd');
  link->handler.on_drained = [&piece](Connection& connection) {
    while (!connection.congested()) connection.Append(AsBytes(piece));
  };
  Congest(*link);
  ASSERT_TRUE(SendAll(*link, "ping"));
  ASSERT_TRUE(TurnUntil([&] {
    static_cast<void>(link->far->Receive(1 << 20));
    return link->handler.drained >= 3;
  }));
  EXPECT_EQ(link->handler.received, "ping");
}

TEST_F(FlowControl, OneFlushPerTouchedConnectionAndTurn) {
  auto link = Connect();
  Turn(2);
  const std::uint64_t writes = reactor_.counters().writes.Value();
  for (int i = 0; i < 100; ++i) link->connection->Append(AsBytes("a small packet of some bytes"));
  Turn();
  EXPECT_EQ(reactor_.counters().writes.Value(), writes + 1);
  EXPECT_EQ(reactor_.counters().bytes_out.Value(), 2800u);
  Turn(3);
  EXPECT_EQ(reactor_.counters().writes.Value(), writes + 1);
}

}  // namespace
}  // namespace tern::net
