// The PROXY protocol through acceptor, handshaker and reactor, with real sockets.
#include "broker/net/handshaker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "broker/net/acceptor.h"
#include "tests/net/harness.h"

namespace tern::net {
namespace {

// Echoes, and remembers whom it has met.
class GreetedService final : public HandlerFactory {
 public:
  Handler* MakeHandler(Connection& connection) override {
    const std::lock_guard lock(mutex_);
    peers_.push_back(connection.peer().ToString());
    return new Echo();
  }
  std::vector<std::string> peers() {
    const std::lock_guard lock(mutex_);
    return peers_;
  }

 private:
  class Echo final : public Handler {
   public:
    InputResult OnBytes(Connection& connection, std::span<const std::uint8_t> bytes) override {
      connection.Append(bytes);
      return {bytes.size(), 0};
    }
    void OnClosed(Connection&, CloseCause) override { delete this; }
  };

  std::mutex mutex_;
  std::vector<std::string> peers_;
};

ReactorOptions SoonOver() {
  ReactorOptions options;
  options.stop_linger_ms = 200;
  return options;
}

class HandshakerTest : public ::testing::Test {
 protected:
  void Start(const char* from = "127.0.0.0/8", std::uint32_t timeout_ms = 60'000) {
    ListenerOptions options;
    options.bind = "127.0.0.1:0";
    options.factory = &service_;
    options.proxy_protocol = true;
    options.proxy_from = {Network::Parse(from).value()};
    options.handshake_timeout_ms = timeout_ms;
    port_ = acceptor_.Listen(options);
    reactor_.Start();
    handshaker_.Start();
    acceptor_.Start();
  }
  ~HandshakerTest() override {
    acceptor_.RequestStop();
    acceptor_.Join();
    handshaker_.RequestStop();
    handshaker_.Join();
    reactor_.RequestStop();
    reactor_.Join();
  }

  std::uint64_t ends(HandshakeEnd end) const { return acceptor_.listener_state(0).handshakes(end); }
  static std::string Answer(TestSocket& socket, std::size_t bytes) {
    std::string received;
    EXPECT_TRUE(Until([&] {
      received += socket.Receive();
      return received.size() >= bytes || socket.ended() || socket.broken();
    }));
    return received;
  }
  static bool Closed(TestSocket& socket) {
    return Until([&] {
      socket.Receive();
      return socket.ended() || socket.broken();
    });
  }

  GreetedService service_;
  Reactor reactor_{0, SoonOver()};
  Handshaker handshaker_{0, {&reactor_}, {.at_once = 100, .flood_timeout_ms = 200}};
  Acceptor acceptor_{{&reactor_}, {}, {&handshaker_}};
  std::uint16_t port_ = 0;
};

TEST_F(HandshakerTest, TheClientThatTheHeaderNamesIsThePeer) {
  Start();
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send("PROXY TCP4 192.0.2.1 192.0.2.2 1234 1883\r\nwith the header");
  EXPECT_EQ(Answer(socket, 15), "with the header");
  EXPECT_EQ(service_.peers(), std::vector<std::string>{"192.0.2.1:1234"});
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kDone) == 1; }));
}

TEST_F(HandshakerTest, AHeaderMayComeByteByByte) {
  Start();
  TestSocket socket = TestSocket::ConnectTo(port_);
  for (const char c : std::string_view("PROXY TCP6 2001:db8::1 2001:db8::2 1 2\r\nx")) {
    socket.Send({&c, 1});
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  EXPECT_EQ(Answer(socket, 1), "x");
  EXPECT_EQ(service_.peers(), std::vector<std::string>{"[2001:db8::1]:1"});
}

TEST_F(HandshakerTest, WhereTheHeaderNamesNobodyTheSocketsPeerCounts) {
  Start();
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send("PROXY UNKNOWN\r\nx");
  EXPECT_EQ(Answer(socket, 1), "x");
  ASSERT_EQ(service_.peers().size(), 1U);
  EXPECT_TRUE(service_.peers()[0].starts_with("127.0.0.1:")) << service_.peers()[0];
}

TEST_F(HandshakerTest, WithoutAHeaderNobodyComesIn) {
  Start();
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send(std::string_view("\x10\x0c\x00\x04MQTT", 8));
  EXPECT_TRUE(Closed(socket));
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kFailed) == 1; }));
  EXPECT_TRUE(service_.peers().empty());
}

TEST_F(HandshakerTest, AHeaderFromElsewhereIsNotBelieved) {
  Start("192.0.2.0/24");
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send("PROXY TCP4 192.0.2.1 192.0.2.2 1234 1883\r\nx");
  EXPECT_TRUE(Closed(socket));
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kFailed) == 1; }));
  EXPECT_TRUE(service_.peers().empty());
}

TEST_F(HandshakerTest, HealthChecksAreCountedAsSilent) {
  Start();
  for (int i = 0; i < 20; ++i) TestSocket::ConnectTo(port_).Close();
  for (int i = 0; i < 20; ++i) TestSocket::ConnectTo(port_).Reset();
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kSilent) == 40; }));
  EXPECT_EQ(ends(HandshakeEnd::kFailed), 0U);
  EXPECT_TRUE(service_.peers().empty());
}

TEST_F(HandshakerTest, AFloodShortensTheTimeoutUntilThereIsRoomAgain) {
  Start();
  std::vector<TestSocket> silent;
  silent.reserve(80);
  for (int i = 0; i < 80; ++i) silent.push_back(TestSocket::ConnectTo(port_));
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kTimeout) == 6 && handshaker_.load() == 74; }));
}

TEST_F(HandshakerTest, BytesProlongTheTimeoutOnlyTenfold) {
  Start("127.0.0.0/8", 100);
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send(std::string_view("\r\n\r\n\0\r\nQUIT\n\x21\x11\x0f\x00", 16));
  for (int i = 0; i < 1000 && ends(HandshakeEnd::kTimeout) == 0; ++i) {
    socket.Send("x");
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(ends(HandshakeEnd::kTimeout), 1U);
}

TEST_F(HandshakerTest, HalfAHeaderEndsAtTheDeadline) {
  Start("127.0.0.0/8", 200);
  TestSocket socket = TestSocket::ConnectTo(port_);
  socket.Send("PROXY TCP4 192.0.2.1");
  EXPECT_TRUE(Closed(socket));
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kTimeout) == 1; }));
  EXPECT_TRUE(Until([&] { return acceptor_.open_connections(0) == 0; }));
}

}  // namespace
}  // namespace tern::net
