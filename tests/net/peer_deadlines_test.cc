// Deadlines of a reactor over real sockets, on virtual time.
#include "broker/net/peer_deadlines.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/net/tcp_pipe.h"
#include "tests/net/harness.h"

namespace tern::net {
namespace {

std::uint64_t deadline_clock_ms = 1000;

ReactorOptions MakeSmallBatchOptions() {
  ReactorOptions options;
  options.loop.events_per_turn = 4;
  options.loop.clock_ns = []() noexcept { return deadline_clock_ms * 1'000'000; };
  return options;
}

class Deadlines : public ReactorTest, private TimerOwner {
 protected:
  Deadlines() : ReactorTest(MakeSmallBatchOptions()) {}

  void ArmDeadline(
      std::uint64_t delay_ms, std::function<void()> action = [] {}) {
    action_ = std::move(action);
    reactor_.ArmDeadline(timer_, reactor_.now_ms() + delay_ms);
  }
  [[nodiscard]] bool fired() const { return !timer_.armed(); }

  // Time passes while the reactor runs.
  void RunFor(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += 100) {
      deadline_clock_ms += 100;
      Turn(2);
    }
  }
  // Unix socket pairs, because what is sent through one has arrived when send() returns.
  std::vector<Link*> ConnectMany(std::size_t count) {
    std::vector<Link*> links(count);
    for (Link*& link : links) {
      std::array<int, 2> ends{};
      EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
      link = Connect({std::make_unique<TcpPipe>(ends[0]), TestSocket(ends[1])});
    }
    Turn(2);
    return links;
  }
  static void SendByte(Link& link) { ASSERT_EQ(link.far->Send("x"), 1U); }

 private:
  void OnTimer(Timer& /*timer*/, std::uint64_t /*now_ms*/) override { action_(); }

  Timer timer_{*this};
  std::function<void()> action_;
};

TEST_F(Deadlines, FireOnTime) {
  ArmDeadline(5000);
  RunFor(4900);
  EXPECT_FALSE(fired());
  RunFor(100);
  EXPECT_TRUE(fired());
}

TEST_F(Deadlines, WaitUntilEveryReadySocketIsRead) {
  const std::vector<Link*> links = ConnectMany(30);
  std::size_t unread = links.size();
  ArmDeadline(100, [&] {
    unread = static_cast<std::size_t>(std::ranges::count_if(
        links, [](const Link* link) { return link->handler.received.empty(); }));
  });
  for (Link* link : links) SendByte(*link);
  deadline_clock_ms += 200;  // Too short to count as a stall.
  Turn(20);
  EXPECT_EQ(unread, 0U);
}

TEST_F(Deadlines, FireAlthoughEveryBatchIsFull) {
  const std::vector<Link*> links = ConnectMany(12);
  ArmDeadline(100);
  deadline_clock_ms += 200;
  for (int turn = 0; turn < 12; ++turn) {
    for (Link* link : links) SendByte(*link);
    Turn();
  }
  EXPECT_TRUE(fired());
}

TEST_F(Deadlines, GetABoundedGraceAfterAStall) {
  ArmDeadline(5000);
  deadline_clock_ms += 20'000;
  Turn(5);
  RunFor(PeerDeadlines::kGraceMsMax - 100);
  EXPECT_FALSE(fired());
  RunFor(100);
  EXPECT_TRUE(fired());
}

TEST_F(Deadlines, GetTheGraceAfterAStallInTheMiddleOfATurn) {
  ArmDeadline(500);
  reactor_.PostCall([] { deadline_clock_ms += 1500; });
  Turn(5);
  RunFor(1400);
  EXPECT_FALSE(fired());
  RunFor(100);
  EXPECT_TRUE(fired());
}

TEST_F(Deadlines, AHalfClosedConnectionIsHeardAfterAStall) {
  Link* link = ConnectMany(1).front();
  link->connection->HalfClose(CloseCause::kShutdown, 1000);
  Turn(2);
  deadline_clock_ms += 20'000;
  Turn(2);
  SendByte(*link);
  Turn(2);
  EXPECT_EQ(link->handler.received, "x");
  RunFor(PeerDeadlines::kGraceMsMax);
  EXPECT_EQ(link->handler.closed, CloseCause::kShutdown);
}

}  // namespace
}  // namespace tern::net
