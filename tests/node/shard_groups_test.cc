// The shards' groups on a real loop over a real data directory: they lead at once, answer when it
// is on disk, and after an orderly end nothing is replayed.
#include "broker/store/loop/shard_groups.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>
#include <vector>

#include "broker/net/worker_loop.h"
#include "broker/node/storage.h"
#include "tests/node/folder.h"

namespace tern::node {
namespace {

constexpr std::chrono::seconds kPatience{60};

// What all machines of one life did.
struct Tally {
  std::atomic<std::uint32_t> leads{0};
  std::atomic<std::uint32_t> applied{0};
  std::atomic<std::uint32_t> answered{0};
};

// Counts what is applied, and keeps the number in the tables.
class CountingMachine final : public group::Machine {
 public:
  CountingMachine(Tally& tally, std::uint32_t& count) : tally_(tally), count_(count) {}

  void Load(const table::Engine& engine, table::ShardId shard, const table::ShardState&) override {
    std::string value;
    if (engine.Get(shard, table::Table::kOutbox, "count", value).ok()) {
      count_ = static_cast<std::uint32_t>(std::stoul(value));
    }
  }
  void Apply(const raft::Entry&, group::Tag tag) override {
    ++count_;
    ++tally_.applied;
    if (tag != group::Tag(0)) ++tally_.answered;
  }
  void Dropped(group::Tag) override {}
  void Checkpoint(table::Batch& batch) override {
    batch.Put(table::Table::kOutbox, "count", std::to_string(count_));
  }
  void CheckpointDone(bool) override {}
  [[nodiscard]] std::uint64_t YoungBytes() const override { return 0; }
  void LeadershipGained(raft::Term) override { ++tally_.leads; }
  void LeadershipLost() override { --tally_.leads; }

 private:
  Tally& tally_;
  std::uint32_t& count_;
};

// One process: from opening the data directory to closing it.
class Life final : private net::TurnHook {
 public:
  explicit Life(const config::Settings& settings)
      : storage_(settings, Chosen()),
        loop_(0, "store"),
        groups_(loop_, storage_.backing()),
        counts_(groups_.shards()) {
    for (std::uint32_t shard = 0; shard < groups_.shards(); ++shard) {
      groups_.Add(shard, std::make_unique<CountingMachine>(tally, counts_[shard]));
    }
    storage_.data().ForgetRecovery();
    loop_.AddTurnHook(*this);
    loop_.Start();
  }
  ~Life() {
    loop_.PostCall([this] { groups_.BeginStop(); });
    loop_.Join();
    // The journal reports to the groups, by way of the loop, until it is closed.
    storage_.Close();
  }

  void Propose(std::uint32_t shard, std::uint64_t tag) {
    loop_.PostCall([this, shard, tag] {
      const std::uint8_t bytes[] = {1, 2, 3};
      const SharedBytes command[] = {SharedBytes::Copy(bytes)};
      EXPECT_EQ(groups_.Propose(shard, command, group::Tag(tag), group::Urgency::kNow),
                raft::Refusal::kNone);
    });
  }
  [[nodiscard]] std::uint32_t shards() const { return groups_.shards(); }
  // Before anything is proposed.
  [[nodiscard]] std::uint32_t Loaded() const {
    std::uint32_t sum = 0;
    for (const std::uint32_t count : counts_) sum += count;
    return sum;
  }

  Tally tally;
  Gauge quiet_groups;

 private:
  bool OnTurn(std::uint64_t now_ms) override {
    groups_.Receive(now_ms);
    groups_.Submit();
    std::int64_t quiet = 0;
    for (std::uint32_t shard = 0; shard < shards(); ++shard) {
      quiet += groups_.host()->Find(raft::GroupId(shard + 1))->Quiet() ? 1 : 0;
    }
    quiet_groups.Set(quiet);
    if (groups_.Stopped() && !loop_.stopping()) loop_.RequestStop();
    return false;
  }

  Storage storage_;
  net::WorkerLoop loop_;
  replica::ShardGroups groups_;
  std::vector<std::uint32_t> counts_;
};

bool Eventually(const std::function<bool()>& condition) {
  const auto until = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

TEST(ShardGroups, LeadAnswerAndStartWithNothingToReplay) {
  const Folder folder;
  config::Settings settings;
  settings.node.name = "tern-0";
  settings.node.data_dir = folder.path().string();
  settings.storage.table_memory = 8U << 20U;
  settings.storage.free_bytes_min = 0;
  constexpr std::uint32_t kEach = 20;
  std::uint32_t shards = 0;
  {
    Life life(settings);
    shards = life.shards();
    EXPECT_EQ(shards, 16u);
    ASSERT_TRUE(Eventually([&] { return life.tally.leads == shards; }));
    for (std::uint32_t i = 0; i < kEach; ++i) {
      for (std::uint32_t shard = 0; shard < shards; ++shard) life.Propose(shard, i + 1);
    }
    ASSERT_TRUE(Eventually([&] { return life.tally.answered == kEach * shards; }));
  }
  {
    Life life(settings);
    ASSERT_TRUE(Eventually([&] { return life.tally.leads == shards; }));
    EXPECT_EQ(life.Loaded(), kEach * shards);
    EXPECT_EQ(life.tally.applied, 0u);
  }
}

TEST(ShardGroups, IdleStandaloneGroupsStopTickingAndStillCommit) {
  const Folder folder;
  config::Settings settings;
  settings.node.name = "tern-0";
  settings.node.data_dir = folder.path().string();
  settings.storage.free_bytes_min = 0;
  Life life(settings);
  for (std::uint32_t round = 1; round <= 2; ++round) {
    ASSERT_TRUE(Eventually([&] { return life.quiet_groups.Value() == life.shards(); }));
    life.Propose(3, round);
    ASSERT_TRUE(Eventually([&] { return life.tally.answered == round; }));
  }
}

}  // namespace
}  // namespace tern::node
