// One ShardLeader, driven by values alone: requests in, commands applied by hand, outputs out.
#include "broker/store/leader/shard_leader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <variant>
#include <vector>

#include "broker/routing/epoch.h"
#include "tests/store/leader/lone_leader.h"
#include "tests/store/leader/store_adapters.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr net::ConnectionHandle kClient(0, 1, 1);
constexpr net::ConnectionHandle kPublisher(0, 2, 1);

// The only shard of a cluster of two nodes.
class ShardLeaderTest : public testing::Test {
 protected:
  ShardLeaderTest() {
    node_.nodes.Add(NodeNumber(0), {"self", Incarnation(1)});
    node_.nodes.Add(NodeNumber(1), {"peer", Incarnation(2)});
    lone_.Settle();
  }

  ShardLeader& leader() { return lone_.leader(); }
  // Each of these ends a turn, and applies nothing.
  void Step(const Request& request) {
    leader().Step(request);
    lone_.Flush();
  }
  void Claim() {
    session::ClaimRequest claim;
    claim.connection = kClient;
    claim.client_id = SharedText("c");
    claim.expiry_s = 100;
    claim.window = 10;
    Step(request::Claim(std::move(claim)));
  }
  void Subscribe() {
    session::Subscription subscription = ParseSubscription("t");
    subscription.options.qos = QoS::k1;
    Step(request::Subscribe{kClient, {subscription}});
  }
  void Publish(std::uint64_t ticket) {
    mqtt::MessageView message;
    message.topic = "t";
    message.payload = AsBytes("m");
    message.qos = QoS::k1;
    Step(MakeUnmatchedPublish(0, message, {kPublisher, ticket}));
  }

  void ClaimAndSubscribe() {
    Claim();
    lone_.Settle();
    Subscribe();
    lone_.Settle();
    leader().ConfirmRoutes(lone_.output.route_barrier);
    lone_.Settle();
    lone_.output = {};
  }
  // Removes the first event of the output, which must be of this kind and for this connection.
  template <typename Body>
  Body TakeEvent(net::ConnectionHandle connection) {
    std::vector<Event>& events = lone_.output.events;
    Event event = std::move(events.at(0));
    events.erase(events.begin());
    EXPECT_EQ(event.connection, connection);
    return std::get<Body>(std::move(event.body));
  }
  std::size_t CountEvents() const { return lone_.output.events.size(); }

  const config::Mqtt settings_{};
  routing::EpochDomain epochs_;
  routing::Index index_{epochs_};
  session::Outbox outbox_;
  session::Counters counters_;
  SharedByLeaders shared_{ShardMap{1}};
  NodeContext node_{
      shared_,   index_, settings_, outbox_,
      counters_, {},     {},        LiveNodes(NodeNumber(0), /*is_standalone=*/false)};
  LoneLeader lone_{node_, 0};
};

TEST_F(ShardLeaderTest, GrantsAClaimWhenItsEntryIsApplied_G5) {
  Claim();
  EXPECT_EQ(lone_.proposed(), 1U);
  EXPECT_EQ(CountEvents(), 0U);
  lone_.Settle();
  EXPECT_TRUE(TakeEvent<event::Claimed>(kClient).answer.durable);
  EXPECT_EQ(leader().view().ConnectionOf("c"), kClient);
}

TEST_F(ShardLeaderTest, AcknowledgesASubscriptionAfterItsRouteBarrier_G3) {
  Claim();
  lone_.Settle();
  lone_.output = {};
  Subscribe();
  ASSERT_FALSE(lone_.output.route_changes.empty());
  for (const auto& change : lone_.output.route_changes) EXPECT_EQ(change.filter, "t");
  EXPECT_EQ(lone_.output.route_barrier, 0U);

  lone_.Settle();
  ASSERT_NE(lone_.output.route_barrier, 0U);
  EXPECT_EQ(CountEvents(), 0U);
  leader().ConfirmRoutes(lone_.output.route_barrier);
  lone_.Flush();
  EXPECT_THAT(TakeEvent<event::Subscribed>(kClient).codes, ElementsAre(mqtt::Reason::kGrantedQos1));
}

TEST_F(ShardLeaderTest, AcknowledgesAndDeliversAPublishWhenItsEntryIsApplied_G1) {
  ClaimAndSubscribe();
  Publish(7);
  EXPECT_EQ(lone_.proposed(), 1U);
  EXPECT_EQ(CountEvents(), 0U);

  lone_.Settle();
  EXPECT_EQ(TakeEvent<event::Published>(kPublisher).ticket, 7U);
  const session::Delivery delivery = TakeEvent<event::Delivery>(kClient).delivery;
  EXPECT_EQ(AsText(delivery.message->view().payload), "m");
  EXPECT_EQ(lone_.state().totals().queued, 1U);
  Step(request::Finished{kClient, delivery.sequence});
  lone_.Settle();
  EXPECT_EQ(lone_.state().totals().queued, 0U);
}

TEST_F(ShardLeaderTest, ReadsRetainedMessagesAfterAReadIndex_G7) {
  Step(request::ScanRetained{kClient, 3, 10, "#", ""});
  ASSERT_NE(lone_.output.read_index, 0U);
  EXPECT_EQ(CountEvents(), 0U);
  leader().ConfirmRead(raft::ReadId(lone_.output.read_index));
  lone_.Flush();
  EXPECT_EQ(TakeEvent<event::RetainedPage>(kClient).scan, 3U);
}

TEST_F(ShardLeaderTest, AnswersNothingAfterSteppingDown) {
  ClaimAndSubscribe();
  Publish(7);
  leader().StepDown();
  EXPECT_FALSE(leader().GetStatus().leads);
  Publish(8);
  EXPECT_EQ(lone_.proposed(), 1U);
  lone_.Settle();
  EXPECT_EQ(lone_.state().totals().queued, 1U) << "the entry was committed all the same";
  EXPECT_EQ(CountEvents(), 0U);
  EXPECT_THAT(lone_.output.route_changes, IsEmpty());
}

TEST_F(ShardLeaderTest, LeadsAgainOnlyWhenItsEarlierCommandsAreApplied) {
  ClaimAndSubscribe();
  Publish(7);
  leader().StepDown();
  lone_.BecomeLeader();
  lone_.Flush();
  EXPECT_FALSE(leader().GetStatus().leads);
  lone_.Settle();
  EXPECT_TRUE(leader().GetStatus().leads);
  EXPECT_EQ(leader().view().counters().queued.Value(), 1);
  EXPECT_EQ(CountEvents(), 0U);
}

}  // namespace
}  // namespace tern::replica
