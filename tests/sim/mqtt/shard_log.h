// What replicates the shards in a simulated node: the logs on its disk, and the host that runs over
// them while a process lives. Commits by itself, as a cluster of one does; what cluster/raft and
// cluster/group add is judged by the simulator of the core.
//
//   Propose -> gathered in the turn -> Submit(): one write -> ... time ... -> durable -> Apply
//
// A crash keeps what is durable and, by chance, some of the writes behind it, in their order; a
// lazy entry waits for the next one of its shard or for a second, as group::Host does it. Now and
// then a shard is put into the tables; that takes time, may fail, and the log goes only after it.
// Pages of queued messages are read at some time after they were asked for, and given later, in any
// order.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/store/shard_hosting.h"
#include "storage/base/shared_bytes.h"
#include "storage/table/engine.h"
#include "tests/sim/mqtt/fault.h"
#include "tests/sim/plan.h"
#include "tests/sim/rng.h"

namespace tern::sim::mqtt {

// Outlives processes.
struct ShardDisk {
  struct Log {
    std::uint64_t first = 1;  // index of entries.front(); what is before is in the tables
    std::deque<SharedBytes> entries;
  };
  explicit ShardDisk(std::uint32_t shards);
  ~ShardDisk();

  std::vector<Log> logs;
  std::uint64_t pages = 0;          // of queued messages that were given to a process
  const std::uint32_t first_table;  // of shard 0
};

class ShardLogHost final : public replica::ShardHosting {
 public:
  struct Options {
    Micros sync_min = 100;
    Micros sync_max = 3 * kMillisecond;
    double refuse = 0;      // a proposal is refused for want of room
    double checkpoint = 0;  // one is begun in a turn
    Fault fault = Fault::kNone;
  };

  ShardLogHost(ShardDisk& disk, const Options& options, std::uint64_t boot, Rng rng);

  [[nodiscard]] std::uint32_t shards() const override {
    return static_cast<std::uint32_t>(disk_.logs.size());
  }
  [[nodiscard]] std::uint64_t boot() const override { return boot_; }
  // All before the first turn. The machines are loaded in one of the first turns.
  void Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) override;

  raft::Refusal Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                        group::Tag first_tag, group::Urgency urgency) override;
  void ReadPage(std::uint32_t shard, const replica::PageWanted& wanted,
                replica::PageTaker& taker) override;

  void Receive(std::uint64_t now_ms) override;
  void Submit() override;
  // A simulated process only ends by Crash().
  void BeginStop() override {}
  [[nodiscard]] bool Stopped() const override { return dead_; }
  // The process ends here: nothing reaches the disk any more.
  void Crash();
  [[nodiscard]] bool Quiet() const;

 private:
  struct Entry {
    std::uint32_t shard = 0;
    SharedBytes bytes;
    group::Tag tag;
  };
  struct Write {
    std::vector<Entry> entries;
    Micros durable_at = 0;
  };

  struct UnderWay {
    std::uint32_t shard = 0;
    table::Batch batch;
    std::uint64_t applied = 0;
    Micros done_at = 0;
    bool fails = false;
  };

  struct Page {
    std::uint32_t shard = 0;
    replica::PageWanted wanted;
    replica::PageTaker* taker = nullptr;
    Micros read_at = 0;  // 0: nobody has looked at it yet
    Micros given_at = 0;
    std::optional<replica::MessagePage> read;
  };

  [[nodiscard]] table::ShardId TableOf(std::uint32_t shard) const {
    return table::ShardId(disk_.first_table + shard);
  }
  void Start();
  // The parts of a turn: what is durable by now is applied, at most `entries` of it; what was
  // proposed becomes a write.
  void Apply(Micros now, std::size_t entries);
  void GivePages(Micros now);
  void Submit(Micros now);
  void Checkpoint(Micros now);
  void Commit(UnderWay& checkpoint);
  void Gather(std::uint32_t shard);
  void MakeDurable(const Write& write);
  void ApplyOne(const Entry& entry);
  void Tamper(std::vector<Entry>& entries);
  void Read(Page& page);

  ShardDisk& disk_;
  const Options options_;
  const std::uint64_t boot_;
  Rng rng_;
  std::vector<std::unique_ptr<group::Machine>> machines_;  // null: the shard of another loop
  std::vector<std::uint64_t> applied_;
  std::vector<std::vector<Entry>> lazy_;
  std::vector<Micros> lazy_since_;
  std::vector<Entry> gathered_;
  std::deque<Write> writes_;
  std::deque<Entry> to_apply_;
  std::optional<UnderWay> checkpoint_;
  std::vector<Page> pages_;
  bool started_ = false;
  bool dead_ = false;
};

}  // namespace tern::sim::mqtt
