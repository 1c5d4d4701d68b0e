#include "broker/net/reception.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace tern::net {

Reception::Result Reception::Accept(Listener& listener, int fd, std::uint64_t now_ms,
                                    Caller& caller) const {
  sockaddr_storage peer{};
  socklen_t size = sizeof(peer);
  caller.fd =
      ::accept4(fd, reinterpret_cast<sockaddr*>(&peer), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (caller.fd >= 0) {
    caller.peer = peer.ss_family == AF_UNIX ? PeerAddress::Unix() : PeerAddress(peer);
    const Result result = Receive(listener, now_ms, caller);
    if (result == Result::kGone) ::close(std::exchange(caller.fd, -1));
    return result;
  }
  switch (errno) {
    case EAGAIN:
      // A Unix socket that is shut down stays readable, and gives no EINVAL.
      return listener.is_closed() ? Result::kClosed : Result::kNobodyWaits;
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
      return Result::kNoDescriptors;
    case EINVAL:
      return Result::kClosed;
    default:
      // The client has gone again (ECONNABORTED), or an error of its network is reported here;
      // accept(2) says to go on.
      listener.counters().errors.Add();
      return Result::kGone;
  }
}

Reception::Result Reception::Receive(Listener& listener, std::uint64_t now_ms,
                                     Caller& caller) const {
  if (static_cast<std::uint32_t>(caller.fd) >= client_fd_limit_) {
    listener.RecordNoDescriptor(now_ms);
    return Result::kGone;
  }
  if (listener.full()) {
    listener.counters().refused_limit.Add();
    return Result::kGone;
  }
  if (const Entry entry = Ask(listener, caller.peer, now_ms); entry != Entry::kWelcome) {
    const bool told = door_->Refused(entry, caller.peer, now_ms);
    // To tell it behind TLS would cost the handshake that is to be saved.
    if (!told || listener.needs_handshake()) return Result::kGone;
    auto facts = std::make_unique<TransportFacts>();
    facts->peer = caller.peer;
    facts->entry = entry;
    caller.facts = std::move(facts);
  } else {
    listener.counters().accepted.Add();
  }
  caller.ticket = ListenerTicket(listener.state());
  return Result::kCame;
}

Entry Reception::Ask(Listener& listener, const PeerAddress& peer, std::uint64_t now_ms) const {
  if (door_ == nullptr) return Entry::kWelcome;
  if (!listener.TakeConnect(now_ms)) return Entry::kListenerRate;
  const Entry entry = door_->Knock(now_ms);
  // Behind a proxy the peer is the proxy; the client is shown when its header has come.
  if (entry != Entry::kWelcome || listener.state()->options().IsProxy(peer)) return entry;
  return door_->Show(peer, now_ms);
}

}  // namespace tern::net
