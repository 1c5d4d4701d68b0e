// Connections a second, of the node and of one address, banned networks, and memory.
#include "broker/admission/entrance.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>

#include <cstring>
#include <string>

namespace tern::admission {
namespace {

using net::Entry;

constexpr std::uint64_t kOpened = 5'000'000;

net::PeerAddress Address(const std::string& text) {
  sockaddr_storage storage{};
  if (text.find(':') == std::string::npos) {
    auto& v4 = reinterpret_cast<sockaddr_in&>(storage);
    v4.sin_family = AF_INET;
    EXPECT_EQ(::inet_pton(AF_INET, text.c_str(), &v4.sin_addr), 1);
  } else {
    auto& v6 = reinterpret_cast<sockaddr_in6&>(storage);
    v6.sin6_family = AF_INET6;
    EXPECT_EQ(::inet_pton(AF_INET6, text.c_str(), &v6.sin6_addr), 1);
  }
  return net::PeerAddress(storage);
}

class EntranceTest : public ::testing::Test {
 protected:
  int Welcomed(Entrance& entrance, const net::PeerAddress& client, int times,
               std::uint64_t now_ms) {
    int welcomed = 0;
    for (int i = 0; i < times; ++i) {
      if (entrance.Show(client, now_ms) == Entry::kWelcome) ++welcomed;
    }
    return welcomed;
  }
  PressureGauge pressure_;
};

TEST_F(EntranceTest, WithoutLimitsEverybodyIsWelcome) {
  Entrance entrance({}, pressure_);
  for (int i = 0; i < 10'000; ++i) {
    ASSERT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
    ASSERT_EQ(entrance.Show(Address("192.0.2.1"), kOpened), Entry::kWelcome);
  }
}

TEST_F(EntranceTest, TheNodeTakesSoManyASecond) {
  Entrance entrance({.node = {.per_second = 100}}, pressure_);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kNodeRate);
  EXPECT_EQ(entrance.Knock(kOpened + 10), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened + 10), Entry::kNodeRate);
}

TEST_F(EntranceTest, OneAddressDoesNotUseUpAnothers) {
  Entrance entrance({.per_address = {.per_second = 5, .burst = 20}, .seed = 1}, pressure_);
  EXPECT_EQ(Welcomed(entrance, Address("192.0.2.1"), 5000, kOpened), 20);
  EXPECT_EQ(Welcomed(entrance, Address("192.0.2.2"), 5000, kOpened), 20);
  EXPECT_EQ(Welcomed(entrance, Address("192.0.2.1"), 5000, kOpened + 1000), 5);
}

TEST_F(EntranceTest, AnIpv6NetworkCountsAsOne) {
  Entrance entrance({.per_address = {.per_second = 3}, .seed = 1}, pressure_);
  EXPECT_EQ(Welcomed(entrance, Address("2001:db8:1:2::1"), 10, kOpened), 3);
  EXPECT_EQ(Welcomed(entrance, Address("2001:db8:1:2:ffff::9"), 10, kOpened), 0);
  EXPECT_EQ(Welcomed(entrance, Address("2001:db8:1:3::1"), 10, kOpened), 3);
}

TEST_F(EntranceTest, AFloodOfAddressesTakesNoMoreMemoryAndLimitsStillWork) {
  Entrance entrance({.per_address = {.per_second = 2}, .seed = 7}, pressure_);
  for (std::uint32_t i = 0; i < 100'000; ++i) {
    sockaddr_storage storage{};
    auto& v4 = reinterpret_cast<sockaddr_in&>(storage);
    v4.sin_family = AF_INET;
    v4.sin_addr.s_addr = htonl(0x0a000000 + i);
    static_cast<void>(entrance.Show(net::PeerAddress(storage), kOpened + i));
  }
  EXPECT_EQ(Welcomed(entrance, Address("192.0.2.1"), 100, kOpened + 200'000), 2);
}

TEST_F(EntranceTest, BannedNetworksStayOutUntilTheListChanges) {
  Entrance entrance({}, pressure_);
  entrance.SetBanned({*net::Network::Parse("203.0.113.0/24")});
  EXPECT_EQ(entrance.Show(Address("203.0.113.77"), kOpened), Entry::kBanned);
  EXPECT_EQ(entrance.Show(Address("203.0.114.77"), kOpened), Entry::kWelcome);
  entrance.SetBanned({});
  EXPECT_EQ(entrance.Show(Address("203.0.113.77"), kOpened), Entry::kWelcome);
}

TEST_F(EntranceTest, RatesChangeWhileItStands) {
  Entrance entrance({}, pressure_);
  const net::PeerAddress client = Address("192.0.2.1");
  EXPECT_EQ(Welcomed(entrance, client, 100, kOpened), 100);
  entrance.SetRates({.per_second = 2}, {.per_second = 5});
  EXPECT_EQ(Welcomed(entrance, client, 100, kOpened), 5);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kNodeRate);
  entrance.SetRates({}, {});
  EXPECT_EQ(Welcomed(entrance, client, 100, kOpened), 100);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
}

TEST_F(EntranceTest, FewReachConnectWhenMemoryIsFull) {
  Entrance entrance({.screened_per_second = 2}, pressure_);
  pressure_.Set(Pressure::kHigh);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  pressure_.Set(Pressure::kFull);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kWelcome);
  EXPECT_EQ(entrance.Knock(kOpened), Entry::kMemory);
  EXPECT_EQ(entrance.Knock(kOpened + 1000), Entry::kWelcome);
}

TEST_F(EntranceTest, RefusalsAreCountedAndSoManyAreToldWhy) {
  Entrance entrance({.told_per_second = 10}, pressure_);
  int told = 0;
  for (int i = 0; i < 1000; ++i) {
    if (entrance.Refused(Entry::kNodeRate, Address("192.0.2.1"), kOpened)) ++told;
  }
  EXPECT_EQ(told, 10);
  EXPECT_EQ(entrance.refused(Entry::kNodeRate).Value(), 1000u);
  EXPECT_EQ(entrance.refused(Entry::kBanned).Value(), 0u);
}

}  // namespace
}  // namespace tern::admission
