#include "cluster/peer/socket_cork.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace tern::peer {
namespace {

void SetCork(int fd, int value) {
  ::setsockopt(fd, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
}

}  // namespace

bool SocketCork::RecordMessage(std::size_t bytes, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  const bool is_after_pause = now - std::exchange(last_message_, now) > kHoldMax / kMessagesMin;
  if (is_after_pause) messages_ = 0;
  bytes_ += bytes;
  if (bytes_ > kBytesMax) {
    messages_ = 0;
    Uncork();
    return false;
  }
  if (++messages_ < kMessagesMin || fd_ >= 0) return false;
  fd_ = duplicate_();
  if (fd_ >= 0) SetCork(fd_, 1);
  return fd_ >= 0;
}

void SocketCork::Release(bool continues) {
  const std::scoped_lock lock(mutex_);
  if (!continues) messages_ = 0;
  Uncork();
}

void SocketCork::Uncork() {
  bytes_ = 0;
  if (fd_ < 0) return;
  SetCork(fd_, 0);
  ::close(std::exchange(fd_, -1));
}

}  // namespace tern::peer
