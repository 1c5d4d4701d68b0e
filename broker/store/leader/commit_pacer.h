// Adaptive group commit: decides which durable publishes wait for others, and until when. The
// design is in broker/store/README.md. Pure; each object is used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/session/store.h"
#include "storage/base/counter.h"

namespace tern::replica {

struct PacingOptions {
  // The rate of publishes is counted over this many intervals.
  static constexpr std::uint64_t kWindowIntervals = 32;

  std::uint64_t interval_ns = 0;  // between ticks; 0: nothing waits
  std::uint64_t phase_ns = 0;     // a time of the loop's clock at which there is a tick
  // Sporadic publishes per window from which they wait. With fewer, most would wait alone.
  std::uint64_t publishes_min = kWindowIntervals;

  // Needs an interval.
  [[nodiscard]] std::uint64_t GetNextTickNs(std::uint64_t now_ns) const;
};

// Recognizes publishes whose client has been silent for so long that waiting for one tick hardly
// lowers its rate, even if it waits for each acknowledgement.
class SporadicFilter {
 public:
  static constexpr std::uint64_t kSilentIntervals = 16;

  explicit SporadicFilter(const PacingOptions& options);

  // Records a publish. Its copies for several shards get the same result.
  [[nodiscard]] bool IsSporadic(const session::Ticket& ticket, std::uint64_t now_ns);

 private:
  struct Publisher {
    net::ConnectionHandle connection;
    std::uint64_t silent_from_ns = 0;
    std::uint32_t ticket = 0;
    bool was_sporadic = false;
  };

  const std::uint64_t silence_ns_;
  // By hash. A collision makes one publish of a fast client wait.
  std::vector<Publisher> recent_;
};

// Recognizes acknowledgements of subscribers that can wait for the next tick, because their
// in-flight windows are far from full.
class AcknowledgementFilter {
 public:
  explicit AcknowledgementFilter(const PacingOptions& options);

  // Records an acknowledgement. `slack`: see session::Store::FinishedWithSlack().
  [[nodiscard]] bool MayWait(net::ConnectionHandle connection, std::uint32_t slack,
                             std::uint64_t now_ns);

 private:
  struct Subscriber {
    std::uint64_t reset_ns = 0;  // when `waiting` returns to 0
    std::uint32_t waiting = 0;   // UINT32_MAX: it has exceeded its slack
  };

  const PacingOptions options_;
  // By hash. Subscribers that collide share a count, so fewer acknowledgements wait.
  std::vector<Subscriber> recent_;
};

// Ticks at fixed intervals, but only while sporadic publishes are frequent.
class BatchTicker {
 public:
  static constexpr std::uint64_t kNever = UINT64_MAX;

  explicit BatchTicker(const PacingOptions& options) : options_(options) {}

  // Counts sporadic publishes. Returns true if they are to wait for the next tick.
  [[nodiscard]] bool Admit(std::size_t publishes, std::uint64_t now_ns);
  // Returns true once for each tick that has come.
  [[nodiscard]] bool TakeTick(std::uint64_t now_ns);
  // Keeps ticking without another Admit(), if publishes are still frequent.
  void MaybeScheduleTick(std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t due_ns() const { return due_ns_; }

 private:
  const PacingOptions options_;
  std::uint64_t window_end_ns_ = 0;
  std::uint64_t publishes_ = 0;  // in this window
  std::uint64_t active_until_ns_ = 0;
  std::uint64_t due_ns_ = kNever;
};

// Shared by the leaders of a thread, so that their shards share a sync.
class CommitPacer {
 public:
  explicit CommitPacer(const PacingOptions& options) : filter_(options), ticker_(options) {}

  void SetTime(std::uint64_t now_ns) { now_ns_ = now_ns; }
  // If true, the publish is proposed lazily, and the owner submits it at the ticker's next tick.
  [[nodiscard]] bool ShouldDelay(const session::Ticket& ticket);
  [[nodiscard]] BatchTicker& ticker() { return ticker_; }
  // Any thread.
  [[nodiscard]] const Counter& delayed() const { return delayed_; }

 private:
  SporadicFilter filter_;
  BatchTicker ticker_;
  std::uint64_t now_ns_ = 0;
  Counter delayed_;
};

}  // namespace tern::replica
