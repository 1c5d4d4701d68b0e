// Numbered streams over a channel: what a node pushes, its peer takes once and in order, whatever
// the lanes do. On the simulated net, from seeds.
#include "cluster/wire/stream_port.h"

#include <gtest/gtest.h>

#include <random>

#include "tests/base/text.h"
#include "tests/peer/simulated_net.h"

namespace tern::wire {
namespace {

constexpr peer::Lane kLane{peer::LaneClass::kMessages};
constexpr stream::StreamId kStream{1};
constexpr stream::StreamId kOther{2};
constexpr stream::Term kTerm{5};

// A node whose loop is the test: what is posted runs when it is told to.
struct Node : Taker {
  Node(peer::SimulatedNet& net, const std::string& name) {
    peer::ChannelOptions options;
    options.self = {"a", name, peer::Incarnation(1), {1, 1}};
    options.listen = name;
    options.limits.lanes[2] = {8, 2000, 8, 2000};
    channel = net.NewChannel(options);
    port = std::make_unique<StreamPort>(
        *channel, kLane, [this](std::function<void()> task) { tasks.push_back(std::move(task)); });
  }
  ~Node() override { channel->Stop(); }

  void Turn() {
    while (!tasks.empty()) {
      const auto task = std::move(tasks.front());
      tasks.pop_front();
      task();
    }
    if (apply_at_once) Apply();
    port->Flush();
  }
  void Apply() {
    for (const auto& [from, record] : pending) {
      taken[record.stream].emplace_back(record.bytes.bytes().begin(), record.bytes.bytes().end());
      port->Applied(from, record.stream, record.number);
    }
    pending.clear();
  }
  void Take(const std::string& node, const stream::Record& record) override {
    pending.emplace_back(node, record);
  }

  std::deque<std::function<void()>> tasks;
  std::vector<std::pair<std::string, stream::Record>> pending;
  std::map<stream::StreamId, std::vector<std::string>> taken;  // applied
  bool apply_at_once = true;
  std::unique_ptr<peer::Channel> channel;
  std::unique_ptr<StreamPort> port;
};

class StreamPortTest : public testing::Test {
 protected:
  StreamPortTest() {
    a_.channel->SetPeers({{"tern-2", "tern-2", {}}});
    b_.channel->SetPeers({{"tern-1", "tern-1", {}}});
    a_.channel->Start();
    b_.channel->Start();
  }

  static stream::Receiver NewReceiver(stream::StreamId stream, stream::Term term = kTerm,
                                      const stream::Mark& mark = {}) {
    return {stream, term, mark, stream::Receiver::Memory::kEvery};
  }
  stream::Sender& OpenSender(stream::StreamId stream) {
    return a_.port->OpenSender("tern-2", stream, {1, 0}, {64, 10'000});
  }
  void Steps(int count) {
    for (int i = 0; i < count; ++i) {
      net_.Step();
      a_.Turn();
      b_.Turn();
    }
  }
  static std::vector<std::string> Numbers(int count) {
    std::vector<std::string> numbers;
    for (int i = 0; i < count; ++i) numbers.push_back(std::to_string(i));
    return numbers;
  }

  peer::SimulatedNet net_{7};
  Node a_{net_, "tern-1"};
  Node b_{net_, "tern-2"};
};

TEST_F(StreamPortTest, RecordsArriveAndAreAnswered) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = OpenSender(kStream);
  a_.port->SetTerm("tern-2", kStream, kTerm);
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(sender.Push(Text(std::to_string(i))));
  Steps(500);
  EXPECT_EQ(b_.taken[kStream], Numbers(50));
  EXPECT_EQ(sender.Answered(), stream::Number(50));
  EXPECT_EQ(a_.port->counters().opened.Value(), 1u);
}

TEST_F(StreamPortTest, ALateAnswerToAClosedSenderDoesNotReachItsSuccessor) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream, kTerm, {{2, 0}, stream::Number(0)}), b_);
  Steps(200);
  OpenSender(kStream);  // An older writer, which is refused for good.
  a_.port->SetTerm("tern-2", kStream, kTerm);
  a_.Turn();
  for (int i = 0; i < 200; ++i) {
    net_.Step();
    b_.Turn();
  }
  a_.port->CloseSender("tern-2", kStream);
  stream::Sender& successor = a_.port->OpenSender("tern-2", kStream, {3, 0}, {});
  a_.port->SetTerm("tern-2", kStream, kTerm);
  ASSERT_TRUE(successor.Push(Text("0")));
  a_.port->Flush();
  Steps(500);
  EXPECT_EQ(b_.taken[kStream], Numbers(1));
}

TEST_F(StreamPortTest, DelayedAnswersGoTogetherAfterAWhile) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = OpenSender(kStream);
  a_.port->SetTerm("tern-2", kStream, kTerm);
  b_.apply_at_once = false;
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(sender.Push(Text("record")));
  Steps(200);
  for (const auto& [from, record] : b_.pending) b_.port->AnswerLater(from, record);
  b_.port->ReleaseDelayedAnswers(1000);
  Steps(200);
  EXPECT_EQ(sender.Answered(), stream::Number(0));
  b_.port->ReleaseDelayedAnswers(1050);
  Steps(200);
  EXPECT_EQ(sender.Answered(), stream::Number(3));
}

TEST_F(StreamPortTest, DelayedAnswersDoNotLetTheSendersBacklogGrow) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = a_.port->OpenSender("tern-2", kStream, {1, 0}, {});
  a_.port->SetTerm("tern-2", kStream, kTerm);
  b_.apply_at_once = false;
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(sender.Push(Text(std::string(1000, 'x'))));
    Steps(100);
    for (const auto& [from, record] : std::exchange(b_.pending, {})) {
      b_.port->AnswerLater(from, record);
    }
    b_.port->ReleaseDelayedAnswers(1000);
    ASSERT_LT(sender.KeptBytes(), 70'000u);
  }
}

// [G9] A taker that does not apply stops its sender in the end, and nobody else's.
TEST_F(StreamPortTest, WhatIsNotAppliedPushesBack) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = OpenSender(kStream);
  a_.port->SetTerm("tern-2", kStream, kTerm);
  b_.apply_at_once = false;
  int pushed = 0;
  for (int i = 0; i < 1000; ++i) {
    if (sender.Push(Text(std::to_string(i)))) ++pushed;
    Steps(2);
  }
  EXPECT_EQ(pushed, 64);
  EXPECT_EQ(sender.Answered(), stream::Number(0));
  b_.apply_at_once = true;
  Steps(500);
  EXPECT_EQ(sender.Answered(), stream::Number(64));
}

TEST_F(StreamPortTest, ARecordAheadOfTheDirectoryHoldsTheRest) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = OpenSender(kStream);
  a_.port->SetTerm("tern-2", kStream, kTerm);
  a_.port->SetDirectoryIndex(10);
  b_.port->SetDirectoryIndex(9);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(sender.Push(Text(std::to_string(i))));
  Steps(200);
  EXPECT_TRUE(b_.taken[kStream].empty());
  EXPECT_GE(b_.port->counters().waits.Value(), 1u);
  b_.port->SetDirectoryIndex(10);
  Steps(200);
  EXPECT_EQ(b_.taken[kStream], Numbers(3));
}

TEST_F(StreamPortTest, WhoHoldsNoOfficeSaysSo) {
  stream::Sender& sender = OpenSender(kStream);
  ASSERT_TRUE(sender.Push(Text("0")));
  a_.port->SetTerm("tern-2", kStream, kTerm);
  Steps(200);
  EXPECT_EQ(sender.state(), stream::Sender::State::kIdle);
  EXPECT_EQ(a_.port->counters().refused.Value(), 1u);
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream, stream::Term(6)), b_);
  a_.port->SetTerm("tern-2", kStream, stream::Term(6));
  Steps(200);
  EXPECT_EQ(b_.taken[kStream], Numbers(1));
}

TEST_F(StreamPortTest, ARefusalIsSentAlthoughItsReceiverIsReplacedInTheSameTurn) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream, stream::Term(4)), b_);
  Steps(200);
  stream::Sender& sender = OpenSender(kStream);
  ASSERT_TRUE(sender.Push(Text("0")));
  a_.port->SetTerm("tern-2", kStream, kTerm);
  a_.Turn();
  while (b_.tasks.empty()) ASSERT_TRUE(net_.Step());
  b_.tasks.emplace_back([this] { b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_); });
  Steps(200);
  ASSERT_EQ(sender.state(), stream::Sender::State::kIdle) << "only an idle sender tries again";
  a_.port->SetTerm("tern-2", kStream, kTerm);
  Steps(200);
  EXPECT_EQ(b_.taken[kStream], Numbers(1));
}

TEST_F(StreamPortTest, ANewOfficeGoesOnWhereTheMarkIs) {
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream), b_);
  stream::Sender& sender = OpenSender(kStream);
  a_.port->SetTerm("tern-2", kStream, kTerm);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(sender.Push(Text(std::to_string(i))));
  Steps(300);
  b_.port->Resign("tern-1", kStream);
  Steps(100);
  EXPECT_EQ(sender.state(), stream::Sender::State::kIdle);
  for (int i = 5; i < 9; ++i) ASSERT_TRUE(sender.Push(Text(std::to_string(i))));
  const stream::Mark mark{{1, 0}, stream::Number(5)};
  b_.port->Listen("tern-1", kStream, NewReceiver(kStream, stream::Term(8), mark), b_);
  a_.port->SetTerm("tern-2", kStream, stream::Term(8));
  Steps(300);
  EXPECT_EQ(b_.taken[kStream], Numbers(9));
}

TEST(RandomStreamPort, LanesThatBreakLoseAndRepeatNothing) {
  constexpr int kRecords = 100;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    std::mt19937_64 random(seed);
    peer::SimulatedNet net(seed);
    Node a(net, "tern-1");
    Node b(net, "tern-2");
    a.channel->SetPeers({{"tern-2", "tern-2", {}}});
    b.channel->SetPeers({{"tern-1", "tern-1", {}}});
    a.channel->Start();
    b.channel->Start();
    std::map<stream::StreamId, stream::Sender*> senders;
    std::map<stream::StreamId, int> pushed;
    for (const stream::StreamId stream : {kStream, kOther}) {
      b.port->Listen("tern-1", stream, {stream, kTerm, {}, stream::Receiver::Memory::kEvery}, b);
      senders[stream] = &a.port->OpenSender("tern-2", stream, {1, 0}, {16, 1000});
      a.port->SetTerm("tern-2", stream, kTerm);
    }
    const auto done = [&] {
      return senders[kStream]->Answered() == stream::Number(kRecords) &&
             senders[kOther]->Answered() == stream::Number(kRecords);
    };
    for (int step = 0; step < 50'000 && !done(); ++step) {
      switch (random() % 8) {
        case 0:
        case 1:
          for (auto& [stream, sender] : senders) {
            int& count = pushed[stream];
            if (count < kRecords && sender->Push(Text(std::to_string(count)))) ++count;
          }
          break;
        case 2:
          a.Turn();
          break;
        case 3:
          b.apply_at_once = random() % 2 == 0;
          b.Turn();
          break;
        case 4:
          if (random() % 20 == 0) net.Break("tern-1", "tern-2");
          if (random() % 20 == 0) net.Break("tern-2", "tern-1");
          break;
        default:
          net.Step();
      }
    }
    ASSERT_TRUE(done()) << "seed " << seed << ": no progress";
    for (const stream::StreamId stream : {kStream, kOther}) {
      ASSERT_EQ(b.taken[stream].size(), static_cast<std::size_t>(kRecords)) << "seed " << seed;
      for (int i = 0; i < kRecords; ++i) {
        ASSERT_EQ(b.taken[stream][static_cast<std::size_t>(i)], std::to_string(i))
            << "seed " << seed;
      }
    }
    EXPECT_EQ(a.port->counters().broken.Value() + b.port->counters().broken.Value(), 0u);
  }
}

}  // namespace
}  // namespace tern::wire
