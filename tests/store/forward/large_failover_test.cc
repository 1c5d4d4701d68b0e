// An office with more sessions and retained messages than a slice: it is taken and left over
// several turns, between which the worker sends its heartbeats. And a fleet that connects at once.

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "broker/store/protocol/slice.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/forward/proxied_store.h"

namespace tern::replica {
namespace {

class LargeOffice : public testing::Test {
 protected:
  static constexpr std::int64_t kCount = kSliceItems + 100;

  LargeOffice() {
    for (std::int64_t i = 0; i < kCount; ++i) {
      const std::string name = std::to_string(i);
      const auto connection = rig_.Claim(name, {.expiry_s = mqtt::kSessionNeverExpires});
      rig_.Subscribe(connection, name, mqtt::QoS::k1);
      rig_.End(connection);
      rig_.Publish(name, "m", mqtt::QoS::k1, /*retain=*/true);
    }
  }
  ProxiedStore& proxied() { return static_cast<ProxiedStore&>(rig_.tested()); }
  std::int64_t sessions() { return proxied().store_counters().sessions.Value(); }
  // Until nothing is left to do; how many they were.
  int Turns() {
    int turns = 0;
    for (; proxied().busy(); ++turns) {
      EXPECT_FALSE(proxied().leads()) << "it would not know whom a message is for (G1)";
      proxied().Flush();
    }
    return turns;
  }
  void ExpectEverything() {
    ASSERT_TRUE(proxied().leads());
    proxied().leader().FinishFailover();
    EXPECT_EQ(sessions(), kCount);
    EXPECT_EQ(rig_.store_counters().subscriptions.Value(), kCount);
    EXPECT_EQ(rig_.queued(), kCount);
    EXPECT_EQ(std::ssize(rig_.Retained()), kCount);
  }

  StoreRig rig_{config::Mqtt{}, MakeOneShardProxiedStore};
};

TEST_F(LargeOffice, IsLeftAndTakenInSlices_G9) {
  proxied().StepDown();
  EXPECT_GT(sessions(), 0);
  EXPECT_EQ(Turns(), 3)
      << "sessions, subscriptions and retained messages are a slice each, and more";
  EXPECT_EQ(sessions(), 0);
  EXPECT_EQ(rig_.queued(), 0);
  proxied().BecomeLeader();
  EXPECT_LT(sessions(), kCount);
  EXPECT_EQ(Turns(), 3);
  ExpectEverything();
}

TEST_F(LargeOffice, IsLostAndWonAgainAtAnySlice_G1_G7) {
  for (int leaving = 0; leaving < 4; ++leaving) {
    for (int taking = 0; taking < 4; ++taking) {
      proxied().StepDown();
      for (int turn = 0; turn < leaving; ++turn) proxied().Flush();
      proxied().BecomeLeader();
      for (int turn = 0; turn < taking; ++turn) proxied().Flush();
    }
  }
  Turns();
  ExpectEverything();
}

class Storm : public testing::Test {
 protected:
  static constexpr std::uint32_t kClients = 2 * kSliceItems + 1;

  static net::ConnectionHandle Handle(std::uint32_t client) { return {0, 1 + client, 1}; }
  // All in one turn.
  void Connect(std::uint32_t expiry_s, const char* will = nullptr) {
    proxied().Settle();
    for (std::uint32_t client = 0; client < kClients; ++client) {
      session::ClaimRequest request;
      request.connection = Handle(client);
      request.client_id = SharedText(std::to_string(client));
      request.expiry_s = expiry_s;
      request.window = 1;
      if (will != nullptr) {
        mqtt::MessageView message;
        message.topic = will;
        request.will = session::Will{session::MessageRef(message), 0, {}};
      }
      rig_.store().Claim(std::move(request));
    }
  }
  ProxiedStore& proxied() { return static_cast<ProxiedStore&>(rig_.tested()); }
  std::int64_t queued() { return proxied().store_counters().claims_queued.Value(); }
  void ExpectAllGranted() {
    proxied().Settle();
    EXPECT_EQ(queued(), 0);
    for (std::uint32_t client = 0; client < kClients; ++client) {
      ASSERT_TRUE(rig_.claimed(Handle(client))) << client;
    }
  }

  StoreRig rig_{config::Mqtt{}, MakeOneShardProxiedStore};
};

TEST_F(Storm, ATurnTakesOneSliceOfClaims_G9) {
  Connect(0);
  EXPECT_EQ(queued(), kClients - kSliceItems);
  proxied().Flush();
  EXPECT_TRUE(proxied().busy());
  proxied().Flush();
  EXPECT_EQ(queued(), 1);
  ExpectAllGranted();
}

TEST_F(Storm, TheLogHasOneSliceOfClaimsAtMost_G9) {
  Connect(60);
  for (int turn = 0; turn < 3; ++turn) proxied().Flush();
  EXPECT_EQ(queued(), kClients - kSliceItems);
  EXPECT_FALSE(proxied().busy()) << "it waits for the log, and does not spin";
  ExpectAllGranted();
}

TEST_F(Storm, WhoGivesUpWhileQueuedLeavesNothing) {
  Connect(60);
  rig_.End(Handle(kClients - 1));
  EXPECT_TRUE(rig_.ended(Handle(kClients - 1)));
  EXPECT_EQ(rig_.store_counters().sessions.Value(), kClients - 1);
}

TEST_F(Storm, AFleetIsResumedInSlices_G5_G9) {
  Connect(0);
  ExpectAllGranted();
  EXPECT_EQ(proxied().FailOver(), 2) << "turns after the first";
  for (std::uint32_t client = 0; client < kClients; ++client) {
    ASSERT_EQ(proxied().leader().view().ConnectionOf(std::to_string(client)), Handle(client));
  }
}

TEST_F(Storm, ALostNodeIsEndedInSlicesAndClaimsWait_G5_G9) {
  Connect(0);
  ExpectAllGranted();
  ShardLeader& leader = proxied().leader();
  const auto claim = [&leader](net::ConnectionHandle connection, std::uint32_t client) {
    session::ClaimRequest request;
    request.connection = connection;
    request.client_id = SharedText(std::to_string(client));
    leader.Step(request::Claim(std::move(request)));
  };
  const net::ConnectionHandle elsewhere(kReactorsPerNode, 1, 1);
  const NodeNumber node = ProxiedStore::kClientNode;
  leader.LoseNode(node, proxied().client_incarnation());
  claim(elsewhere, kClients - 1);
  proxied().Flush();
  EXPECT_TRUE(leader.IsLosing(node) && proxied().busy());
  EXPECT_EQ(queued(), 1);
  proxied().Flush();
  EXPECT_FALSE(leader.IsLosing(node));
  EXPECT_FALSE(leader.view().ConnectionOf("0"));
  EXPECT_EQ(leader.view().ConnectionOf(std::to_string(kClients - 1)), elsewhere);
}

TEST_F(Storm, UnresumedConnectionsAreClosedInSlices_G6_G9) {
  Connect(60, "will");
  ExpectAllGranted();
  proxied().ForgetClients();
  proxied().FailOver();
  EXPECT_TRUE(proxied().busy());
  proxied().Settle();
  EXPECT_EQ(rig_.store_counters().wills_published.Value(), kClients);
}

TEST_F(Storm, ClaimsThatWereLoggedAndComeAgainKeepTheirWills_G6) {
  Connect(60, "will");
  // All are applied, and no answer gets out.
  proxied().ApplyUnheard();
  proxied().FailOver();
  ASSERT_GT(queued(), 0);
  ExpectAllGranted();
  EXPECT_EQ(rig_.store_counters().wills_published.Value(), 0u);
}

}  // namespace
}  // namespace tern::replica
