#include "tools/ternbench/connection.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace tern::bench {
namespace {

std::string ErrorText(int error) {
  return std::strerror(error);
}

}  // namespace

Connection::Connection(Scene& scene, const Endpoint& endpoint, ConnectOptions options)
    : scene_(scene), endpoint_(endpoint), options_(std::move(options)) {}

Connection::~Connection() {
  if (fd_ >= 0) close(fd_);
}

void Connection::Open() {
  bool connected = false;
  const int fd = StartConnect(endpoint_, scene_.sources, connected);
  state_ = State::kConnecting;
  if (fd < 0) {
    Lose("cannot connect: " + ErrorText(-fd));
    return;
  }
  fd_ = fd;
  out_size_ = out_sent_ = 0;
  rest_.clear();
  frames_.reset();
  frame_open_ = false;
  blocked_ = !connected;
  scene_.loop.Watch(fd_, this, connected ? EPOLLIN : EPOLLIN | EPOLLOUT);
  upgrading_ = !scene_.settings.websocket_path.empty();
  if (upgrading_) {
    const std::string request = UpgradeRequest(scene_.settings.websocket_path, endpoint_.name);
    std::memcpy(Append(request.size()), request.data(), request.size());
  } else {
    Append(EncodeConnect(options_));
  }
  if (connected) Connected();
}

// The TCP connection is there.
void Connection::Connected() {
  if (scene_.tls == nullptr) {
    state_ = State::kAwaitingConnack;
    return;
  }
  state_ = State::kHandshaking;
  blocked_ = true;  // Output waits for the end of the handshake.
  tls_ = std::make_unique<TlsStream>(*scene_.tls, fd_);
  Handshake();
}

void Connection::Handshake() {
  switch (tls_->Handshake()) {
    case TlsStream::Step::kDone:
      state_ = State::kAwaitingConnack;
      OnWritable();
      return;
    case TlsStream::Step::kWantRead:
      scene_.loop.Change(fd_, this, EPOLLIN);
      return;
    case TlsStream::Step::kWantWrite:
      scene_.loop.Change(fd_, this, EPOLLIN | EPOLLOUT);
      return;
    case TlsStream::Step::kFailed:
      Lose("TLS handshake failed: " + tls_->Why());
  }
}

ssize_t Connection::Send(const std::uint8_t* bytes, std::size_t size) {
  return tls_ != nullptr ? tls_->Send(bytes, size) : send(fd_, bytes, size, MSG_NOSIGNAL);
}

ssize_t Connection::Receive(std::uint8_t* into, std::size_t size) {
  return tls_ != nullptr ? tls_->Receive(into, size) : recv(fd_, into, size, 0);
}

void Connection::Close() {
  if (tls_ != nullptr) tls_->SaveSession();
  tls_.reset();
  if (fd_ >= 0) close(fd_);
  fd_ = -1;
  ready_ = false;
  state_ = State::kClosed;
  out_size_ = out_sent_ = 0;
}

void Connection::Leave() {
  if (fd_ < 0) return;
  if (state_ == State::kUp) {
    Append(EncodeDisconnect(options_.version));
    Flush();
  }
  if (fd_ >= 0) Close();
}

void Connection::Erase() {
  Close();
  options_.clean = true;
  options_.session_expiry_s = 0;
  erasing_ = true;
  Open();
}

void Connection::MarkReady() {
  ready_ = true;
  scene_.counters.connected.Add();
}

void Connection::Lose(const std::string& why) {
  Close();
  if (erasing_) {
    state_ = State::kErased;
    scene_.control.Note("a session was not deleted: " + why);
    return;
  }
  OnLost(endpoint_.name + ": " + why);
}

void Connection::OnEvents(std::uint32_t events) {
  if (fd_ < 0) return;
  if (state_ == State::kConnecting) {
    int error = 0;
    socklen_t length = sizeof error;
    getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &length);
    if (error != 0) {
      Lose("cannot connect: " + ErrorText(error));
      return;
    }
    if ((events & EPOLLOUT) == 0) return;
    Connected();
    if (scene_.tls != nullptr) return;  // The handshake has begun, and may have failed already.
  }
  if (state_ == State::kHandshaking) {
    Handshake();
    return;
  }
  if ((events & EPOLLOUT) != 0) OnWritable();
  if (fd_ < 0 || (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) == 0) return;
  do {
    OnReadable();
  } while (fd_ >= 0 && tls_ != nullptr && tls_->HasMore());
}

void Connection::OnWritable() {
  blocked_ = false;
  scene_.loop.Change(fd_, this, EPOLLIN);
  Flush();
  if (fd_ >= 0 && !blocked_ && state_ == State::kUp) WantPump();
}

void Connection::Flush() {
  flush_wanted_ = false;
  if (fd_ < 0 || blocked_ || out_size_ == out_sent_) return;
  if (frame_open_) CloseFrame();
  const ssize_t sent = Send(out_.get() + out_sent_, out_size_ - out_sent_);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) {
    // Reading finds out why: a DISCONNECT with its reason may be waiting.
    const int error = errno;
    OnReadable();
    if (fd_ >= 0) Lose("connection lost: " + ErrorText(error));
    return;
  }
  if (sent > 0) out_sent_ += static_cast<std::size_t>(sent);
  if (out_sent_ == out_size_) {
    out_size_ = out_sent_ = 0;
    return;
  }
  blocked_ = true;
  scene_.loop.Change(fd_, this, EPOLLIN | EPOLLOUT);
}

void Connection::OnReadable() {
  const std::span<std::uint8_t> buffer = scene_.loop.ReadBuffer();
  const std::size_t kept = rest_.size();
  if (kept > 0) std::memcpy(buffer.data(), rest_.data(), kept);
  ssize_t got = Receive(buffer.data() + kept, buffer.size() - kept);
  if (got < 0) {
    if (errno != EAGAIN && errno != EINTR) Lose("connection lost: " + ErrorText(errno));
    return;
  }
  if (got == 0) {
    const bool answered = state_ == State::kUp;
    Lose(answered ? "closed by the broker" : "closed by the broker before CONNACK");
    return;
  }
  scene_.loop.Tick();
  if (upgrading_) {
    TakeUpgrade(buffer.first(kept + static_cast<std::size_t>(got)));
    return;
  }
  if (frames_ != nullptr) {
    got =
        static_cast<ssize_t>(frames_->Unwrap(buffer.data() + kept, static_cast<std::size_t>(got)));
  }
  const std::uint8_t* at = buffer.data();
  const std::uint8_t* end = at + kept + static_cast<std::size_t>(got);
  Packet packet;
  Split split = Split::kIncomplete;
  while ((split = NextPacket(at, end, packet)) == Split::kPacket) {
    if (state_ == State::kUp) [[likely]] {
      Dispatch(packet);
    } else {
      OnFirstPacket(packet);
    }
    if (fd_ < 0) return;
  }
  if (frames_ != nullptr && !frames_->ended().empty()) {
    Lose(frames_->ended());
    return;
  }
  const auto left = static_cast<std::size_t>(end - at);
  if (split == Split::kMalformed || left == buffer.size()) {
    Lose("the broker sent a packet that is malformed or too large");
    return;
  }
  rest_.assign(at, end);
}

// The answer to the opening handshake. Nothing else comes before CONNECT has been sent.
void Connection::TakeUpgrade(std::span<std::uint8_t> received) {
  const std::string_view head(reinterpret_cast<const char*>(received.data()), received.size());
  if (!head.ends_with("\r\n\r\n")) {
    rest_.assign(received.begin(), received.end());
    if (head.size() > 8192) Lose("the WebSocket handshake response is too long");
    return;
  }
  if (!head.starts_with("HTTP/1.1 101 ")) {
    Lose("WebSocket refused: " + std::string(head.substr(0, head.find('\r'))));
    return;
  }
  rest_.clear();
  upgrading_ = false;
  frames_ = std::make_unique<ServerFrames>();
  Append(EncodeConnect(options_));
}

void Connection::OpenFrame() {
  if (out_size_ + kFrameRoom > out_capacity_) GrowOutput(kFrameRoom);
  frame_at_ = out_size_;
  out_size_ += kFrameRoom;
  frame_open_ = true;
}

void Connection::CloseFrame() {
  std::uint8_t* room = out_.get() + frame_at_;
  const std::size_t gap = kFrameRoom - WriteFrameHeader(room, out_size_ - frame_at_ - kFrameRoom);
  frame_open_ = false;
  if (out_sent_ == frame_at_) {
    out_sent_ += gap;
    return;
  }
  std::memmove(room, room + gap, out_size_ - frame_at_ - gap);
  out_size_ -= gap;
}

void Connection::OnFirstPacket(const Packet& packet) {
  if (packet.Type() != kConnack || packet.body.size() < 2) {
    Lose("expected CONNACK, got packet type " + std::to_string(packet.Type()));
    return;
  }
  const std::uint8_t code = packet.body[1];
  if (code != 0) {
    Lose("CONNECT refused: " + ReasonText(options_.version, code));
    return;
  }
  state_ = State::kUp;
  session_present_ = (packet.body[0] & 1U) != 0;
  receive_maximum_ = ConnackReceiveMaximum(options_.version, packet);
  if (!erasing_) {
    OnConnected();
    return;
  }
  Leave();
  state_ = State::kErased;
}

void Connection::Dispatch(const Packet& packet) {
  if (packet.Type() == kDisconnect) [[unlikely]] {
    const std::uint8_t code = packet.body.empty() ? std::uint8_t{0} : packet.body[0];
    Lose("DISCONNECT from the broker: " + ReasonText(options_.version, code));
    return;
  }
  OnPacket(packet);
}

void Connection::GrowOutput(std::size_t bytes) {
  const std::size_t waiting = out_size_ - out_sent_;
  if (waiting + bytes > out_capacity_) {
    out_capacity_ = std::max<std::size_t>(out_capacity_ * 2, waiting + bytes + 64);
    std::unique_ptr<std::uint8_t[]> larger(new std::uint8_t[out_capacity_]);
    if (waiting > 0) std::memcpy(larger.get(), out_.get() + out_sent_, waiting);
    out_ = std::move(larger);
  } else {
    std::memmove(out_.get(), out_.get() + out_sent_, waiting);
  }
  if (frame_open_) frame_at_ -= out_sent_;
  out_size_ = waiting;
  out_sent_ = 0;
}

}  // namespace tern::bench
