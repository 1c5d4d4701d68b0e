// A sink whose database or broker goes back in time. Each message ends up in the table once, or
// the sink stops and gives advice that leads there (G12).

#include <random>
#include <set>

#include "tests/sink/writer_rig.h"
#include "tests/support/seed.h"

namespace tern::sink {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Cause = Stop::Cause;

// Of an idle sink, which checks its cursor every 10 s.
constexpr int kNoticeMs = 12'000;

class SinkRestore : public SinkWriter {
 protected:
  ScriptedDatabase::Data WriteAndBackUp(int count) {
    PublishNumbers("s/", count);
    RunFor(600);
    return target.data;
  }
  void Restore(const ScriptedDatabase::Data& backup) {
    target.data = backup;
    RunFor(kNoticeMs, 1000);
  }
  Cause GetStopCause() {
    return GetState().kind == PartitionState::Kind::kStopped ? target.data.cursor->stop.cause
                                                             : Cause::kNone;
  }
  // The sink reads the stream "q" instead.
  void OwnStream(std::uint64_t max_bytes) {
    defined.streams[4] = {4, "own",   streams::Stream::Role::kOfQueue, 1,   0,
                          0, {"own"}, {streams::kNever, max_bytes},    true};
    defined.streams[5] = {5, "own.dead", streams::Stream::Role::kDeadLetters, 1, 0,
                          0, {},         {streams::kNever, max_bytes}};
    defined.queues[4] = {.id = 4, .name = "own", .stream = 4, .filter = "own", .is_sink = true};
    defined.last_id = 5;
    settings.source = {.name = "own", .filter = "own"};
    Define();
    Restart();
  }
};

TEST_F(SinkRestore, ARestoredDatabaseIsRefilledAlsoAcrossASeek) {
  const ScriptedDatabase::Data backup = WriteAndBackUp(1);
  WriteAndBackUp(2);
  for (const std::uint64_t start : {3, 2, 0}) {
    if (start < 3) target.data.DeleteFrom(target.data.times_us[start]);
    Seek(start);
    RunFor(100);
    Restore(backup);
    EXPECT_THAT(target.data.rows, ElementsAre("0", "1", "2"));
  }
  EXPECT_EQ(position().lost, 0U);
}

TEST_F(SinkRestore, AMissingCursorIsAwaitedAndNeverCreated) {
  const ScriptedDatabase::Data backup = WriteAndBackUp(1);
  WriteAndBackUp(1);
  Restore({});
  Restart();
  RunFor(100);
  EXPECT_EQ(target.data.cursor, std::nullopt);
  EXPECT_EQ(GetState().last_error, kCursorMissing);
  Restore(backup);
  EXPECT_THAT(target.data.rows, ElementsAre("0", "1"));

  Restore({});
  Seek(1);
  RunFor(100);
  EXPECT_THAT(target.data.rows, ElementsAre("1"));
}

TEST_F(SinkRestore, AnOwnStreamRefillsWhileItHasRoomAndCountsTheRestAsLostOnce) {
  OwnStream(32'000);
  RunFor(100);
  const ScriptedDatabase::Data empty = target.data;
  const auto write = [this](int count) {
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(Publish("own", std::string(900, 'a')), mqtt::Reason::kSuccess);
      RunFor(100);
    }
  };
  const auto count_lost = [this] { return state().FindQueue({4})->lost; };
  write(10);
  Restore(empty);
  EXPECT_EQ(target.data.rows.size(), 10U);
  EXPECT_EQ(count_lost(), 0U);

  write(40);
  Restore(empty);
  Restart();
  RunFor(100);
  EXPECT_GT(count_lost(), 0U);
  EXPECT_GE(target.data.rows.size(), 10U);
  EXPECT_EQ(target.data.rows.size() + count_lost(), 50U);

  session::Rig::Stall(std::chrono::hours(25));
  RunFor(2000);
  EXPECT_EQ(state().GetLog({4}).GetBytes(), 0U);
}

TEST_F(SinkRestore, TheSeekThatEndsAStopCountsWhatTheStreamHasTrimmed) {
  OwnStream(32'000);
  for (const char* payload : {"!", "a"}) Publish("own", payload);
  const ScriptedDatabase::Data backup = WriteAndBackUp(0);
  const auto seek_to_oldest = [this] {
    CallLeader(streams::call::SetQueue{{4}, 0});
    RunFor(1000);
  };
  target.rejected = 'x';
  target.data.DeleteFrom(0);
  seek_to_oldest();
  for (int i = 0; i < 40; ++i) {
    Publish("own", std::string(900, 'a'));
    RunFor(100);
  }
  Restore(backup);
  ASSERT_EQ(GetStopCause(), Cause::kBeforeFork);
  seek_to_oldest();
  EXPECT_EQ(GetState().last_error, "");
  const std::uint64_t lost = state().FindQueue({4})->lost;
  EXPECT_GT(lost, 0U);
  EXPECT_EQ(target.data.rows.size() - backup.rows.size() + lost, 40U);
}

TEST_F(SinkRestore, TheSeekAfterForgottenRetriesPassesOverNothing) {
  for (const char* payload : {"!", "a"}) Publish("s/0", payload);
  RunFor(600);
  // As after a boot from a snapshot, the cursor is of a generation that the shard never had.
  ++target.data.cursor->generation;
  for (const char* payload : {"b", "c"}) Publish("s/0", payload);
  RunFor(kNoticeMs, 1000);
  ASSERT_EQ(GetStopCause(), Cause::kRetriesForgotten);
  EXPECT_THAT(target.data.rows, ElementsAre("a"));
  target.is_away = true;
  RunFor(60'000, 1000);
  EXPECT_THAT(GetState().last_error, HasSubstr(kDeadLettersUncertain));
  target.is_away = false;

  target.data.DeleteFrom(target.data.cursor->stop.time_us);
  Seek(4);
  RunFor(1000);
  EXPECT_THAT(target.data.rows, ElementsAre("a", "b", "c"));
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("!"));
  EXPECT_EQ(position().lost, 0U);
}

TEST_F(SinkRestore, ACursorBeyondTheStreamStopsTheSinkUntilASeek) {
  WriteAndBackUp(2);
  constexpr std::uint64_t kAheadUs = 100'000'000;
  // Of release 0.8, and of a time that this broker's clock reaches only in the long run below.
  for (const bool has_sequence : {false, true}) {
    const std::size_t rows = target.data.rows.size();
    target.data.cursor = {target.data.cursor->generation, rows + 3,
                          has_sequence ? ReadWallUs() + kAheadUs : 0};
    RunFor(kNoticeMs, 1000);
    PublishNumbers("s/", 5);
    RunFor(200'000, 10'000);
    Restart();
    RunFor(100);
    EXPECT_EQ(GetStopCause(), Cause::kTargetAhead);
    EXPECT_THAT(GetState().last_error, HasSubstr("ahead of the stream"));
    EXPECT_EQ(position().next_offset, rows);
    Seek(rows);
    RunFor(100);
    EXPECT_EQ(target.data.rows.size(), rows + 5);
  }
}

TEST_F(SinkRestore, ARetriedRecordKeepsItsTimeAndIsWrittenOnceAfterARefillOrSeek) {
  const ScriptedDatabase::Data empty = WriteAndBackUp(0);
  for (const char* payload : {"!", "a"}) Publish("s/0", payload);
  RunFor(50);
  target.rejected = 'x';
  RetryAll();
  RunFor(50);
  ASSERT_THAT(target.data.rows, ElementsAre("a", "!"));
  EXPECT_LT(target.data.times_us[1], target.data.times_us[0]);

  target.data.DeleteFrom(target.data.times_us[0]);
  Seek(1);
  RunFor(600);
  EXPECT_THAT(target.data.rows, ElementsAre("!", "a"));
  Restore(empty);
  EXPECT_THAT(target.data.rows, ElementsAre("!", "a"));
}

TEST_F(SinkRestore, ASeekRevokesDeadLettersOnlyWhenTheSinkResumes) {
  for (const char* payload : {"!", "a"}) Publish("s/0", payload);
  const ScriptedDatabase::Data backup = WriteAndBackUp(0);
  SetPaused(true);
  for (const std::uint64_t start : {0, 2}) Seek(start);
  SetPaused(false);
  RunFor(100);
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("!"));

  target.rejected = 'x';
  target.data.DeleteFrom(0);
  Seek(0);
  RunFor(100);
  EXPECT_THAT(target.data.rows, ElementsAre("!", "a"));
  EXPECT_THAT(ReadAll("q.dead"), IsEmpty());
  Restore(backup);
  EXPECT_EQ(GetStopCause(), Cause::kBeforeFork);
}

// Plays a seed. Its first steps are the same each time, so a second broker that plays fewer of them
// is a snapshot of the first.
class SinkHistory : public SinkRestore {
 public:
  explicit SinkHistory(std::uint64_t seed) : random_(seed) {
    settings.retry_max = settings.retry_min;
    RunFor(100);
    backups_.push_back(target.data);
  }

  void Play(int steps) {
    for (; steps > 0; --steps) {
      const std::uint64_t choice = random_() % 20;
      if (choice < 7) PublishSome();
      if (choice == 7) Restart();
      if (choice == 8 || choice == 9) RetryAll();
      if (choice == 10 || choice == 11) target.rejected = "!#x"[random_() % 3];
      if (choice == 12 || choice == 13) BackUp();
      if (choice == 14) RestoreAny();
      if (choice == 15) SeekBack();
      for (std::uint64_t left = random_() % 8; left > 0; --left) {
        target.failure.kind = random_() % 10 == 0 ? Result::Kind::kRetry : Result::Kind::kOk;
        target.commits_anyway = random_() % 2 == 0;
        Step();
        if (random_() % 12 == 0) Restart();
      }
      target.failure = {};
      Pass(50);
    }
  }

  // What outlives a broker.
  struct Outside {
    ScriptedDatabase::Data data;
    std::uint64_t wall_us;
    int published;
    std::vector<ScriptedDatabase::Data> backups;
  };
  Outside Leave() { return {target.data, ReadWallUs(), published, backups_}; }
  void BootFromSnapshot(const Outside& outside) {
    // Whatever the lost broker alone had is not owed, but nothing may be there twice.
    is_rolled_back_ = true;
    dead_letters_lost_ = outside.data.cursor->dead_letters > position().dead_letters;
    lost_from_ = messages_.size();
    wall_offset_us += static_cast<std::int64_t>(outside.wall_us - ReadWallUs()) + 60'000'000;
    published = outside.published;
    target.data = outside.data;
    backups_ = outside.backups;
    for (const std::string& row : target.data.rows) {
      if (std::ranges::count(messages_, row) == 0) orphans_.push_back(row);
    }
    Restart();
    PublishSome();
    Settle();
    backups_.push_back(target.data);
  }

  void Finish() {
    Settle();
    target.rejected = 'x';
    RetryAll();
    Settle();
    std::multiset<std::string> rows(target.data.rows.begin(), target.data.rows.end());
    for (const std::string& row : rows) EXPECT_EQ(rows.count(row), 1U) << row;
    std::size_t missing = 0;
    for (std::size_t i = 0; i < messages_.size(); ++i) {
      if (rows.contains(messages_[i])) continue;
      ++missing;
      EXPECT_TRUE(dead_letters_lost_ && i < lost_from_) << messages_[i] << " is missing";
    }
    for (const std::string& row : orphans_) missing_orphans += 1 - rows.count(row);
    EXPECT_GE(position().lost, missing + missing_orphans);
    EXPECT_TRUE(is_rolled_back_ || position().lost == 0);
    EXPECT_THAT(ReadAll("q.dead"), IsEmpty());
  }

  // The operator could not tell what the table lacks; the sink has rightly stopped.
  bool has_given_up = false;
  std::set<Cause> stops;
  std::size_t missing_orphans = 0;

 private:
  void TestBody() override {}

  void PublishSome() {
    for (std::uint64_t left = 1 + random_() % 4; left > 0; --left) {
      Publish("s/0", messages_.emplace_back("!#aaaa"[random_() % 6] + std::to_string(published++)));
    }
  }

  void BackUp() {
    RunFor(0);
    if (target.data.cursor->stop.cause == Cause::kNone) backups_.push_back(target.data);
  }

  void RestoreAny() { target.data = backups_[random_() % backups_.size()]; }

  // As the manual says, sometimes while the database is away and then restored.
  void SeekBack() {
    Settle();
    if (target.data.times_us.empty()) return;
    const std::uint64_t time_us = target.data.times_us[random_() % target.data.times_us.size()];
    const ScriptedDatabase::Data& backup = backups_[random_() % backups_.size()];
    target.is_away = random_() % 3 == 0 && backup.cursor->mark() < target.data.cursor->mark();
    Refill(time_us);
    if (!target.is_away) return;
    RunFor(6000, 1000);
    target.data = backup;
    target.is_away = false;
  }

  void Refill(std::uint64_t time_us) {
    SetPaused(true);
    replica::StreamScan scan({.key = {1}, .from = {.time_us = time_us}, .records_max = 0}, {}, 0);
    ASSERT_EQ(state().GetLog({1}).Scan(scan), 0U);
    Seek(scan.from().offset);
    RunFor(300);
    target.data.DeleteFrom(time_us);
    SetPaused(false);
  }

  // Follows the advice of each stop.
  void Settle() {
    RunFor(kNoticeMs, 1000);
    const Cause cause = GetStopCause();
    if (cause == Cause::kNone) return;
    stops.insert(cause);
    const Cursor cursor = *target.data.cursor;
    ASSERT_NE(cause, Cause::kTargetAhead);
    has_given_up = has_given_up || cause == Cause::kRetriesForgotten;
    Refill(cause == Cause::kSeekOvertaken ? cursor.sequence_us : cursor.stop.time_us);
    RunFor(2000, 100);
    ASSERT_EQ(GetState().kind, PartitionState::Kind::kRunning);
  }

  std::mt19937_64 random_;
  std::vector<std::string> messages_;
  std::vector<std::string> orphans_;  // Only the table had them when the broker booted.
  std::vector<ScriptedDatabase::Data> backups_;
  bool is_rolled_back_ = false;
  bool dead_letters_lost_ = false;
  std::size_t lost_from_ = 0;
};

TEST(SinkHistories, RestoresSeeksRetriesAndCrashesInAnyOrder) {
  const std::uint64_t first = TestSeed();
  std::set<Cause> stops;
  for (std::uint64_t seed = 0; seed < 25 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    SinkHistory history(first + seed);
    history.Play(80);
    history.Finish();
    stops.merge(history.stops);
  }
  EXPECT_THAT(stops, testing::Contains(Cause::kBeforeFork));
}

TEST(SinkHistories, TheBrokerBootsFromASnapshot) {
  const std::uint64_t first = TestSeed();
  int finished = 0;
  std::size_t missing_orphans = 0;
  for (std::uint64_t seed = 0; seed < 25 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const int before = 5 + static_cast<int>(seed);
    std::optional<SinkHistory> history(std::in_place, first + seed);
    history->Play(before);
    const ScriptedDatabase::Data at_snapshot = history->Leave().data;
    history->Play(6);
    const SinkHistory::Outside outside = history->Leave();
    history.emplace(first + seed);
    history->Play(before);
    ASSERT_EQ(history->Leave().data.cursor, at_snapshot.cursor);
    ASSERT_EQ(history->Leave().data.times_us, at_snapshot.times_us);
    history->BootFromSnapshot(outside);
    if (history->has_given_up) continue;
    history->Play(20);
    history->Finish();
    ++finished;
    missing_orphans += history->missing_orphans;
  }
  EXPECT_GT(finished, 5);
  EXPECT_GT(missing_orphans, 0U);
}

}  // namespace
}  // namespace tern::sink
