#include "broker/net/handshaker.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "broker/net/proxy_pipe.h"
#include "broker/net/tcp_pipe.h"
#include "storage/base/log.h"

namespace tern::net {
namespace {

// The layers of the listener around the socket; null when one of them refuses.
std::unique_ptr<Pipe> MakePipe(int fd, const PeerAddress& peer, const ListenerOptions& options) {
  std::unique_ptr<Pipe> pipe;
  if (options.proxy_protocol) {
    pipe = std::make_unique<ProxyPipe>(fd, peer, options.proxy_from, options.proxy_certificate);
  } else {
    pipe = std::make_unique<TcpPipe>(fd);
  }
  for (PipeLayer* layer : options.layers) {
    if (pipe != nullptr) pipe = layer->Wrap(std::move(pipe));
  }
  return pipe;
}

}  // namespace

// One connection that is not ready for MQTT yet.
class Handshaker::Opening final : private TimerOwner {
 public:
  Opening(Handshaker& home, std::uint64_t number, std::unique_ptr<Pipe> the_pipe,
          const PeerAddress& from, ListenerTicket the_ticket)
      : key(number),
        pipe(std::move(the_pipe)),
        peer(from),
        ticket(std::move(the_ticket)),
        begun_ms(home.now_ms()),
        heard_ms(begun_ms),
        home_(home),
        deadline_(*this) {
    WakeAt(begun_ms + std::min(timeout_ms(), home.options_.flood_timeout_ms));
  }

  [[nodiscard]] std::uint32_t timeout_ms() const {
    return ticket.listener()->options().handshake_timeout_ms;
  }
  void WakeAt(std::uint64_t due_ms) { home_.ArmDeadline(deadline_, due_ms); }

  void Linger(std::uint32_t linger_ms) {
    lingers = true;
    home_.ArmAfter(deadline_, linger_ms);
  }

  const std::uint64_t key;
  std::unique_ptr<Pipe> pipe;
  const PeerAddress peer;
  ListenerTicket ticket;
  const std::uint64_t begun_ms;
  std::uint64_t heard_ms;
  bool is_polled = false;
  bool polls_writes = false;
  bool lingers = false;  // Counted and logged already; waits for the peer to go.

 private:
  void OnTimer(Timer& timer, std::uint64_t now_ms) override {
    (void)timer;
    home_.CheckDeadline(*this, now_ms);
  }

  Handshaker& home_;
  Timer deadline_;
};

Handshaker::Handshaker(std::uint32_t id, std::vector<Reactor*> reactors, HandshakerOptions options)
    : Loop(id, "handshaker-" + std::to_string(id), options.loop),
      options_(options),
      placement_(std::move(reactors)),
      log_limit_(options.log_lines_per_second) {}

Handshaker::~Handshaker() {
  DropTasks();
}

void Handshaker::Begin(int fd, const PeerAddress& peer, ListenerTicket ticket) {
  ListenerState& listener = *ticket.listener();
  std::unique_ptr<Pipe> pipe = MakePipe(fd, peer, listener.options());
  if (pipe == nullptr || stopping()) {
    listener.CountHandshake(pipe == nullptr ? HandshakeEnd::kRefused : HandshakeEnd::kShutdown);
    DropLoad();
    return;
  }
  const std::uint64_t key = next_key_++;
  auto owned = std::make_unique<Opening>(*this, key, std::move(pipe), peer, std::move(ticket));
  Opening& opening = *owned;
  openings_.emplace(key, std::move(owned));
  // A PROXY header or an upgrade request that has already arrived needs no epoll registration.
  if (steps_in_turn_ < options_.loop.events_per_turn) return Advance(opening);
  Await(opening, Readiness::kReadable);
}

void Handshaker::Await(Opening& opening, Readiness readiness) {
  const int fd = opening.pipe->fd();
  bool is_watched = std::exchange(opening.is_polled, true) || poller().AddReading(fd, opening.key);
  if (readiness == Readiness::kWritable && !std::exchange(opening.polls_writes, true)) {
    is_watched = poller().AddWriting(fd, opening.key);
  }
  if (is_watched) return;
  if (opening.lingers) return EndLingering(opening);
  End(opening, HandshakeEnd::kRefused);
}

void Handshaker::OnEvents(std::span<const epoll_event> events) {
  for (const epoll_event& event : events) {
    const std::uint64_t key = event.data.u64;  // A copy: the event is packed.
    const auto found = openings_.find(key);
    if (found == openings_.end()) continue;
    Opening& opening = *found->second;
    if (opening.lingers) {
      Linger(opening);
    } else {
      Advance(opening);
    }
  }
}

void Handshaker::EndTurn() {
  placement_.Post();
  steps_in_turn_ = 0;
}

void Handshaker::Advance(Opening& opening) {
  ++steps_in_turn_;
  opening.heard_ms = now_ms();
  IoResult result;
  do {
    result = opening.pipe->Open();
  } while (result.status == IoStatus::kWouldBlock && result.more);
  switch (result.status) {
    case IoStatus::kWouldBlock:
      return Await(opening, result.wait);
    case IoStatus::kOk:
      Opened(opening);
      return;
    default:
      Failed(opening, result.status);
  }
}

void Handshaker::Opened(Opening& opening) {
  if (opening.is_polled) poller().Remove(opening.pipe->fd());
  auto facts = std::make_unique<TransportFacts>();
  facts->peer = opening.peer;
  opening.pipe->Describe(*facts);
  const PeerAddress peer = facts->peer;
  if (!Admits(opening, peer)) return End(opening, HandshakeEnd::kRefused);
  opening.ticket.listener()->CountHandshake(HandshakeEnd::kDone);
  placement_.Add({std::move(opening.pipe), peer, std::move(opening.ticket), std::move(facts)});
  openings_.erase(opening.key);
  DropLoad();
}

bool Handshaker::Admits(const Opening& opening, const PeerAddress& client) {
  const bool proxied = opening.ticket.listener()->options().IsProxy(opening.peer);
  if (options_.door == nullptr || !proxied) return true;  // The acceptor has asked.
  const Entry entry = options_.door->Show(client, now_ms());
  if (entry == Entry::kWelcome) return true;
  static_cast<void>(options_.door->Refused(entry, client, now_ms()));
  return false;
}

void Handshaker::Failed(Opening& opening, IoStatus status) {
  const std::string_view reason = opening.pipe->trouble();
  if (reason.empty()) return End(opening, HandshakeEnd::kSilent);
  Log(opening, reason);
  const bool peer_is_there = status == IoStatus::kError || status == IoStatus::kRefused;
  if (!peer_is_there) return End(opening, HandshakeEnd::kFailed);
  opening.pipe->Write({});
  opening.pipe->ShutdownWrite(CloseCause::kProtocol);
  if (lingering_ >= options_.lingering) return End(opening, HandshakeEnd::kFailed);
  opening.ticket.listener()->CountHandshake(HandshakeEnd::kFailed);
  DropLoad();
  ++lingering_;
  opening.Linger(options_.linger_ms);
  Linger(opening);
}

// What the peer still sends is thrown away, at most so much a turn, until it goes or time is up.
void Handshaker::Linger(Opening& opening) {
  std::array<char, 16384> discarded;
  const ssize_t n = ::recv(opening.pipe->fd(), discarded.data(), discarded.size(), 0);
  const bool more_comes = n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
  if (!more_comes || n == static_cast<ssize_t>(discarded.size())) return EndLingering(opening);
  Await(opening, Readiness::kReadable);
}

void Handshaker::EndLingering(Opening& opening) {
  --lingering_;
  openings_.erase(opening.key);
}

void Handshaker::CheckDeadline(Opening& opening, std::uint64_t read_until_ms) {
  if (opening.lingers) return EndLingering(opening);
  constexpr std::uint64_t kFloodCheckMs = 1000;
  const std::uint64_t due_ms =
      std::min(opening.heard_ms + opening.timeout_ms(),
               opening.begun_ms + kTimeoutsPerSlowPeer * opening.timeout_ms());
  const bool is_due = read_until_ms >= due_ms;
  const bool is_flooded = load() >= options_.at_once - options_.at_once / 4 ||
                          opening.ticket.listener()->IsNearlyFull();
  if (!is_due && !is_flooded) return opening.WakeAt(std::min(due_ms, now_ms() + kFloodCheckMs));
  Log(opening, is_due ? "handshake timed out"
                      : "handshake timed out early: node.max_handshakes or the listener's "
                        "max_connections is nearly reached");
  End(opening, HandshakeEnd::kTimeout);
}

void Handshaker::End(Opening& opening, HandshakeEnd end) {
  opening.ticket.listener()->CountHandshake(end);
  openings_.erase(opening.key);
  DropLoad();
}

void Handshaker::Log(const Opening& opening, std::string_view reason) {
  const auto admitted = log_limit_.Admit(std::chrono::milliseconds(now_ms()));
  if (!admitted) return;
  // The real client where a PROXY header has named it already.
  TransportFacts facts;
  facts.peer = opening.peer;
  opening.pipe->Describe(facts);
  const std::string peer = facts.peer.ToString();
  const ListenerOptions& options = opening.ticket.listener()->options();
  log::Info("connection rejected during handshake", {{"listener", options.bind},
                                                     {"peer", peer},
                                                     {"reason", reason},
                                                     {"suppressed", admitted->suppressed}});
}

void Handshaker::OnStop() {
  for (const auto& [key, opening] : openings_) {
    if (opening->lingers) continue;
    opening->ticket.listener()->CountHandshake(HandshakeEnd::kShutdown);
    DropLoad();
  }
  openings_.clear();
  lingering_ = 0;
}

}  // namespace tern::net
