// Requests that are held, and messages that are redirected, while the layout of shard sets changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/replica/office/backlog.h"
#include "broker/replica/office/events.h"
#include "broker/replica/office/publish_splitter.h"
#include "broker/replica/office/request_gate.h"
#include "broker/routing/slot_numbers.h"
#include "tests/office/event_sinks.h"

namespace tern::replica {
namespace {

// Describes each request as "kind" or as "shard: plain, picked group, -group picked elsewhere".
class RecordingStore final : public RequestSink {
 public:
  explicit RecordingStore(const routing::Index& index) : index_(index) {}

  void Submit(StoreRequest&& request) override { DispatchRequest(std::move(request), *this); }
  void Claim(session::ClaimRequest /*request*/) override { calls.emplace_back("claim"); }
  void End(const session::EndRequest& /*request*/) override { calls.emplace_back("end"); }
  void Subscribe(net::ConnectionHandle /*connection*/,
                 std::vector<session::Subscription> /*subscriptions*/) override {
    calls.emplace_back("subscribe");
  }
  void Unsubscribe(net::ConnectionHandle /*connection*/,
                   std::vector<std::string> /*filters*/) override {
    calls.emplace_back("unsubscribe");
  }
  void Publish(routing::Destination to, const mqtt::MessageView& /*message*/,
               const SharedBytes& /*shared_payload*/, const session::Origin& /*origin*/,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket /*ticket*/) override {
    const bool is_node = to.kind() == routing::Destination::Kind::kNode;
    std::string call = is_node ? "node:" : std::to_string(session::SectionOf(to)) + ":";
    for (const session::SlotPick& pick : slots) {
      if (pick.member == session::SlotPick::kEverybody) {
        call += " plain";
      } else {
        call += (pick.shared() ? " " : " -") + index_.GroupAt(pick.slot, stamp);
      }
    }
    calls.push_back(call);
  }
  void ReceiveQos2(const session::Origin& /*origin*/, std::uint16_t /*packet_id*/,
                   const mqtt::MessageView& /*message*/, const SharedBytes& /*shared_payload*/,
                   session::Ticket /*ticket*/) override {
    calls.emplace_back("qos2");
  }
  void ReleaseQos2(net::ConnectionHandle /*connection*/, std::uint16_t /*packet_id*/) override {
    calls.emplace_back("release");
  }
  void Finished(net::ConnectionHandle /*connection*/, std::uint64_t /*sequence*/) override {
    calls.emplace_back("finished");
  }
  void Received(net::ConnectionHandle /*connection*/, std::uint64_t /*sequence*/) override {
    calls.emplace_back("received");
  }
  void SetRetained(const mqtt::MessageView& /*message*/, const SharedBytes& /*shared_payload*/,
                   session::Ticket /*ticket*/) override {
    calls.emplace_back("retain");
  }
  void ScanRetained(net::ConnectionHandle /*connection*/, std::uint32_t /*scan*/,
                    std::string_view /*filter*/, std::string_view /*cursor*/,
                    std::uint32_t /*count*/) override {
    calls.emplace_back("scan");
  }

  std::vector<std::string> calls;

 private:
  const routing::Index& index_;
};

// Two founding sets, of the even and of the odd shards.
class LayoutChangeTest : public testing::Test {
 protected:
  static constexpr net::ConnectionHandle kSender{0, 1, 1};

  LayoutChangeTest() { message_.topic = "t"; }

  static routing::Destination MakeSet(std::uint32_t set) {
    return session::DestinationOf(set, session::SectionName::kElsewhere);
  }
  session::SlotPick AddFilter(std::uint32_t set, std::string_view filter = "t") {
    return {index_.Apply(routing::Change::Add(filter, MakeSet(set))).slot};
  }
  session::SlotPick SetMembers(std::uint32_t set, std::uint32_t connected, std::uint32_t total) {
    const auto change = routing::Change::Shared("g", "t", MakeSet(set), connected, total);
    return {index_.Apply(change).slot, 0};
  }
  void Publish(std::uint32_t set, const std::vector<session::SlotPick>& picks,
               routing::Stamp stamp) {
    gate_.Publish(MakeSet(set), message_, {}, {kSender}, picks, stamp, {kSender, 1});
  }
  void Switch() { splitter_.SetFirstPerShardStamp(index_.AdvanceStamp()); }
  void Open() {
    gate_.SetClosed(false);
    gate_.Release(100);
  }

  routing::EpochDomain epochs_;
  routing::Index index_{epochs_};
  const routing::Stamp founding_stamp_ = index_.Now();
  mqtt::MessageView message_;
  RecordingStore store_{index_};
  EventWriter answers_;
  session::Counters counters_;
  PublishSplitter splitter_{index_, 2, store_, answers_};
  RequestGate gate_{store_, splitter_, counters_};
};

TEST_F(LayoutChangeTest, AHeldPublishKeepsMorePicksThanItStoresInline) {
  gate_.SetClosed(true);
  Publish(0, {AddFilter(0, "a"), AddFilter(0, "b"), AddFilter(0, "c")}, founding_stamp_);
  Open();
  EXPECT_EQ(store_.calls, std::vector<std::string>{"0: plain plain plain"});
}

TEST_F(LayoutChangeTest, HeldRequestsKeepTheirOrder_G4) {
  gate_.SetClosed(true);
  gate_.Claim({});
  gate_.Subscribe(kSender, {});
  gate_.ScanRetained(kSender, 1, "t", {}, 1);
  Publish(0, {AddFilter(0)}, founding_stamp_);
  gate_.SetRetained(message_, {}, {kSender, 2});
  gate_.ReceiveQos2({kSender}, 1, message_, {}, {kSender, 3});
  gate_.ReleaseQos2(kSender, 1);
  gate_.Unsubscribe(kSender, {});
  gate_.Release(100);
  EXPECT_THAT(store_.calls, testing::IsEmpty());
  EXPECT_EQ(gate_.held().Value(), 8);

  gate_.SetClosed(false);
  gate_.Release(2);
  EXPECT_THAT(store_.calls, testing::ElementsAre("claim", "subscribe"));
  gate_.End({});
  gate_.Release(100);
  EXPECT_THAT(store_.calls, testing::ElementsAre("claim", "subscribe", "scan", "0: plain", "retain",
                                                 "qos2", "release", "unsubscribe", "end"));
  EXPECT_EQ(gate_.held().Value(), 0);
}

TEST_F(LayoutChangeTest, AcknowledgementsAndMessagesForNodesAreNotHeld) {
  gate_.SetClosed(true);
  gate_.Received(kSender, 1);
  gate_.Finished(kSender, 1);
  gate_.Publish(routing::Destination::Node(1), message_, {}, {kSender}, {}, founding_stamp_, {});
  EXPECT_THAT(store_.calls, testing::ElementsAre("received", "finished", "node:"));
}

TEST_F(LayoutChangeTest, OnlyMessagesWithoutATicketAreDroppedAtTheBound_G9) {
  const SharedBytes payload = SharedBytes::Copy(std::vector<std::uint8_t>(kBacklogMax / 4));
  message_.payload = payload.bytes();
  gate_.SetClosed(true);
  for (int sent = 0; sent < 6; ++sent) gate_.SetRetained(message_, payload, {kSender, 0});
  gate_.SetRetained(message_, payload, {kSender, 1});
  EXPECT_EQ(gate_.held().Value(), 5);
  const auto reason = static_cast<std::size_t>(session::DropReason::kHandoffFull);
  EXPECT_EQ(counters_.dropped.at(reason).Value(), 2U);
  gate_.Clear();
  Open();
  EXPECT_THAT(store_.calls, testing::IsEmpty());
}

TEST_F(LayoutChangeTest, AnOldMatchReachesEveryShardOfItsSetAndIsAnsweredOnce_G1) {
  const session::SlotPick pick = AddFilter(1);
  Switch();
  for (const std::uint32_t shard : {2U, 3U, 5U}) AddFilter(shard);
  Publish(1, {pick}, founding_stamp_);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "3: plain", "5: plain"));
  EXPECT_TRUE(splitter_.AbsorbAnswer({kSender, 1}));
  EXPECT_TRUE(splitter_.AbsorbAnswer({kSender, 1}));
  EXPECT_FALSE(splitter_.AbsorbAnswer({kSender, 1}));

  store_.calls.clear();
  Publish(1, {pick}, index_.Now());
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain"));
}

TEST_F(LayoutChangeTest, AnOldMatchThatNoShardWantsIsAnsweredAtOnce) {
  const session::SlotPick pick = AddFilter(1);
  Switch();
  Publish(0, {pick}, founding_stamp_);
  EXPECT_THAT(store_.calls, testing::IsEmpty());
  EventWriter expected;
  expected.OnPublished({kSender, 1}, true);
  EXPECT_EQ(answers_.Take(), expected.Take());
}

TEST_F(LayoutChangeTest, OneShardChoosesTheMemberOfAGroup_G2) {
  const std::vector picks = {AddFilter(0), SetMembers(0, 0, 1)};
  Switch();
  AddFilter(4);
  SetMembers(2, 1, 1);
  SetMembers(3, 1, 1);
  Publish(0, picks, founding_stamp_);
  EXPECT_THAT(store_.calls, testing::ElementsAre("0: plain -g/t", "2: plain g/t", "4: plain -g/t"));
}

TEST_F(LayoutChangeTest, AGroupThatTheMatchMissedGoesToOneShardThatGetsTheMessage_G1_G2) {
  RouteTable routes(index_, 4, /*slice_items=*/5);
  splitter_.SetRoutes(routes);
  routes.BecomeLeader(0, 1);
  Switch();
  const std::vector picks = {AddFilter(1)};
  const auto publish = [&, stamp = index_.Now()](std::uint64_t ticket) {
    for (const std::uint32_t set : {1U, 2U, 3U}) {
      gate_.Publish(session::DestinationOf(set, session::SectionName::kCatchAll), message_, {},
                    {kSender}, picks, stamp, {kSender, ticket});
    }
  };
  gate_.SetClosed(true);
  publish(1);
  publish(2);
  for (const std::uint32_t set : {1U, 2U, 3U}) routes.BecomeLeader(set, 1);
  for (const std::uint32_t set : {0U, 2U, 3U}) SetMembers(set, 1, 1);
  gate_.SetClosed(false);
  gate_.Release(1);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "2: plain g/t", "3: plain"));

  Open();
  store_.calls.clear();
  SetMembers(1, 1, 1);
  publish(3);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain g/t", "2: plain", "3: plain"));
}

class RouteWaitTest : public LayoutChangeTest {
 protected:
  RouteWaitTest() {
    splitter_.SetRoutes(routes_);
    routes_.BecomeLeader(0, 1);
    RunTurn(0);
    PublishToCatchAll();
    gate_.End({});
    RunTurn(1);
  }
  void RunTurn(std::uint64_t now_ms) {
    gate_.UpdateRouteWait(now_ms);
    gate_.Release(100);
  }
  void PublishToCatchAll() {
    gate_.Publish(session::DestinationOf(1, session::SectionName::kCatchAll), message_, {},
                  {kSender}, std::vector{AddFilter(1)}, index_.Now(), {kSender, 1});
  }

  RouteTable routes_{index_, 2, /*slice_items=*/5};
};

TEST_F(RouteWaitTest, AGroupGetsItsCopyAlthoughAMemberJoinsAnEarlierShard_G1) {
  EXPECT_FALSE(gate_.busy());
  SetMembers(0, 1, 1);
  routes_.BecomeLeader(1, 1);
  SetMembers(1, 1, 1);
  EXPECT_TRUE(gate_.busy());
  RunTurn(2);
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain g/t", "end"));
}

TEST_F(RouteWaitTest, AShardWithoutALeaderStallsRequestsOnlyOnce) {
  RunTurn(RequestGate::kRouteWaitMs);
  EXPECT_THAT(store_.calls, testing::IsEmpty());
  RunTurn(RequestGate::kRouteWaitMs + 1);
  RunTurn(RequestGate::kRouteWaitMs + 2);
  PublishToCatchAll();
  EXPECT_THAT(store_.calls, testing::ElementsAre("1: plain", "end", "1: plain"));
}

TEST_F(LayoutChangeTest, AHeldMessageFindsItsGroupAfterTheSlotWasReused_G1) {
  const session::SlotPick pick = SetMembers(0, 1, 1);
  const auto change_fillers = [this](bool add) {
    for (std::size_t number = 0; number < 2 * routing::SlotNumbers::kGeneration; ++number) {
      const std::string filter = std::to_string(number);
      index_.Apply(routing::Change::Shared("filler", filter, MakeSet(0), 0, add ? 1 : 0));
    }
    index_.Reclaim();
    index_.Reclaim();
  };
  change_fillers(true);
  gate_.SetClosed(true);
  Publish(0, {pick}, founding_stamp_);
  Switch();
  SetMembers(0, 0, 0);
  change_fillers(false);
  change_fillers(true);
  SetMembers(2, 1, 1);
  ASSERT_EQ(index_.GroupAt(pick.slot, founding_stamp_), "");
  Open();
  EXPECT_THAT(store_.calls, testing::ElementsAre("2: g/t"));
}

}  // namespace
}  // namespace tern::replica
