// One connection to the admin port, which carries one request:
//
//   optional PROXY header -> optional TLS handshake -> request head -> handler -> response
//
// The server's I/O thread calls Advance(), which never blocks. Once that returns kRequest, the
// connection belongs to a worker thread until the handler has returned.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/http/request_parser.h"
#include "broker/net/address.h"
#include "broker/net/network.h"
#include "broker/net/pipe.h"
#include "broker/net/pipe_layer.h"

namespace tern::admin::http {

using Clock = std::chrono::steady_clock;

struct TransportOptions {
  net::PipeLayer* tls = nullptr;              // outlives the server; null: no TLS
  std::vector<net::Network> proxy_from = {};  // peers that may send a PROXY header
};

struct Response {
  int status = 200;
  std::string_view type = "application/json";
  std::string body;
  std::string headers = {};  // additional header lines, each with its CRLF
};

class Connection {
 public:
  enum class Progress : std::uint8_t {
    kBlocked,      // call Advance() after the socket's next event
    kContinue,     // call Advance() again without an event
    kRequest,      // the head is complete
    kProxyFailed,  // see failure(); call Advance() again
    kTlsFailed,    // likewise
    kClosed,
  };
  enum class BodyResult : std::uint8_t { kComplete, kTooLarge, kIncomplete };

  // Takes ownership of the non-blocking socket `fd`. `options` must outlive the connection.
  Connection(int fd, const net::PeerAddress& peer, const TransportOptions& options);

  [[nodiscard]] Progress Advance();
  // When the connection was accepted or, once there is a response, when that last made progress.
  [[nodiscard]] Clock::time_point waiting_since() const { return waiting_since_; }
  [[nodiscard]] bool is_responding() const { return phase_ == Phase::kWrite; }
  [[nodiscard]] const std::string& failure() const { return failure_; }

  // For the handler.
  [[nodiscard]] const RequestHead& head() const { return parser_.head(); }
  // The client that the PROXY header names, otherwise the socket's peer.
  [[nodiscard]] const net::PeerAddress& peer() const { return peer_; }
  [[nodiscard]] bool has_proxy_header() const { return has_proxy_header_; }
  // False for plain HTTP, which a port with TLS also accepts so that it can explain the mistake.
  [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }
  [[nodiscard]] bool has_client_certificate() const { return has_client_certificate_; }
  // Blocks for at most 10 s, plus 1 s for each MiB of the body.
  [[nodiscard]] BodyResult ReadBody(std::size_t bytes_max, std::string& body);
  void Respond(const Response& response);

 private:
  enum class Phase : std::uint8_t { kDetect, kHandshake, kRead, kWrite, kLinger };

  [[nodiscard]] Progress DetectProtocol();
  [[nodiscard]] Progress RunHandshake();
  [[nodiscard]] Progress ReadHead();
  [[nodiscard]] Progress WriteResponse();
  [[nodiscard]] Progress DiscardInput();
  [[nodiscard]] Progress Reject(Progress kind, std::string_view reason);
  [[nodiscard]] net::IoResult ReadIntoParser();
  [[nodiscard]] bool WaitForSocket(net::Readiness readiness, Clock::time_point deadline) const;

  const TransportOptions& options_;
  std::unique_ptr<net::Pipe> pipe_;
  net::PeerAddress peer_;
  Phase phase_ = Phase::kDetect;
  Clock::time_point waiting_since_ = Clock::now();
  bool has_proxy_header_ = false;
  bool is_encrypted_ = false;
  bool has_client_certificate_ = false;
  RequestParser parser_;
  std::string output_;
  std::size_t output_sent_ = 0;
  std::string failure_;
};

}  // namespace tern::admin::http
