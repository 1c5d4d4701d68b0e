// What every channel promises, whatever is below it: the one over gRPC and its double.
#include <gtest/gtest.h>

#include "tests/peer/recorder.h"

namespace tern::peer {
namespace {

constexpr Lane kSnapshot{LaneClass::kSnapshot};
constexpr Lane kMessages1{LaneClass::kMessages, 1};

// A node with one recorder for all classes.
struct Node {
  Identity self;
  std::string address;
  Recorder recorder;
  std::unique_ptr<Channel> channel;

  SendResult Send(const std::string& to, Lane lane, const std::string& text) {
    const std::shared_ptr<Link> link = channel->Find(to);
    if (!link) return SendResult::kDown;
    const SendResult result = link->Send(lane, FrameKind(7), Text(text));
    link->Flush(lane);
    return result;
  }
};

class ChannelContract : public testing::TestWithParam<const char*> {
 protected:
  ChannelContract() {
    if (std::string(GetParam()) == "grpc") {
      network_ = std::make_unique<GrpcNetwork>();
    } else {
      network_ = std::make_unique<SimulatedNetwork>();
    }
    options_.limits.message_lanes = 2;
    options_.redial_first = std::chrono::milliseconds(5);
    options_.redial_last = std::chrono::milliseconds(50);
  }
  ~ChannelContract() override {
    for (const auto& node : nodes_) {
      if (node->channel) node->channel->Stop();
    }
  }

  Node& Make(const std::string& name, const std::string& cluster = "a", std::uint64_t boot = 1,
             std::uint64_t nonce = 1) {
    auto node = std::make_unique<Node>();
    node->self = {cluster, name, Incarnation(boot), {boot, nonce}};
    ChannelOptions options = options_;
    options.self = node->self;
    node->channel = network_->NewChannel(options, node->address);
    for (const LaneClass kind :
         {LaneClass::kConfirm, LaneClass::kAppend, LaneClass::kMessages, LaneClass::kSnapshot}) {
      node->channel->SetOwner(kind, &node->recorder);
    }
    nodes_.push_back(std::move(node));
    return *nodes_.back();
  }
  static void Meet(Node& a, Node& b) {
    a.channel->SetPeers({{b.self.node, b.address, {}}});
    b.channel->SetPeers({{a.self.node, a.address, {}}});
    a.channel->Start();
    b.channel->Start();
  }
  bool Linked(Node& a, Node& b) {
    return network_->Eventually([&] { return AllUp(a, b) && AllUp(b, a); });
  }
  static bool AllUp(Node& from, Node& to) {
    const auto link = from.channel->Find(to.self.node);
    for (const Lane lane : {kConfirm, kAppend, kSnapshot, kMessages1}) {
      if (!link || !link->Up(lane)) return false;
    }
    return true;
  }

  std::unique_ptr<Network> network_;
  ChannelOptions options_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

TEST_P(ChannelContract, FramesComeOnceWholeAndInOrderOnTheirLane) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  std::vector<std::string> sent;
  for (int i = 0; i < 2000; ++i) {
    // Some are copied into the write, some go as pieces of their own; empty ones, too.
    const std::string text = i % 7 == 0 ? "" : std::to_string(i) + std::string(i % 100 * 60U, 'x');
    ASSERT_TRUE(network_->Eventually(
        [&] { return a.Send("tern-2", kAppend, text) == SendResult::kQueued; }));
    sent.push_back(text);
  }
  ASSERT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() >= 2000; }));
  EXPECT_EQ(b.recorder.Frames("tern-1"), sent);
  EXPECT_TRUE(a.recorder.Frames("tern-2").empty());
  EXPECT_TRUE(b.recorder.Has("tern-1 append 0: 7 " + sent[1]));
}

TEST_P(ChannelContract, BothTalkAtOnceOnAllLanes) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  for (int i = 0; i < 100; ++i) {
    for (const Lane lane : {kConfirm, kAppend, kSnapshot, kMessages1}) {
      ASSERT_TRUE(network_->Eventually(
          [&] { return a.Send("tern-2", lane, "there") == SendResult::kQueued; }));
      ASSERT_TRUE(network_->Eventually(
          [&] { return b.Send("tern-1", lane, "back") == SendResult::kQueued; }));
    }
  }
  EXPECT_TRUE(network_->Eventually([&] {
    return a.recorder.Frames("tern-2").size() == 400 && b.recorder.Frames("tern-1").size() == 400;
  }));
  EXPECT_EQ(b.recorder.Count("tern-1 messages 1: 7 there"), 100u);
}

// [G9] Everything between nodes has a bound: a receiver that takes nothing stops the sender.
TEST_P(ChannelContract, ASlowReceiverStopsItsSenderAndNoOtherLane) {
  options_.limits.lanes[1] = {8, 1U << 20U, 16, 1U << 20U};
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  b.recorder.Hold(true);
  std::size_t sent = 0;
  // The window and then the queue fill up; nothing else is taken however long one tries.
  ASSERT_TRUE(network_->Eventually([&] {
    while (a.Send("tern-2", kAppend, std::to_string(sent)) == SendResult::kQueued) ++sent;
    return b.recorder.Frames("tern-1").size() == 16 && sent == 24;
  }));
  EXPECT_EQ(a.Send("tern-2", kAppend, "more"), SendResult::kFull);
  const std::size_t rooms = a.recorder.Count("room to tern-2 append 0");
  b.recorder.Hold(false);
  EXPECT_EQ(a.Send("tern-2", kConfirm, "urgent"), SendResult::kQueued);
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Has("tern-1 confirm 0: 7 urgent"); }));
  EXPECT_EQ(b.recorder.Frames("tern-1").size(), 17u);

  b.recorder.Release();
  EXPECT_TRUE(
      network_->Eventually([&] { return a.recorder.Count("room to tern-2 append 0") > rooms; }));
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 25; }));
  EXPECT_EQ(b.recorder.Count("tern-1 append 0: 7 23"), 1u);
}

TEST_P(ChannelContract, BytesAreBoundedAsFramesAre) {
  options_.limits.lanes[1] = {1000, 1000, 1000, 1000};
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  b.recorder.Hold(true);
  const std::string text(400, 'x');
  std::size_t sent = 0;
  // 400 + 400 + 400 pass each bound: the last one may overdraw it.
  ASSERT_TRUE(network_->Eventually([&] {
    while (a.Send("tern-2", kAppend, text) == SendResult::kQueued) ++sent;
    return sent == 6;
  }));
  EXPECT_EQ(a.Send("tern-2", kAppend, text), SendResult::kFull);
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 3; }));
  b.recorder.Hold(false);
  b.recorder.Release();
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 6; }));
}

TEST_P(ChannelContract, AFrameLargerThanTheWindowPasses) {
  options_.limits.lanes[3] = {4, 1000, 4, 1000};
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  const std::string large(300'000, 'x');
  for (std::size_t i = 1; i <= 5; ++i) {
    ASSERT_TRUE(network_->Eventually(
        [&] { return a.Send("tern-2", kSnapshot, large) == SendResult::kQueued; }));
  }
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 5; }));
  EXPECT_EQ(b.recorder.Frames("tern-1").back(), large);
}

TEST_P(ChannelContract, AFrameThatNobodyTakesIsRefusedAtOnce) {
  options_.limits.frame_bytes = 1000;
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  EXPECT_EQ(a.Send("tern-2", kAppend, std::string(1001, 'x')), SendResult::kTooLarge);
  EXPECT_EQ(a.Send("tern-2", kAppend, std::string(1000, 'x')), SendResult::kQueued);
  EXPECT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 1; }));
}

TEST_P(ChannelContract, APeerThatComesBackIsLinkedAgain) {
  Node& a = Make("tern-1");
  {
    Node& b = Make("tern-2");
    Meet(a, b);
    ASSERT_TRUE(Linked(a, b));
    b.channel->Stop();
    b.channel.reset();
  }
  ASSERT_TRUE(network_->Eventually([&] { return a.recorder.Has("down to tern-2 append 0"); }));
  ASSERT_TRUE(network_->Eventually([&] { return a.recorder.Has("down from tern-2 append 0"); }));
  EXPECT_EQ(a.Send("tern-2", kAppend, "lost"), SendResult::kDown);

  Node& again = Make("tern-2", "a", 2);
  again.channel->SetPeers({{"tern-1", a.address, {}}});
  again.channel->Start();
  a.channel->SetPeers({{"tern-2", again.address, {}}});
  ASSERT_TRUE(Linked(a, again));
  EXPECT_EQ(a.Send("tern-2", kAppend, "new"), SendResult::kQueued);
  EXPECT_TRUE(network_->Eventually([&] { return again.recorder.Frames("tern-1").size() == 1; }));
  EXPECT_EQ(again.recorder.Frames("tern-1")[0], "new");
}

TEST_P(ChannelContract, APeerIsDialledWhereItSaysThatItIs) {
  Node& a = Make("tern-1");
  // Ports are not known before a channel is open: it says that of another one, which knows nobody.
  Node& elsewhere = Make("tern-3");
  elsewhere.channel->Start();
  options_.advertise = elsewhere.address;
  Node& b = Make("tern-2");
  Meet(a, b);
  const auto reason = static_cast<std::size_t>(RefusalReason::kWrongNode);
  EXPECT_TRUE(
      network_->Eventually([&] { return elsewhere.channel->Report().refused[reason] > 0; }));
  EXPECT_TRUE(network_->Eventually([&] { return !a.channel->Find("tern-2")->Up(kConfirm); }));
}

// Whoever numbers what it sends relies on this: between up and down lies one unbroken row.
TEST_P(ChannelContract, ALaneIsUpBeforeItsFramesAndDownAfterThem) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  for (int round = 0; round < 5; ++round) {
    ASSERT_TRUE(Linked(a, b));
    for (int i = 0; i < 50; ++i) {
      static_cast<void>(a.Send("tern-2", kAppend, std::to_string(round) + "." + std::to_string(i)));
    }
    a.channel->SetPeers({});
    ASSERT_TRUE(network_->Eventually([&] {
      return b.recorder.Count("down from tern-1 append 0") == static_cast<std::size_t>(round) + 1;
    }));
    a.channel->SetPeers({{"tern-2", b.address, {}}});
  }
  bool up = false;
  std::string last;
  for (const std::string& event : b.recorder.Events()) {
    if (event == "up from tern-1 append 0") {
      EXPECT_FALSE(up);
      up = true;
      last.clear();
    } else if (event == "down from tern-1 append 0") {
      EXPECT_TRUE(up);
      up = false;
    } else if (event.starts_with("tern-1 append 0: 7 ")) {
      EXPECT_TRUE(up) << event;
      const std::string text = event.substr(19);
      const std::string round = text.substr(0, 2);
      const int number = std::stoi(text.substr(2));
      // A row from its first frame on, with no gap.
      EXPECT_EQ(number, last.empty() ? 0 : std::stoi(last.substr(2)) + 1) << event;
      if (!last.empty()) {
        EXPECT_EQ(last.substr(0, 2), round);
      }
      last = text;
    }
  }
}

TEST_P(ChannelContract, OneThatLeavesIsTalkedToNoMore) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  const std::shared_ptr<Link> kept = a.channel->Find("tern-2");
  a.channel->SetPeers({});
  EXPECT_EQ(a.channel->Find("tern-2"), nullptr);
  EXPECT_TRUE(network_->Eventually([&] { return a.recorder.Has("down from tern-2 append 0"); }));
  EXPECT_TRUE(network_->Eventually([&] { return a.recorder.Has("down to tern-2 append 0"); }));
  EXPECT_EQ(kept->Send(kAppend, FrameKind(1), Text("late")), SendResult::kDown);
  const auto unknown = static_cast<std::size_t>(RefusalReason::kUnknown);
  EXPECT_TRUE(network_->Eventually([&] { return a.channel->Report().refused[unknown] > 0; }));
  EXPECT_TRUE(network_->Eventually([&] { return b.channel->Report().refused_us[unknown] > 0; }));
}

struct Stranger {
  const char* name;
  const char* cluster;
  std::uint64_t boot;
  std::uint64_t nonce;
  RefusalReason reason;
};

TEST_P(ChannelContract, StrangersAreRefusedAndChangeNothing) {
  Node& a = Make("tern-1", "a", 5);
  Node& b = Make("tern-2", "a", 5);
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  for (const Stranger& stranger : {
           Stranger{"tern-2", "b", 9, 1, RefusalReason::kCluster},
           Stranger{"tern-9", "a", 9, 1, RefusalReason::kUnknown},
           Stranger{"tern-1", "a", 9, 1, RefusalReason::kOwnName},
           Stranger{"tern-2", "a", 4, 1, RefusalReason::kOlderBoot},
           Stranger{"tern-2", "a", 5, 2, RefusalReason::kTwoProcesses},
       }) {
    Node& c = Make(stranger.name, stranger.cluster, stranger.boot, stranger.nonce);
    c.channel->SetPeers({{"tern-1", a.address, {}}});
    c.channel->Start();
    const auto reason = static_cast<std::size_t>(stranger.reason);
    EXPECT_TRUE(network_->Eventually([&] {
      return a.channel->Report().refused[reason] > 0 && c.channel->Report().refused_us[reason] > 0;
    })) << Name(stranger.reason);
    EXPECT_FALSE(c.channel->Find("tern-1")->Up(kConfirm));
    EXPECT_TRUE(c.recorder.Events().empty());
    c.channel->Stop();
  }
  EXPECT_TRUE(AllUp(a, b));
  EXPECT_TRUE(AllUp(b, a));
  EXPECT_FALSE(a.recorder.Has("down from tern-2 append 0"));
}

TEST_P(ChannelContract, WhoAnswersInAnothersPlaceIsNotTalkedTo) {
  Node& a = Make("tern-1");
  Node& c = Make("tern-3");
  a.channel->SetPeers({{"tern-2", c.address, {}}, {"tern-3", "127.0.0.1:1", {}}});
  c.channel->SetPeers({{"tern-1", a.address, {}}});
  a.channel->Start();
  c.channel->Start();
  const auto reason = static_cast<std::size_t>(RefusalReason::kWrongNode);
  EXPECT_TRUE(network_->Eventually([&] { return c.channel->Report().refused[reason] > 0; }));
  EXPECT_FALSE(a.channel->Find("tern-2")->Up(kConfirm));
}

// Rule 6: dead incarnations are refused, also those that are connected already.
TEST_P(ChannelContract, AnIncarnationThatIsOverIsSentAway) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2", "a", 3);
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  a.channel->SetPeers({{"tern-2", b.address, Incarnation(4)}});
  EXPECT_TRUE(network_->Eventually([&] { return a.recorder.Has("down from tern-2 append 0"); }));
  const auto reason = static_cast<std::size_t>(RefusalReason::kIncarnation);
  EXPECT_TRUE(network_->Eventually([&] { return b.channel->Report().refused_us[reason] > 0; }));
}

TEST_P(ChannelContract, BatchesMayOutliveTheirChannel) {
  Node& a = Make("tern-1");
  Node& b = Make("tern-2");
  Meet(a, b);
  ASSERT_TRUE(Linked(a, b));
  b.recorder.Hold(true);
  ASSERT_EQ(a.Send("tern-2", kAppend, "kept"), SendResult::kQueued);
  ASSERT_TRUE(network_->Eventually([&] { return b.recorder.Frames("tern-1").size() == 1; }));
  b.channel->Stop();
  b.channel.reset();
  b.recorder.Release();
}

INSTANTIATE_TEST_SUITE_P(Channels, ChannelContract, testing::Values("grpc", "simulated"),
                         [](const auto& param) { return std::string(param.param); });

}  // namespace
}  // namespace tern::peer
