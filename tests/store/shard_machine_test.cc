// A shard's machine on a follower that gets the state of another node.
#include "broker/store/shard_machine.h"

#include <gtest/gtest.h>

#include <optional>
#include <thread>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/likely_entry.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

constexpr table::ShardId kShard(5);

std::vector<std::uint8_t> Retain(std::string_view payload) {
  mqtt::MessageView message;
  message.topic = "kept";
  message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  message.retain = true;
  return EncodeEntry({1, RetainEntry{message, {}}});
}

TEST(ShardMachine, AStateFromAnotherNodeTakesThePlaceOfItsOwn) {
  std::optional<TestedStore::Environment> with;
  StoreRig rig({}, [&with](const TestedStore::Environment& environment) {
    with.emplace(environment);
    return MakeModelStore(environment);
  });
  TableRig tables;
  InstantHosting host(1, nullptr, &tables.engine());
  StandaloneMembership membership;
  session::Outbox outbox;
  EventAdapter events(with->events);
  SharedState shared(with->index, {});
  Store store({shared, with->settings, outbox, with->counters, events, host, membership}, {});
  const auto machine = std::make_unique<ShardMachine>(ShardLimits{}, store.shard(0), 0);
  raft::Entry own;
  own.data = SharedBytes::Copy(Retain("old"));
  machine->Apply(own, group::Tag(0));

  Shard other({});
  LikelyEntry entries(1);
  Applied applied;
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(other.Apply(entries.Make(other), applied).ok());
  ASSERT_TRUE(other.Apply(Retain("new"), applied).ok());
  table::Batch batch = tables.engine().NewBatch(kShard);
  other.Checkpoint(batch);
  const table::ShardState state{501, 1, {}};
  batch.SetState(state);
  ASSERT_TRUE(tables.engine().Commit(std::move(batch)).ok());

  const std::uint64_t before = machine->shard().Hash();
  ASSERT_GT(other.totals().queued, 0u);
  std::function<void()> put_in_place;
  std::thread([&] { put_in_place = machine->LoadAside(tables.engine(), kShard, state); }).join();
  EXPECT_EQ(machine->shard().Hash(), before);
  put_in_place();
  put_in_place = nullptr;
  EXPECT_EQ(machine->shard().now_ms(), other.now_ms());
  EXPECT_EQ(machine->shard().totals().sessions, other.totals().sessions);
  EXPECT_EQ(machine->shard().totals().subscriptions, other.totals().subscriptions);
  EXPECT_EQ(machine->shard().totals().queued, other.totals().queued);
  EXPECT_EQ(machine->YoungBytes(), 0u);

  // Its leader reads the new one.
  machine->LeadershipGained(raft::Term(1));
  store.router().Submit(0, request::ScanRetained{{0, 0, 1}, 1, 10, "kept", ""});
  do {
    store.Run(0);
  } while (store.is_busy());
  EXPECT_EQ(rig.TakeRetainedPage(), (std::map<std::string, std::string>{{"kept", "new"}}));
}

}  // namespace
}  // namespace tern::replica
