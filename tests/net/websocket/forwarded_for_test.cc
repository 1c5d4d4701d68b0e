#include "broker/net/websocket/forwarded_for.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace tern::net::websocket {
namespace {

// The client of a request with these headers from a proxy at a Unix domain socket.
std::string FindClientOf(const std::vector<HttpField>& fields, bool trust_peer = true) {
  std::vector<Network> trusted;
  for (const char* text : {"10.0.0.0/8", "fd00::/8", trust_peer ? "unix" : "127.0.0.1"}) {
    if (const auto network = Network::Parse(text)) trusted.push_back(*network);
  }
  return FindForwardedClient(fields, PeerAddress::Unix(), trusted).ToString();
}

std::string FindClientIn(std::string_view value) {
  return FindClientOf({{"X-Forwarded-For", value}});
}

TEST(ForwardedFor, TakesTheRightmostUntrustedEntry) {
  EXPECT_EQ(FindClientIn("203.0.113.7"), "203.0.113.7:0");
  EXPECT_EQ(FindClientIn("198.51.100.1, 203.0.113.7,10.0.0.2 ,\tfd00::1"), "203.0.113.7:0");
  EXPECT_EQ(FindClientIn("10.0.0.9, forged, 203.0.113.7, ::ffff:10.0.0.2,,"), "203.0.113.7:0");
  EXPECT_EQ(FindClientIn("10.0.0.1, 10.0.0.2"), "10.0.0.1:0");
}

TEST(ForwardedFor, ReadsPortsAndIpv6) {
  EXPECT_EQ(FindClientIn("203.0.113.7:4711"), "203.0.113.7:4711");
  EXPECT_EQ(FindClientIn("2001:db8::1"), "[2001:db8::1]:0");
  EXPECT_EQ(FindClientIn("[2001:db8::1]"), "[2001:db8::1]:0");
  EXPECT_EQ(FindClientIn("[2001:db8::1]:4711"), "[2001:db8::1]:4711");
}

TEST(ForwardedFor, JoinsRepeatedHeadersInOrder) {
  EXPECT_EQ(FindClientOf({{"X-Forwarded-For", "198.51.100.1"},
                          {"x-forwarded-for", "203.0.113.7"},
                          {"X-Real-IP", "192.0.2.1"},
                          {"X-FORWARDED-FOR", "10.0.0.2"}}),
            "203.0.113.7:0");
}

TEST(ForwardedFor, IgnoresTheHeaderOfAnUntrustedPeer) {
  EXPECT_EQ(FindClientOf({{"X-Forwarded-For", "203.0.113.7"}}, false), "unix");
  EXPECT_EQ(FindClientOf({}), "unix");
}

TEST(ForwardedFor, StopsAtAnEntryThatIsNoAddress) {
  for (const std::string entry : {"unknown", "example.org", "1.2.3", "1.2.3.4:", "1.2.3.4:65536",
                                  "1.2.3.4:-1", "[1.2.3.4]", "[::1", "[::1]x", "[", "[]:1", ":"}) {
    EXPECT_EQ(FindClientIn("198.51.100.1, " + entry + ", 10.0.0.2"), "10.0.0.2:0") << entry;
  }
}

}  // namespace
}  // namespace tern::net::websocket
