// The value of an X-Forwarded-For header.
//
// Demands: an untrusted peer cannot change its address; and neither can a client behind a trusted
// proxy, whatever it puts in front of the entry that the proxy appends.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/net/websocket/forwarded_for.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using tern::fuzz::Expect;
  namespace net = tern::net;
  std::vector<net::Network> trusted;
  for (const char* text : {"unix", "10.0.0.0/8", "fd00::/8"}) {
    if (const auto network = net::Network::Parse(text)) trusted.push_back(*network);
  }
  const auto find = [&trusted](std::string_view value, const net::PeerAddress& peer) {
    const std::array<net::websocket::HttpField, 1> fields = {{{"X-Forwarded-For", value}}};
    return net::websocket::FindForwardedClient(fields, peer, trusted);
  };
  const std::string_view value(reinterpret_cast<const char*>(data), size);
  const net::PeerAddress proxy = net::PeerAddress::Unix();

  const net::PeerAddress client = find(value, proxy);
  Expect(client.known() || client.is_unix(), "the result is the peer or an IP address");
  Expect(!client.known() || find(client.ToString(), proxy).ToString() == client.ToString(),
         "an address parses back to itself");
  Expect(!find(value, net::PeerAddress()).known(), "an untrusted peer keeps its address");
  Expect(find(std::string(value) + ", 192.0.2.1, 10.0.0.1", proxy).Host() == "192.0.2.1",
         "entries left of an untrusted one are ignored");
  return 0;
}
