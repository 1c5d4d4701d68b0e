#include "broker/bridge/session_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace tern::bridge {
namespace {

using mqtt::QoS;
using testing::ElementsAre;
using testing::IsEmpty;

SessionPlan PlanWithStored(const std::vector<session::ClaimAnswer::Filter>& stored) {
  const std::vector<Filter> local = {{"up/#", QoS::k1}};
  const std::vector<Filter> remote = {{"down/#", QoS::k2}};
  return PlanSession("$bridge/b", local, remote, stored);
}

TEST(SessionPlan, ANewSessionStoresTheResyncMarkerFirst) {
  const SessionPlan plan = PlanWithStored({});
  EXPECT_THAT(plan.subscribe, ElementsAre(Filter{"$bridge/b/resync"}, Filter{"up/#", QoS::k1},
                                          Filter{"$bridge/b/remote/down/#", QoS::k2}));
  EXPECT_TRUE(plan.resync);
}

TEST(SessionPlan, ADiscardedSessionGetsOnlyItsMarkersBack) {
  const std::vector<Filter> remote = {{"down/#", QoS::k2}};
  const std::vector<std::string> obsolete = {"old"};
  const SessionPlan plan = PlanCleanSession("$bridge/b", remote, obsolete);
  EXPECT_THAT(plan.subscribe,
              ElementsAre(Filter{"$bridge/b/resync"}, Filter{"$bridge/b/remote/down/#", QoS::k2},
                          Filter{"$bridge/b/remote/old"}));
  EXPECT_EQ(plan.obsolete_remote, obsolete);
  EXPECT_TRUE(plan.resync);
}

TEST(SessionPlan, ASessionThatMatchesNeedsAResyncOnlyIfItIsMarked) {
  std::vector<session::ClaimAnswer::Filter> stored = {{"up/#", QoS::k1},
                                                      {"$bridge/b/remote/down/#", QoS::k2}};
  EXPECT_FALSE(PlanWithStored(stored).resync);
  stored.push_back({"$bridge/b/resync"});
  const SessionPlan plan = PlanWithStored(stored);
  EXPECT_TRUE(plan.resync);
  EXPECT_THAT(plan.subscribe, IsEmpty());
  EXPECT_THAT(plan.unsubscribe, IsEmpty());
}

TEST(SessionPlan, RemovedRulesAreUnsubscribedOnTheirSideAndAChangedQosIsSubscribed) {
  const SessionPlan plan = PlanWithStored({{"up/#", QoS::k1},
                                           {"old/+", QoS::k1},
                                           {"$bridge/b/remote/down/#", QoS::k1},
                                           {"$bridge/b/remote//gone", QoS::k1}});
  EXPECT_THAT(plan.unsubscribe, ElementsAre("old/+"));
  EXPECT_THAT(plan.obsolete_remote, ElementsAre("/gone"));
  EXPECT_THAT(plan.subscribe,
              ElementsAre(Filter{"$bridge/b/resync"}, Filter{"$bridge/b/remote/down/#", QoS::k2}));
}

TEST(SessionPlan, OnlyTheMarkerSaysWhoseSessionItIs) {
  std::vector<session::ClaimAnswer::Filter> stored;
  EXPECT_FALSE(HasOtherTenant("$bridge/b", "a", stored));
  stored.push_back({"$tenant/a/up/#", QoS::k1});
  EXPECT_FALSE(HasOtherTenant("$bridge/b", "", stored));
  EXPECT_TRUE(HasOtherTenant("$bridge/b", "a", stored));
  stored.push_back({"$tenant/a$/$bridge/b/tenant", QoS::k0});
  EXPECT_FALSE(HasOtherTenant("$bridge/b", "a", stored));
  EXPECT_TRUE(HasOtherTenant("$bridge/b", "ab", stored));
  EXPECT_TRUE(HasOtherTenant("$bridge/b", "", stored));
}

}  // namespace
}  // namespace tern::bridge
