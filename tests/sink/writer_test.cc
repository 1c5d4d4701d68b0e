// A Writer between a real store and a scripted target, on virtual time (G12).

#include "broker/sink/writer.h"

#include <map>
#include <random>

#include "tests/session/stream_rig.h"

namespace tern::sink {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

// Rejects the payloads that begin with `rejected`, and cannot encode those that begin with "?".
struct ScriptedDatabase : Target {
  struct Data {
    std::vector<std::string> rows;
    std::vector<std::uint64_t> times_us;
    std::map<std::uint32_t, Cursor> cursors;
  };

  Result Open() override { return {}; }
  [[nodiscard]] bool keeps_cursor() const override { return has_cursors; }
  Result LoadCursor(Cursor& cursor) override {
    Cursor& stored = data.cursors[cursor.partition];
    if (stored.generation < cursor.generation) stored = cursor;
    cursor = stored;
    return {};
  }
  void ClearBatch() override { batch.clear(); }
  std::optional<std::string> Add(const Item& item) override {
    if (AsText(item.message.payload).starts_with('?')) return "no\nvalue\xff";
    batch.push_back(item);
    return std::nullopt;
  }
  Result Write(const Cursor& cursor, std::uint64_t next_offset) override {
    sizes.push_back(batch.size());
    if (!failure.ok() && !commits_anyway) return failure;
    Cursor& stored = data.cursors[cursor.partition];
    if (has_cursors && stored.offset != cursor.offset) return {Result::Kind::kMoved};
    for (const Item& item : batch) {
      if (AsText(item.message.payload).starts_with(rejected))
        return {Result::Kind::kRejected, "bad"};
    }
    for (const Item& item : batch) {
      data.rows.emplace_back(AsText(item.message.payload));
      data.times_us.push_back(item.time_us);
    }
    stored.offset = next_offset;
    return failure;
  }
  [[nodiscard]] std::string DescribeBatch() const override { return {}; }

  Data data;
  std::vector<Item> batch;
  std::vector<std::size_t> sizes;  // of all attempts
  Result failure;
  bool commits_anyway = false;
  bool has_cursors = true;
  char rejected = '!';
};

class SinkWriter : public session::StreamRig {
 protected:
  SinkWriter() {
    defined.streams.erase(2);
    queue() = {.id = 2, .name = "q", .stream = 1, .filter = "s/0", .is_sink = true};
    settings.source = {.name = "q", .filter = "s/0", .stream = "s"};
    settings.batch_messages = 8;
    rig.store().first().store().node().on_sink_reply = [this](const auto& reply) {
      writer->TakeReply(reply);
    };
    Define();
    Restart();
  }
  ~SinkWriter() override {
    rig.store().first().store().node().on_sink_reply = [](const auto&) {};
  }

  // The calls of the old writer's last step are lost.
  void Restart() {
    calls.clear();
    writer.emplace(Writer::Environment{
        settings, target, shared,
        [this](streams::Call&& call) { calls.push_back(std::move(call)); },
        [] { return static_cast<std::int64_t>(session::Rig::ReadClock() / 1000); },
        ++restarts << 32U});
    Assign();
  }
  void Assign(bool leads = true) {
    writer->Assign(*rig.store().shared().catalog_source.Get(), {leads});
  }
  // False if the writer is idle.
  bool Step() {
    for (streams::Call& call : std::exchange(calls, {})) {
      rig.store().first().store().router().CallStream(replica::SinksOf({}), std::move(call));
    }
    rig.Settle();
    const auto now_ms = static_cast<std::int64_t>(session::Rig::ReadClock() / 1'000'000);
    return writer->Step() <= now_ms || !calls.empty();
  }
  void RunFor(int ms, int step_ms = 50) {
    for (; ms >= 0; ms -= step_ms) {
      while (Step()) {
      }
      if (ms > 0) Pass(step_ms);
    }
  }
  const replica::QueuePosition& position() { return *state().FindQueue({2}); }

  config::Sink settings;
  ScriptedDatabase target;
  WriterShared shared;
  std::vector<streams::Call> calls;
  std::optional<Writer> writer;
  std::uint64_t restarts = 0;
};

TEST_F(SinkWriter, WritesFullBatchesAtOnceAndTheRestAfterTheWait) {
  const Texts all = PublishNumbers("s/", 19);
  RunFor(0);
  EXPECT_THAT(target.sizes, ElementsAre(8, 8));
  RunFor(50);
  EXPECT_EQ(target.data.rows, all);
  Publish("s/other", "x");
  RunFor(500);
  EXPECT_EQ(position().next_offset, 20U);
  EXPECT_EQ(position().finished, 19U);
}

TEST_F(SinkWriter, NoRowIsMissingOrRepeatedThroughCrashesAndLostCommits) {
  std::mt19937 random(1);
  Texts good;
  Texts bad;
  settings.retry_max = settings.retry_min;
  for (int i = 0; i < 300; ++i) {
    const char kind = "!?......"[random() % 8];
    Publish("s/0", (kind == '.' ? good : bad).emplace_back(kind + std::to_string(i)));
    for (int step = 0; step < 3; ++step) {
      target.failure.kind = random() % 8 == 0 ? Result::Kind::kRetry : Result::Kind::kOk;
      target.commits_anyway = random() % 2 == 0;
      Step();
      if (random() % 15 == 0) Restart();
    }
    Pass(50);
  }
  target.failure = {};
  RunFor(1000);
  EXPECT_EQ(target.data.rows, good);
  EXPECT_EQ(ReadAll("q.dead"), bad);
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"),
              testing::Each(testing::AnyOf("bad", "no value?")));
}

TEST_F(SinkWriter, PausesLongerAfterEachFailureUntilTheRecordIsSkipped) {
  target.has_cursors = false;
  target.failure = {Result::Kind::kRetry, "status 500"};
  PublishNumbers("s/", 8);
  RunFor(1450);
  EXPECT_THAT(target.sizes, SizeIs(4));  // at 0, 100, 300 and 700 ms
  target.failure.retry_after_ms = 3'600'000;
  RunFor(30'000, 1000);
  EXPECT_THAT(target.sizes, SizeIs(5));
  RunFor(1000, 1000);
  EXPECT_THAT(target.sizes, SizeIs(6));
  EXPECT_EQ(writer->ListStates().at(0).kind, PartitionState::Kind::kRetrying);
  target.failure = {};
  writer->Skip();
  RunFor(0);
  EXPECT_THAT(target.data.rows, SizeIs(7));
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"), ElementsAre("skipped: status 500"));
  EXPECT_EQ(writer->ListStates().at(0).kind, PartitionState::Kind::kRunning);
}

TEST_F(SinkWriter, TheNextLeaderDoesNotWriteADeadLetter) {
  Publish("s/0", "!");
  RunFor(50);
  ASSERT_EQ(position().dead_letters, 1U);
  ASSERT_EQ(position().next_offset, 0U);
  target.rejected = 'x';
  Restart();
  RunFor(600);
  EXPECT_THAT(target.data.rows, IsEmpty());
  EXPECT_EQ(position().next_offset, 1U);
}

TEST_F(SinkWriter, SkipsNothingForADatabaseThatIsAhead) {
  RunFor(0);
  PublishNumbers("s/", 3);
  target.data.cursors[0].offset = 9;
  RunFor(500);
  EXPECT_THAT(writer->ListStates().at(0).last_error, testing::HasSubstr("ahead of the stream"));
  EXPECT_EQ(position().next_offset, 0U);
}

TEST_F(SinkWriter, WritesNothingWhileItsSettingsAreNotInEffect) {
  settings.source.stream = "other";
  Restart();
  PublishNumbers("s/", 1);
  RunFor(100);
  EXPECT_THAT(target.sizes, IsEmpty());
}

TEST_F(SinkWriter, RefillsARestoredDatabase) {
  PublishNumbers("s/", 1);
  RunFor(50);
  const ScriptedDatabase::Data backup = target.data;
  PublishNumbers("s/", 2);
  RunFor(50);
  for (const ScriptedDatabase::Data& restored : {backup, ScriptedDatabase::Data()}) {
    target.data = restored;
    RunFor(12'000, 1000);
    EXPECT_THAT(target.data.rows, ElementsAre("0", "1", "2"));
  }
}

TEST_F(SinkWriter, ARetriedRecordKeepsItsTimeAndIsWrittenOnceAfterARefillOrSeek) {
  for (const char* payload : {"!", "a"}) Publish("s/0", payload);
  RunFor(50);
  target.rejected = 'x';
  calls.push_back({1, 0, streams::call::Retry{{2}, streams::kNever}});
  RunFor(50);
  ASSERT_THAT(target.data.rows, ElementsAre("a", "!"));
  EXPECT_LT(target.data.times_us[1], target.data.times_us[0]);
  target.data = {};
  RunFor(12'000, 1000);
  EXPECT_THAT(target.data.rows, ElementsAre("!", "a"));

  queue().is_paused = true;
  Define();
  Assign();
  target.data.rows.clear();
  calls.push_back({2, 0, streams::call::SetQueue{{2}, 0}});
  RunFor(100);
  EXPECT_EQ(target.data.cursors[0].offset, 0U);
  EXPECT_THAT(target.data.rows, IsEmpty());
  queue().is_paused = false;
  Define();
  Assign();
  RunFor(50);
  EXPECT_THAT(target.data.rows, ElementsAre("!", "a"));
}

TEST_F(SinkWriter, OnlyTheLeaderWritesAndNothingAgesOutMeanwhile) {
  stream().retention.max_age_ms = 1000;
  Define();
  Assign(false);
  Publish("s/0", "expired", 1);
  RunFor(5000, 1000);
  EXPECT_THAT(target.sizes, IsEmpty());
  EXPECT_EQ(TrySubscribe(Connect("thief"), "$queue/q"), 0x8F);
  Assign();
  RunFor(50);
  EXPECT_THAT(target.data.rows, ElementsAre("expired"));
}

}  // namespace
}  // namespace tern::sink
