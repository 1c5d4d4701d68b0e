// The server's side of the WebSocket opening handshake (RFC 6455, section 4.2): a request in, the
// whole response out.
//
// No state, no I/O, any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tern::net::websocket {

// What one listener asks of its clients.
struct UpgradeRules {
  std::string path = "/mqtt";
  // Origins of web pages that may connect, as browsers send them ("https://example.org"). Empty:
  // any. Clients that are no browsers send none and are not asked.
  std::vector<std::string> allowed_origins;
  // Longest request head, its empty line included.
  std::size_t head_bytes_max = 32'768;
};

struct UpgradeAnswer {
  std::uint16_t status = 101;
  std::string response;  // the whole head of the response
  std::string why;       // for the log; empty when accepted
  std::string origin;    // of an accepted client; empty when it sent none

  [[nodiscard]] bool accepted() const noexcept { return status == 101; }
};

// `head`: the request up to and with its empty line.
[[nodiscard]] UpgradeAnswer AnswerUpgrade(std::string_view head, const UpgradeRules& rules);

// Answers to what does not come as far as a head.
[[nodiscard]] UpgradeAnswer HeadTooLarge();
[[nodiscard]] UpgradeAnswer NotHttp();

// Sec-WebSocket-Accept of a Sec-WebSocket-Key (RFC 6455, section 4.2.2, 5.4).
[[nodiscard]] std::string AcceptKey(std::string_view key);

}  // namespace tern::net::websocket
