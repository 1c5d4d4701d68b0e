// Replicas look at slices of their states: the same log gives the same numbers wherever messages
// are, and a difference in any kind of row shows.

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/state/shard.h"
#include "tests/store/state/likely_entry.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

constexpr table::ShardId kSlicedShard(3);
constexpr StatePlace kBeginning{StatePart::kSessions, {}};
constexpr StatePlace kEnd{StatePart::kRest, {}};

std::uint64_t Look(Shard& shard, const StatePlace& after, const StatePlace& last) {
  Applied applied;
  const Status status = shard.Apply(EncodeEntry({0, CompareEntry{after, last}}), applied);
  EXPECT_TRUE(status.ok()) << status.sentence();
  EXPECT_TRUE(applied.hash.has_value());
  return applied.hash.value_or(0);
}
std::uint64_t LookAtAll(Shard& shard) {
  return Look(shard, kBeginning, kEnd);
}

void Apply(Shard& shard, const std::vector<std::uint8_t>& entry) {
  Applied applied;
  const Status status = shard.Apply(entry, applied);
  ASSERT_TRUE(status.ok()) << status.sentence();
}

void Checkpoint(Shard& shard, table::Engine& engine) {
  table::Batch batch = engine.NewBatch(kSlicedShard);
  shard.Checkpoint(batch);
  batch.SetState({1, 1, {}});
  ASSERT_TRUE(engine.Commit(std::move(batch)).ok());
  shard.CheckpointDone(true);
}

// One replica has everything in memory, one lets its messages go, one begins anew from its tables.
TEST(Slices, AreTheSameWhereverMessagesAre) {
  TableRig tables;
  LikelyEntry likely(7);
  Shard here({});
  auto away = std::make_unique<Shard>(ShardLimits());
  std::size_t were_away = 0;
  for (int step = 0; step < 3000; ++step) {
    const std::vector<std::uint8_t> entry = likely.Make(here);
    Apply(here, entry);
    Apply(*away, entry);
    if (step % 50 == 0) {
      Checkpoint(*away, tables.engine());
      away->LetGo(0);
      if (step % 200 == 0) {
        away = std::make_unique<Shard>(ShardLimits());
        ASSERT_TRUE(away->Load(tables.engine(), kSlicedShard, false).ok());
      }
    }
    were_away += away->totals().queued_bytes < here.totals().queued_bytes ? 1 : 0;
    ASSERT_EQ(LookAtAll(here), LookAtAll(*away)) << "step " << step;
  }
  EXPECT_GT(were_away, 1000u);
}

// A small state with a row of every kind; each field changes one of them.
class State {
 public:
  std::uint32_t window = 3;
  std::string user = "ann";
  std::string will = "will";
  mqtt::QoS subscribed = mqtt::QoS::k1;
  std::string queued = "queued";
  std::uint16_t packet_id = 7;
  std::string cursor = "cursor";
  std::string retained = "retained";
  std::string published = "published";
  std::uint64_t number = 5;
  std::uint64_t now_ms = 1000;

  std::unique_ptr<Shard> Make() const {
    auto shard = std::make_unique<Shard>(ShardLimits());
    const auto apply = [&](EntryFields fields) {
      Applied applied;
      EXPECT_TRUE(shard->Apply(EncodeEntry({now_ms, std::move(fields)}), applied).ok());
      return applied.session;
    };
    OpenEntry open{"c",
                   ConnectionId(1),
                   false,
                   1000,
                   static_cast<std::uint16_t>(window),
                   WillFields{9, Message("w", will), {}},
                   user,
                   Incarnation(1)};
    const SessionId session = apply(open);
    session::SubscriptionOptions options;
    options.qos = subscribed;
    apply(SubscribeEntry{session, {{"a", options, true}}});
    apply(ReplayEntry{session, 1, 1, false, cursor, {}});
    apply(EnqueueEntry{
        Message("a", queued), {{session, mqtt::QoS::k1, false, {}, {}}}, {SourceId(4), number}});
    apply(TakeQos2Entry{session, packet_id, Message("p", published)});
    apply(RetainEntry{Message("r", retained), {}});
    apply(OpenEntry{"d", ConnectionId(2), false, 1000, 3, {}, {}, Incarnation(1)});
    return shard;
  }

 private:
  static mqtt::MessageView Message(std::string_view topic, std::string_view payload) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    return message;
  }
};

TEST(Slices, ShowADifferenceInAnyKindOfRow) {
  const StatePlace c{StatePart::kSessions, "c"};
  const StatePlace d{StatePart::kSessions, "d"};
  const StatePlace r{StatePart::kRetained, "r"};
  const std::vector<std::pair<StatePlace, StatePlace>> slices = {
      {kBeginning, c}, {c, d}, {d, r}, {r, kEnd}};
  const auto look = [&](const State& state) {
    const std::unique_ptr<Shard> shard = state.Make();
    std::vector<std::uint64_t> hashes;
    for (const auto& [after, last] : slices) hashes.push_back(Look(*shard, after, last));
    return hashes;
  };
  const std::vector<std::uint64_t> right = look(State());
  ASSERT_EQ(look(State()), right);
  struct Case {
    const char* what;
    std::function<void(State&)> change;
    std::size_t slice;  // where it shows, and nowhere else
  };
  const std::vector<Case> cases = {
      {"session", [](State& state) { state.window = 4; }, 0},
      {"user", [](State& state) { state.user = "bob"; }, 0},
      {"will", [](State& state) { state.will = "wilt"; }, 0},
      {"subscription", [](State& state) { state.subscribed = mqtt::QoS::k2; }, 0},
      {"queue", [](State& state) { state.queued = "longer!"; }, 0},
      {"received QoS 2", [](State& state) { state.packet_id = 8; }, 0},
      {"replay", [](State& state) { state.cursor = "cursos"; }, 0},
      {"retained", [](State& state) { state.retained = "retainee"; }, 2},
      {"outbox", [](State& state) { state.published = "publishee"; }, 3},
      {"numbers of sources", [](State& state) { state.number = 6; }, 3},
      {"time", [](State& state) { state.now_ms = 1001; }, 3},
  };
  for (const Case& one : cases) {
    State state;
    one.change(state);
    const std::vector<std::uint64_t> hashes = look(state);
    for (std::size_t slice = 0; slice < slices.size(); ++slice) {
      EXPECT_EQ(hashes[slice] != right[slice], slice == one.slice) << one.what << " in " << slice;
    }
  }
}

// Nodes of another version have this number for this state, or all of them would seem wrong.
TEST(Slices, HaveTheNumbersThatOtherVersionsGiveThem) {
  EXPECT_EQ(LookAtAll(*State().Make()), 13390671987576071968U)
      << "what is looked at has changed: give the entry a new version (FORMAT.md)";
}

}  // namespace
}  // namespace tern::replica
