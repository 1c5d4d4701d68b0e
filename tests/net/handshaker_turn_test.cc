// The work that a handshaker does in one turn. The test runs the turns.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <string_view>
#include <vector>

#include "broker/net/handshaker.h"
#include "tests/net/harness.h"

namespace tern::net {
namespace {

class HandshakerTurnTest : public ::testing::Test {
 protected:
  static ListenerOptions MakeProxyOptions() {
    ListenerOptions options;
    options.proxy_protocol = true;
    options.proxy_from = {Network::Parse("0.0.0.0/0").value()};
    options.handshake_timeout_ms = 600'000;
    return options;
  }

  // Hands over a connection on which `sent` has already arrived.
  void BeginHandshake(std::string_view sent) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()), 0);
    ASSERT_EQ(clients_.emplace_back(ends[0]).Send(sent), sent.size());
    sockaddr_storage proxy{};
    proxy.ss_family = AF_INET;
    handshaker_.AddLoad();
    handshaker_.Begin(ends[1], PeerAddress(proxy), ListenerTicket(ticket_.listener()));
  }

  [[nodiscard]] std::uint64_t CountEnds(HandshakeEnd end) const {
    return ticket_.listener()->handshakes(end);
  }

  ListenerTicket ticket_{new ListenerState(MakeProxyOptions())};
  Reactor reactor_{0, {}};
  Handshaker handshaker_{0, {&reactor_}, {.loop = {.events_per_turn = 4}, .linger_ms = 600'000}};
  std::vector<TestSocket> clients_;
};

TEST_F(HandshakerTurnTest, CompleteHeadersNeedNoPollUpToTheLimitOfATurn) {
  for (int i = 0; i < 6; ++i) BeginHandshake("PROXY UNKNOWN\r\n");
  EXPECT_EQ(CountEnds(HandshakeEnd::kDone), 4U);
  handshaker_.RunTurn(0);
  EXPECT_EQ(CountEnds(HandshakeEnd::kDone), 6U);
  BeginHandshake("PROXY UNKNOWN\r\n");
  EXPECT_EQ(CountEnds(HandshakeEnd::kDone), 7U);
  EXPECT_EQ(handshaker_.load(), 0U);
}

TEST_F(HandshakerTurnTest, APartialHeaderContinuesWhenTheRestArrives) {
  BeginHandshake("PROXY UNK");
  handshaker_.RunTurn(0);
  EXPECT_EQ(CountEnds(HandshakeEnd::kDone), 0U);
  clients_.back().Send("NOWN\r\n");
  handshaker_.RunTurn(0);
  EXPECT_EQ(CountEnds(HandshakeEnd::kDone), 1U);
}

TEST_F(HandshakerTurnTest, ARejectedClientLingersUntilItCloses) {
  BeginHandshake("GET / HTTP/1.1\r\n\r\n");
  handshaker_.RunTurn(0);
  EXPECT_EQ(ticket_.listener()->open(), 1U);
  clients_.clear();
  handshaker_.RunTurn(0);
  EXPECT_EQ(ticket_.listener()->open(), 0U);
  EXPECT_EQ(CountEnds(HandshakeEnd::kFailed), 1U);
  EXPECT_EQ(handshaker_.load(), 0U);
}

}  // namespace
}  // namespace tern::net
