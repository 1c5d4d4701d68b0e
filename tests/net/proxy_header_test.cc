// [PROXY protocol] sections 2.1 and 2.2: what a header says, and what is none.
#include "broker/net/proxy_header.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace tern::net {
namespace {

using Status = ProxyHeader::Status;
using std::string_literals::operator""s;

constexpr std::string_view kSignature("\r\n\r\n\0\r\nQUIT\n", 12);

ProxyHeader Parse(std::string_view text) {
  return ParseProxyHeader({reinterpret_cast<const std::uint8_t*>(text.data()), text.size()});
}

std::string Version2(char command, char family, std::string_view rest) {
  std::string header(kSignature);
  header += command;
  header += family;
  header += static_cast<char>(rest.size() >> 8);
  header += static_cast<char>(rest.size() & 0xff);
  return header.append(rest);
}

std::string ClientOf(const ProxyHeader& header) {
  return header.client ? header.client->ToString() : "nobody";
}

struct Good {
  const char* name;
  std::string bytes;
  const char* client;
};

const std::string kAddresses4 = "\xc0\x00\x02\x01\xc0\x00\x02\x02\x04\xd2\x07\x5b"s;

class GoodHeader : public ::testing::TestWithParam<Good> {};

TEST_P(GoodHeader, NamesTheClientAndItsOwnLength) {
  const std::string& bytes = GetParam().bytes;
  const ProxyHeader header = Parse(bytes + "what follows");
  ASSERT_EQ(header.status, Status::kComplete) << header.fault;
  EXPECT_EQ(header.bytes, bytes.size());
  EXPECT_EQ(ClientOf(header), GetParam().client);
}

TEST_P(GoodHeader, IsIncompleteUpToItsLastByte) {
  const std::string& bytes = GetParam().bytes;
  for (std::size_t n = 0; n < bytes.size(); ++n) {
    EXPECT_EQ(Parse(std::string_view(bytes).substr(0, n)).status, Status::kIncomplete) << n;
  }
}

INSTANTIATE_TEST_SUITE_P(
    Proxy, GoodHeader,
    ::testing::Values(
        Good{"Tcp4", "PROXY TCP4 192.0.2.1 192.0.2.2 1234 1883\r\n", "192.0.2.1:1234"},
        Good{"Tcp6", "PROXY TCP6 2001:db8::1 2001:db8::2 65535 0\r\n", "[2001:db8::1]:65535"},
        Good{"LongestTcp6",
             "PROXY TCP6 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff "
             "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 65535 65535\r\n",
             "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"},
        Good{"Unknown", "PROXY UNKNOWN\r\n", "nobody"},
        Good{"UnknownWithMore", "PROXY UNKNOWN ffff::1 whatever\r\n", "nobody"},
        Good{"Version2Ipv4", Version2('\x21', '\x11', kAddresses4), "192.0.2.1:1234"},
        Good{"Version2Ipv6",
             Version2('\x21', '\x21',
                      "\x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x01"
                      "\x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x02\x04\xd2\x07\x5b"s),
             "[2001:db8::1]:1234"},
        Good{"Version2WithExtensions",
             Version2('\x21', '\x11', kAddresses4 + "\x04\x00\x03\x00\x00\x00\x20\x00\x01\x00"s),
             "192.0.2.1:1234"},
        Good{"Version2Unix", Version2('\x21', '\x31', std::string(216, '\0')), "unix"},
        Good{"Version2Unspecified", Version2('\x21', '\0', ""), "nobody"},
        Good{"Version2Local", Version2('\x20', '\0', ""), "nobody"},
        Good{"Version2LocalIgnoresAddresses", Version2('\x20', '\x11', kAddresses4), "nobody"}),
    [](const ::testing::TestParamInfo<Good>& good) { return std::string(good.param.name); });

struct Bad {
  const char* name;
  std::string bytes;
  const char* fault;
};

class BadHeader : public ::testing::TestWithParam<Bad> {};

TEST_P(BadHeader, IsRefusedWithAReason) {
  const ProxyHeader header = Parse(GetParam().bytes);
  ASSERT_EQ(header.status, Status::kMalformed);
  EXPECT_EQ(header.fault, GetParam().fault);
}

INSTANTIATE_TEST_SUITE_P(
    Proxy, BadHeader,
    ::testing::Values(
        Bad{"Mqtt", "\x10\x0c", "proxy: no PROXY header"},
        Bad{"LowerCase", "proxy TCP4", "proxy: no PROXY header"},
        Bad{"HalfSignature", "\r\n\r\nQ", "proxy: no PROXY header"},
        Bad{"TooLong", "PROXY " + std::string(200, 'x'), "proxy: v1 header is too long"},
        Bad{"ReturnOnly", "PROXY TCP4 192.0.2.1\rx", "proxy: v1 header must end in CR LF"},
        Bad{"ZeroByte", "PROXY TCP4 192.0.2.1\0 192.0.2.2 1 2\r\n"s,
            "proxy: NUL byte in v1 header"},
        Bad{"Protocol", "PROXY UDP4 192.0.2.1 192.0.2.2 1 2\r\n",
            "proxy: v1 protocol must be TCP4, TCP6 or UNKNOWN"},
        Bad{"Address", "PROXY TCP4 192.0.2 192.0.2.2 1 2\r\n",
            "proxy: invalid address in v1 header"},
        Bad{"WrongFamily", "PROXY TCP4 2001:db8::1 2001:db8::2 1 2\r\n",
            "proxy: invalid address in v1 header"},
        Bad{"Destination", "PROXY TCP4 192.0.2.1 x 1 2\r\n", "proxy: invalid address in v1 header"},
        Bad{"NoPorts", "PROXY TCP4 192.0.2.1 192.0.2.2\r\n", "proxy: invalid port in v1 header"},
        Bad{"LargePort", "PROXY TCP4 192.0.2.1 192.0.2.2 65536 2\r\n",
            "proxy: invalid port in v1 header"},
        Bad{"LeadingZero", "PROXY TCP4 192.0.2.1 192.0.2.2 01 2\r\n",
            "proxy: invalid port in v1 header"},
        Bad{"WordTooMany", "PROXY TCP4 192.0.2.1 192.0.2.2 1 2 3\r\n",
            "proxy: invalid port in v1 header"},
        Bad{"Version3", Version2('\x31', '\x11', kAddresses4),
            "proxy: unsupported version; expected 1 or 2"},
        Bad{"Command", Version2('\x22', '\x11', kAddresses4),
            "proxy: unknown command; expected LOCAL or PROXY"},
        Bad{"Family", Version2('\x21', '\x41', kAddresses4),
            "proxy: invalid address family or protocol"},
        Bad{"Datagrams", Version2('\x21', '\x12', kAddresses4),
            "proxy: transport protocol is not STREAM"},
        Bad{"ShorterThanItsAddresses", Version2('\x21', '\x11', "short"),
            "proxy: header is too short for its addresses"},
        Bad{"LongerThanAllowed", std::string(kSignature) + "\x21\x11\xff\xff",
            "proxy: header exceeds 4096 bytes"}),
    [](const ::testing::TestParamInfo<Bad>& bad) { return std::string(bad.param.name); });

}  // namespace
}  // namespace tern::net
