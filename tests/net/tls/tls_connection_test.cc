// TLS beneath a connection on a reactor, after a handshaker: real loops, real clients of OpenSSL.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "broker/net/acceptor.h"
#include "broker/net/handshaker.h"
#include "broker/net/reactor.h"
#include "broker/net/tls/tls_layer.h"
#include "tests/net/sockets.h"
#include "tests/net/tls/tls_client.h"

namespace tern::tls {
namespace {

using net::Connection;
using net::HandshakeEnd;

bool Until(const std::function<bool()>& fact) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!fact()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

class EchoService final : public net::HandlerFactory {
 public:
  net::Handler* MakeHandler(Connection& connection) override {
    ++opened;
    if (connection.facts() != nullptr && !connection.facts()->tls_version.empty()) ++with_tls;
    return new Echo(*this);
  }
  std::atomic<int> opened{0};
  std::atomic<int> with_tls{0};
  std::atomic<int> closed{0};

 private:
  class Echo final : public net::Handler {
   public:
    explicit Echo(EchoService& service) : service_(service) {}
    net::InputResult OnBytes(Connection& connection, std::span<const std::uint8_t> bytes) override {
      connection.Append(bytes);
      return {bytes.size(), 0};
    }
    void OnClosed(Connection&, net::CloseCause) override {
      ++service_.closed;
      delete this;
    }

   private:
    EchoService& service_;
  };
};

net::ReactorOptions SoonOver() {
  net::ReactorOptions options;
  options.stop_linger_ms = 200;
  return options;
}

class TlsConnectionTest : public ::testing::Test {
 protected:
  void Start(std::uint32_t handshake_timeout_ms = 60'000, std::uint32_t at_once = 1000) {
    const PairFiles files =
        WritePair(folder_, "server", authority_.Issue({.common_names = {"broker"}}));
    Complaints complaints;
    Options options;
    options.certs = {files.cert};
    options.keys = {files.key};
    layer_ = std::make_unique<TlsLayer>(options, complaints);
    net::HandshakerOptions handshakers;
    handshakers.at_once = at_once;
    handshaker_ = std::make_unique<net::Handshaker>(
        0, std::vector<net::Reactor*>{&reactors_[0], &reactors_[1]}, handshakers);
    acceptor_ = std::make_unique<net::Acceptor>(
        std::vector<net::Reactor*>{&reactors_[0], &reactors_[1]}, net::AcceptorOptions{},
        std::vector<net::Handshaker*>{handshaker_.get()});
    net::ListenerOptions listener;
    listener.bind = "127.0.0.1:0";
    listener.factory = &service_;
    listener.layers = {layer_.get()};
    listener.handshake_timeout_ms = handshake_timeout_ms;
    port_ = acceptor_->Listen(listener);
    for (net::Reactor& reactor : reactors_) reactor.Start();
    handshaker_->Start();
    acceptor_->Start();
  }
  ~TlsConnectionTest() override {
    acceptor_->RequestStop();
    acceptor_->Join();
    handshaker_->RequestStop();
    handshaker_->Join();
    for (net::Reactor& reactor : reactors_) reactor.RequestStop();
    for (net::Reactor& reactor : reactors_) reactor.Join();
  }

  struct Client {
    TlsClient tls{ClientOptions{}};
    net::TestSocket socket;
    std::string received;

    explicit Client(std::uint16_t port) : socket(net::TestSocket::ConnectTo(port)) {}
    // Sends what it wants to, takes what has come.
    void Step() {
      tls.Handshake();
      std::string out = tls.TakeOutput();
      for (std::size_t at = 0; at < out.size() && !socket.broken();) {
        at += socket.Send(std::string_view(out).substr(at));
        Take();
      }
      Take();
    }
    void Take() {
      for (std::string in = socket.Receive(); !in.empty(); in = socket.Receive()) tls.GiveInput(in);
      tls.Handshake();
      if (tls.done()) received += tls.Receive();
    }
  };

  std::uint64_t ends(HandshakeEnd end) const {
    return acceptor_->listener_state(0).handshakes(end);
  }

  TestFolder folder_;
  TestAuthority authority_;
  EchoService service_;
  std::unique_ptr<TlsLayer> layer_;
  net::Reactor reactors_[2]{net::Reactor(0, SoonOver()), net::Reactor(1, SoonOver())};
  std::unique_ptr<net::Handshaker> handshaker_;
  std::unique_ptr<net::Acceptor> acceptor_;
  std::uint16_t port_ = 0;
};

TEST_F(TlsConnectionTest, EchoesSmallAndLargeThroughReactors) {
  Start();
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 20; ++i) clients.push_back(std::make_unique<Client>(port_));
  for (auto& client : clients) {
    ASSERT_TRUE(Until([&] {
      client->Step();
      return client->tls.done();
    })) << client->tls.fault();
  }
  // The first bytes may come in one piece with the end of the handshake.
  const std::string large(2'000'000, 'l');
  for (std::size_t i = 0; i < clients.size(); ++i) {
    clients[i]->tls.Send(i == 0 ? large : "small " + std::to_string(i));
  }
  for (std::size_t i = 0; i < clients.size(); ++i) {
    const std::string expected = i == 0 ? large : "small " + std::to_string(i);
    EXPECT_TRUE(Until([&] {
      clients[i]->Step();
      return clients[i]->received.size() >= expected.size();
    })) << i;
    EXPECT_TRUE(clients[i]->received == expected) << i;
  }
  EXPECT_EQ(service_.with_tls, 20);
  EXPECT_EQ(ends(HandshakeEnd::kDone), 20U);
  EXPECT_GT(reactors_[0].load(), 0U);
  EXPECT_GT(reactors_[1].load(), 0U);
}

TEST_F(TlsConnectionTest, HalfOpenHandshakesEndAtTheirDeadlineAndNeverReachAReactor) {
  Start(/*handshake_timeout_ms=*/300);
  std::vector<net::TestSocket> silent;
  for (int i = 0; i < 50; ++i) {
    silent.push_back(net::TestSocket::ConnectTo(port_));
    silent.back().Send(std::string_view("\x16\x03\x01\x01", 4));
  }
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kTimeout) == 50; }));
  for (net::TestSocket& socket : silent) {
    EXPECT_TRUE(Until([&] {
      socket.Receive();
      return socket.ended() || socket.broken();
    }));
  }
  EXPECT_EQ(service_.opened, 0);
  EXPECT_TRUE(Until([&] { return acceptor_->open_connections(0) == 0; }));
  EXPECT_TRUE(Until([&] { return handshaker_->load() == 0; }));
}

TEST_F(TlsConnectionTest, OnlySoManyHandshakesAtOnce) {
  Start(60'000, /*at_once=*/10);
  std::vector<net::TestSocket> waiting;
  for (int i = 0; i < 10; ++i) waiting.push_back(net::TestSocket::ConnectTo(port_));
  ASSERT_TRUE(Until([&] { return handshaker_->load() == 10; }));
  net::TestSocket eleventh = net::TestSocket::ConnectTo(port_);
  EXPECT_TRUE(Until([&] {
    eleventh.Receive();
    return eleventh.ended() || eleventh.broken();
  }));
  EXPECT_EQ(ends(HandshakeEnd::kRefused), 1U);
  waiting.clear();
  ASSERT_TRUE(Until([&] { return handshaker_->load() == 0; }));
  EXPECT_EQ(ends(HandshakeEnd::kSilent), 10U) << "nobody had said anything";
  Client next(port_);
  EXPECT_TRUE(Until([&] {
    next.Step();
    return next.tls.done();
  }));
}

TEST_F(TlsConnectionTest, WhoIsRefusedGetsTheAlertAndNotAReset) {
  Start();
  net::TestSocket plain = net::TestSocket::ConnectTo(port_);
  // More than the handshake reads before it refuses.
  plain.Send(std::string(5000, '\x10'));
  std::string answer;
  EXPECT_TRUE(Until([&] {
    answer += plain.Receive();
    return plain.ended() || plain.broken();
  }));
  EXPECT_FALSE(plain.broken());
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kFailed) == 1; }));
  EXPECT_EQ(service_.opened, 0);
}

TEST_F(TlsConnectionTest, AStopEndsHandshakesAndConnections) {
  Start();
  Client client(port_);
  ASSERT_TRUE(Until([&] {
    client.Step();
    return client.tls.done() && service_.opened == 1;
  }));
  net::TestSocket half = net::TestSocket::ConnectTo(port_);
  ASSERT_TRUE(Until([&] { return handshaker_->load() == 1; }));
  acceptor_->RequestStop();
  acceptor_->Join();
  handshaker_->RequestStop();
  EXPECT_TRUE(Until([&] { return ends(HandshakeEnd::kShutdown) == 1; }));
  for (net::Reactor& reactor : reactors_) reactor.RequestStop();
  EXPECT_TRUE(Until([&] {
    client.Step();
    return client.socket.ended();
  }));
  client.Take();
  EXPECT_TRUE(client.tls.closed_in_order()) << "the end of a TLS connection is a close_notify";
  EXPECT_TRUE(Until([&] { return service_.closed == 1; }));
}

}  // namespace
}  // namespace tern::tls
