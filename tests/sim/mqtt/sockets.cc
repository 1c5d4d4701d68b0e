#include "tests/sim/mqtt/sockets.h"

#include <algorithm>
#include <memory>

#include "broker/net/pipe.h"
#include "broker/net/poller.h"

namespace tern::sim::mqtt::sockets {
namespace {

struct End {
  std::vector<std::uint8_t> unread;
  bool open = true;
  bool finished = false;  // nothing follows what is unread
  int poller = -1;
  std::uint64_t key = 0;
};

// The ends of a connection are neighbours: 2n and 2n + 1.
std::vector<End> ends;
std::vector<int> free_pairs;
// By poller: what it has not told yet.
std::vector<std::vector<epoll_event>> untold;
std::vector<int> free_pollers;

// The first of `count` fresh places in `all`.
template <typename T>
int Take(std::vector<T>& all, std::vector<int>& free, int count) {
  if (free.empty()) {
    free.push_back(static_cast<int>(all.size()));
    all.resize(all.size() + count);
  }
  const int first = free.back();
  free.pop_back();
  std::fill_n(all.begin() + first, count, T());
  return first;
}

void Raise(const End& end, std::uint32_t events) {
  if (end.poller < 0) return;
  for (epoll_event& event : untold[end.poller]) {
    if (event.data.u64 != end.key) continue;
    event.events |= events;
    return;
  }
  untold[end.poller].push_back({events, {.u64 = end.key}});
}

void Finish(End& end) {
  end.finished = true;
  Raise(end, EPOLLIN | EPOLLRDHUP);
}

class MemoryPipe final : public net::Pipe {
 public:
  explicit MemoryPipe(int end) : end_(end) {}
  ~MemoryPipe() override { Close(end_); }

  net::IoResult Read(std::span<std::uint8_t> into) override {
    std::vector<std::uint8_t>& unread = ends[end_].unread;
    if (unread.empty()) {
      return {.status = ends[end_].finished ? net::IoStatus::kClosed : net::IoStatus::kWouldBlock};
    }
    const std::size_t bytes = std::min(into.size(), unread.size());
    std::copy_n(unread.begin(), bytes, into.begin());
    unread.erase(unread.begin(), unread.begin() + static_cast<std::ptrdiff_t>(bytes));
    return {.more = bytes == into.size(), .bytes = bytes};
  }
  net::IoResult Write(std::span<const iovec> entries) override {
    net::IoResult result;
    for (const iovec& entry : entries) {
      if (!Send(end_, {static_cast<const std::uint8_t*>(entry.iov_base), entry.iov_len})) {
        return {.status = net::IoStatus::kReset};
      }
      result.bytes += entry.iov_len;
    }
    return result;
  }
  void ShutdownWrite(net::CloseCause) override { Finish(ends[end_ ^ 1]); }
  [[nodiscard]] bool has_goodbye() const override { return false; }
  [[nodiscard]] int fd() const override { return end_; }

 private:
  const int end_;
};

}  // namespace

int Connect(net::Reactor& reactor, net::HandlerFactory& factory) {
  const int end = Take(ends, free_pairs, 2);
  reactor.Adopt(std::make_unique<MemoryPipe>(end ^ 1), net::PeerAddress(), factory);
  return end;
}

std::array<int, 2> MakePair() {
  const int end = Take(ends, free_pairs, 2);
  return {end, end ^ 1};
}

std::unique_ptr<net::Pipe> MakePipe(int end) {
  return std::make_unique<MemoryPipe>(end);
}

bool Send(int end, std::span<const std::uint8_t> bytes) {
  End& other = ends[end ^ 1];
  if (!other.open) return false;
  other.unread.insert(other.unread.end(), bytes.begin(), bytes.end());
  Raise(other, EPOLLIN);
  return true;
}

bool Receive(int end, std::vector<std::uint8_t>& into) {
  End& own = ends[end];
  into.insert(into.end(), own.unread.begin(), own.unread.end());
  own.unread.clear();
  return !own.finished;
}

void Close(int end) {
  End& own = ends[end];
  End& other = ends[end ^ 1];
  own.open = false;
  own.poller = -1;
  Finish(other);
  if (!own.unread.empty()) Raise(other, EPOLLHUP | EPOLLERR);
  if (!other.open) free_pairs.push_back(end & ~1);
}

}  // namespace tern::sim::mqtt::sockets

namespace tern::net {

namespace sockets = sim::mqtt::sockets;

Poller::Poller(std::size_t)
    : epoll_fd_(sockets::Take(sockets::untold, sockets::free_pollers, 1)), wake_fd_(-1) {}

Poller::~Poller() {
  sockets::free_pollers.push_back(epoll_fd_);
}

bool Poller::AddReading(int fd, std::uint64_t key) noexcept {
  sockets::ends[fd].poller = epoll_fd_;
  sockets::ends[fd].key = key;
  return true;
}

bool Poller::Add(int fd, std::uint64_t key) noexcept {
  return AddReading(fd, key) && AddWriting(fd, key);
}

bool Poller::AddWriting(int fd, std::uint64_t) noexcept {
  sockets::Raise(sockets::ends[fd], EPOLLOUT);
  return true;
}

bool Poller::AddListener(int, std::uint64_t) noexcept {
  return false;
}

void Poller::Remove(int fd) noexcept {
  sockets::ends[fd].poller = -1;
}

std::uint32_t Poller::PollInput(int fd) noexcept {
  if (sockets::ends[fd].finished) return EPOLLIN | EPOLLRDHUP;
  return sockets::ends[fd].unread.empty() ? 0U : EPOLLIN;
}

void Poller::CreateAlarm() {}
void Poller::SetAlarm(std::uint64_t) noexcept {}
void Poller::Wake() noexcept {}

std::span<const epoll_event> Poller::Wait(int) noexcept {
  events_.clear();
  events_.swap(sockets::untold[epoll_fd_]);
  return events_;
}

}  // namespace tern::net
