// Wills: every combination of delay, session expiry, way of ending and way of coming back, against
// the rule in one place (G6; MQTT 5.0, sections 3.1.2.5 and 3.1.3.2.2).

#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <ostream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/store/contract/store_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr std::uint32_t kForever = mqtt::kSessionNeverExpires;
constexpr std::int64_t kWatchedSeconds = 60;

enum class Ending { kClean, kBroken, kTakenOver, kTakenOverCleanStart };
enum class Return { kNever, kEarly, kEarlyCleanStart, kLate, kLateCleanStart };

struct Case {
  std::uint32_t delay_s;
  std::uint32_t expiry_s;
  Ending ending;
  Return back;
};

std::int64_t SecondsUntil(Return back) {
  switch (back) {
    case Return::kNever:
      return INT64_MAX;
    case Return::kEarly:
    case Return::kEarlyCleanStart:
      return 3;
    default:
      return 15;
  }
}

bool IsClean(Return back) {
  return back == Return::kEarlyCleanStart || back == Return::kLateCleanStart;
}

// Seconds after the end at which the will is published; nothing: never.
std::optional<std::int64_t> Due(const Case& c) {
  if (c.ending == Ending::kClean) return std::nullopt;
  // The delay, or the end of the session if that comes first.
  const std::int64_t due = std::min(c.delay_s, c.expiry_s);
  if (c.ending == Ending::kTakenOverCleanStart) return 0;
  if (c.ending == Ending::kTakenOver)
    return due == 0 ? std::optional<std::int64_t>(0) : std::nullopt;
  const std::int64_t back = SecondsUntil(c.back);
  if (due < back) return due;
  if (IsClean(c.back)) return back;
  return std::nullopt;
}

std::ostream& operator<<(std::ostream& out, const Case& c) {
  constexpr const char* kEndings[] = {"clean", "broken", "taken over", "taken over, clean start"};
  constexpr const char* kReturns[] = {"never", "early", "early, clean start", "late",
                                      "late, clean start"};
  return out << "delay " << c.delay_s << ", expiry " << c.expiry_s << ", end "
             << kEndings[static_cast<int>(c.ending)] << ", back "
             << kReturns[static_cast<int>(c.back)];
}

void Check(const Case& c) {
  std::ostringstream what;
  what << c;
  SCOPED_TRACE(what.str());
  StoreRig rig;
  const auto watcher = rig.Claim("watcher", {.expiry_s = kForever});
  rig.Subscribe(watcher, "will", QoS::k1);

  const auto first = rig.Claim("c", {.expiry_s = c.expiry_s, .will = {{"will", c.delay_s}}});
  ASSERT_TRUE(rig.claimed(first));
  rig.Pass(2000);
  if (c.ending == Ending::kTakenOver || c.ending == Ending::kTakenOverCleanStart) {
    const auto next = rig.Claim(
        "c", {.clean_start = c.ending == Ending::kTakenOverCleanStart, .expiry_s = c.expiry_s});
    ASSERT_TRUE(rig.taken_over(first));
    ASSERT_FALSE(rig.claimed(next)) << "granted before the older connection has ended (G5)";
    rig.End(first);
    ASSERT_TRUE(rig.claimed(next));
  } else {
    rig.End(first, c.ending != Ending::kClean);
  }

  std::vector<std::int64_t> published;
  for (std::int64_t second = 0; second <= kWatchedSeconds; ++second) {
    if (second > 0) rig.Pass(1000);
    if (second == SecondsUntil(c.back) && c.ending <= Ending::kBroken) {
      rig.Claim("c", {.clean_start = IsClean(c.back), .expiry_s = c.expiry_s});
    }
    for (const std::string& payload : rig.Drain(watcher)) {
      EXPECT_EQ(payload, "will");
      published.push_back(second);
    }
  }
  const auto due = Due(c);
  EXPECT_EQ(published, due ? std::vector<std::int64_t>{*due} : std::vector<std::int64_t>{});
}

void CheckAll(std::initializer_list<Ending> endings, std::initializer_list<Return> returns) {
  for (const std::uint32_t delay_s : {0U, 5U, 20U}) {
    for (const std::uint32_t expiry_s : {0U, 10U, kForever}) {
      for (const Ending ending : endings) {
        for (const Return back : returns) Check({delay_s, expiry_s, ending, back});
      }
    }
  }
}

TEST(WillMatrix, EndsAndReturns_MQTT_3_1_3_9_G6) {
  CheckAll({Ending::kClean, Ending::kBroken},
           {Return::kNever, Return::kEarly, Return::kEarlyCleanStart, Return::kLate,
            Return::kLateCleanStart});
}

TEST(WillMatrix, Takeovers_MQTT_3_1_3_9_G5_G6) {
  CheckAll({Ending::kTakenOver, Ending::kTakenOverCleanStart}, {Return::kNever});
}

TEST(Will, ANewExpiryInDisconnectMovesTheEndOfTheSession) {
  StoreRig rig;
  const auto watcher = rig.Claim("watcher", {.expiry_s = kForever});
  rig.Subscribe(watcher, "will", QoS::k1);
  const auto client = rig.Claim("c", {.expiry_s = 100, .will = {{"will", 50}}});
  rig.End(client, true, 7);
  rig.Pass(6000);
  EXPECT_TRUE(rig.Drain(watcher).empty());
  rig.Pass(1000);
  EXPECT_EQ(rig.Drain(watcher).size(), 1u);
}

TEST(Will, ARetainedWillIsStored_MQTT_3_1_2_17) {
  StoreRig rig;
  const auto client = rig.Claim("c", {.will = {{"will", 0, true}}});
  rig.End(client);
  const auto late = rig.Claim("late", {.expiry_s = 10});
  rig.Subscribe(late, "will", QoS::k1);
  const auto got = rig.TakeDeliveries(late);
  ASSERT_EQ(got.size(), 1u);
  EXPECT_TRUE(got[0].retain);
}

TEST(Will, ReachesTheClientItselfWhenItsSessionIsSubscribed) {
  StoreRig rig;
  const auto client = rig.Claim("c", {.expiry_s = 100, .will = {{"will", 5}}});
  rig.Subscribe(client, "will", QoS::k1);
  rig.End(client);
  rig.Pass(10'000);
  const auto back = rig.Claim("c", {.expiry_s = 100});
  EXPECT_EQ(rig.Drain(back), std::vector<std::string>{"will"});
}

// "Own" is what has the same client identifier, connected or not [MQTT-3.8.3-3].
TEST(Will, NoLocalKeepsItFromItsOwnClientAndFromNobodyElse_MQTT_3_8_3_3) {
  session::Subscription no_local;
  no_local.text = no_local.filter = "will";
  no_local.options.qos = QoS::k1;
  no_local.options.no_local = true;
  for (const bool other_is_away : {false, true}) {
    for (const bool back_at_once : {false, true}) {
      SCOPED_TRACE(testing::Message() << "away " << other_is_away << ", back " << back_at_once);
      StoreRig rig;
      auto other = rig.Claim("other", {.expiry_s = 100});
      rig.store().Subscribe(other, {no_local});
      auto client = rig.Claim("c", {.expiry_s = 100, .will = {{"will", 0}}});
      rig.store().Subscribe(client, {no_local});
      if (other_is_away) rig.End(other);
      if (back_at_once) {
        const auto next = rig.Claim("c", {.expiry_s = 100});
        rig.End(client);
        client = next;
      } else {
        rig.End(client);
        client = rig.Claim("c", {.expiry_s = 100});
      }
      EXPECT_TRUE(rig.Drain(client).empty());
      if (other_is_away) other = rig.Claim("other", {.expiry_s = 100});
      EXPECT_EQ(rig.Drain(other), std::vector<std::string>{"will"});
    }
  }
}

TEST(Will, EndsOfManyAtOnceAreAllPublished) {
  StoreRig rig;
  const auto watcher = rig.Claim("watcher", {.expiry_s = kForever});
  rig.Subscribe(watcher, "will", QoS::k1);
  std::vector<ConnectionHandle> clients;
  for (int i = 0; i < 500; ++i) {
    const auto delay_s = static_cast<std::uint32_t>(i % 7);
    clients.push_back(
        rig.Claim("c" + std::to_string(i), {.expiry_s = 100, .will = {{"will", delay_s}}}));
  }
  for (const auto client : clients) rig.End(client);
  rig.Pass(6000);
  EXPECT_EQ(rig.Drain(watcher).size(), 500u);
  EXPECT_EQ(rig.store_counters().wills_published.Value(), 500u);
}

}  // namespace
}  // namespace tern::replica
