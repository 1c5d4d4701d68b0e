// Runs a leader's scans of its partitions: in memory with a work budget, and in the tables on the
// I/O pool. Each reader, member and queue has a bounded number of scans in progress.

#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/store/leader/leader_context.h"
#include "broker/store/state/stream_scan.h"

namespace tern::replica {

// Names a streams::Call among those of all connections.
struct CallKey {
  std::uint64_t connection = 0;  // raw
  std::uint64_t id = 0;

  [[nodiscard]] net::ConnectionHandle handle() const {
    return net::ConnectionHandle::FromRaw(connection);
  }
  auto operator<=>(const CallKey&) const = default;  // NOLINT(modernize-use-nullptr)
};

// Unix microseconds.
[[nodiscard]] std::uint64_t ReadWallTimeUs(const LeaderContext& context);
// The present Position::shard_ms; 0 unless the shard's streams are upgraded.
[[nodiscard]] std::uint64_t GetAgeClock(const LeaderContext& context);
// The lowest number for a sink's next generation; 0 at format 12. It is the time in seconds, so
// that a broker that has gone back to a snapshot does not use a number again.
[[nodiscard]] std::uint32_t MakeSinkGeneration(const LeaderContext& context);
// When the record was stored. If its sequence number is in the future, its age decides.
[[nodiscard]] std::uint64_t EstimateTimeUs(const LeaderContext& context,
                                           const streams::Position& position);

// Sets the reply's ID and clocks.
void SendStreamReply(LeaderContext& context, CallKey call, streams::Reply reply = {});

class StreamAppender;

class StreamPager {
 public:
  using Done = std::function<void(const StreamScan& scan)>;

  StreamPager(LeaderContext& context, StreamAppender& appender)
      : context_(context), appender_(appender) {}

  // Calls `done` from a later Run(), when the scan has reached a limit or the partition's end.
  void Read(streams::call::Read read, Done done, std::vector<std::uint64_t> offsets = {});
  // The same for records that `done` appends again. Those of one such read are applied before the
  // next one begins, so that a shard copies one page at a time.
  void ReadToCopy(streams::call::Read read, Done done, std::vector<std::uint64_t> offsets = {});
  // Takes the bytes that it scans off `budget`.
  void Run(std::int64_t& budget);
  void TakePage(const Status& status, const std::shared_ptr<StreamScan>& scan);
  // No `done` is called any more.
  void Clear();

  [[nodiscard]] bool is_busy() const {
    return !runnable_.empty() || (!awaiting_tables_.empty() && in_tables_.size() < kStoredScansMax);
  }

 private:
  // Each may bring a large record into memory.
  static constexpr std::size_t kStoredScansMax = 4;

  struct StoredScan {
    Done done;
    std::uint64_t first_offset;  // of the partition, when it left for the I/O pool
  };

  struct Copy {
    streams::call::Read read;
    Done done;
    std::vector<std::uint64_t> offsets;
  };
  using Scans = std::deque<std::pair<std::shared_ptr<StreamScan>, Done>>;

  void BeginCopy();

  LeaderContext& context_;
  StreamAppender& appender_;
  std::deque<Copy> copies_;  // The first is in progress.
  Scans runnable_;
  Scans awaiting_tables_;
  std::map<std::shared_ptr<StreamScan>, StoredScan> in_tables_;
};

}  // namespace tern::replica
