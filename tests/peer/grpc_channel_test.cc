// What only a real port can show: strangers and their bytes, silence, certificates.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <random>

#include "cluster/peer/doorkeeper.h"
#include "cluster/peer/meeting.h"
#include "cluster/peer/rpc.h"
#include "tests/net/tls/certificates.h"
#include "tests/peer/recorder.h"

namespace tern::peer {
namespace {

int PortOf(const std::string& address) {
  return std::stoi(address.substr(address.rfind(':') + 1));
}

// Connects, writes, and reads until the other end closes, which is the answer, or is silent for
// `patience`.
bool Throw(int port, const std::string& bytes, timeval patience = {0, 20'000}) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  EXPECT_GE(fd, 0);
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<std::uint16_t>(port));
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  // The other end may have closed already.
  static_cast<void>(send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  char answer[256];
  ssize_t got = 0;
  do {
    got = recv(fd, answer, sizeof answer, 0);
  } while (got > 0);
  const bool closed = got == 0 || errno == ECONNRESET;
  close(fd);
  return closed;
}

// A port of the loopback whose connections stay in the backlog until they are counted.
class SilentPort {
 public:
  SilentPort() : fd_(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    sockaddr_in bound{};
    bound.sin_family = AF_INET;
    bound.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof bound;
    EXPECT_EQ(bind(fd_, reinterpret_cast<const sockaddr*>(&bound), size), 0);
    EXPECT_EQ(listen(fd_, SOMAXCONN), 0);
    EXPECT_EQ(getsockname(fd_, reinterpret_cast<sockaddr*>(&bound), &size), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(bound.sin_port));
  }
  ~SilentPort() { close(fd_); }

  [[nodiscard]] const std::string& address() const { return address_; }
  // Returns how many there have been in all.
  std::size_t CloseConnections() {
    for (int fd = 0; (fd = accept(fd_, nullptr, nullptr)) >= 0; ++count_) close(fd);
    return count_;
  }

 private:
  int fd_;
  std::string address_;
  std::size_t count_ = 0;
};

// One that knows how to open a stream and then says what it likes.
class RawCaller {
 public:
  explicit RawCaller(const std::string& address) {
    ChannelOptions options;
    EXPECT_TRUE(Rpc::Open(options, rpc_).ok());
    thread_ = std::thread([this] { rpc_->Poll(); });
    line_ = rpc_->NewLine(address);
  }
  ~RawCaller() {
    Run([this] {
      for (const auto& talk : talks_) talk->call->Cancel();
    });
    Run([this] {
      for (const auto& talk : talks_) talk->writes.clear();
    });
    rpc_->ClosePort();
    rpc_->Post([this] { rpc_->Quit(); });
    thread_.join();
    for (const auto& talk : talks_) talk->call.reset();
    line_.reset();
  }

  // Opens a stream and writes the messages, one after the other.
  void Say(std::vector<SharedBytes> messages) {
    Run([this, &messages] {
      auto talk = std::make_shared<Talk>();
      talk->writes.assign(messages.begin(), messages.end());
      talks_.push_back(talk);
      talk->call = line_->Open(talk->event.Arm(talk));
    });
  }

 private:
  struct Talk {
    void Next(bool ok) {
      while (ok && !writes.empty()) {
        std::vector<SharedBytes> pieces{writes.front()};
        writes.erase(writes.begin());
        if (!call->Write(std::move(pieces), again.Arm(self.lock()))) return;
        again.Disarm();
      }
    }
    void Started(bool ok) {
      if (ok) Next(ok);
    }
    std::unique_ptr<Call> call;
    std::vector<SharedBytes> writes;
    std::weak_ptr<Talk> self;
    EventOf<Talk, &Talk::Started> event;
    EventOf<Talk, &Talk::Next> again;
  };

  // On the peer thread, to its end.
  void Run(const std::function<void()>& task) {
    std::mutex mutex;
    std::condition_variable changed;
    bool done = false;
    rpc_->Post([&] {
      task();
      for (const auto& talk : talks_) talk->self = talk;
      const std::scoped_lock lock(mutex);
      done = true;
      changed.notify_one();
    });
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return done; });
  }

  std::unique_ptr<Rpc> rpc_;
  std::shared_ptr<Line> line_;
  std::vector<std::shared_ptr<Talk>> talks_;
  std::thread thread_;
};

class GrpcChannelTest : public testing::Test {
 protected:
  struct Node {
    Recorder recorder;
    std::unique_ptr<Channel> channel;
    std::string address;
  };

  GrpcChannelTest() {
    options_.redial_first = std::chrono::milliseconds(5);
    options_.redial_last = std::chrono::milliseconds(50);
  }
  ~GrpcChannelTest() override {
    a_.channel.reset();
    b_.channel.reset();
  }

  void Open(Node& node, const std::string& name, const TlsFiles& tls = {}) {
    ChannelOptions options = options_;
    options.self = {"a", name, Incarnation(1), {1, 1}};
    options.tls = tls;
    int port = 0;
    const Status status = OpenChannel(options, node.channel, port);
    ASSERT_TRUE(status.ok()) << status.sentence();
    node.address = "127.0.0.1:" + std::to_string(port);
    node.channel->SetOwner(LaneClass::kConfirm, &node.recorder);
    node.channel->SetOwner(LaneClass::kAppend, &node.recorder);
  }
  void Meet() {
    a_.channel->SetPeers({{"tern-2", b_.address, {}}, {"tern-3", "127.0.0.1:1", {}}});
    b_.channel->SetPeers({{"tern-1", a_.address, {}}});
    a_.channel->Start();
    b_.channel->Start();
  }
  bool Linked() {
    return network_.Eventually([&] { return Up(a_, "tern-2") && Up(b_, "tern-1"); });
  }
  static bool Up(Node& node, const std::string& peer) {
    const auto link = node.channel->Find(peer);
    return link && link->Up(kAppend) && link->Up(kConfirm);
  }
  bool Talks(Node& from, const std::string& to, Node& receiver, const std::string& text) {
    const auto link = from.channel->Find(to);
    if (link->Send(kAppend, FrameKind(1), Text(text)) != SendResult::kQueued) return false;
    link->Flush(kAppend);
    return network_.Eventually([&] {
      for (const std::string& event : receiver.recorder.Events()) {
        if (event.ends_with(": 1 " + text)) return true;
      }
      return false;
    });
  }
  static SharedBytes HelloOf(const std::string& node, const std::string& to) {
    const Limits limits;
    const Doorkeeper door({"a", node, Incarnation(1), {1, 1}}, limits);
    return EncodeHello(door.Introduce(to, kAppend));
  }

  ChannelOptions options_;
  GrpcNetwork network_;
  Node a_;
  Node b_;
};

TEST_F(GrpcChannelTest, GarbageOnThePortDisturbsNobody) {
  Open(a_, "tern-1");
  Open(b_, "tern-2");
  Meet();
  ASSERT_TRUE(Linked());
  std::mt19937_64 random(1);
  const std::string preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  const std::string settings(9 + 0, '\0');
  for (int round = 0; round < 20; ++round) {
    std::string bytes;
    if (round % 3 == 1) bytes = preface;
    if (round % 3 == 2) bytes = preface + std::string("\0\0\0\4\0\0\0\0\0", 9);
    for (std::uint64_t n = random() % 500; n-- > 0;) bytes += static_cast<char>(random());
    Throw(PortOf(a_.address), bytes);
  }
  Throw(PortOf(a_.address), "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
  Throw(PortOf(a_.address), "");
  EXPECT_TRUE(Talks(b_, "tern-1", a_, "still here"));
  EXPECT_TRUE(Talks(a_, "tern-2", b_, "still there"));
  EXPECT_FALSE(a_.recorder.Has("down from tern-2 append 0"));
}

TEST_F(GrpcChannelTest, StreamsThatAreNoneOfOursAreCounted) {
  Open(a_, "tern-1");
  Open(b_, "tern-2");
  Meet();
  ASSERT_TRUE(Linked());
  RawCaller stranger(a_.address);
  stranger.Say({Text("hello?")});
  stranger.Say({Text(std::string(100'000, 'x'))});
  stranger.Say({Text("")});
  EXPECT_TRUE(network_.Eventually([&] { return a_.channel->Report().garbage == 3; }));
  EXPECT_TRUE(Talks(b_, "tern-1", a_, "still here"));
}

TEST_F(GrpcChannelTest, AMemberThatBreaksTheRulesIsCutOff) {
  options_.limits.lanes[1] = {8, 1000, 2, 1000};
  Open(a_, "tern-1");
  Open(b_, "tern-2");
  Meet();
  ASSERT_TRUE(Linked());
  a_.recorder.Hold(true);
  RawCaller stranger(a_.address);
  stranger.Say({HelloOf("tern-3", "tern-1"), Text("no row of frames")});
  EXPECT_TRUE(network_.Eventually([&] { return a_.channel->Report().broken == 1; }));
  EXPECT_TRUE(network_.Eventually([&] { return a_.recorder.Has("down from tern-3 append 0"); }));
  const SharedBytes empty_frame = SharedBytes::Copy(std::vector<std::uint8_t>(kFrameHeaderBytes));
  stranger.Say({HelloOf("tern-3", "tern-1"), empty_frame, empty_frame, empty_frame});
  EXPECT_TRUE(network_.Eventually([&] { return a_.channel->Report().broken == 2; }));
  EXPECT_EQ(a_.recorder.Count("tern-3 append 0: 0 "), 2u);
  a_.recorder.Hold(false);
  a_.recorder.Release();
  EXPECT_TRUE(Talks(b_, "tern-1", a_, "still here"));
}

TEST_F(GrpcChannelTest, AnOversizedMessageEndsItsStreamUnread) {
  options_.limits.batch_bytes = options_.limits.frame_bytes = 1000;
  Open(a_, "tern-1");
  Open(b_, "tern-2");
  Meet();
  RawCaller member(a_.address);
  member.Say({HelloOf("tern-3", "tern-1"), Text(std::string(10'000, 'x'))});
  EXPECT_TRUE(network_.Eventually([&] { return a_.recorder.Has("down from tern-3 append 0"); }));
  EXPECT_EQ(a_.channel->Report().broken, 0U) << "its frames were parsed";
}

TEST_F(GrpcChannelTest, WhoSaysNothingIsCutOffAndNoMoreThanSomeWait) {
  options_.handshake_max = std::chrono::milliseconds(200);
  options_.handshakes_max = 2;
  Open(a_, "tern-1");
  a_.channel->Start();
  RawCaller stranger(a_.address);
  for (int i = 0; i < 5; ++i) stranger.Say({});
  EXPECT_TRUE(network_.Eventually([&] { return a_.channel->Report().garbage == 5; }));
  // There is room again.
  Open(b_, "tern-2");
  a_.channel->SetPeers({{"tern-2", b_.address, {}}});
  b_.channel->SetPeers({{"tern-1", a_.address, {}}});
  b_.channel->Start();
  EXPECT_TRUE(Linked());
}

TEST_F(GrpcChannelTest, APeerThatIntroducesItselfIsDialledWithoutAPause) {
  // After a refusal the pause is longer than anybody waits here.
  options_.redial_first = std::chrono::seconds(3);
  options_.redial_last = std::chrono::minutes(10);
  Open(a_, "tern-1");
  Open(b_, "tern-2");
  a_.channel->SetPeers({{"tern-2", b_.address, {}}});
  a_.channel->Start();
  b_.channel->Start();
  ASSERT_TRUE(network_.Eventually([&] {
    const ChannelReport report = a_.channel->Report();
    return std::reduce(report.refused_us.begin(), report.refused_us.end()) == report.lanes.size();
  }));
  b_.channel->SetPeers({{"tern-1", a_.address, {}}});
  EXPECT_TRUE(Linked());
}

// A node that took that for a wrong certificate of its own would wait for ever.
TEST(Meeting, AnAddressThatCannotBeDialledIsNobodys) {
  std::unique_ptr<Meeting> meeting;
  ASSERT_TRUE(Meeting::OpenToAsk({}, meeting).ok());
  // The kernel refuses the second one itself: TCP has no multicast.
  for (const char* address : {"127.0.0.1:1", "224.0.0.1:1"}) {
    const Meeting::Reply reply =
        meeting->Ask({address, "h"}, Meeting::Subject::kFound, {}, std::chrono::seconds(10));
    EXPECT_EQ(reply.outcome, Meeting::Outcome::kNobody) << reply.error;
  }
}

TEST(Meeting, TreatsARestartedNodeAsStillBootstrapping) {
  std::string address = SilentPort().address();
  std::unique_ptr<Meeting> asker;
  ASSERT_TRUE(Meeting::OpenToAsk({}, asker).ok());
  GrpcNetwork network;
  for (int start = 0; start < 3; ++start) {
    std::unique_ptr<Meeting> node;
    ASSERT_TRUE(Meeting::Open(
                    address, {}, [](const Meeting::Bytes& card) { return card; }, node)
                    .ok());
    EXPECT_TRUE(network.Eventually([&] {
      const Meeting::Reply reply =
          asker->Ask({address, "h"}, Meeting::Subject::kFound, {1}, std::chrono::seconds(10));
      EXPECT_NE(reply.outcome, Meeting::Outcome::kOver) << reply.error;
      return reply.outcome == Meeting::Outcome::kAnswered;
    }));
  }
}

TEST_F(GrpcChannelTest, APortThatIsTakenIsAnError) {
  Open(a_, "tern-1");
  ChannelOptions options;
  options.listen = a_.address;
  std::unique_ptr<Channel> channel;
  int port = 0;
  const Status status = OpenChannel(options, channel, port);
  EXPECT_EQ(status.kind(), Status::Kind::kIo);
  EXPECT_NE(status.sentence().find(a_.address), std::string::npos);
  EXPECT_EQ(channel, nullptr);
}

class WithTls : public GrpcChannelTest {
 protected:
  // Certificate and key of a node, by `authority`; trusts `trusted`.
  TlsFiles Files(const std::string& name, tls::TestAuthority& authority,
                 const tls::TestAuthority& trusted) {
    tls::Subject subject;
    subject.common_names = {name};
    subject.alternative_names = "IP:127.0.0.1,DNS:localhost";
    const tls::PairFiles pair = tls::WritePair(folder_, name, authority.Issue(subject));
    return {folder_.Write(name + ".ca", trusted.CertificatePem()), pair.cert, pair.key};
  }

  tls::TestFolder folder_;
  tls::TestAuthority ours_{"ours"};
  tls::TestAuthority theirs_{"theirs"};
};

TEST_F(WithTls, PeersShowEachOtherTheirCertificates) {
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  Open(b_, "tern-2", Files("tern-2", ours_, ours_));
  Meet();
  ASSERT_TRUE(Linked());
  EXPECT_TRUE(Talks(a_, "tern-2", b_, std::string(100'000, 'x')));
}

// Whoever has no certificate of ours cannot even say who it is; the others go on.
TEST_F(WithTls, StrangersGetNoStream) {
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  Open(b_, "tern-2", Files("tern-2", ours_, ours_));
  Node c;
  Open(c, "tern-3", Files("tern-3", theirs_, ours_));
  Node d;
  Open(d, "tern-4");
  a_.channel->SetPeers(
      {{"tern-2", b_.address, {}}, {"tern-3", c.address, {}}, {"tern-4", d.address, {}}});
  b_.channel->SetPeers({{"tern-1", a_.address, {}}});
  for (Node* stranger : {&c, &d}) {
    stranger->channel->SetPeers({{"tern-1", a_.address, {}}});
    stranger->channel->Start();
  }
  a_.channel->Start();
  // Given the time for many attempts, none has come through.
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  b_.channel->Start();
  ASSERT_TRUE(Linked());
  EXPECT_TRUE(Talks(a_, "tern-2", b_, "hello"));
  for (const std::string& event : a_.recorder.Events()) {
    EXPECT_EQ(event.find("tern-3"), std::string::npos) << event;
    EXPECT_EQ(event.find("tern-4"), std::string::npos) << event;
  }
  EXPECT_FALSE(Up(c, "tern-1"));
  EXPECT_FALSE(Up(d, "tern-1"));
  c.channel.reset();
  d.channel.reset();
}

TEST_F(WithTls, AConnectionThatNeverShakesHandsIsClosed) {
  options_.handshake_max = std::chrono::milliseconds(200);
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  a_.channel->Start();
  EXPECT_TRUE(Throw(PortOf(a_.address), "", {20, 0}));
}

TEST_F(WithTls, PacesOneHandshakePerLaneAndDirection) {
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  Open(b_, "tern-2", Files("tern-2", ours_, ours_));
  b_.channel->SetPeers({{"tern-1", a_.address, {}}});
  a_.channel->Start();
  b_.channel->Start();
  // A refused stream is opened again on the same connection.
  ASSERT_TRUE(network_.Eventually([&] {
    const ChannelReport report = b_.channel->Report();
    return std::reduce(report.refused_us.begin(), report.refused_us.end()) >= 10 * kLaneClasses &&
           a_.channel->Report().handshakes.accepted >= kLaneClasses;
  }));
  EXPECT_EQ(b_.channel->Report().handshakes.dialled, kLaneClasses);
  EXPECT_EQ(a_.channel->Report().handshakes.accepted, kLaneClasses);
}

TEST_F(WithTls, ConnectionsOutlastAStalledPeerThread) {
  constexpr Lane kQuestion{LaneClass::kQuestion};
  class Staller : public Recorder {
    void OnFrames(Batch batch) override {
      // Longer than a connection without TLS may be silent.
      std::this_thread::sleep_for(std::chrono::milliseconds(1800));
      Recorder::OnFrames(std::move(batch));
    }
  } staller;
  options_.silence_ask = std::chrono::milliseconds(200);
  options_.silence_end = std::chrono::milliseconds(1200);
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  Open(b_, "tern-2", Files("tern-2", ours_, ours_));
  // Both, because any polling thread of a process answers all of its pings.
  for (Node* node : {&a_, &b_}) node->channel->SetOwner(kQuestion.kind, &staller);
  Meet();
  const auto links = {a_.channel->Find("tern-2"), b_.channel->Find("tern-1")};
  EXPECT_TRUE(Linked());
  for (const auto& link : links)
    EXPECT_TRUE(network_.Eventually([&] { return link->Up(kQuestion); }));
  for (const auto& link : links) {
    link->Send(kQuestion, FrameKind(1), Text("stall"));
    link->Flush(kQuestion);
  }
  EXPECT_TRUE(network_.Eventually(
      [&] { return !staller.Frames("tern-1").empty() && !staller.Frames("tern-2").empty(); }));
  EXPECT_TRUE(Talks(a_, "tern-2", b_, "still here"));
  EXPECT_FALSE(a_.recorder.Has("down to tern-2 append 0"));
  for (Node* node : {&a_, &b_}) node->channel->Stop();
}

TEST_F(WithTls, ALaneIsNotUpWhileThePeersStreamIsBroken) {
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  Open(b_, "tern-2", Files("tern-2", ours_, ours_));
  Meet();
  ASSERT_TRUE(Linked());
  ASSERT_TRUE(Talks(b_, "tern-1", a_, "hello"));
  SilentPort elsewhere;
  b_.channel->SetPeers({{"tern-1", elsewhere.address(), {}}});
  EXPECT_TRUE(network_.Eventually([&] { return !Up(a_, "tern-2"); }));
  EXPECT_FALSE(a_.recorder.Has("down to tern-2 append 0"));
  b_.channel->SetPeers({{"tern-1", a_.address, {}}});
  EXPECT_TRUE(Linked());
}

TEST_F(WithTls, AFailedHandshakeIsNotRepeatedBeforeTheBackoffEnds) {
  options_.redial_first = std::chrono::milliseconds(1);
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  SilentPort port;
  a_.channel->SetPeers({{"tern-2", port.address(), {}}});
  a_.channel->Start();
  // Every connection has been asked for by a lane, after its pause.
  ASSERT_TRUE(network_.Eventually([&] { return port.CloseConnections() >= 10 * kLaneClasses; }));
  const std::size_t connections = port.CloseConnections();
  EXPECT_LE(connections, a_.channel->Report().handshakes.dialled);
}

TEST_F(WithTls, AConnectionThatWasClosedInTheBacklogCostsNoHandshake) {
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  // Before Start() no connection gets a turn. The first one is already waiting for it.
  for (int i = 0; i < 10; ++i) Throw(PortOf(a_.address), "\x16\x03\x01");
  a_.channel->Start();
  EXPECT_TRUE(Throw(PortOf(a_.address), "this is no TLS record", {20, 0}));
  EXPECT_LE(a_.channel->Report().handshakes.accepted, 2U);
}

TEST_F(WithTls, JoinRequestsShareOneConnection) {
  options_.answer = [](std::span<const std::uint8_t>) { return std::vector<std::uint8_t>{1}; };
  Open(a_, "tern-1", Files("tern-1", ours_, ours_));
  a_.channel->Start();
  std::unique_ptr<Meeting> meeting;
  ASSERT_TRUE(Meeting::OpenToAsk(Files("tern-2", ours_, ours_), meeting).ok());
  const auto ask = [&](Meeting::Subject subject) {
    return meeting->Ask({a_.address, "localhost"}, subject, {1}, std::chrono::seconds(60)).outcome;
  };
  for (int round = 0; round < 3; ++round) {
    EXPECT_EQ(ask(Meeting::Subject::kFound), Meeting::Outcome::kOver);
    EXPECT_EQ(ask(Meeting::Subject::kJoin), Meeting::Outcome::kAnswered);
  }
  EXPECT_EQ(a_.channel->Report().handshakes.accepted, 1U);
}

TEST_F(WithTls, ARequestThatTimesOutLeavesItsHandshakeToTheNext) {
  SilentPort port;
  std::unique_ptr<Meeting> meeting;
  ASSERT_TRUE(Meeting::OpenToAsk(Files("tern-2", ours_, ours_), meeting).ok());
  for (int i = 0; i < 5; ++i) {
    const Meeting::Reply reply = meeting->Ask(
        {port.address(), "localhost"}, Meeting::Subject::kJoin, {1}, std::chrono::milliseconds(50));
    EXPECT_EQ(reply.outcome, Meeting::Outcome::kNobody) << reply.error;
  }
  EXPECT_TRUE(network_.Eventually([&] { return port.CloseConnections() != 0; }));
  EXPECT_EQ(port.CloseConnections(), 1U);
}

// New files hold from the next connection on, without a restart.
TEST_F(WithTls, CertificatesRotate) {
  const TlsFiles a_files = Files("tern-1", ours_, ours_);
  Open(a_, "tern-1", a_files);
  // A peer of another authority: refused until tern-1 trusts it, and shows it what it trusts.
  Open(b_, "tern-2", Files("tern-2", theirs_, theirs_));
  Meet();
  std::this_thread::sleep_for(std::chrono::milliseconds(100));
  EXPECT_FALSE(Up(a_, "tern-2"));
  EXPECT_FALSE(Up(b_, "tern-1"));
  EXPECT_FALSE(a_.recorder.Has("up from tern-2 append 0"));
  const TlsFiles next = Files("next", theirs_, theirs_);
  for (const auto& [from, to] : {std::pair(next.key_file, a_files.key_file),
                                 std::pair(next.certificate_file, a_files.certificate_file),
                                 std::pair(next.ca_file, a_files.ca_file)}) {
    std::filesystem::rename(from, to);
  }
  ASSERT_TRUE(Linked());
  EXPECT_TRUE(Talks(a_, "tern-2", b_, "hello"));
}

TEST_F(WithTls, AFileThatIsNotThereIsAnError) {
  TlsFiles files = Files("tern-1", ours_, ours_);
  files.key_file = folder_.Path("none.key");
  ChannelOptions options;
  options.tls = files;
  std::unique_ptr<Channel> channel;
  int port = 0;
  const Status status = OpenChannel(options, channel, port);
  EXPECT_EQ(status.kind(), Status::Kind::kNotFound);
  EXPECT_NE(status.sentence().find("none.key"), std::string::npos);
}

}  // namespace
}  // namespace tern::peer
