// Charges tenants for their records in a shard's global streams, and divides their partitions
// (G13).
//
// A tenant pays only for records that leave without further publishes: those that a queue or sink
// still needs, and a history with max_age. So a full tenant can always get out.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/leader/work_queue.h"
#include "broker/tenancy/usage/fair_backlog.h"

namespace tern::replica {

class StreamShares {
 public:
  StreamShares(LeaderContext& context, const std::map<streams::PartitionKey, WorkQueue>& queues)
      : context_(context), queues_(queues) {}

  // Returns the loop time at which it is due again, unless entries are applied before.
  [[nodiscard]] std::int64_t Run();
  void Clear() {
    partitions_.clear();
    charged_.clear();
  }

  [[nodiscard]] std::uint64_t GetChargedBytes(std::string_view tenant) const;
  // What tenants got in beyond their shares before their nodes refused them. It must not make the
  // partition full for the others.
  [[nodiscard]] std::uint64_t GetExcessBytes(streams::PartitionKey key) const;
  // Adds streams::MakeTenantFlag() for each tenant that a partition refuses.
  void AddFlags(std::vector<streams::PartitionKey>& flagged) const;

 private:
  using Bytes = std::map<std::string, std::uint64_t, std::less<>>;  // by tenant
  using Backlog = std::map<std::string_view, TenantSpans::Bounds>;  // likewise
  // A queue or sink, and who pays for the records that it has not reached.
  struct Consumer {
    tenancy::FairBacklog<std::string> waiting;
    std::uint64_t served_bytes = 0;  // as of the last count
  };
  struct Partition {
    Bytes charged;
    std::map<streams::Id, Consumer> consumers;
    std::vector<streams::PartitionKey> flags;
    std::uint64_t excess_bytes = 0;
    // As of the last count.
    Bytes added;
    std::uint64_t progress = 0;
    std::uint64_t end_offset = 0;
    std::uint64_t end_bytes = 0;
    std::int64_t next_count_ms = 0;
  };

  // A number that changes whenever the partition's figures may.
  [[nodiscard]] std::uint64_t ComputeProgress(streams::PartitionKey key) const;
  void Count(const streams::Stream& stream, streams::PartitionKey key, Partition& partition);
  // What each tenant has appended since the last call.
  [[nodiscard]] Bytes TakeArrivals(streams::PartitionKey key, Partition& partition) const;
  // What each tenant pays for, at the queue or sink of the partition where that is most.
  [[nodiscard]] Backlog CountBacklog(streams::PartitionKey key, Partition& partition) const;
  [[nodiscard]] static Backlog Advance(Consumer& consumer, const WorkQueue& queue,
                                       const StreamState::SpansByTenant& tenants);
  static void Divide(const Backlog& backlog, std::uint64_t limit_bytes, streams::PartitionKey key,
                     Partition& partition);
  void Charge(Partition& partition, Bytes bytes);

  LeaderContext& context_;
  const std::map<streams::PartitionKey, WorkQueue>& queues_;
  std::map<streams::PartitionKey, Partition> partitions_;
  Bytes charged_;  // of all partitions
};

}  // namespace tern::replica
