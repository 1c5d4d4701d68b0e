// A shared group's message goes to a member that may read it (G1), and keeps its order (G4).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "broker/session/subscribe/member_scopes.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

// Each client may read below its own identifier.
auth::AccessSet MakeSharedAcl(const std::string& more = "") {
  auth::AccessSet set;
  set.acl = auth::ParseAcl("topic write #\npattern read %c/#\n" + more).file;
  return set;
}

// The strategy, and whether the first and the other members are durable.
class SharedRights : public testing::TestWithParam<std::tuple<config::SharedStrategy, bool, bool>> {
 protected:
  Peer& Join(const std::string& client_id) {
    const bool durable = joined_ == 0 ? std::get<1>(GetParam()) : std::get<2>(GetParam());
    Peer& peer = rig_.Connect(client_id, mqtt::Version::k5, !durable, durable ? 1000 : 0,
                              /*reactor=*/joined_++ % 2);
    peer.Subscribe("$share/g/+/jobs", mqtt::QoS::k1);
    return peer;
  }
  // Returns the payloads.
  std::vector<std::string> Publish(const std::string& topic, int count = 12) {
    std::vector<std::string> payloads;
    for (int i = 0; i < count; ++i) {
      source_.Publish(topic, payloads.emplace_back(std::to_string(i)), mqtt::QoS::k1);
    }
    return payloads;
  }
  static std::vector<std::string> Take(Peer& peer) {
    std::vector<std::string> payloads;
    const std::vector<Received> received = peer.TakePublishes();
    payloads.reserve(received.size());
    for (const Received& publish : received) payloads.push_back(publish.payload);
    peer.Acknowledge(received);
    return payloads;
  }
  Rig& rig() { return rig_; }

 private:
  static Rig::Options MakeOptions() {
    Rig::Options options{.settings = {}, .reactors = 2, .access = MakeSharedAcl(), .workers = 3};
    options.settings.shared_subscriptions.strategy = std::get<0>(GetParam());
    return options;
  }

  Rig rig_{MakeOptions()};
  Peer& source_ = rig_.Connect("source");
  std::uint32_t joined_ = 0;
};

INSTANTIATE_TEST_SUITE_P(Members, SharedRights,
                         testing::Combine(testing::Values(config::SharedStrategy::kRoundRobin,
                                                          config::SharedStrategy::kSticky),
                                          testing::Bool(), testing::Bool()));

TEST_P(SharedRights, EachTopicGoesToItsReaderInOrder) {
  const std::vector<std::string> names = {"eu", "us", "asia", "africa"};
  std::vector<Peer*> members;
  members.reserve(names.size());
  for (const std::string& name : names) members.push_back(&Join(name));
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::vector<std::string> sent = Publish(names[i] + "/jobs");
    EXPECT_EQ(Take(*members[i]), sent) << names[i];
  }
  EXPECT_EQ(rig().Dropped(DropReason::kNotAuthorized), 0U);

  Publish("nobody/jobs");
  for (Peer* member : members) EXPECT_THAT(Take(*member), IsEmpty());
  EXPECT_EQ(rig().Dropped(DropReason::kNotAuthorized), 12U);
}

TEST_P(SharedRights, FollowsChangedRules) {
  Peer& eu = Join("eu");
  Peer& us = Join("us");
  rig().UseAccess(MakeSharedAcl("topic read #\n"));
  Publish("eu/jobs");
  EXPECT_EQ(Take(eu).size() + Take(us).size(), 12U);
  rig().UseAccess(MakeSharedAcl());
  const std::vector<std::string> sent = Publish("eu/jobs");
  EXPECT_EQ(Take(eu), sent);
  EXPECT_THAT(Take(us), IsEmpty());
}

TEST_P(SharedRights, AMessageOnItsWayToAMemberThatLosesItsRightIsPassedOn) {
  Peer& eu = Join("eu");
  Peer& us = Join("us");
  rig().UseAccess(MakeSharedAcl("topic read #\n"));
  rig().Hold(1);
  rig().HoldStore();
  rig().store().UseAccess(std::make_shared<auth::AccessSet>(MakeSharedAcl()));
  const std::vector<std::string> sent = Publish("eu/jobs");
  rig().UseAccess(MakeSharedAcl());
  rig().GoOn();
  EXPECT_THAT(Take(eu), testing::UnorderedElementsAreArray(sent));
  EXPECT_THAT(Take(us), IsEmpty());
}

TEST(SharedRightsOffline, AnOfflineReaderIsPreferredToAConnectedStranger) {
  Rig rig({.settings = {}, .access = MakeSharedAcl()});
  Peer& away = rig.Connect("eu", mqtt::Version::k5, false, 1000);
  away.Subscribe("$share/g/+/jobs", mqtt::QoS::k1);
  away.Close();
  rig.Connect("guest", mqtt::Version::k5, false, 1000).Subscribe("$share/g/+/jobs", mqtt::QoS::k1);
  Peer& source = rig.Connect("source");
  for (int i = 0; i < 4; ++i) source.Publish("eu/jobs", "x", mqtt::QoS::k1);
  EXPECT_THAT(rig.Connect("eu", mqtt::Version::k5, false, 1000).TakePublishes(), SizeIs(4));
}

TEST(SharedRightsBacklog, WhatWaitsForAnEphemeralMemberThatLosesItsRightIsPassedOn) {
  Rig::Options options{.settings = {}, .access = MakeSharedAcl("topic read #\n")};
  options.settings.max_inflight = 1;
  options.settings.max_grown_inflight = 0;
  Rig rig(options);
  Peer& former = rig.Connect("us");
  former.Subscribe("$share/g/+/jobs", mqtt::QoS::k1);
  Peer& source = rig.Connect("source");
  source.Publish("eu/jobs", "sent", mqtt::QoS::k1);
  source.Publish("eu/jobs", "waiting", mqtt::QoS::k1);
  Peer& reader = rig.Connect("eu");
  reader.Subscribe("$share/g/+/jobs", mqtt::QoS::k1);
  rig.UseAccess(MakeSharedAcl());
  former.Acknowledge(former.TakePublishes());
  EXPECT_THAT(reader.TakePublishes(), ElementsAre(testing::Field(&Received::payload, "waiting")));
}

TEST(MemberScopes, OnlyWhatFitsTheCountsIsValid) {
  MemberScopes scopes;
  const std::vector<auth::ReadRule> rules = {{true, "eu/#"}};
  const routing::Slot group(3);
  EXPECT_TRUE(scopes.Set(group, &scopes, EncodeScope(rules), /*connected=*/false));
  EXPECT_FALSE(scopes.Set(group, &scopes, EncodeScope(rules), /*connected=*/false));
  const std::string bytes = scopes.Encode(group);
  EXPECT_EQ(bytes, std::string("\0\0\0\0\1\0\0\0\x09\0\0\0\1\4\0\0\0eu/#", 21));
  EXPECT_TRUE(AreScopesValid(bytes, {1, 2}));
  EXPECT_FALSE(AreScopesValid(bytes, {2, 2}));
  EXPECT_FALSE(AreScopesValid(bytes + bytes, {1, 2}));
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_FALSE(AreScopesValid(bytes.substr(0, size), {1, 2})) << size;
  }
  EXPECT_TRUE(scopes.Set(group, &scopes, {}, false));
  EXPECT_TRUE(scopes.empty());
}

}  // namespace
}  // namespace tern::session
