// The streams and queues of a cluster, as one immutable revision.

#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tern::streams {

// Of a stream or queue. IDs rise and are never reused. A queue takes two: the first for itself and
// the stream that it may own, the second for its dead letters.
using Id = std::uint64_t;

inline constexpr std::uint64_t kNever = UINT64_MAX;
inline constexpr std::string_view kDeadSuffix = ".dead";

// A partition of a stream, or a queue's position in one.
struct PartitionKey {
  Id id = 0;
  std::uint32_t partition = 0;

  auto operator<=>(const PartitionKey&) const = default;  // NOLINT(modernize-use-nullptr)
};

// How many tenants a partition that is not full can refuse.
inline constexpr std::size_t kRefusedTenantsMax = 8;
// In a list of flagged partitions, this says that one refuses a tenant. The upper half of its ID is
// a checksum of the name, never 0.
[[nodiscard]] PartitionKey MakeTenantFlag(PartitionKey key, std::string_view tenant);

struct Retention {
  std::uint64_t max_age_ms = kNever;
  std::uint64_t max_bytes = 0;  // of all partitions together

  bool operator==(const Retention&) const = default;
};

struct Stream {
  enum class Role : std::uint8_t { kPlain, kOfQueue, kDeadLetters };

  // Fixed at creation.
  Id id = 0;
  std::string name = {};
  Role role = Role::kPlain;
  std::uint32_t partitions = 1;
  // Partition p is in shard (first_shard + p) mod shards. Dead letters have the `partitions` and
  // `first_shard` of their queue's stream.
  std::uint32_t first_shard = 0;

  // The ID that users see. Random, and new after a restore or recovery, which may reuse offsets.
  std::uint64_t uid = 0;
  std::vector<std::string> filters = {};  // none for dead letters
  Retention retention = {};
  bool refuses_when_full = false;
  bool keeps_qos0 = true;
  bool is_from_file = false;

  [[nodiscard]] bool is_global() const { return !name.contains(':'); }
  [[nodiscard]] std::uint32_t PartitionOf(std::string_view topic) const;
  [[nodiscard]] std::uint32_t ShardOf(std::uint32_t partition, std::uint32_t shards) const {
    return (first_shard + partition) % shards;
  }

  bool operator==(const Stream&) const = default;
};

struct Queue {
  // Fixed at creation.
  Id id = 0;
  std::string name = {};
  Id stream = 0;  // `id` if it owns its stream, which then has its name
  std::string filter = {};
  bool starts_at_latest = false;  // never if it owns its stream
  bool orders_by_topic = false;

  std::uint64_t ack_timeout_ms = 30'000;
  std::uint32_t prefetch = 0;  // 0: adapts to each member
  std::uint32_t attempts = 5;
  std::uint64_t retry_min_ms = 1000;
  std::uint64_t retry_max_ms = 60'000;
  bool is_from_file = false;

  // A sink has a queue's position and dead letters, but no members. Its filter may be empty.
  bool is_sink = false;  // fixed at creation
  bool is_paused = false;

  [[nodiscard]] Id dead_letters() const { return id + 1; }

  bool operator==(const Queue&) const = default;
};

// The replicated part of a Catalog.
struct Definitions {
  std::uint64_t revision = 0;
  Id last_id = 0;  // Shards delete the data of IDs up to this one that are not defined.
  std::map<Id, Stream> streams = {};  // also those of queues, and dead letters
  std::map<Id, Queue> queues = {};

  bool operator==(const Definitions&) const = default;
};

// Any thread. Each Find returns null if there is no such stream or queue.
class Catalog {
 public:
  Catalog(Definitions definitions, std::uint32_t shards);
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  [[nodiscard]] const Definitions& definitions() const { return definitions_; }
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] bool empty() const { return definitions_.streams.empty(); }

  [[nodiscard]] const Stream* FindStream(Id id) const;
  [[nodiscard]] const Stream* FindStream(std::string_view name) const;
  [[nodiscard]] const Queue* FindQueue(Id id) const;
  [[nodiscard]] const Queue* FindQueue(std::string_view name) const;
  // The queue that takes the place of the shared group "$share/NAME/FILTER".
  [[nodiscard]] const Queue* FindGroupQueue(std::string_view name, std::string_view filter) const;
  // The queues that read a stream, which must exist.
  [[nodiscard]] std::span<const Id> ListConsumers(Id stream) const { return consumers_.at(stream); }
  // Fills `found` with the streams that have a matching filter, each once and by rising ID.
  void Match(std::string_view topic, std::vector<const Stream*>& found) const;

  // What the leaders have last told this node. A stream's partition is flagged while it refuses
  // publishes, and a queue that starts at the latest record once that start is logged.
  [[nodiscard]] bool IsFull(PartitionKey key) const { return IsFlagged(key); }
  // Whether it is full, or the topic's tenant has used up its share of it.
  [[nodiscard]] bool Refuses(PartitionKey key, std::string_view topic) const;
  [[nodiscard]] bool HasStarted(const Queue& queue, std::uint32_t partition) const {
    return !queue.starts_at_latest || IsFlagged({queue.id, partition});
  }
  struct Flag {
    std::uint32_t shard = 0;
    mutable std::atomic<bool> is_set = false;
    mutable std::array<std::atomic<Id>, kRefusedTenantsMax> tenants =
        {};  // of MakeTenantFlag(), then 0

    // `flagged` is sorted.
    void Update(PartitionKey key, std::span<const PartitionKey> flagged) const;
  };
  [[nodiscard]] const std::map<PartitionKey, Flag>& flags() const { return flags_; }

 private:
  friend class CatalogSource;

  // A node of the tree of filters.
  struct Level {
    std::map<std::string_view, std::unique_ptr<Level>> children;
    std::vector<const Stream*> streams;
  };

  [[nodiscard]] bool IsFlagged(PartitionKey key) const;
  void AddFlags(Id id, const Stream& stream);

  const Definitions definitions_;
  const std::uint32_t shards_;
  std::map<std::string_view, Id> ids_;
  std::map<Id, std::vector<Id>> consumers_;
  Level root_;
  std::map<PartitionKey, Flag> flags_;
};

// A node's current catalog. Any thread. A revision applies to every message that is matched after
// Publish() has returned.
class CatalogSource {
 public:
  explicit CatalogSource(std::uint32_t shards);

  void Publish(Definitions definitions);
  // Never null.
  [[nodiscard]] std::shared_ptr<const Catalog> Get() const;
  // Replaces `held` and returns true if it is outdated. Takes a lock only then.
  bool Refresh(std::shared_ptr<const Catalog>& held) const {
    if (address_.load(std::memory_order_acquire) == held.get()) [[likely]] {
      return false;
    }
    held = Get();
    return true;
  }

  // Whether all nodes understand the calls and positions of cluster format 13.
  [[nodiscard]] bool has_format_13() const {
    return has_format_13_.load(std::memory_order_relaxed);
  }
  void SetFormat13(bool is_written) { has_format_13_.store(is_written, std::memory_order_relaxed); }

 private:
  std::atomic<bool> has_format_13_ = false;
  mutable std::mutex mutex_;
  std::shared_ptr<const Catalog> current_;
  std::atomic<const Catalog*> address_;
};

}  // namespace tern::streams
