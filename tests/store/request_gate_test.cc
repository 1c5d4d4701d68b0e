// Requests that wait for the routes of a shard, and shared groups that a match has missed.
#include "broker/store/request_gate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "broker/mqtt/topic.h"
#include "broker/routing/slot_numbers.h"
#include "broker/session/route/publisher.h"
#include "broker/store/protocol/backlog.h"
#include "broker/tenancy/names.h"

namespace tern::replica {
namespace {

// Describes each request as "kind" or as "shard: plain, picked group, -skipped group".
class RecordingStore final : public RequestSink {
 public:
  explicit RecordingStore(const routing::Index& index) : index_(index) {}

  void Submit(Request&& request) override {
    calls.push_back(std::visit([this](const auto& kind) { return this->Describe(kind); }, request));
  }

  std::vector<std::string> calls;

 private:
  [[nodiscard]] std::string Describe(const request::Publish& publish) const {
    const bool is_node = publish.to.kind() == routing::Destination::Kind::kNode;
    std::string call = is_node ? "node:" : std::to_string(session::SectionOf(publish.to)) + ":";
    for (const session::SlotPick& pick : publish.slots) {
      call += " " + (pick.shared() ? index_.GroupAt(pick.slot, publish.stamp) : "plain");
    }
    if (publish.recipients == nullptr) return call;
    for (const std::string& group : publish.recipients->skipped) call += " -" + group;
    return call;
  }
  static std::string Describe(const request::Claim&) { return "claim"; }
  static std::string Describe(const request::End&) { return "end"; }
  static std::string Describe(const request::Subscribe&) { return "subscribe"; }
  static std::string Describe(const request::Unsubscribe&) { return "unsubscribe"; }
  static std::string Describe(const request::ReceiveQos2&) { return "qos2"; }
  static std::string Describe(const request::ReleaseQos2&) { return "release"; }
  static std::string Describe(const request::Finished&) { return "finished"; }
  static std::string Describe(const request::Received&) { return "received"; }
  static std::string Describe(const request::SetRetained&) { return "retain"; }
  static std::string Describe(const request::ScanRetained&) { return "scan"; }
  static std::string Describe(const request::Append&) { return "append"; }
  static std::string Describe(const auto&) { return "other"; }

  const routing::Index& index_;
};

// Shard 0 is led here. The routes of the other three are unknown until LearnRoutes().
class RequestGateTest : public testing::Test, public RequestSink {
 public:
  // As StoreLink does.
  void Submit(Request&& request) override {
    if (!gate_.MustHold(request)) return store_.Submit(std::move(request));
    if (!gate_.Hold(std::move(request))) ++dropped_;
  }

 protected:
  static constexpr net::ConnectionHandle kSender{0, 1, 1};

  RequestGateTest() {
    message_.topic = "t";
    EXPECT_TRUE(routes_.BecomeLeader(0, 1, 0));
  }

  static routing::Destination MakeShard(std::uint32_t shard) {
    return session::DestinationOf(shard, session::SectionName::kElsewhere);
  }
  session::SlotPick AddFilter(std::uint32_t shard, std::string_view filter = "t") {
    return {index_.Apply(routing::Change::Add(filter, MakeShard(shard))).slot};
  }
  session::SlotPick SetMembers(std::uint32_t shard, std::uint32_t connected, std::uint32_t total) {
    const auto change = routing::Change::Shared("g", "t", MakeShard(shard), connected, total);
    return {index_.Apply(change).slot, 0};
  }
  void PublishToCatchAll(std::uint32_t shard, const std::vector<session::SlotPick>& picks,
                         routing::Stamp stamp, std::uint64_t ticket = 1) {
    Publish(session::DestinationOf(shard, session::SectionName::kCatchAll), message_, {}, {kSender},
            picks, {}, stamp, {kSender, ticket});
  }
  // From now on requests wait behind this publish.
  void Block() { PublishToCatchAll(1, {AddFilter(1)}, index_.Now()); }
  void LearnRoutes() {
    for (const std::uint32_t shard : {1U, 2U, 3U}) EXPECT_TRUE(routes_.BecomeLeader(shard, 1, 0));
  }
  void Release(std::size_t items, std::uint64_t now_ms) {
    gate_.Release(items, now_ms, [this](Request&& request) { store_.Submit(std::move(request)); });
  }
  void RunTurn(std::uint64_t now_ms = 0) { Release(100, now_ms); }

  routing::EpochDomain epochs_;
  routing::Index index_{epochs_};
  RouteTable routes_{index_, {4}, /*slice_items=*/5};
  mqtt::MessageView message_;
  RecordingStore store_{index_};
  Gauge held_;
  int dropped_ = 0;
  RequestGate gate_{index_, routes_, held_};
};

TEST_F(RequestGateTest, AHeldPublishKeepsMorePicksThanItStoresInline) {
  PublishToCatchAll(1, {AddFilter(1, "a"), AddFilter(1, "b"), AddFilter(1, "c")}, index_.Now());
  LearnRoutes();
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain plain plain"));
}

TEST_F(RequestGateTest, HeldRequestsKeepTheirOrder_G4) {
  Block();
  Claim({});
  Subscribe(kSender, {});
  ScanRetained(kSender, 1, "t", {}, 1, {});
  SetRetained(message_, {}, {kSender, 2});
  ReceiveQos2({kSender}, 1, message_, {}, {kSender, 3});
  ReleaseQos2(kSender, 1);
  Unsubscribe(kSender, {});
  RunTurn();
  EXPECT_THAT(store_.calls, testing::IsEmpty());
  EXPECT_EQ(held_.Value(), 8);

  LearnRoutes();
  Release(2, 0);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "claim"));
  End({});
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "claim", "subscribe", "scan", "retain",
                                                 "qos2", "release", "unsubscribe", "end"));
  EXPECT_EQ(held_.Value(), 0);
}

TEST_F(RequestGateTest, AcknowledgementsAndMessagesForNodesAreNotHeld) {
  Block();
  Received(kSender, 1);
  Finished(kSender, 1);
  Publish(routing::Destination::Node(1), message_, {}, {kSender}, {}, {}, index_.Now(), {});
  EXPECT_THAT(store_.calls, testing::ElementsAre("received", "finished", "node:"));
}

TEST_F(RequestGateTest, OnlyMessagesWithoutATicketAreDroppedAtTheBound_G9) {
  Block();
  const SharedBytes payload = SharedBytes::Copy(std::vector<std::uint8_t>(kBacklogMax / 4));
  message_.payload = payload.bytes();
  for (int sent = 0; sent < 6; ++sent) SetRetained(message_, payload, {kSender, 0});
  SetRetained(message_, payload, {kSender, 2});
  EXPECT_EQ(held_.Value(), 6);
  EXPECT_EQ(dropped_, 2);
  int cleared = 0;
  gate_.Clear([&cleared](Request&& /*request*/) { ++cleared; });
  EXPECT_EQ(cleared, 6);
  EXPECT_EQ(held_.Value(), 0);
  LearnRoutes();
  RunTurn();
  EXPECT_THAT(store_.calls, testing::IsEmpty());
}

TEST_F(RequestGateTest, AGroupThatTheMatchMissedGoesToOneShardThatGetsTheMessage_G1_G2) {
  const std::vector picks = {AddFilter(1)};
  const auto publish = [&, stamp = index_.Now()](std::uint64_t ticket) {
    for (const std::uint32_t shard : {1U, 2U, 3U}) PublishToCatchAll(shard, picks, stamp, ticket);
  };
  publish(1);
  publish(2);
  RunTurn();
  LearnRoutes();
  for (const std::uint32_t shard : {0U, 2U, 3U}) SetMembers(shard, 1, 1);
  Release(1, 0);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "2: plain g/t", "3: plain"));

  RunTurn();
  store_.calls.clear();
  SetMembers(1, 1, 1);
  publish(3);
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain g/t", "2: plain", "3: plain"));
}

TEST_F(RequestGateTest, AGroupGetsItsCopyAlthoughAMemberJoinsAnEarlierShard_G1) {
  Block();
  End({});
  RunTurn();
  EXPECT_FALSE(gate_.busy());
  SetMembers(0, 1, 1);
  LearnRoutes();
  SetMembers(1, 1, 1);
  EXPECT_TRUE(gate_.busy());
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain g/t", "end"));
}

TEST_F(RequestGateTest, AShardWithoutALeaderStallsRequestsOnlyOnce) {
  Block();
  End({});
  RunTurn(1);
  RunTurn(RequestGate::kRouteWaitMs);
  EXPECT_THAT(store_.calls, testing::IsEmpty());
  RunTurn(RequestGate::kRouteWaitMs + 1);
  RunTurn(RequestGate::kRouteWaitMs + 2);
  Block();
  RunTurn(RequestGate::kRouteWaitMs + 2);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "end", "1: plain"));
}

TEST_F(RequestGateTest, AHeldMessageFindsItsGroupAfterTheSlotWasReused_G1) {
  const session::SlotPick pick = SetMembers(1, 1, 1);
  const auto change_fillers = [this](bool add) {
    for (std::size_t number = 0; number < 2 * routing::SlotNumbers::kGeneration; ++number) {
      const std::string filter = std::to_string(number);
      index_.Apply(routing::Change::Shared("filler", filter, MakeShard(0), 0, add ? 1 : 0));
    }
    index_.Reclaim();
    index_.Reclaim();
  };
  change_fillers(true);
  const routing::Stamp stamp = index_.Now();
  PublishToCatchAll(1, {pick}, stamp);
  SetMembers(1, 0, 0);
  change_fillers(false);
  change_fillers(true);
  SetMembers(1, 1, 1);
  ASSERT_EQ(index_.GroupAt(pick.slot, stamp), "");
  LearnRoutes();
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: g/t"));
}

// A reactor's publisher in front of the gate. Only the routes of shard 3 are unknown.
class GatedPublisherTest : public RequestGateTest, public session::Subscribers {
 public:
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override { return &catalog_; }
  void Deliver(session::Publication&, std::span<const session::SlotPick>, routing::Stamp) override {
    ADD_FAILURE() << "the reactor has no subscriber";
  }

 protected:
  GatedPublisherTest() {
    for (const std::uint32_t shard : {1U, 2U}) EXPECT_TRUE(routes_.BecomeLeader(shard, 1, 0));
    publisher_.Wire(*this, *this);
    message_.qos = mqtt::QoS::k1;
  }

  // The queue reads a stream that keeps the message's topic.
  void Define(streams::Queue queue) {
    queue.id = 2;
    queue.stream = 1;
    catalog_.Publish({.streams = {{1, {.id = 1, .name = "s", .filters = {"#", "$tenant/#"}}}},
                      .queues = {{2, std::move(queue)}}});
  }
  void PublishMessage() {
    const session::Origin origin{kSender};
    session::Publication publication(message_, {}, origin, frames_);
    publisher_.Publish(publication, {kSender, 1});
  }
  // Returns what the shards get once the routes of shard 3 have brought a member of "$share/g/t".
  std::vector<std::string> LearnGroup() {
    EXPECT_TRUE(routes_.BecomeLeader(3, 1, 0));
    SetMembers(3, 1, 1);
    RunTurn();
    return store_.calls;
  }

  streams::CatalogSource catalog_{4};
  session::Outbox outbox_;
  session::Counters counters_;
  mqtt::FrameBuilder frames_;
  session::Publisher publisher_{routing::Destination::Reactor(0),
                                index_,
                                routing::SharedStrategy::kRoundRobin,
                                1,
                                outbox_,
                                counters_};
};

TEST_F(GatedPublisherTest, AGroupWithAMemberPickedElsewhereGetsNoSecondCopy_G2) {
  SetMembers(1, 1, 1);
  PublishMessage();
  SetMembers(1, 0, 0);
  EXPECT_THAT(LearnGroup(), testing::UnorderedElementsAre("1: g/t", "3: plain -g/t"));
}

TEST_F(GatedPublisherTest, AMissedGroupGetsNoCopyOfItsQueuesJob_G11) {
  Define({.name = "g", .filter = "t"});
  PublishMessage();
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain -g/t", "append"));
}

TEST_F(GatedPublisherTest, AShardWithUnknownRoutesIsToldWhichGroupsAQueueReplaces_G11) {
  Define({.name = "g", .filter = "t"});
  PublishMessage();
  for (const std::uint64_t now_ms : {0UL, RequestGate::kRouteWaitMs}) RunTurn(now_ms);
  EXPECT_THAT(store_.calls, testing::ElementsAre("3: plain -g/t", "append"));
}

TEST_F(GatedPublisherTest, AQueueCreatedAfterThePublishLeavesTheGroupItsCopy_G1) {
  PublishMessage();
  Define({.name = "g", .filter = "t"});
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain g/t"));
}

TEST_F(GatedPublisherTest, AQueueThatHasNotStartedLeavesTheGroupItsCopy_G1) {
  Define({.name = "g", .filter = "t", .starts_at_latest = true});
  PublishMessage();
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain g/t", "append"));
}

TEST_F(GatedPublisherTest, AQueueThatHasStartedAtTheLatestRecordReplacesTheGroup_G11) {
  Define({.name = "g", .filter = "t", .starts_at_latest = true});
  catalog_.Get()->flags().at({2, 0}).is_set = true;
  PublishMessage();
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain -g/t", "append"));
}

TEST_F(GatedPublisherTest, ATenantsQueueReplacesTheGroupThatItsClientsJoin_G11) {
  const std::string topic = tenancy::QualifyTopic("acme", "t");
  const std::string subscription = tenancy::QualifySubscription("acme", "$share/g/t");
  const auto group = mqtt::ParseShared(subscription).value();
  message_.topic = topic;
  Define({.name = tenancy::QualifyStream("acme", "g"), .filter = topic});
  PublishMessage();
  EXPECT_TRUE(routes_.BecomeLeader(3, 1, 0));
  index_.Apply(routing::Change::Shared(group.share_name, group.filter, MakeShard(3), 1, 1));
  RunTurn();
  EXPECT_THAT(store_.calls, testing::ElementsAre("3: plain -acme:g/$tenant/acme/t", "append"));
}

TEST_F(GatedPublisherTest, AQueueWithAnotherFilterLeavesTheGroupItsCopy_G1) {
  Define({.name = "g", .filter = "+"});
  PublishMessage();
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain g/t -g/+", "append"));
}

TEST_F(GatedPublisherTest, ASinkLeavesTheGroupItsCopy_G1) {
  Define({.name = "g", .filter = "t", .is_sink = true});
  PublishMessage();
  EXPECT_THAT(LearnGroup(), testing::ElementsAre("3: plain g/t", "append"));
}

}  // namespace
}  // namespace tern::replica
