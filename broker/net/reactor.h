// A loop that owns connections: it reads each ready one once per turn into one shared buffer, lets
// its handler parse in place, and flushes every touched one once at the end of the turn.
//
//   wait -> one clock reading -> read ready connections -> inbox -> deliver what was resumed ->
//   timers -> deliver -> turn hooks -> flush touched connections -> tell and destroy closed ones
//
// Bounds per turn: events (LoopOptions), one read of at most read_buffer_bytes per connection. A
// connection that has more to read stays in the list for the next turn, so none starves another.
// Home thread: as Loop. Stop: RequestStop() closes what is still open (kShutdown, output flushed)
// and ends when all are gone, after stop_linger_ms at the latest. Handlers that want to say goodbye
// do so in Handler::OnStop().
//
// With a licence that has run out the reactor is *frozen*: it reads no connection and writes none,
// and what they bring waits. Whoever renews or ends the licence wakes it. After freeze_ms_max it
// dismisses its connections, because an isolated node never hears that it was declared down.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/net/chunk_pool.h"
#include "broker/net/connection.h"
#include "broker/net/connection_handle.h"
#include "broker/net/counters.h"
#include "broker/net/licence.h"
#include "broker/net/loop.h"

namespace tern::net {

struct ReactorOptions {
  LoopOptions loop;
  ConnectionLimits limits;
  // One read takes at most so much.
  std::size_t read_buffer_bytes = std::size_t{256} << 10;
  std::size_t retained_chunk_bytes = ChunkPool::kDefaultRetainedBytes;
  std::uint32_t stop_linger_ms = 2000;
  const Licence* licence = nullptr;  // null: it may always serve
  // Twice the time in which a cluster serves again after it has lost a node or a link (G14).
  std::uint32_t freeze_ms_max = 20'000;
};

class Reactor;

// Lets in who waits at a listener that a reactor watches (Loop::WatchListener).
class Porter {
 public:
  // On the reactor's home thread, in its turn. `listener` is the key of the event.
  virtual void LetIn(Reactor& reactor, std::uint32_t listener) = 0;

 protected:
  ~Porter() = default;
};

class Reactor final : public Loop, private TimerOwner {
 public:
  explicit Reactor(std::uint32_t id, ReactorOptions options = {});
  ~Reactor() override;

  // Before Start(): who is told of callers. Must be there until the reactor has ended.
  void SetPorter(Porter& porter) noexcept { porter_ = &porter; }

  // Home thread: it had no licence when it last looked, so input may wait that it has not read.
  [[nodiscard]] bool frozen() const noexcept { return frozen_; }
  // Home thread: this turn read no connection for want of a lease, so a peer's silence means
  // nothing.
  [[nodiscard]] bool input_suspended() const noexcept { return suspended_since_ms_.has_value(); }
  // Home thread: when it last dismissed its connections. They are closed only under the next lease.
  [[nodiscard]] std::uint64_t dismissed_ms() const noexcept { return dismissed_ms_; }

  // Home thread: takes a connected, opened pipe over and asks `factory` for its handler. `facts`
  // (null for a plain connection): what its layers learnt. Null when refused; all is closed then.
  Connection* Adopt(std::unique_ptr<Pipe> pipe, const PeerAddress& peer, HandlerFactory& factory,
                    ListenerTicket ticket = {},
                    std::unique_ptr<const TransportFacts> facts = nullptr);
  // The same with the load that was added for it, which does not change by it: whoever places the
  // next connection meanwhile would go by a number that is wrong.
  Connection* AdoptPlaced(std::unique_ptr<Pipe> pipe, const PeerAddress& peer,
                          HandlerFactory& factory, ListenerTicket ticket,
                          std::unique_ptr<const TransportFacts> facts);

  // Home thread: null when the connection has been closed (also when only OnClosed() was called
  // and the reactor is finishing it).
  [[nodiscard]] Connection* Find(ConnectionHandle handle) noexcept;

  // Any thread: connections here or on their way here. Placement goes by it.
  [[nodiscard]] std::uint32_t load() const noexcept {
    return load_.load(std::memory_order_relaxed);
  }
  // Any thread: a connection is on its way here; it has come or will not come.
  void AddLoad() noexcept { load_.fetch_add(1, std::memory_order_relaxed); }
  void DropLoad() noexcept { load_.fetch_sub(1, std::memory_order_relaxed); }

  [[nodiscard]] const ReactorCounters& counters() const noexcept { return counters_; }
  // Home only.
  void CountControlPacketOut() noexcept { counters_.control_packets_out.Add(); }
  [[nodiscard]] const ConnectionLimits& limits() const noexcept { return options_.limits; }
  [[nodiscard]] ChunkPool& chunk_pool() noexcept { return chunk_pool_; }

 protected:
  void OnEvents(std::span<const epoll_event> events) override;
  void AfterInbox() override;
  void AfterTimers() override;
  void EndTurn() override;
  [[nodiscard]] bool HasWork() const override;
  [[nodiscard]] std::size_t CountSockets() const override { return slots_.size(); }
  void OnStop() override;
  bool CanEnd() override;

 private:
  friend class Connection;
  friend class Finish;

  struct Slot {
    std::unique_ptr<Connection> connection;
    std::uint32_t generation = 1;
  };

  // Asks with a fresh clock.
  [[nodiscard]] bool MayServe() noexcept {
    frozen_ = options_.licence != nullptr && !options_.licence->Good();
    return !frozen_;
  }
  Connection* FindAny(ConnectionHandle handle) noexcept;
  std::uint32_t TakeSlot();
  void ReadReady();
  void DeliverResumed();
  void FlushTouched();
  void TellDrained();
  void EndClosing();
  void OnTimer(Timer& timer, std::uint64_t now_ms) override;
  void GiveUpAll();
  void DismissAll();
  void Destroy(Connection& connection);

  const ReactorOptions options_;
  ReactorCounters counters_;
  Porter* porter_ = nullptr;
  ChunkPool chunk_pool_;
  std::unique_ptr<std::uint8_t[]> read_buffer_;
  // The private input buffer that the handler took over in the OnBytes() that is running.
  SharedBytes taken_input_;
  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_slots_;
  // Connections with something to do, each at most once in a list (see Connection's state bits).
  // Handles, because a connection may be gone when its turn comes.
  std::vector<ConnectionHandle> ready_;
  std::vector<ConnectionHandle> resumed_;
  std::vector<ConnectionHandle> touched_;
  std::vector<ConnectionHandle> drained_;
  std::vector<ConnectionHandle> closing_;
  std::vector<ConnectionHandle> work_;  // The list that is being worked off.
  Timer stop_deadline_{*this};
  Timer freeze_timer_{*this};
  bool frozen_ = false;
  std::optional<std::uint64_t> suspended_since_ms_;
  std::uint64_t dismissed_ms_ = 0;
  alignas(64) std::atomic<std::uint32_t> load_{0};
};

}  // namespace tern::net
