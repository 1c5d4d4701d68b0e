#include "broker/net/acceptor.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "broker/net/tcp_pipe.h"
#include "storage/base/check.h"

namespace tern::net {
namespace {

int OpenReserved() noexcept {
  return ::open("/dev/null", O_RDONLY | O_CLOEXEC);
}

// A reactor may have one connection more than another, and of many this part more. To pass the
// listener on for less would cost system calls for each client that comes for a moment.
constexpr std::uint32_t kUnevenPart = 16;

bool HasTooMany(const Reactor& reactor, const Reactor& fewest) noexcept {
  return reactor.load() > fewest.load() + fewest.load() / kUnevenPart + 1;
}

}  // namespace

// The connections of one turn for one handshaker. When it never runs it closes them.
class Acceptor::HandshakeBatch final : public Task {
 public:
  explicit HandshakeBatch(Handshaker& handshaker) : handshaker_(handshaker) {}
  ~HandshakeBatch() override {
    for (std::size_t i = begun_; i < accepted_.size(); ++i) {
      ::close(accepted_[i].fd);
      handshaker_.DropLoad();
    }
  }

  void Add(int fd, const PeerAddress& peer, ListenerTicket ticket) {
    handshaker_.AddLoad();
    accepted_.push_back({fd, peer, std::move(ticket)});
  }

  void Run() override {
    for (Accepted& one : accepted_) {
      ++begun_;
      handshaker_.Begin(one.fd, one.peer, std::move(one.ticket));
    }
  }

 private:
  struct Accepted {
    int fd;
    PeerAddress peer;
    ListenerTicket ticket;
  };

  Handshaker& handshaker_;
  std::vector<Accepted> accepted_;
  std::size_t begun_ = 0;
};

Acceptor::Acceptor(const std::vector<Reactor*>& reactors, AcceptorOptions options,
                   std::vector<Handshaker*> handshakers)
    : Loop(0, "acceptor", LoopOptions{.events_per_turn = 64}),
      options_(options),
      reception_(options.door, options.client_fd_limit),
      placement_(reactors),
      handshakers_(std::move(handshakers)),
      handshake_batches_(handshakers_.size()),
      rest_timer_(*this),
      reserved_fd_(OpenReserved()) {
  for (Reactor* reactor : reactors) reactor->SetPorter(*this);
}

Acceptor::~Acceptor() {
  DropTasks();
  if (reserved_fd_ >= 0) ::close(reserved_fd_);
}

std::uint16_t Acceptor::Listen(const ListenerOptions& options) {
  TERN_CHECK(!options.needs_handshake() || !handshakers_.empty(),
             "a listener with handshakes has somebody who shakes hands");
  auto listener =
      std::make_unique<Listener>(options, static_cast<std::uint32_t>(listeners_.size()));
  const std::uint16_t port = listener->port();
  if (!listener->MoveTo(*this)) {
    throw std::system_error(errno, std::generic_category(),
                            "listener " + options.bind + ": cannot add the socket to epoll");
  }
  listeners_.push_back(std::move(listener));
  return port;
}

void Acceptor::OnEvents(std::span<const epoll_event> events) {
  bool no_descriptors = false;
  for (const epoll_event& event : events) {
    Listener& listener = *listeners_[event.data.u64];
    if (!Owns(*this, listener)) continue;
    if (!AcceptFrom(listener)) {
      no_descriptors = true;
    } else if (!listener.needs_handshake()) {
      Give(listener, placement_.Fewest());
    }
  }
  if (no_descriptors) Rest();
  PostBatches();
}

bool Acceptor::AcceptFrom(Listener& listener) {
  const std::vector<int>& sockets = listener.sockets();
  return std::all_of(sockets.begin(), sockets.end(),
                     [&](int fd) { return AcceptFrom(listener, fd); });
}

bool Acceptor::AcceptFrom(Listener& listener, int fd) {
  for (std::size_t i = 0; i < options_.accepts_per_turn; ++i) {
    Caller caller;
    switch (reception_.Accept(listener, fd, now_ms(), caller)) {
      case Reception::Result::kCame:
        if (listener.needs_handshake()) {
          BeginHandshake(std::move(caller));
        } else {
          placement_.Add({std::make_unique<TcpPipe>(caller.fd), caller.peer,
                          std::move(caller.ticket), std::move(caller.facts)});
        }
        break;
      case Reception::Result::kGone:
        break;
      case Reception::Result::kNobodyWaits:
        return true;
      case Reception::Result::kClosed:
        listener.Ignore(*this);
        return true;
      case Reception::Result::kNoDescriptors:
        Shed(listener, fd);
        return false;
    }
  }
  return true;
}

void Acceptor::LetIn(Reactor& reactor, std::uint32_t number) {
  Listener& listener = *listeners_[number];
  if (!Owns(reactor, listener)) return;
  const std::uint32_t at_once = listener.TakeAtOnce(reactor.loop_counters().turns.Value());
  for (const int fd : listener.sockets()) {
    for (std::uint32_t i = 0; i < at_once; ++i) {
      Caller caller;
      const Reception::Result result = reception_.Accept(listener, fd, reactor.now_ms(), caller);
      if (result == Reception::Result::kGone) continue;
      if (result == Reception::Result::kClosed) return listener.Ignore(reactor);
      if (result == Reception::Result::kNoDescriptors) return Give(listener, *this);
      if (result == Reception::Result::kNobodyWaits) {
        listener.NobodyWaits();
        break;
      }
      HandlerFactory& factory = *listener.state()->options().factory;
      reactor.Adopt(std::make_unique<TcpPipe>(caller.fd), caller.peer, factory,
                    std::move(caller.ticket), std::move(caller.facts));
      Reactor& fewest = placement_.Fewest();
      if (HasTooMany(reactor, fewest)) return Give(listener, fewest);
    }
  }
}

bool Acceptor::Owns(Loop& loop, Listener& listener) {
  if (listener.IsAt(loop)) return true;
  // It was passed on between two of its sockets. If it comes back at this very moment, what is
  // taken off here may be the new watch.
  listener.Ignore(loop);
  if (listener.IsAt(loop)) Give(listener, loop);
  return false;
}

void Acceptor::Give(Listener& listener, Loop& to) {
  if (listener.MoveTo(to)) return;
  // The kernel is short of memory. The acceptor tries again later; until it has the listener, only
  // the loop whose it is now may give it away.
  to.PostCall([this, &listener, &to] {
    if (&to == this) return Rest();
    if (listener.IsAt(to)) Give(listener, *this);
  });
}

// What would be too many handshakes at once is closed before it costs one.
void Acceptor::BeginHandshake(Caller caller) {
  std::size_t fewest = 0;
  for (std::size_t i = 1; i < handshakers_.size(); ++i) {
    if (handshakers_[i]->load() < handshakers_[fewest]->load()) fewest = i;
  }
  Handshaker& handshaker = *handshakers_[fewest];
  if (handshaker.full()) {
    caller.ticket.listener()->CountHandshake(HandshakeEnd::kRefused);
    ::close(caller.fd);
    return;
  }
  std::unique_ptr<HandshakeBatch>& batch = handshake_batches_[fewest];
  if (batch == nullptr) batch = std::make_unique<HandshakeBatch>(handshaker);
  batch->Add(caller.fd, caller.peer, std::move(caller.ticket));
}

void Acceptor::PostBatches() {
  placement_.Post();
  for (std::size_t i = 0; i < handshakers_.size(); ++i) {
    if (handshake_batches_[i] != nullptr) handshakers_[i]->Post(std::move(handshake_batches_[i]));
  }
}

// Some waiting clients are told at once, by closing, instead of being left to wait.
void Acceptor::Shed(Listener& listener, int fd) {
  listener.counters().no_descriptors.Add();
  if (reserved_fd_ >= 0) ::close(std::exchange(reserved_fd_, -1));
  for (std::size_t i = 0; i < options_.shed_per_rest; ++i) {
    const int accepted = ::accept4(fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (accepted < 0) break;
    listener.RecordNoDescriptor(now_ms());
    ::close(accepted);
  }
  reserved_fd_ = OpenReserved();
}

void Acceptor::Rest() {
  for (const auto& listener : listeners_) {
    if (listener->IsAt(*this)) listener->Ignore(*this);
  }
  if (!rest_timer_.armed()) ArmAfter(rest_timer_, options_.rest_ms);
}

void Acceptor::OnTimer(Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;
  if (reserved_fd_ < 0) reserved_fd_ = OpenReserved();
  bool watched = true;
  for (const auto& listener : listeners_) {
    if (!listener->IsAt(*this) || listener->Watch(*this)) continue;
    listener->counters().errors.Add();
    watched = false;
  }
  if (!watched) Rest();  // The kernel is short of memory: later.
}

void Acceptor::CloseListeners() {
  PostCall([this] { OnStop(); });
}

void Acceptor::OnStop() {
  rest_timer_.Cancel();
  for (const auto& listener : listeners_) listener->Close();
}

}  // namespace tern::net
