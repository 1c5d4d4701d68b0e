// What nodes tell each other of their clients' subscriptions, on the simulated net.
#include "broker/store/routes/route_exchange.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "broker/net/worker_loop.h"
#include "broker/store/protocol/backlog.h"
#include "tests/peer/simulated_net.h"

namespace tern::replica {
namespace {

using routing::Change;
using routing::Destination;

constexpr peer::Lane kLane{peer::LaneClass::kMessages};
constexpr std::size_t kSlice = 10;
constexpr int kMany = 100;  // filters, which are several slices

constexpr Destination LedHere(std::uint32_t shard = 0) {
  return session::DestinationOf(shard, session::SectionName::kSelf);
}
constexpr Destination LedElsewhere(std::uint32_t shard = 0) {
  return session::DestinationOf(shard, session::SectionName::kElsewhere);
}
constexpr Destination kCatchAll = session::DestinationOf(0, session::SectionName::kCatchAll);
constexpr Destination kA = Destination::Node(0);

// Takes what is published to reactors of a node.
class Reactors final : public session::HandoffReceiver {
 public:
  void Receive(const session::HandoffBatch& batch) override {
    session::HandoffReader reader(batch);
    session::HandoffRecord record;
    while (reader.Next(record)) topics.emplace_back(record.message.topic);
  }
  std::vector<std::string> topics;
};

struct Answers final : session::StoreEvents {
  void OnClaimed(net::ConnectionHandle, const session::ClaimAnswer&) override {}
  void OnTakenOver(net::ConnectionHandle) override {}
  void OnEnded(net::ConnectionHandle) override {}
  void OnSubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnUnsubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnPublished(session::Ticket ticket, bool) override { published.push_back(ticket.number); }
  void OnRetainedSet(session::Ticket, mqtt::Reason) override {}
  void OnQos2Released(net::ConnectionHandle, std::uint16_t, mqtt::Reason) override {}
  void OnDelivery(net::ConnectionHandle, const session::Delivery&) override {}
  void OnRelease(net::ConnectionHandle, std::uint64_t) override {}
  void OnRetainedPage(net::ConnectionHandle, std::uint32_t, std::span<const session::MessageRef>,
                      const std::optional<std::string>&) override {}
  std::vector<std::uint64_t> published;
};

// A node with one reactor; its loop is the test.
struct Node {
  Node(peer::SimulatedNet& net, std::uint32_t number, std::uint32_t shards)
      : name("tern-" + std::to_string(number)),
        index(epochs),
        table(index, {shards}, kSlice),
        reactor_loop(number * kReactorsPerNode, "reactor", {}),
        publisher(LedHere(), index, routing::SharedStrategy::kRoundRobin, 1, outbox, counters) {
    outbox.AddReactor(reactor_loop, reactors);
    peer::ChannelOptions options;
    options.self = {"a", name, peer::Incarnation(1), {1, 1}};
    options.listen = name;
    channel = net.NewChannel(options);
    port = std::make_unique<wire::StreamPort>(
        *channel, kLane, [this](std::function<void()> task) { tasks.push_back(std::move(task)); });
    neighbours = std::make_unique<RouteExchange>(RouteExchange::Environment{
        NodeNumber(number),
        port.get(),
        index,
        table,
        publisher,
        frames,
        counters,
        bodies,
        delivered,
        [this](const session::Ticket& ticket) { answers.OnPublished(ticket, true); },
        {},
        kSlice});
    neighbours->Begin(1);
  }
  ~Node() { channel->Stop(); }

  void Read() {
    while (!tasks.empty()) {
      const auto task = std::move(tasks.front());
      tasks.pop_front();
      task();
    }
  }
  void Turn(std::uint64_t now_ms) {
    Read();
    neighbours->ReleaseWaiters(now_ms);
    neighbours->Flush(now_ms);
    delivered.Flush();
    port->Flush();
    reactor_loop.RunTurn(0);
  }
  void BecomeLeader(std::uint32_t shard, std::uint64_t term) {
    EXPECT_TRUE(table.BecomeLeader(shard, term, 1));
    neighbours->BecomeLeader(shard, term, table.CountStepDowns(shard));
  }
  [[nodiscard]] bool KnowsAllShards() const { return !table.has_catch_all(); }
  void Subscribe(std::string_view filter) {
    index.Apply(Change::Add(filter, Destination::Reactor(reactor_loop.id())));
    neighbours->RouteChanged({}, filter);
  }
  void PublishTo(Destination node, const mqtt::MessageView& message, const session::Origin& origin,
                 std::span<const session::SlotPick> slots, const session::Ticket& ticket,
                 const Source& item = {}) {
    neighbours->Publish({node,
                         index.Now(),
                         session::MessageRef(message),
                         origin,
                         {slots.begin(), slots.end()},
                         ticket,
                         {item.number, item.oldest, item.id}});
  }
  [[nodiscard]] std::set<Destination> Match(std::string_view topic) {
    auto reader = epochs.Register();
    routing::MatchBuffer found;
    index.Match(topic, found);
    std::set<Destination> destinations;
    for (const auto& slot : found.slots()) {
      if (slot.shared()) {
        for (const auto& member : slot.group()) destinations.insert(member.destination);
      } else {
        destinations.insert(slot.destinations().begin(), slot.destinations().end());
      }
    }
    return destinations;
  }
  // Filters "0" to "99".
  void AddMany(Destination destination) {
    for (int i = 0; i < kMany; ++i) index.Apply(Change::Add(std::to_string(i), destination));
  }
  [[nodiscard]] int CountMany(Destination destination) {
    int count = 0;
    for (int i = 0; i < kMany; ++i) count += Match(std::to_string(i)).contains(destination) ? 1 : 0;
    return count;
  }

  const std::string name;
  routing::EpochDomain epochs;
  routing::Index index;
  RouteTable table;
  net::WorkerLoop reactor_loop;
  Reactors reactors;
  Answers answers;
  session::Counters counters;
  BodyEnvironment bodies{{.chunk_bytes = 4096, .window_bytes = 8192}, {}};
  session::Outbox outbox;
  DeliveredItems::Table delivered_table{1};
  DeliveredItems delivered{delivered_table, outbox};
  mqtt::FrameBuilder frames;
  session::Publisher publisher;
  std::deque<std::function<void()>> tasks;
  std::unique_ptr<peer::Channel> channel;
  std::unique_ptr<wire::StreamPort> port;
  std::unique_ptr<RouteExchange> neighbours;
};

class RouteExchangeTest : public testing::Test {
 protected:
  explicit RouteExchangeTest(std::uint32_t shards = 1) : a_(net_, 0, shards), b_(net_, 1, shards) {
    a_.channel->SetPeers({{b_.name, b_.name, {}}});
    b_.channel->SetPeers({{a_.name, a_.name, {}}});
    a_.channel->Start();
    b_.channel->Start();
  }
  void Meet() {
    a_.neighbours->Add(NodeNumber(1), b_.name, 1, true);
    b_.neighbours->Add(NodeNumber(0), a_.name, 1, true);
    Steps();
  }
  void Steps(int count = 600) {
    for (int i = 0; i < count; ++i) {
      net_.Step();
      now_ms_ += 1;
      a_.Turn(now_ms_);
      b_.Turn(now_ms_);
    }
  }
  static mqtt::MessageView Message(std::string_view topic, mqtt::QoS qos) {
    mqtt::MessageView message;
    message.topic = topic;
    message.qos = qos;
    return message;
  }

  peer::SimulatedNet net_{1};
  Node a_;
  Node b_;
  std::uint64_t now_ms_ = 1000;
};

TEST_F(RouteExchangeTest, ANodeIsToldAllThatThereIsAndEveryChange_G3) {
  a_.Subscribe("before");
  a_.Subscribe("wild/+/#");
  Meet();
  EXPECT_TRUE(b_.neighbours->Heard(NodeNumber(0)));
  EXPECT_TRUE(b_.Match("before").contains(kA));
  EXPECT_TRUE(b_.Match("wild/x").contains(kA));
  EXPECT_FALSE(b_.Match("after").contains(kA));
  a_.Subscribe("after");
  bool known = false;
  a_.neighbours->Await([&] { known = true; });
  EXPECT_FALSE(known) << "the other node does not have it yet";
  Steps();
  EXPECT_TRUE(known);
  EXPECT_TRUE(b_.Match("after").contains(kA));
  a_.index.Apply(Change::Remove("after", Destination::Reactor(0)));
  a_.neighbours->RouteChanged({}, "after");
  Steps();
  EXPECT_FALSE(b_.Match("after").contains(kA));
}

TEST_F(RouteExchangeTest, NobodyIsWaitedForWhoIsGone_G3) {
  Meet();
  a_.Subscribe("x");
  bool known = false;
  a_.neighbours->Await([&] { known = true; });
  a_.neighbours->Remove(NodeNumber(1));
  a_.Turn(now_ms_);
  EXPECT_TRUE(known);
  b_.neighbours->Remove(NodeNumber(0));
  EXPECT_FALSE(b_.Match("x").contains(kA)) << "what a dead node wanted";
}

TEST_F(RouteExchangeTest, AnItemOfAnOutboxReachesClientsOnceWhicheverLeaderSendsIt_G2_G6) {
  a_.Subscribe("t/#");
  Meet();
  const session::SlotPick slot{};
  const auto publish = [&](std::uint64_t number, std::uint64_t shard) {
    b_.PublishTo(kA, Message("t/" + std::to_string(number), mqtt::QoS::k1), {}, {&slot, 1},
                 {{}, number}, {SourceId(shard), number, 1});
  };
  publish(1, 1);
  publish(2, 1);
  Steps();
  EXPECT_FALSE(a_.delivered.Insert({SourceId(1), 2, 1})) << "the store may lead there now";
  publish(2, 1);
  publish(3, 1);
  publish(2, 2);
  Steps();
  EXPECT_EQ(a_.reactors.topics, (std::vector<std::string>{"t/1", "t/2", "t/3", "t/2"}));
  EXPECT_EQ(b_.answers.published, (std::vector<std::uint64_t>{1, 2, 2, 3, 2}));
}

TEST_F(RouteExchangeTest, AMessageReachesTheReactorsThereAndIsConfirmed) {
  a_.Subscribe("t/#");
  Meet();
  const session::SlotPick slot{};
  b_.PublishTo(kA, Message("t/1", mqtt::QoS::k1), {}, {&slot, 1},
               {net::ConnectionHandle(32, 1, 1), 9});
  EXPECT_TRUE(b_.answers.published.empty());
  Steps();
  EXPECT_EQ(a_.reactors.topics, std::vector<std::string>{"t/1"});
  EXPECT_EQ(b_.answers.published, std::vector<std::uint64_t>{9});
}

TEST_F(RouteExchangeTest, NobodyIsAnsweredOrEndsBeforeTheNodeHasTheMessage_G3_G4) {
  const net::ConnectionHandle publisher(32, 1, 1);
  const net::ConnectionHandle other(32, 2, 1);
  a_.Subscribe("t");
  Meet();
  net_.Cut(b_.name, a_.name);
  const session::SlotPick slot{};
  b_.PublishTo(kA, Message("t", mqtt::QoS::k0), {publisher, 0}, {&slot, 1}, {});
  b_.PublishTo(kA, Message("t", mqtt::QoS::k1), {publisher, 0}, {&slot, 1}, {publisher, 9});
  bool ended = false;
  bool other_ended = false;
  b_.neighbours->AwaitMessagesOf(publisher, [&] { ended = true; });
  b_.neighbours->AwaitMessagesOf(other, [&] { other_ended = true; });
  for (int i = 0; i < 10; ++i) Steps();
  EXPECT_TRUE(other_ended) << "who has published nothing waits for nobody";
  EXPECT_FALSE(ended);
  EXPECT_TRUE(b_.answers.published.empty());
  net_.Heal(b_.name, a_.name);
  Steps();
  EXPECT_TRUE(ended);
  EXPECT_EQ(b_.answers.published, std::vector<std::uint64_t>{9});
  EXPECT_EQ(a_.reactors.topics.size(), 2U);
}

TEST_F(RouteExchangeTest, MessagesOfQos0AreConfirmedManyAtOnceAndWhenSomebodyWaits_G4) {
  const net::ConnectionHandle publisher(32, 1, 1);
  const session::SlotPick slot{};
  a_.Subscribe("t");
  Meet();
  const auto turns = [&](int count) {
    for (int i = 0; i < count; ++i) {
      net_.Step();
      a_.Turn(now_ms_);
      b_.Turn(now_ms_);
    }
  };
  const auto told = [&] {
    std::uint64_t frames = 0;
    for (const peer::LaneReport& lane : a_.channel->Report().lanes) {
      if (lane.direction == peer::Direction::kTo) frames += lane.totals.frames;
    }
    return frames;
  };
  const std::uint64_t before = told();
  for (int i = 0; i < 50; ++i) {
    b_.PublishTo(kA, Message("t", mqtt::QoS::k0), {publisher, 0}, {&slot, 1}, {});
    turns(1);
  }
  turns(100);
  EXPECT_EQ(a_.reactors.topics.size(), 50U);
  EXPECT_EQ(told(), before) << "nobody waits for them";
  bool ended = false;
  b_.neighbours->AwaitMessagesOf(publisher, [&] { ended = true; });
  EXPECT_FALSE(ended);
  turns(100);
  EXPECT_TRUE(ended);
  EXPECT_EQ(told(), before + 1);
  bool known = false;
  b_.PublishTo(kA, Message("t", mqtt::QoS::k0), {publisher, 0}, {&slot, 1}, {});
  turns(100);
  b_.neighbours->Await([&] { known = true; });
  EXPECT_TRUE(known) << "a SUBACK waits only for routes (G3)";
  turns(100);
  EXPECT_EQ(told(), before + 1);
  // Nor does their sender keep them for long.
  b_.PublishTo(kA, Message("t", mqtt::QoS::k0), {publisher, 0}, {&slot, 1}, {});
  Steps();
  EXPECT_EQ(told(), before + 2);
}

class RouteExchangeLargeTest : public RouteExchangeTest {
 protected:
  static constexpr net::ConnectionHandle kPublisher{32, 1, 1};

  RouteExchangeLargeTest() {
    a_.Subscribe("#");
    Meet();
  }
  void Publish(std::string_view topic, std::size_t bytes, net::ConnectionHandle from,
               std::uint64_t ticket, const Source& item = {}) {
    const std::vector<std::uint8_t> payload(bytes);
    mqtt::MessageView message = Message(topic, ticket == 0 ? mqtt::QoS::k0 : mqtt::QoS::k1);
    message.payload = payload;
    const session::SlotPick slot{};
    b_.PublishTo(kA, message, {from, 0}, {&slot, 1}, {from, ticket}, item);
  }
};

TEST_F(RouteExchangeLargeTest, OnlyOtherPublishersOvertakeALargeMessage_G4_G9) {
  Publish("large", 50'000, kPublisher, 1);
  Publish("after", 1, kPublisher, 0);
  Publish("other", 1, {32, 2, 1}, 2);
  std::size_t delivered_at_end = 0;
  b_.neighbours->AwaitMessagesOf(kPublisher, [&] { delivered_at_end = a_.reactors.topics.size(); });
  Steps();
  EXPECT_EQ(a_.reactors.topics, (std::vector<std::string>{"other", "large", "after"}));
  EXPECT_EQ(b_.answers.published, (std::vector<std::uint64_t>{2, 1}));
  EXPECT_EQ(delivered_at_end, 3U);
  EXPECT_EQ(a_.bodies.counters.incoming_bytes.Value(), 0);
  EXPECT_EQ(b_.bodies.counters.outgoing_bytes.Value(), 0);
}

TEST_F(RouteExchangeLargeTest, ItemsOfAnOutboxStayInOrder_G2) {
  Publish("large", 50'000, kPublisher, 1, {SourceId(1), 1, 1});
  Publish("after", 1, {32, 2, 1}, 2, {SourceId(1), 2, 1});
  Steps();
  EXPECT_EQ(a_.reactors.topics, (std::vector<std::string>{"large", "after"}));
}

TEST_F(RouteExchangeLargeTest, NobodyWaitsForATransferToARemovedNode) {
  net_.Cut(b_.name, a_.name);
  Publish("large", 50'000, kPublisher, 1);
  bool ended = false;
  b_.neighbours->AwaitMessagesOf(kPublisher, [&] { ended = true; });
  Steps();
  EXPECT_FALSE(ended);
  b_.neighbours->Remove(NodeNumber(0));
  Steps(1);
  EXPECT_TRUE(ended);
  EXPECT_EQ(b_.answers.published, std::vector<std::uint64_t>{1});
  EXPECT_EQ(b_.bodies.counters.outgoing_bytes.Value(), 0);
}

TEST_F(RouteExchangeLargeTest, ADroppedItemOfQos0IsAnswered_G9) {
  net_.Cut(b_.name, a_.name);
  b_.bodies.limits.chunk_bytes = 2 * kBacklogMax;
  Publish("large", kBacklogMax + 1, kPublisher, 1);
  b_.PublishTo(kA, Message("will", mqtt::QoS::k0), {}, {}, {{}, 2}, {SourceId(1), 1, 1});
  EXPECT_EQ(b_.answers.published, std::vector<std::uint64_t>{2});
}

TEST_F(RouteExchangeTest, AMessageForAGroupReachesItsMembersOnly) {
  a_.index.Apply(Change::Shared("g", "t", Destination::Reactor(0), 1, 1));
  a_.neighbours->RouteChanged("g", "t");
  a_.Subscribe("t");
  Meet();
  std::vector<session::SlotPick> picks;
  b_.index.Look("g", "t", [&](const routing::EnumeratedFilter& group) {
    ASSERT_EQ(group.group.size(), 1U);
    EXPECT_EQ(group.group[0], (routing::SharedDestination{kA, 1, 1}));
    picks.push_back({group.slot, 0});
  });
  ASSERT_EQ(picks.size(), 1U);
  b_.PublishTo(kA, Message("t", mqtt::QoS::k0), {}, picks, {});
  Steps();
  EXPECT_EQ(a_.reactors.topics.size(), 1U) << "for the group, and not for who subscribed it too";
}

TEST_F(RouteExchangeTest, UntilTheStoreHasToldItsFiltersEverythingIsForIt_G1) {
  Meet();
  EXPECT_TRUE(b_.Match("anything").contains(kCatchAll));
  EXPECT_FALSE(b_.KnowsAllShards()) << "its outboxes wait (G2)";
  a_.index.Apply(Change::Add("durable", LedHere()));
  a_.BecomeLeader(0, 5);
  EXPECT_FALSE(a_.Match("anything").contains(kCatchAll));
  Steps();
  EXPECT_TRUE(b_.Match("anything").empty());
  EXPECT_TRUE(b_.KnowsAllShards());
  EXPECT_TRUE(b_.Match("durable").contains(LedElsewhere()));

  // Another node leads: what the first one wanted goes, and never is there a moment without both.
  a_.table.StepDown(0);
  a_.table.KeepOwnRoute(0, {{}, "durable"});
  a_.index.Apply(Change::Remove("durable", LedHere()));
  EXPECT_TRUE(a_.Match("durable").contains(LedElsewhere()));
  EXPECT_TRUE(a_.Match("anything").empty());
  b_.index.Apply(Change::Add("other", LedHere()));
  b_.BecomeLeader(0, 6);
  b_.Turn(now_ms_);
  EXPECT_TRUE(b_.Match("durable").empty());
  Steps();
  EXPECT_TRUE(a_.Match("durable").empty());
  EXPECT_TRUE(a_.Match("other").contains(LedElsewhere()));
  EXPECT_TRUE(a_.Match("anything").empty());
}

TEST_F(RouteExchangeTest, TheCatchAllCoversTheStateTopicsOfBridges_G1) {
  Meet();
  EXPECT_TRUE(b_.Match("$SYS/broker/connection/edge/state").contains(kCatchAll));
  a_.BecomeLeader(0, 5);
  Steps();
  EXPECT_TRUE(b_.Match("$SYS/broker/connection/edge/state").empty());
}

TEST_F(RouteExchangeTest, TheCatchAllCoversEveryDollarTopic_G1) {
  const auto topics = {"$", "$/", "$aws", "$aws/things/1/shadow", "$events/client/connected"};
  Meet();
  for (const char* topic : topics) {
    EXPECT_TRUE(b_.Match(topic).contains(kCatchAll)) << topic;
  }
  a_.BecomeLeader(0, 5);
  Steps();
  for (const char* topic : topics) EXPECT_TRUE(b_.Match(topic).empty()) << topic;
}

TEST_F(RouteExchangeTest, ANodeIsHeardWhenItsLastSliceIsThere_G3) {
  a_.AddMany(Destination::Reactor(0));
  a_.neighbours->Add(NodeNumber(1), b_.name, 1, true);
  b_.neighbours->Add(NodeNumber(0), a_.name, 1, true);
  std::set<int> counts;
  for (int step = 0; step < 2000 && !b_.neighbours->Heard(NodeNumber(0)); ++step) {
    // It would ask for a confirmation with what looks like the end.
    a_.neighbours->Await([] {});
    EXPECT_FALSE(a_.neighbours->IsSynced(NodeNumber(1)));
    Steps(1);
    counts.insert(b_.CountMany(kA));
  }
  EXPECT_TRUE(b_.neighbours->Heard(NodeNumber(0)));
  EXPECT_EQ(b_.CountMany(kA), kMany);
  EXPECT_GE(counts.size(), 5u) << "a slice at a time";
  Steps();
  EXPECT_TRUE(a_.neighbours->IsSynced(NodeNumber(1)));
}

TEST_F(RouteExchangeTest, AnOfficeThatEndsBeforeAllIsToldLeavesTheCatchAll_G3) {
  Meet();
  a_.AddMany(LedHere());
  a_.BecomeLeader(0, 5);
  a_.Turn(now_ms_);
  a_.table.StepDown(0);
  Steps();
  EXPECT_GT(b_.CountMany(LedElsewhere()), 0);
  EXPECT_LT(b_.CountMany(LedElsewhere()), kMany);
  EXPECT_TRUE(b_.Match("anything").contains(kCatchAll));
}

// In these three, the table has what a shard's own thread has done, and the exchange hears late.
TEST_F(RouteExchangeTest, AChangeThatIsLookedUpAfterAStepDownWithdrawsNoRoute_G3) {
  Meet();
  a_.index.Apply(Change::Add("durable", LedHere()));
  a_.BecomeLeader(0, 5);
  Steps();
  a_.table.StepDown(0);
  a_.index.Apply(Change::Remove("durable", LedHere()));
  a_.neighbours->StoreRouteChanged(0, {{}, "durable"});
  Steps();
  EXPECT_TRUE(b_.Match("durable").contains(LedElsewhere()));
}

TEST_F(RouteExchangeTest, ALeadershipThatHasEndedAlreadyIsNotAdvertised_G3) {
  Meet();
  ASSERT_TRUE(a_.table.BecomeLeader(0, 5, 1));
  a_.table.StepDown(0);
  a_.neighbours->BecomeLeader(0, 5, /*step_downs=*/0);
  Steps();
  EXPECT_FALSE(b_.KnowsAllShards());
}

TEST_F(RouteExchangeTest, AFullSetDoesNotContinueIntoTheNextLeadership_G3) {
  Meet();
  a_.AddMany(LedHere());
  a_.BecomeLeader(0, 5);
  a_.Turn(now_ms_);
  a_.table.StepDown(0);
  ASSERT_TRUE(a_.table.BecomeLeader(0, 7, 1));
  Steps();
  EXPECT_FALSE(b_.KnowsAllShards());
  a_.neighbours->BecomeLeader(0, 7, /*step_downs=*/1);
  Steps();
  EXPECT_TRUE(b_.KnowsAllShards());
  EXPECT_EQ(b_.CountMany(LedElsewhere()), kMany);
}

TEST_F(RouteExchangeTest, TheSweepOfANodesRoutesSparesThoseOfItsNextLife_G3) {
  a_.AddMany(Destination::Reactor(0));
  Meet();
  ASSERT_EQ(b_.CountMany(kA), kMany);
  b_.neighbours->Remove(NodeNumber(0));
  EXPECT_GT(b_.CountMany(kA), kMany / 2) << "one slice has gone";
  for (int i = 0; i < kMany; i += 2) {
    a_.index.Apply(Change::Remove(std::to_string(i), Destination::Reactor(0)));
  }
  a_.neighbours->Begin(2);
  a_.neighbours->Add(NodeNumber(1), b_.name, 1, true);
  b_.neighbours->Add(NodeNumber(0), a_.name, 2, true);
  // What it is told comes while the sweep stands still.
  for (int step = 0; step < 2000 && !b_.neighbours->Heard(NodeNumber(0)); ++step) {
    net_.Step();
    a_.Turn(++now_ms_);
    b_.Read();
    b_.port->Flush();
  }
  ASSERT_TRUE(b_.neighbours->Heard(NodeNumber(0)) && b_.neighbours->busy());
  Steps();
  EXPECT_FALSE(b_.neighbours->busy());
  for (int i = 0; i < kMany; ++i)
    EXPECT_EQ(b_.Match(std::to_string(i)).contains(kA), i % 2 == 1) << i;
}

class ManyShardsTest : public RouteExchangeTest {
 protected:
  static constexpr std::uint32_t kShards = 1024;

  ManyShardsTest() : RouteExchangeTest(kShards) {}
};

TEST_F(ManyShardsTest, TheyShareOneScanOfTheIndex) {
  Meet();
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    a_.index.Apply(Change::Add(std::to_string(shard), LedHere(shard)));
    a_.BecomeLeader(shard, 1);
    if (shard == kShards / 2) Steps(20);  // The others join in the middle of a lap.
  }
  // A lap is about 100 slices, each a round trip of a few steps.
  for (int step = 0; step < 3000 && !b_.KnowsAllShards(); ++step) Steps(1);
  ASSERT_TRUE(b_.KnowsAllShards());
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    ASSERT_EQ(b_.Match(std::to_string(shard)), std::set{LedElsewhere(shard)});
  }
}

// The first node has many ephemeral routes, and leads what the test gives it.
class RouteCostTest : public testing::Test {
 protected:
  static constexpr std::uint32_t kNodes = 6;
  static constexpr std::uint64_t kEphemeral = 3000;

  RouteCostTest() {
    for (std::uint32_t i = 0; i < kNodes; ++i) nodes_.push_back(std::make_unique<Node>(net_, i, 1));
    for (const auto& node : nodes_) {
      std::vector<peer::Peer> peers;
      for (const auto& other : nodes_) {
        if (other != node) peers.push_back({other->name, other->name, {}});
      }
      node->channel->SetPeers(peers);
      node->channel->Start();
      for (std::uint32_t i = 0; i < kNodes; ++i) {
        if (nodes_[i] != node) node->neighbours->Add(NodeNumber(i), nodes_[i]->name, 1, true);
      }
    }
    for (std::uint64_t i = 0; i < kEphemeral; ++i) nodes_[0]->Subscribe("e" + std::to_string(i));
    TakeScanned();
  }
  // Lets the nodes settle, and returns how many laps of its index each has scanned meanwhile.
  std::vector<std::uint64_t> TakeScanned(std::uint32_t turning = kNodes) {
    for (int step = 0; step < 2000; ++step) {
      net_.Step();
      ++now_ms_;
      for (std::uint32_t i = 0; i < turning; ++i) nodes_[i]->Turn(now_ms_);
    }
    std::vector<std::uint64_t> laps;
    for (std::uint32_t i = 0; i < kNodes; ++i) {
      const std::uint64_t total = nodes_[i]->neighbours->CountScanned();
      laps.push_back((total - std::exchange(scanned_[i], total) + kEphemeral / 2) / kEphemeral);
    }
    return laps;
  }

  peer::SimulatedNet net_{1};
  std::vector<std::unique_ptr<Node>> nodes_;
  std::array<std::uint64_t, kNodes> scanned_ = {};
  std::uint64_t now_ms_ = 1000;
};

TEST_F(RouteCostTest, AnEmptyShardAndANodeWithoutClientsCostNoScan) {
  nodes_[1]->BecomeLeader(0, 1);
  for (const auto& node : nodes_) node->neighbours->Remove(NodeNumber(kNodes - 1));
  EXPECT_THAT(TakeScanned(kNodes - 1), testing::Each(0U));
  EXPECT_TRUE(nodes_[2]->KnowsAllShards());
}

TEST_F(RouteCostTest, ANewLeaderScansOnceForAllPeersAndTheyDoNotSweep) {
  nodes_[0]->AddMany(LedHere());
  nodes_[0]->BecomeLeader(0, 1);
  EXPECT_THAT(TakeScanned(), testing::ElementsAre(1, 0, 0, 0, 0, 0));
  nodes_[0]->table.StepDown(0);
  nodes_[1]->AddMany(LedHere());
  nodes_[1]->BecomeLeader(0, 2);
  // The new leader also sweeps the routes that it had of the old one.
  EXPECT_THAT(TakeScanned(), testing::ElementsAre(0, 2, 0, 0, 0, 0));
  EXPECT_EQ(nodes_[1]->neighbours->routes_sent().Value(), kMany * (kNodes - 1));
  EXPECT_EQ(nodes_[2]->CountMany(LedElsewhere()), kMany);
}

TEST_F(RouteCostTest, APeerThatHangsDelaysNoOtherAndGetsItsRoutesLater_G3) {
  nodes_[0]->AddMany(LedHere());
  nodes_[0]->BecomeLeader(0, 1);
  TakeScanned(kNodes - 1);
  EXPECT_TRUE(nodes_[1]->KnowsAllShards());
  EXPECT_FALSE(nodes_.back()->KnowsAllShards());
  TakeScanned();
  EXPECT_TRUE(nodes_.back()->KnowsAllShards());
  EXPECT_EQ(nodes_.back()->CountMany(LedElsewhere()), kMany);
}

// A leader that hears late of its end drops its own filters when the next one has told its.
TEST_F(RouteExchangeTest, AnOfficeThatEndsLateTakesNothingFromTheNextOne_G1) {
  Meet();
  a_.index.Apply(Change::Add("durable", LedHere()));
  a_.BecomeLeader(0, 5);
  Steps();
  b_.index.Apply(Change::Add("durable", LedHere()));
  b_.BecomeLeader(0, 6);
  Steps();
  a_.table.StepDown(0);
  a_.index.Apply(Change::Remove("durable", LedHere()));
  Steps();
  EXPECT_TRUE(a_.Match("durable").contains(LedElsewhere()));
  EXPECT_TRUE(a_.Match("anything").empty());
}

}  // namespace
}  // namespace tern::replica
