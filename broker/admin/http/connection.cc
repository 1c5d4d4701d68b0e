#include "broker/admin/http/connection.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/beast/http/status.hpp>
#include <cerrno>
#include <ctime>
#include <utility>

#include "broker/net/proxy_header.h"
#include "broker/net/tcp_pipe.h"
#include "broker/net/transport_facts.h"
#include "storage/base/text_file.h"

namespace tern::admin::http {
namespace {

constexpr std::uint8_t kTlsHandshakeRecord = 0x16;
// Enough to tell "PROXY" and the version 2 signature from every HTTP method.
constexpr std::size_t kProxyPrefixBytes = 5;
constexpr std::size_t kReadBytes = 16'384;
constexpr auto kBodyTimeout = std::chrono::seconds(10);

bool WouldBlock() {
  return errno == EAGAIN || errno == EINTR;
}

// RFC 9110, section 5.6.7. The names are English because the process keeps the C locale.
std::string FormatCurrentDate() {
  const std::time_t now = std::time(nullptr);
  std::tm utc{};
  ::gmtime_r(&now, &utc);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%a, %d %b %Y %H:%M:%S GMT", &utc)};
}

}  // namespace

Connection::Connection(int fd, const net::PeerAddress& peer, const TransportOptions& options)
    : options_(options), pipe_(std::make_unique<net::TcpPipe>(fd)), peer_(peer) {}

Connection::Progress Connection::Advance() {
  switch (phase_) {
    case Phase::kDetect:
      return DetectProtocol();
    case Phase::kHandshake:
      return RunHandshake();
    case Phase::kRead:
      return ReadHead();
    case Phase::kWrite:
      return WriteResponse();
    case Phase::kLinger:
      break;
  }
  return DiscardInput();
}

Connection::Progress Connection::DetectProtocol() {
  using Status = net::ProxyHeader::Status;
  std::array<std::uint8_t, net::kProxyHeaderBytesMax> buffer{};
  const ssize_t peeked = ::recv(pipe_->fd(), buffer.data(), buffer.size(), MSG_PEEK);
  if (peeked <= 0) return peeked < 0 && WouldBlock() ? Progress::kBlocked : Progress::kClosed;
  const std::span<const std::uint8_t> bytes(buffer.data(), static_cast<std::size_t>(peeked));

  const auto prefix = bytes.first(std::min(bytes.size(), kProxyPrefixBytes));
  if (!has_proxy_header_ && net::ParseProxyHeader(prefix).status != Status::kMalformed) {
    const net::ProxyHeader header = net::ParseProxyHeader(bytes);
    if (header.status == Status::kIncomplete) return Progress::kBlocked;
    if (!net::AnyContains(options_.proxy_from, peer_)) {
      return Reject(Progress::kProxyFailed, "proxy: source address is not in admin.proxy_from");
    }
    if (header.status == Status::kMalformed) return Reject(Progress::kProxyFailed, header.fault);
    if (::recv(pipe_->fd(), buffer.data(), header.bytes, 0) < 0) return Progress::kClosed;
    has_proxy_header_ = true;
    peer_ = header.client.value_or(peer_);
    return Progress::kContinue;
  }

  is_encrypted_ = options_.tls != nullptr && bytes.front() == kTlsHandshakeRecord;
  if (is_encrypted_) pipe_ = options_.tls->Wrap(std::move(pipe_));
  phase_ = Phase::kHandshake;
  return pipe_ == nullptr ? Progress::kClosed : Progress::kContinue;
}

Connection::Progress Connection::RunHandshake() {
  const net::IoResult result = pipe_->Open();
  if (result.status == net::IoStatus::kWouldBlock) {
    return result.more ? Progress::kContinue : Progress::kBlocked;
  }
  if (result.status != net::IoStatus::kOk) return Reject(Progress::kTlsFailed, pipe_->trouble());
  net::TransportFacts facts;
  pipe_->Describe(facts);
  has_client_certificate_ = facts.certificate != nullptr;
  phase_ = Phase::kRead;
  return Progress::kContinue;
}

Connection::Progress Connection::Reject(Progress kind, std::string_view reason) {
  failure_ = reason;
  pipe_->ShutdownWrite(net::CloseCause::kProtocol);
  phase_ = Phase::kLinger;
  return kind;
}

net::IoResult Connection::ReadIntoParser() {
  std::array<std::uint8_t, kReadBytes> buffer{};
  const net::IoResult result = pipe_->Read(buffer);
  if (result.status == net::IoStatus::kOk) {
    parser_.Feed({reinterpret_cast<const char*>(buffer.data()), result.bytes});
  }
  return result;
}

Connection::Progress Connection::ReadHead() {
  const net::IoResult result = ReadIntoParser();
  if (result.status == net::IoStatus::kWouldBlock) {
    return result.more ? Progress::kContinue : Progress::kBlocked;
  }
  if (result.status != net::IoStatus::kOk) return Progress::kClosed;
  switch (parser_.state()) {
    case RequestParser::State::kHead:
      break;
    case RequestParser::State::kBody:
    case RequestParser::State::kComplete:
      return Progress::kRequest;
    case RequestParser::State::kMalformed:
      Respond({400, "text/plain", "malformed request; expected HTTP/1.0 or HTTP/1.1\n"});
      break;
    case RequestParser::State::kHeadTooLarge:
      Respond({431, "text/plain", "the request head exceeds 256 KiB or 100 headers\n"});
      break;
  }
  return Progress::kContinue;
}

bool Connection::WaitForSocket(net::Readiness readiness, Clock::time_point deadline) const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
  if (left.count() <= 0) return false;
  pollfd socket{pipe_->fd(), POLLIN, 0};
  if (readiness == net::Readiness::kWritable) socket.events = POLLOUT;
  return ::poll(&socket, 1, static_cast<int>(left.count())) != 0;
}

Connection::BodyResult Connection::ReadBody(std::size_t bytes_max, std::string& body) {
  const std::uint64_t announced = head().content_length.value_or(0);
  if (announced > bytes_max) return BodyResult::kTooLarge;
  const auto deadline = Clock::now() + kBodyTimeout +
                        std::chrono::seconds(static_cast<std::int64_t>(announced >> 20U));
  if (parser_.state() == RequestParser::State::kBody &&
      EqualsIgnoringCase(head().GetHeader("Expect"), "100-continue")) {
    std::string interim = "HTTP/1.1 100 Continue\r\n\r\n";
    const iovec entry{interim.data(), interim.size()};
    // The socket's send buffer is still empty, so a short write means that the peer is gone.
    if (pipe_->Write({&entry, 1}).bytes != interim.size()) return BodyResult::kIncomplete;
  }
  for (;;) {
    body += parser_.TakeBody();
    if (body.size() > bytes_max) return BodyResult::kTooLarge;
    if (parser_.state() == RequestParser::State::kComplete) return BodyResult::kComplete;
    if (parser_.state() != RequestParser::State::kBody || Clock::now() > deadline) break;
    const net::IoResult result = ReadIntoParser();
    if (result.status == net::IoStatus::kOk) continue;
    if (result.status != net::IoStatus::kWouldBlock) break;
    if (!result.more && !WaitForSocket(result.wait, deadline)) break;
  }
  return BodyResult::kIncomplete;
}

void Connection::Respond(const Response& response) {
  const auto reason = boost::beast::http::obsolete_reason(
      boost::beast::http::int_to_status(static_cast<unsigned>(response.status)));
  output_ = "HTTP/1.1 " + std::to_string(response.status) + ' ';
  output_.append(reason.data(), reason.size());
  output_.append("\r\nDate: ").append(FormatCurrentDate());
  output_.append("\r\nContent-Type: ").append(response.type);
  output_.append("\r\nContent-Length: ").append(std::to_string(response.body.size()));
  output_.append("\r\nCache-Control: no-store\r\nConnection: close\r\n");
  output_.append(response.headers).append("\r\n");
  if (head().method != "HEAD") output_ += response.body;
  phase_ = Phase::kWrite;
  waiting_since_ = Clock::now();
}

Connection::Progress Connection::WriteResponse() {
  const iovec entry{output_.data() + output_sent_, output_.size() - output_sent_};
  const net::IoResult result = pipe_->Write({&entry, 1});
  if (result.status == net::IoStatus::kWouldBlock) return Progress::kBlocked;
  if (result.status != net::IoStatus::kOk) return Progress::kClosed;
  waiting_since_ = Clock::now();
  output_sent_ += result.bytes;
  if (output_sent_ < output_.size()) return Progress::kContinue;
  output_ = std::string();
  pipe_->ShutdownWrite(net::CloseCause::kPeerClosed);
  if (parser_.state() == RequestParser::State::kComplete) return Progress::kClosed;
  phase_ = Phase::kLinger;
  return Progress::kContinue;
}

// Closing a socket with unread input resets it, and the peer may then lose the response.
Connection::Progress Connection::DiscardInput() {
  std::array<char, kReadBytes> buffer{};
  const ssize_t received = ::recv(pipe_->fd(), buffer.data(), buffer.size(), 0);
  if (received > 0) return Progress::kContinue;
  return received < 0 && WouldBlock() ? Progress::kBlocked : Progress::kClosed;
}

}  // namespace tern::admin::http
