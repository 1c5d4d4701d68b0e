// Shared subscriptions of durable sessions: each message is some member's, whoever comes, goes, is
// away or ends with messages that it has not acknowledged.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/routing/random_topics.h"
#include "tests/store/contract/store_rig.h"

namespace tern::replica {
namespace {

using config::SharedStrategy;
using mqtt::QoS;
using session::DropReason;

constexpr std::string_view kGroup = "$share/workers/jobs/#";

config::Mqtt With(SharedStrategy strategy) {
  config::Mqtt settings;
  settings.shared_subscriptions.strategy = strategy;
  return settings;
}

std::string NameOf(const testing::TestParamInfo<SharedStrategy>& info) {
  std::string name;
  for (const char c : routing::Name(static_cast<routing::SharedStrategy>(info.param))) {
    if (c != '_') name += c;
  }
  return name;
}

// A durable member, connected or away.
struct Member {
  std::string id;
  ConnectionHandle connection;
  bool connected = true;
};

Member Join(StoreRig& rig, const std::string& id, std::uint32_t window = 1000) {
  Member member{id, rig.Claim(id, {.expiry_s = 1000, .window = window}), true};
  EXPECT_EQ(rig.Subscribe(member.connection, kGroup, QoS::k2), mqtt::Reason::kGrantedQos2);
  return member;
}

class SharedGroup : public testing::TestWithParam<SharedStrategy> {};

TEST_P(SharedGroup, EachMessageIsOneMembers_MQTT_4_8_2_4) {
  StoreRig rig(With(GetParam()));
  std::vector<Member> members;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id));
  std::multiset<std::string> sent;
  for (int i = 0; i < 90; ++i) {
    const std::string payload = std::to_string(i);
    rig.Publish("jobs/" + std::to_string(i % 10), payload, QoS::k1);
    sent.insert(payload);
  }
  std::multiset<std::string> got;
  for (const Member& member : members) {
    for (const std::string& payload : rig.Drain(member.connection)) got.insert(payload);
  }
  EXPECT_EQ(got, sent);
}

TEST_P(SharedGroup, ConnectedMembersComeBeforeThoseThatAreAway) {
  StoreRig rig(With(GetParam()));
  const Member away = Join(rig, "away");
  const Member here = Join(rig, "here");
  rig.End(away.connection);
  for (int i = 0; i < 20; ++i) rig.Publish("jobs/" + std::to_string(i), "x", QoS::k1);
  EXPECT_EQ(rig.Drain(here.connection).size(), 20u);
  EXPECT_EQ(rig.queued(), 0);
}

TEST_P(SharedGroup, QueuesForMembersThatAreAwayWhenNobodyIsHere) {
  StoreRig rig(With(GetParam()));
  std::vector<Member> members;
  for (const char* id : {"a", "b"}) members.push_back(Join(rig, id));
  for (const Member& member : members) rig.End(member.connection);
  for (int i = 0; i < 20; ++i) rig.Publish("jobs/" + std::to_string(i), "x", QoS::k1);
  EXPECT_EQ(rig.queued(), 20);
  std::size_t got = 0;
  for (const Member& member : members) {
    got += rig.Drain(rig.Claim(member.id, {.expiry_s = 1000})).size();
  }
  EXPECT_EQ(got, 20u);
}

TEST_P(SharedGroup, WhatAMemberLeavesUnacknowledgedGoesToAnother) {
  StoreRig rig(With(GetParam()));
  std::vector<Member> members;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id, 2));
  for (int i = 0; i < 30; ++i) rig.Publish("jobs/" + std::to_string(i), std::to_string(i), QoS::k1);
  // Two of them end their sessions with messages sent, and queued behind the window.
  rig.End(members[0].connection, true, 0);
  rig.End(members[1].connection, true, 0);
  const auto got = rig.Drain(members[2].connection);
  EXPECT_EQ(std::set<std::string>(got.begin(), got.end()).size(), 30u);
  EXPECT_EQ(got.size(), 30u);
}

TEST_P(SharedGroup, WhatTheLastMemberLeavesIsCounted) {
  StoreRig rig(With(GetParam()));
  const Member last = Join(rig, "last");
  for (int i = 0; i < 5; ++i) rig.Publish("jobs/x", "x", QoS::k1);
  rig.End(last.connection, true, 0);
  EXPECT_EQ(rig.Dropped(DropReason::kSessionEnded), 5u);
  EXPECT_EQ(rig.queued(), 0);
}

// G1, G2: what comes out of an outbox is one message to each group and to everybody else, also
// where all of them are in one shard.
TEST_P(SharedGroup, Qos2OfADurablePublisherReachesGroupsAndOthersOnce) {
  constexpr std::size_t kOthers = 40;  // some in every shard
  constexpr std::uint16_t kMessages = 20;
  StoreRig rig(With(GetParam()));
  std::vector<ConnectionHandle> members, others;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id).connection);
  for (std::size_t i = 0; i < kOthers; ++i) {
    others.push_back(rig.Claim("other-" + std::to_string(i), {.expiry_s = 1000}));
    rig.Subscribe(others.back(), "jobs/#", QoS::k2);
  }
  const ConnectionHandle publisher = rig.Claim("publisher", {.expiry_s = 1000});
  for (std::uint16_t id = 1; id <= kMessages; ++id) {
    const std::string payload = std::to_string(id);
    mqtt::MessageView message;
    message.topic = "jobs/x";
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    message.qos = QoS::k2;
    rig.store().ReceiveQos2({publisher, 0}, id, message, {}, {publisher, id});
  }
  for (const ConnectionHandle other : others) EXPECT_EQ(rig.Drain(other).size(), kMessages);
  std::set<std::string> got;
  std::size_t copies = 0;
  for (const ConnectionHandle member : members) {
    const auto payloads = rig.Drain(member);
    got.insert(payloads.begin(), payloads.end());
    copies += payloads.size();
  }
  EXPECT_EQ(got.size(), kMessages);
  EXPECT_EQ(copies, kMessages);
  EXPECT_EQ(rig.published.size(), kMessages);
}

// The whole life of a group at random: every message is acknowledged exactly once in the end.
TEST_P(SharedGroup, LosesAndRepeatsNothingAtRandom) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 20; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    std::mt19937_64 random(seed + round);
    const auto below = [&](std::uint64_t n) { return random() % n; };
    StoreRig rig(With(GetParam()));
    std::vector<Member> members{Join(rig, "m0", 3)};
    std::map<std::string, int> acknowledged;
    const auto finish = [&](ConnectionHandle connection, const Delivered& delivered) {
      ++acknowledged[delivered.payload];
      rig.store().Finished(connection, delivered.sequence);
    };
    int published = 0;
    int joined = 1;
    for (int step = 0; step < 300; ++step) {
      Member& member = members[below(members.size())];
      switch (below(8)) {
        case 0:
        case 1:
        case 2:
          rig.Publish("jobs/" + std::to_string(below(5)), std::to_string(published++), QoS::k1);
          break;
        case 3:
          for (const Delivered& delivered : rig.TakeDeliveries(member.connection)) {
            // Some are taken and never acknowledged on this connection.
            if (member.connected && below(4) != 0) finish(member.connection, delivered);
          }
          break;
        case 4:
          if (member.connected) rig.End(member.connection);
          member.connected = false;
          break;
        case 5:
          if (member.connected) break;
          member.connection = rig.Claim(member.id, {.expiry_s = 1000, .window = 3});
          member.connected = true;
          break;
        case 6:
          if (members.size() < 6) members.push_back(Join(rig, "m" + std::to_string(joined++), 3));
          break;
        default:
          if (members.size() < 2 || !member.connected) break;
          rig.End(member.connection, true, 0);
          std::swap(member, members.back());
          members.pop_back();
      }
    }
    for (Member& member : members) {
      if (member.connected) rig.End(member.connection);
      member.connection = rig.Claim(member.id, {.expiry_s = 1000, .window = 3});
    }
    for (const Member& member : members) {
      for (;;) {
        const auto taken = rig.TakeDeliveries(member.connection);
        if (taken.empty()) break;
        for (const Delivered& delivered : taken) finish(member.connection, delivered);
      }
    }
    ASSERT_EQ(acknowledged.size(), static_cast<std::size_t>(published));
    for (const auto& [payload, times] : acknowledged) ASSERT_EQ(times, 1) << payload;
    ASSERT_EQ(rig.queued(), 0);
  }
}

INSTANTIATE_TEST_SUITE_P(Strategies, SharedGroup,
                         testing::Values(SharedStrategy::kRoundRobin, SharedStrategy::kRandom,
                                         SharedStrategy::kSticky, SharedStrategy::kHashClient,
                                         SharedStrategy::kHashTopic, SharedStrategy::kLocalFirst),
                         NameOf);

TEST(SharedGroupStrategy, RoundRobinGivesEachTheSameShare) {
  StoreRig rig(With(SharedStrategy::kRoundRobin));
  std::vector<Member> members;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id));
  for (int i = 0; i < 90; ++i) rig.Publish("jobs/x", "x", QoS::k1);
  for (const Member& member : members) EXPECT_EQ(rig.Drain(member.connection).size(), 30u);
}

TEST(SharedGroupStrategy, HashTopicKeepsATopicAtOneMember) {
  StoreRig rig(With(SharedStrategy::kHashTopic));
  std::vector<Member> members;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id));
  for (int i = 0; i < 200; ++i) {
    const std::string topic = "jobs/" + std::to_string(i % 20);
    rig.Publish(topic, topic, QoS::k1);
  }
  std::map<std::string, std::set<std::string>> takers;
  std::size_t busy = 0;
  for (const Member& member : members) {
    const auto got = rig.Drain(member.connection);
    busy += got.empty() ? 0 : 1;
    for (const std::string& topic : got) takers[topic].insert(member.id);
  }
  EXPECT_EQ(takers.size(), 20u);
  for (const auto& [topic, who] : takers) EXPECT_EQ(who.size(), 1u) << topic;
  EXPECT_GT(busy, 1u);
}

TEST(SharedGroupStrategy, StickyStaysUntilTheMemberLeaves) {
  StoreRig rig(With(SharedStrategy::kSticky));
  std::vector<Member> members;
  for (const char* id : {"a", "b", "c"}) members.push_back(Join(rig, id));
  const auto publish = [&] {
    for (int i = 0; i < 10; ++i) rig.Publish("jobs/x", "x", QoS::k1);
  };
  const auto taker = [&]() -> std::size_t {
    std::vector<std::size_t> who;
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (!rig.Drain(members[i].connection).empty()) who.push_back(i);
    }
    EXPECT_EQ(who.size(), 1u);
    return who.at(0);
  };
  publish();
  const std::size_t first = taker();
  publish();
  EXPECT_EQ(taker(), first);
  rig.End(members[first].connection);
  publish();
  EXPECT_NE(taker(), first);
}

}  // namespace
}  // namespace tern::replica
