#include "broker/net/acceptor.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <system_error>
#include <thread>
#include <vector>

#include "tests/net/harness.h"

namespace tern::net {
namespace {

// Counts from any thread; echoes.
class EchoService final : public HandlerFactory {
 public:
  Handler* MakeHandler(Connection& connection) override {
    if (refuse) return nullptr;
    ++opened;
    if (connection.peer().is_loopback()) ++from_loopback;
    return new Echo(*this);
  }
  std::atomic<bool> refuse{false};
  std::atomic<int> opened{0};
  std::atomic<int> closed{0};
  std::atomic<int> from_loopback{0};

 private:
  class Echo final : public Handler {
   public:
    explicit Echo(EchoService& service) : service_(service) {}
    InputResult OnBytes(Connection& connection, std::span<const std::uint8_t> bytes) override {
      connection.Append(bytes);
      return {bytes.size(), 0};
    }
    void OnClosed(Connection&, CloseCause) override {
      ++service_.closed;
      delete this;
    }

   private:
    EchoService& service_;
  };
};

// A running node: reactors, one listener.
class Node {
 public:
  explicit Node(std::size_t reactors, std::uint32_t max_connections = 0) {
    ReactorOptions options;
    options.stop_linger_ms = 200;
    std::vector<Reactor*> pointers;
    for (std::size_t i = 0; i < reactors; ++i) {
      reactors_.push_back(std::make_unique<Reactor>(static_cast<std::uint32_t>(i), options));
      pointers.push_back(reactors_.back().get());
    }
    acceptor_ = std::make_unique<Acceptor>(pointers);
    port_ = acceptor_->Listen(
        {.bind = "127.0.0.1:0", .max_connections = max_connections, .factory = &service_});
    for (auto& reactor : reactors_) reactor->Start();
    acceptor_->Start();
  }
  ~Node() { Stop(); }

  void Stop() {
    acceptor_->RequestStop();
    acceptor_->Join();
    for (auto& reactor : reactors_) reactor->RequestStop();
    for (auto& reactor : reactors_) reactor->Join();
  }

  EchoService& service() { return service_; }
  Acceptor& acceptor() { return *acceptor_; }
  std::vector<std::unique_ptr<Reactor>>& reactors() { return reactors_; }
  TestSocket Connect() const { return TestSocket::ConnectTo(port_); }
  std::uint16_t port() const { return port_; }

 private:
  EchoService service_;
  std::vector<std::unique_ptr<Reactor>> reactors_;
  std::unique_ptr<Acceptor> acceptor_;
  std::uint16_t port_ = 0;
};

bool Echoes(TestSocket& socket) {
  if (socket.Send("ping") != 4) return false;
  std::string received;
  return Until([&] {
           received += socket.Receive();
           return received.size() >= 4 || socket.ended() || socket.broken();
         }) &&
         received == "ping";
}

bool ClosedByPeer(TestSocket& socket) {
  return Until([&] {
    socket.Receive();
    return socket.ended() || socket.broken();
  });
}

TEST(Acceptor, AcceptsAndKnowsThePeer) {
  Node node(1);
  TestSocket socket = node.Connect();
  EXPECT_TRUE(Echoes(socket));
  EXPECT_EQ(node.service().from_loopback, 1);
  EXPECT_EQ(node.acceptor().open_connections(0), 1u);
  EXPECT_EQ(node.acceptor().bind(0), "127.0.0.1:0");
  socket.Close();
  EXPECT_TRUE(Until([&] { return node.acceptor().open_connections(0) == 0; }));
  EXPECT_EQ(node.service().closed, 1);
}

TEST(Listener, ItsConnectionsSendAtOnceAndNoticeDeadPeers) {
  EchoService service;
  const Listener listener({.bind = "127.0.0.1:0", .factory = &service});
  const TestSocket far = TestSocket::ConnectTo(listener.port());
  int accepted = -1;
  ASSERT_TRUE(Until([&] {
    accepted = ::accept4(listener.sockets().front(), nullptr, nullptr, SOCK_CLOEXEC);
    return accepted >= 0;
  }));
  const TestSocket near(accepted);
  const auto option = [&near](int level, int name) {
    int value = 0;
    socklen_t size = sizeof(value);
    EXPECT_EQ(::getsockopt(near.fd(), level, name, &value, &size), 0);
    return value;
  };
  EXPECT_NE(option(IPPROTO_TCP, TCP_NODELAY), 0);
  EXPECT_NE(option(SOL_SOCKET, SO_KEEPALIVE), 0);
}

TEST(Acceptor, SpreadsFewConnectionsEvenly) {
  Node node(3);
  std::vector<TestSocket> sockets;
  for (int i = 0; i < 12; ++i) sockets.push_back(node.Connect());
  ASSERT_TRUE(Until([&] { return node.service().opened == 12; }));
  for (auto& reactor : node.reactors()) EXPECT_NEAR(reactor->load(), 4, 2);
}

TEST(Acceptor, SpreadsManyConnectionsEvenlyAndKeepsThemEven) {
  Node node(3);
  std::vector<TestSocket> sockets;
  for (int i = 0; i < 300; ++i) sockets.push_back(node.Connect());
  ASSERT_TRUE(Until([&] { return node.service().opened == 300; }));
  for (auto& reactor : node.reactors()) EXPECT_NEAR(reactor->load(), 100, 10);
  // Those that go make room where they were.
  sockets.erase(sockets.begin() + 30, sockets.end());
  // A handler hears of the end before its connection leaves the load.
  const auto load = [&] {
    std::uint32_t sum = 0;
    for (auto& reactor : node.reactors()) sum += reactor->load();
    return sum;
  };
  ASSERT_TRUE(Until([&] { return load() == 30; }));
  for (int i = 0; i < 270; ++i) sockets.push_back(node.Connect());
  ASSERT_TRUE(Until([&] { return node.service().opened == 570; }));
  for (auto& reactor : node.reactors()) EXPECT_NEAR(reactor->load(), 100, 10);
}

// To wake a thread for each connection and that one the reactor is what it was made to save.
TEST(Acceptor, ReactorsAcceptPlainConnectionsThemselves) {
  Node node(2);
  TestSocket first = node.Connect();
  ASSERT_TRUE(Echoes(first));
  // The acceptor takes the first client, who may be served before that turn is counted.
  ASSERT_TRUE(Until([&] { return node.acceptor().loop_counters().turns.Value() > 0; }));
  const std::uint64_t turns = node.acceptor().loop_counters().turns.Value();
  std::vector<TestSocket> sockets;
  for (int i = 0; i < 100; ++i) {
    sockets.push_back(node.Connect());
    ASSERT_TRUE(Echoes(sockets.back()));
  }
  EXPECT_EQ(node.acceptor().loop_counters().turns.Value(), turns);
  EXPECT_EQ(node.acceptor().listener_counters(0).accepted.Value(), 101u);
}

TEST(Listener, TakesMoreCallersAtOnceWhereSomeAlwaysWait) {
  EchoService service;
  Listener listener({.bind = "127.0.0.1:0", .factory = &service});
  std::uint64_t turn = 10;
  EXPECT_EQ(listener.TakeAtOnce(turn), 1u);
  std::uint32_t most = 0;
  for (int i = 0; i < 100; ++i) most = std::max(most, listener.TakeAtOnce(++turn));
  EXPECT_EQ(most, 32u);
  listener.NobodyWaits();
  EXPECT_EQ(listener.TakeAtOnce(++turn), 1u);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(listener.TakeAtOnce(turn += 2), 1u);
}

// Placement goes by the load while reactors take over what was placed before.
TEST(Acceptor, TheLoadNeverGoesBackWhileConnectionsOnlyCome) {
  Node node(1);
  const Reactor& reactor = *node.reactors()[0];
  constexpr std::uint32_t kConnections = 1000;
  std::atomic<bool> done{false};
  std::uint32_t back = 0;
  std::thread watcher([&] {
    for (std::uint32_t highest = 0; !done;) {
      const std::uint32_t load = reactor.load();
      if (load < highest) ++back;
      highest = std::max(highest, load);
    }
  });
  std::vector<TestSocket> sockets;
  for (std::uint32_t i = 0; i < kConnections; ++i) sockets.push_back(node.Connect());
  EXPECT_TRUE(Until([&] { return node.service().opened == kConnections; }));
  done = true;
  watcher.join();
  EXPECT_EQ(back, 0U);
  EXPECT_EQ(reactor.load(), kConnections);
}

TEST(Acceptor, SurvivesThousandsOfConnections) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const std::size_t count = std::min<std::size_t>(4000, limit.rlim_cur / 2 - 100);
  Node node(2);
  std::vector<TestSocket> sockets;
  for (std::size_t i = 0; i < count; ++i) sockets.push_back(node.Connect());
  for (TestSocket& socket : sockets) ASSERT_EQ(socket.Send("x"), 1u);
  for (TestSocket& socket : sockets) {
    ASSERT_TRUE(socket.WaitReadable(30'000));
    ASSERT_EQ(socket.Receive(1).size(), 1u);
  }
  EXPECT_EQ(node.acceptor().listener_counters(0).accepted.Value(), count);
  sockets.clear();
  EXPECT_TRUE(Until([&] { return node.acceptor().open_connections(0) == 0; }));
}

TEST(Acceptor, ClosesWhatIsAboveTheListenersLimit) {
  Node node(2, 5);
  std::vector<TestSocket> sockets;
  for (int i = 0; i < 5; ++i) sockets.push_back(node.Connect());
  for (TestSocket& socket : sockets) EXPECT_TRUE(Echoes(socket));
  TestSocket sixth = node.Connect();
  EXPECT_TRUE(ClosedByPeer(sixth));
  EXPECT_EQ(node.acceptor().listener_counters(0).refused_limit.Value(), 1u);
  sockets.pop_back();
  ASSERT_TRUE(Until([&] { return node.acceptor().open_connections(0) == 4; }));
  TestSocket seventh = node.Connect();
  EXPECT_TRUE(Echoes(seventh));
}

TEST(Acceptor, AFactoryThatRefusesClosesTheConnection) {
  Node node(1);
  node.service().refuse = true;
  TestSocket socket = node.Connect();
  EXPECT_TRUE(ClosedByPeer(socket));
  EXPECT_TRUE(Until([&] { return node.acceptor().open_connections(0) == 0; }));
  EXPECT_EQ(node.reactors()[0]->counters().refused.Value(), 1u);
  node.service().refuse = false;
  TestSocket next = node.Connect();
  EXPECT_TRUE(Echoes(next));
}

TEST(Acceptor, AUsedPortNamesTheListener) {
  Node node(1);
  EchoService service;
  Reactor reactor(0);
  Acceptor second({&reactor});
  const std::string bind = "127.0.0.1:" + std::to_string(node.port());
  try {
    second.Listen({.bind = bind, .factory = &service});
    FAIL() << "two listeners on one port";
  } catch (const std::system_error& error) {
    EXPECT_NE(std::string(error.what()).find("listener " + bind), std::string::npos)
        << error.what();
    EXPECT_EQ(error.code(), std::errc::address_in_use);
  }
}

TEST(Acceptor, BindsNamesAndBothFamilies) {
  EchoService service;
  Reactor reactor(0);
  Acceptor acceptor({&reactor});
  EXPECT_NE(acceptor.Listen({.bind = "localhost:0", .factory = &service}), 0);
  EXPECT_NE(acceptor.Listen({.bind = "*:0", .factory = &service}), 0);
  EXPECT_THROW(acceptor.Listen({.bind = "no.such.host.invalid:0", .factory = &service}),
               std::invalid_argument);
  EXPECT_THROW(acceptor.Listen({.bind = "127.0.0.1", .factory = &service}), std::invalid_argument);
}

TEST(Acceptor, StopsAcceptingAndLeavesConnectionsOpen) {
  Node node(1);
  TestSocket socket = node.Connect();
  ASSERT_TRUE(Echoes(socket));
  node.acceptor().RequestStop();
  node.acceptor().Join();
  EXPECT_TRUE(Echoes(socket));
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(node.port());
  EXPECT_NE(::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  ::close(fd);
}

TEST(Acceptor, StopsInGoodOrderWithOpenConnections) {
  Node node(2);
  std::vector<TestSocket> sockets;
  for (int i = 0; i < 50; ++i) sockets.push_back(node.Connect());
  ASSERT_TRUE(Until([&] { return node.service().opened == 50; }));
  node.Stop();
  EXPECT_EQ(node.service().closed, 50);
  for (TestSocket& socket : sockets) {
    EXPECT_TRUE(ClosedByPeer(socket));
    EXPECT_FALSE(socket.broken()) << "a stop is an end, not a reset";
  }
}

// In a child process, because the limit of descriptors is lowered for the whole process.
int RunWithoutDescriptors() {
  Node node(1);
  TestSocket before = node.Connect();
  if (!Echoes(before)) return 1;
  // Sockets for the clients are made first; then nothing is left for accepting.
  constexpr int kClients = 60;
  std::vector<int> clients;
  for (int i = 0; i < kClients; ++i) clients.push_back(::socket(AF_INET, SOCK_STREAM, 0));
  const rlimit none{static_cast<rlim_t>(clients.back() + 1), static_cast<rlim_t>(20000)};
  if (::setrlimit(RLIMIT_NOFILE, &none) != 0) return 2;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(node.port());
  for (const int client : clients) {
    if (::connect(client, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) return 3;
  }
  const ListenerCounters& counters = node.acceptor().listener_counters(0);
  if (!Until([&] { return counters.no_descriptors.Value() >= 2; })) return 4;
  if (counters.refused_descriptors.Value() == 0) return 5;
  // It serves who is connected, and does not spin: it turns a few times per rest at most.
  if (!Echoes(before)) return 6;
  const std::uint64_t turns = node.acceptor().loop_counters().turns.Value();
  const std::uint64_t rests = counters.no_descriptors.Value();
  if (!Until([&] {
        return counters.no_descriptors.Value() >= rests + 1 ||
               counters.refused_descriptors.Value() == kClients;
      })) {
    return 7;
  }
  // However late this thread looks, which may be many rests later.
  const std::uint64_t turned = node.acceptor().loop_counters().turns.Value() - turns;
  if (turned > 20 * (counters.no_descriptors.Value() - rests + 1)) return 8;
  // With descriptors again it accepts again.
  for (const int client : clients) ::close(client);
  if (!Until([&] {
        TestSocket socket = node.Connect();
        return Echoes(socket);
      })) {
    return 9;
  }
  return 0;
}

// UBSan looks at the type behind a virtual call through a pipe of its own, and takes having no
// descriptor for it for a wrong type.
#if defined(__has_feature)
#if __has_feature(undefined_behavior_sanitizer)
constexpr bool kSanitizerNeedsDescriptors = true;
#else
constexpr bool kSanitizerNeedsDescriptors = false;
#endif
#else
constexpr bool kSanitizerNeedsDescriptors = false;
#endif

TEST(Acceptor, WithoutDescriptorsItShedsRestsAndRecovers) {
  if (kSanitizerNeedsDescriptors) GTEST_SKIP() << "UBSan needs descriptors for its own checks";
  EXPECT_EXIT(::_exit(RunWithoutDescriptors()), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tern::net
