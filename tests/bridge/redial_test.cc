#include "broker/bridge/redial.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <vector>

namespace tern::bridge {
namespace {

using Cause = Redial::Cause;

constexpr Dialect kV5{mqtt::Version::k5, false};
constexpr Dialect kWithBit{mqtt::Version::k311, true};
constexpr Dialect kPlain{mqtt::Version::k311, false};
constexpr Dialect kV31WithBit{mqtt::Version::k31, true};
constexpr Dialect kV31{mqtt::Version::k31, false};

// The dialects of one round in which every attempt fails in the same way.
std::vector<Dialect> FailRound(Redial& redial, Cause cause) {
  std::vector<Dialect> tried = {redial.dialect()};
  while (redial.RecordFailed(cause) == 0) tried.push_back(redial.dialect());
  return tried;
}

config::Bridge MakeBridgeWithAddresses(std::size_t addresses) {
  config::Bridge definition;
  definition.addresses.resize(addresses);
  definition.topics = {{"a/#"}};
  return definition;
}

TEST(Redial, FallsBackThroughTheDialectsWithoutAPauseAndThenBeginsAgain) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  Redial redial(definition, 1);
  EXPECT_EQ(redial.dialect(), kV5);
  EXPECT_EQ(redial.RecordFailed(Cause::kVersionRefused), 0U);
  EXPECT_EQ(redial.dialect(), kWithBit);
  EXPECT_EQ(redial.RecordFailed(Cause::kClosedSilently), 0U);
  EXPECT_EQ(FailRound(redial, Cause::kVersionRefused), (std::vector{kPlain, kV31WithBit, kV31}));
  EXPECT_EQ(redial.dialect(), kV5);
}

TEST(Redial, TheConfiguredVersionComesFirst) {
  config::Bridge definition = MakeBridgeWithAddresses(1);
  definition.version = config::BridgeVersion::k311;
  Redial redial(definition, 1);
  EXPECT_EQ(FailRound(redial, Cause::kVersionRefused),
            (std::vector{kWithBit, kPlain, kV5, kV31WithBit, kV31}));
}

TEST(Redial, OnlyARefusalLeavesAConfiguredVersion5) {
  config::Bridge definition = MakeBridgeWithAddresses(1);
  definition.version = config::BridgeVersion::k5;
  definition.try_private = false;
  Redial redial(definition, 1);
  EXPECT_EQ(FailRound(redial, Cause::kClosedSilently), std::vector{kV5});
  EXPECT_EQ(FailRound(redial, Cause::kOther), std::vector{kV5});
  EXPECT_EQ(FailRound(redial, Cause::kVersionRefused), (std::vector{kV5, kPlain, kV31}));
}

TEST(Redial, ARefusalOfTheDialectThatWorkedStartsFromTheFirst) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  Redial redial(definition, 1);
  EXPECT_EQ(redial.RecordFailed(Cause::kVersionRefused), 0U);
  redial.RecordConnected(0);
  static_cast<void>(redial.RecordLost(10));
  EXPECT_EQ(FailRound(redial, Cause::kVersionRefused),
            (std::vector{kWithBit, kV5, kWithBit, kPlain, kV31WithBit, kV31}));
}

TEST(Redial, TheWillIsReducedOnceAndOnlyForThisRound) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  Redial redial(definition, 1);
  EXPECT_EQ(FailRound(redial, Cause::kRetainRefused), (std::vector{kV5, Dialect{.retain = false}}));
  EXPECT_EQ(FailRound(redial, Cause::kQosRefused),
            (std::vector{kV5, Dialect{.max_qos = mqtt::QoS::k0}}));
}

TEST(Redial, ABrokerThatWasStartingIsNotTakenForOneOfMqtt31) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  Redial redial(definition, 1);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(redial.RecordFailed(Cause::kClosedSilently), 0U);
  EXPECT_TRUE(redial.needs_confirmation());
  EXPECT_EQ(redial.RecordFailed(Cause::kUnconfirmed), 0U);
  EXPECT_EQ(redial.dialect(), kV5);
}

TEST(Redial, AnOutageDoesNotCostTheDialectThatWorked) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  Redial redial(definition, 1);
  redial.RecordConnected(0);
  static_cast<void>(redial.RecordLost(10));
  EXPECT_GT(redial.RecordFailed(Cause::kClosedSilently), 0U);
  EXPECT_EQ(redial.dialect(), kV5);
  EXPECT_EQ(redial.RecordFailed(Cause::kVersionRefused), 0U);
  EXPECT_EQ(redial.dialect(), kWithBit);
}

TEST(Redial, TriesADialectThatWouldEchoOnlyAfterARefusalAndDoesNotKeepIt) {
  config::Bridge definition = MakeBridgeWithAddresses(1);
  definition.topics[0].direction = config::BridgeDirection::kBoth;
  definition.version = config::BridgeVersion::k311;
  Redial redial(definition, 1);
  EXPECT_EQ(FailRound(redial, Cause::kClosedSilently), (std::vector{kWithBit, kV5, kV31WithBit}));
  EXPECT_EQ(redial.RecordFailed(Cause::kVersionRefused), 0U);
  EXPECT_EQ(redial.dialect(), kV5);
  EXPECT_EQ(redial.RecordFailed(Cause::kOther), 0U);
  EXPECT_EQ(redial.dialect(), kPlain);
  EXPECT_TRUE(redial.echoes());
  redial.RecordConnected(0);
  static_cast<void>(redial.RecordLost(10));
  EXPECT_EQ(redial.dialect(), kWithBit);
}

TEST(Redial, PausesGrowWithinTheirBoundsAndShrinkOnlyAfterAStableConnection) {
  const config::Bridge definition = MakeBridgeWithAddresses(1);
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Redial redial(definition, seed);
    EXPECT_LE(redial.RecordFailed(Cause::kOther), 2000U);
    for (int round = 0; round < 10; ++round) {
      const std::uint64_t pause_ms = redial.RecordFailed(Cause::kOther);
      EXPECT_GE(pause_ms, round < 3 ? 2000U : 15'000U);
      EXPECT_LE(pause_ms, 30'000U);
    }
    redial.RecordConnected(0);
    EXPECT_GE(redial.RecordLost(100), 15'000U);
    redial.RecordConnected(0);
    EXPECT_LE(redial.RecordLost(60'000), 2000U);
  }
}

TEST(Redial, EqualBoundsGiveAFixedPause) {
  config::Bridge definition = MakeBridgeWithAddresses(1);
  definition.reconnect = {std::chrono::seconds(3), std::chrono::seconds(3)};
  Redial redial(definition, 1);
  for (int round = 0; round < 3; ++round) EXPECT_EQ(redial.RecordFailed(Cause::kOther), 3000U);
}

TEST(Redial, ReturnsToTheFirstAddressLessOftenWhileItRefuses) {
  const config::Bridge definition = MakeBridgeWithAddresses(2);
  Redial redial(definition, 1);
  for (const std::uint64_t interval_ms : {5000U, 10'000U, 20'000U}) {
    EXPECT_EQ(redial.RecordFailed(Cause::kOther), 0U);
    ASSERT_EQ(redial.address(), 1U);
    redial.RecordConnected(0);
    EXPECT_EQ(redial.GetProbeIntervalMs(), interval_ms);
    redial.ReturnToFirst();
  }
  redial.RecordConnected(0);
  EXPECT_FALSE(redial.GetProbeIntervalMs());
}

TEST(Redial, RoundRobinMovesOnAndDoesNotProbe) {
  config::Bridge definition = MakeBridgeWithAddresses(2);
  definition.round_robin = true;
  Redial redial(definition, 1);
  redial.RecordConnected(0);
  static_cast<void>(redial.RecordLost(60'000));
  EXPECT_EQ(redial.address(), 1U);
  redial.RecordConnected(61'000);
  EXPECT_FALSE(redial.GetProbeIntervalMs());
}

}  // namespace
}  // namespace tern::bridge
