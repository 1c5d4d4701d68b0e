#include "broker/admin/http/http_server.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <system_error>
#include <tuple>
#include <utility>

#include "storage/base/log.h"

namespace tern::admin::http {
namespace {

constexpr std::uint64_t kListenerKey = 0;
constexpr int kBacklog = 512;
constexpr int kTickMs = 100;
// Calls of Advance() before other connections get their turn.
constexpr int kStepsPerTurn = 32;
// For the handshakes and the request head together, and for each progress of a response.
constexpr auto kIdleTimeout = std::chrono::seconds(10);
// Replaces kIdleTimeout while other connections wait for a slot.
constexpr auto kEvictionAge = std::chrono::seconds(1);
// For all responses that are still being written when the server stops.
constexpr auto kShutdownGrace = std::chrono::seconds(2);

void SetSocketOption(int fd, int level, int name, int value) {
  ::setsockopt(fd, level, name, &value, sizeof(value));
}

int OpenListeningSocket(const std::string& host, std::uint16_t port) {
  sockaddr_in v4{};
  v4.sin_family = AF_INET;
  v4.sin_port = htons(port);
  sockaddr_in6 v6{};
  v6.sin6_family = AF_INET6;
  v6.sin6_port = htons(port);
  const bool both = host == "*";
  bool is_v6 = both || ::inet_pton(AF_INET6, host.c_str(), &v6.sin6_addr) == 1;
  if (!is_v6 && ::inet_pton(AF_INET, host.c_str(), &v4.sin_addr) != 1) {
    throw std::system_error(EINVAL, std::generic_category());
  }
  constexpr int kType = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
  int fd = ::socket(is_v6 ? AF_INET6 : AF_INET, kType, 0);
  if (fd < 0 && both && errno == EAFNOSUPPORT) {
    is_v6 = false;
    fd = ::socket(AF_INET, kType, 0);
  }
  if (fd < 0) throw std::system_error(errno, std::generic_category());
  SetSocketOption(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  SetSocketOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);  // accepted sockets inherit it
  if (is_v6) SetSocketOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, both ? 0 : 1);
  const int bound = is_v6 ? ::bind(fd, reinterpret_cast<const sockaddr*>(&v6), sizeof(v6))
                          : ::bind(fd, reinterpret_cast<const sockaddr*>(&v4), sizeof(v4));
  if (bound == 0 && ::listen(fd, kBacklog) == 0) return fd;
  const int error = errno;
  ::close(fd);
  throw std::system_error(error, std::generic_category());
}

std::uint16_t GetBoundPort(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size);
  return net::PeerAddress(address).port();
}

bool HasBacklog(int listener) {
  pollfd socket{listener, POLLIN, 0};
  return ::poll(&socket, 1, 0) != 0;
}

}  // namespace

HttpServer::HttpServer(Options options, Handler handler, ServerCounters& counters)
    : options_(std::move(options)),
      handler_(std::move(handler)),
      counters_(counters),
      listener_(OpenListeningSocket(options_.host, options_.port)),
      port_(GetBoundPort(listener_.fd())),
      poller_(2 * kConnectionsMax) {
  if (!poller_.AddReading(listener_.fd(), kListenerKey)) {
    throw std::system_error(errno, std::generic_category());
  }
  try {
    while (workers_.size() < options_.workers) workers_.emplace_back([this] { RunWorker(); });
    io_thread_ = std::thread([this] { RunIo(); });
  } catch (const std::system_error& error) {
    Stop();
    throw std::system_error(error.code(), "cannot create a thread");
  }
}

HttpServer::~HttpServer() {
  Stop();
}

void HttpServer::Stop() {
  std::unique_lock lock(mutex_);
  stop_io_ = true;
  lock.unlock();
  poller_.Wake();
  if (io_thread_.joinable()) io_thread_.join();
  lock.lock();
  stop_workers_ = true;
  lock.unlock();
  work_available_.notify_all();
  for (std::thread& worker : workers_) worker.join();
}

void HttpServer::RunWorker() {
  ::pthread_setname_np(::pthread_self(), "admin-worker");
  std::unique_lock lock(mutex_);
  for (;;) {
    work_available_.wait(lock, [this] { return stop_workers_ || !requests_.empty(); });
    if (requests_.empty()) return;
    Slot* const slot = requests_.front();
    requests_.pop_front();
    lock.unlock();
    Connection& connection = *slot->connection;
    try {
      connection.Respond(handler_(connection));
    } catch (const std::exception& error) {
      log::Error("admin request failed", {{"error", error.what()}});
      connection.Respond({500, "text/plain", "internal error; see the node's log\n"});
    }
    lock.lock();
    responses_.push_back(slot);
    poller_.Wake();
  }
}

void HttpServer::RunIo() {
  ::pthread_setname_np(::pthread_self(), "admin-io");
  auto give_up = Clock::time_point::max();
  for (;;) {
    WaitForEvents();
    const bool stopping = CollectResponses();
    for (auto it = slots_.begin(); it != slots_.end();) {
      // While stopping, only responses make progress: a new request would prolong the stop.
      Slot& slot = it->second;
      if (stopping && slot.is_waiting) RefuseCall(slot, "the node is stopping");
      const bool open =
          slot.with_worker || slot.is_waiting ||
          ((!stopping || slot.connection->is_responding()) && AdvanceConnection(slot));
      it = open ? std::next(it) : CloseSlot(it);
    }
    while (const auto key = calls_.StartNext()) PassToWorker(slots_.at(*key));
    // After a pause of the process, sockets may be ready without having been reported.
    if (!poller_.interrupted()) {
      CloseExpired();
      if (!stopping) AcceptConnections();
    }
    counters_.connections.Set(static_cast<std::int64_t>(slots_.size()));
    counters_.waiting.Set(
        std::ranges::count_if(slots_, [](const auto& entry) { return entry.second.is_waiting; }));
    if (!stopping) continue;
    const auto is_with_worker = [](const auto& entry) { return entry.second.with_worker; };
    if (std::ranges::any_of(slots_, is_with_worker)) continue;
    give_up = std::min(give_up, Clock::now() + kShutdownGrace);
    if (slots_.empty() || Clock::now() > give_up) return;
  }
}

void HttpServer::WaitForEvents() {
  const auto can_advance = [](const auto& entry) {
    return entry.second.ready && !entry.second.with_worker && !entry.second.is_waiting;
  };
  int timeout_ms = slots_.empty() && !backlog_pending_ ? -1 : kTickMs;
  if (std::ranges::any_of(slots_, can_advance)) timeout_ms = 0;
  for (const epoll_event& event : poller_.Wait(timeout_ms)) {
    const std::uint64_t key = event.data.u64;  // a copy, because the event is packed
    if (key == kListenerKey) {
      backlog_pending_ = true;
    } else if (const auto found = slots_.find(key); found != slots_.end()) {
      found->second.ready = true;
    }
  }
}

bool HttpServer::CollectResponses() {
  const std::scoped_lock lock(mutex_);
  for (Slot* slot : responses_) {
    slot->with_worker = false;
    slot->ready = true;
    if (slot->owner) calls_.Finish(*slot->owner, slot->key);
  }
  responses_.clear();
  return stop_io_;
}

bool HttpServer::AdvanceConnection(Slot& slot) {
  using enum Connection::Progress;
  for (int step = 0; slot.ready && step < kStepsPerTurn; ++step) {
    switch (const Connection::Progress progress = slot.connection->Advance()) {
      case kBlocked:
        slot.ready = false;
        break;
      case kContinue:
        break;
      case kProxyFailed:
      case kTlsFailed:
        (progress == kProxyFailed ? counters_.proxy_failed : counters_.tls_failed).Add();
        LogDrop(*slot.connection, slot.connection->failure());
        break;
      case kRequest:
        AdmitRequest(slot);
        return true;
      case kClosed:
        return false;
    }
  }
  return true;
}

void HttpServer::AdmitRequest(Slot& slot) {
  slot.owner = options_.find_owner(*slot.connection);
  if (!slot.owner) return PassToWorker(slot);
  slot.is_waiting = calls_.Add(*slot.owner, slot.key);
  if (!slot.is_waiting) RefuseCall(slot, "32 calls are already open");
}

void HttpServer::PassToWorker(Slot& slot) {
  slot.is_waiting = false;
  slot.with_worker = true;
  const std::scoped_lock lock(mutex_);
  requests_.push_back(&slot);
  work_available_.notify_one();
}

void HttpServer::RefuseCall(Slot& slot, std::string_view reason) {
  const std::string owner = slot.owner.value_or("");
  calls_.Finish(owner, slot.key);
  slot.is_waiting = false;
  slot.is_refused = true;
  slot.ready = true;
  slot.connection->Respond(options_.busy);
  counters_.busy.Add();
  LogDrop(*slot.connection, (owner.empty() ? "" : "tenant " + owner + ": ") + std::string(reason));
}

HttpServer::Slots::iterator HttpServer::CloseSlot(Slots::iterator slot) {
  if (const auto& owner = slot->second.owner) calls_.Remove(*owner, slot->first);
  return slots_.erase(slot);
}

// Not logged: browsers open connections that they never use.
void HttpServer::CloseExpired() {
  const auto oldest_allowed = Clock::now() - kIdleTimeout;
  for (auto it = slots_.begin(); it != slots_.end();) {
    Slot& slot = it->second;
    if (slot.with_worker || slot.connection->waiting_since() >= oldest_allowed) {
      ++it;
    } else if (slot.is_waiting) {
      RefuseCall(slot, "the call got no turn within 10 s");
      ++it;
    } else {
      counters_.timed_out.Add();
      it = CloseSlot(it);
    }
  }
}

void HttpServer::AcceptConnections() {
  for (std::size_t turn = 0; backlog_pending_ && turn < kConnectionsMax; ++turn) {
    if (slots_.size() == kConnectionsMax) {
      backlog_pending_ = HasBacklog(listener_.fd());
      if (!backlog_pending_ || !EvictConnection()) return;
    }
    sockaddr_storage address{};
    socklen_t size = sizeof(address);
    const int fd = ::accept4(listener_.fd(), reinterpret_cast<sockaddr*>(&address), &size,
                             SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
      // Other errors, such as a lack of descriptors, are retried at the next tick.
      backlog_pending_ = errno != EAGAIN;
      return;
    }
    auto connection =
        std::make_unique<Connection>(fd, net::PeerAddress(address), options_.transport);
    const std::uint64_t key = next_key_++;
    if (!poller_.Add(fd, key)) continue;
    slots_[key].key = key;
    slots_[key].connection = std::move(connection);
  }
}

// Takes the oldest connection of whoever has the most.
bool HttpServer::EvictConnection() {
  std::map<std::optional<std::string>, std::size_t> counts;
  std::size_t most = 0;
  for (const auto& [key, slot] : slots_) most = std::max(most, ++counts[slot.owner]);
  const auto now = Clock::now();
  auto victim = slots_.end();
  std::tuple<bool, std::size_t, Clock::duration> highest;
  for (auto it = slots_.begin(); it != slots_.end(); ++it) {
    const Slot& slot = it->second;
    if (slot.with_worker) continue;
    const auto age = now - slot.connection->waiting_since();
    const bool is_spent = slot.is_refused && !slot.connection->is_responding();
    if (!is_spent && (age <= kEvictionAge || (slot.is_waiting && counts[slot.owner] < most)))
      continue;
    const std::tuple rank(is_spent, counts[slot.owner], age);
    if (rank < highest) continue;
    victim = it;
    highest = rank;
  }
  if (victim == slots_.end()) return false;
  if (victim->second.is_waiting) {
    RefuseCall(victim->second, "the call got no turn while all 64 connections are in use");
    return false;  // until the response is written
  }
  if (!victim->second.is_refused) {
    counters_.evicted.Add();
    LogDrop(*victim->second.connection, "idle while all 64 connections are in use and others wait");
  }
  CloseSlot(victim);
  return true;
}

void HttpServer::LogDrop(const Connection& connection, std::string_view reason) {
  const auto line = drop_lines_.Admit(
      std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now().time_since_epoch()));
  if (!line) return;
  log::Info("admin connection dropped", {{"peer", connection.peer().ToString()},
                                         {"reason", reason},
                                         {"suppressed", line->suppressed}});
}

}  // namespace tern::admin::http
