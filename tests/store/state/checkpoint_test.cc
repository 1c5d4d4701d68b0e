// A shard and its rows: whatever is applied, wherever checkpoints are made, fail or are reported
// late, and wherever the process ends: what is loaded and applied again is the same state. So it is
// when queued messages go away from memory at any time and come back page by page.

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/state/shard.h"
#include "tests/routing/random_topics.h"
#include "tests/store/state/likely_entry.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

using Bytes = std::vector<std::uint8_t>;
constexpr table::ShardId kShard(3);
constexpr table::ShardId kOther(4);

ShardLimits SmallLimits() {
  ShardLimits limits;
  limits.queue = {6, UINT64_MAX, config::QueueFull::kDropOldest};
  limits.subscriptions = 3;
  return limits;
}

class Life {
 public:
  // With `away` queued messages go away and come back at random.
  Life(std::uint64_t seed, bool away, bool bodies)
      : away_(away),
        likely_(seed, bodies),
        straight_(SmallLimits()),
        shard_(std::make_unique<Shard>(SmallLimits())) {}

  void Step() {
    switch (likely_.Below(12)) {
      case 0:
        return Checkpoint();
      case 1:
        if (likely_.Below(3) == 0) return Crash();
        return;
      case 2:
        if (away_) shard_->LetGo(likely_.Below(500));
        return;
      case 3:
        if (away_) Read();
        return;
      default:
        return Apply();
    }
  }

  // After one more checkpoint the rows are those of a shard that made only this one.
  void CompareRows() {
    // What is away for the outbox has its row in another place.
    Apply(EncodeEntry({0, TrimOutboxEntry{straight_.outbox().last_number()}}));
    Commit(*shard_, kShard, applied_.size());
    shard_->CheckpointDone(true);
    EXPECT_EQ(shard_->YoungBytes(), 0u);
    Commit(straight_, kOther, applied_.size());
    ASSERT_EQ(tables_.AllRows(kShard), tables_.AllRows(kOther));
    // And nothing but what the shard counts is young any more.
    table::Batch again = tables_.engine().NewBatch(kShard);
    shard_->Checkpoint(again);
    std::size_t deferred = 0;
    for (const auto& [source, taken] : shard_->taken()) {
      deferred += taken.deferred_enqueues.size() + taken.deferred_retains.size();
    }
    // Each has 8 bytes, and while there are any, so have the two list counts of each source.
    const std::size_t deferred_bytes = deferred == 0 ? 0 : 8 * (deferred + shard_->taken().size());
    EXPECT_LT(again.Bytes(), 200u + deferred_bytes);
    Crash();
  }

 private:
  static std::uint64_t Committed(table::Engine& engine) {
    const auto shards = engine.Shards();
    const auto found = shards.find(kShard);
    return found != shards.end() ? found->second.applied_index : 0;
  }

  void Apply() { Apply(likely_.Make(straight_)); }
  void Apply(Bytes entry) {
    applied_.push_back(std::move(entry));
    ApplyTo(straight_, applied_.back());
    ApplyTo(*shard_, applied_.back());
    ASSERT_EQ(shard_->totals().queued, straight_.totals().queued);
    if (!away_) {
      ASSERT_EQ(shard_->Hash(), straight_.Hash());
    }
  }
  static void ApplyTo(Shard& shard, const Bytes& entry) {
    Applied applied;
    const Status status = shard.Apply(entry, applied);
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void Commit(Shard& shard, table::ShardId id, std::uint64_t index) {
    table::Batch batch = tables_.engine().NewBatch(id);
    shard.Checkpoint(batch);
    batch.SetState({index, 1, {}});
    const Status status = tables_.engine().Commit(std::move(batch));
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void Checkpoint() {
    const std::uint64_t index = applied_.size();
    table::Batch batch = tables_.engine().NewBatch(kShard);
    shard_->Checkpoint(batch);
    batch.SetState({index, 1, {}});
    // Entries go on while the disk works; how it ends is not known.
    const std::uint64_t end = likely_.Below(4);
    const bool late = likely_.Below(2) == 0;
    if (!late && end != 0) Write(std::move(batch));
    for (std::uint64_t more = likely_.Below(4); more > 0; --more) Apply();
    if (late && end != 0) Write(std::move(batch));
    if (likely_.Below(8) == 0) return Crash();
    shard_->CheckpointDone(end > 1);
  }

  void Write(table::Batch batch) {
    const Status status = tables_.engine().Commit(std::move(batch));
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void Crash() {
    shard_ = std::make_unique<Shard>(SmallLimits());
    Status status = shard_->Load(tables_.engine(), kShard, !away_);
    ASSERT_TRUE(status.ok()) << status.sentence();
    if (away_) {
      ASSERT_EQ(shard_->totals().queued_bytes, 0u);
    }
    for (std::size_t i = Committed(tables_.engine()); i < applied_.size(); ++i) {
      ApplyTo(*shard_, applied_[i]);
    }
    if (away_) status = shard_->BringAll(tables_.engine(), kShard);
    ASSERT_TRUE(status.ok()) << status.sentence();
    ASSERT_EQ(shard_->Hash(), straight_.Hash());
    ASSERT_EQ(shard_->totals().queued, straight_.totals().queued);
    ASSERT_EQ(shard_->totals().queued_bytes, straight_.totals().queued_bytes);
    ASSERT_EQ(shard_->totals().subscriptions, straight_.totals().subscriptions);
    ASSERT_EQ(shard_->totals().filter_bytes, straight_.totals().filter_bytes);
    ASSERT_EQ(shard_->totals().sessions, straight_.totals().sessions);
    ASSERT_EQ(shard_->retained().bytes(), straight_.retained().bytes());
  }

  // A page of somebody's queue or of the outbox, as a leader asks for it.
  void Read() {
    std::vector<PageWanted> wanted;
    for (const auto& [client_id, record] : shard_->sessions().all()) {
      if (const auto page = shard_->NeedsPage(record->id)) wanted.push_back(*page);
    }
    if (const auto page = shard_->OutboxNeedsPage()) wanted.push_back(*page);
    if (wanted.empty()) return;
    const PageWanted one = wanted[likely_.Below(wanted.size())];
    MessagePage page;
    Status status = ReadMessagePage(tables_.engine(), kShard, one, page);
    ASSERT_TRUE(status.ok()) << status.sentence();
    for (std::uint64_t more = likely_.Below(3); more > 0; --more) Apply();
    status = shard_->TakePage(page);
    ASSERT_TRUE(status.ok()) << status.sentence();
    const auto next = shard_->NeedsPage(one.session, one.first);
    ASSERT_TRUE(!next || next->first > page.covered.last);
  }

  const bool away_;
  LikelyEntry likely_;
  TableRig tables_;
  Shard straight_;
  std::unique_ptr<Shard> shard_;
  std::vector<Bytes> applied_;
};

void Live(bool away, bool bodies = false) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 3; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    Life life(seed + round, away, bodies);
    for (int step = 0; step < 250 && !testing::Test::HasFatalFailure(); ++step) life.Step();
    if (testing::Test::HasFatalFailure()) return;
    life.CompareRows();
    if (testing::Test::HasFailure()) return;
  }
}

TEST(Checkpoint, WhateverHappensTheRowsAreTheState_G1_G2) {
  Live(false);
}

TEST(Checkpoint, WhereverMessagesAreTheStateIsTheSame_G1_G2) {
  Live(true);
}

TEST(Checkpoint, WhateverHappensBodiesHaveTheirReferences_G1) {
  Live(false, true);
  Live(true, true);
}

// ---- One thing at a time ------------------------------------------------------------------------

class Pages : public testing::Test {
 protected:
  void Apply(EntryFields fields) {
    Applied applied;
    const Status status = shard_->Apply(EncodeEntry({1000, std::move(fields)}), applied);
    ASSERT_TRUE(status.ok()) << status.sentence();
    if (applied.session.raw() != 0) session_ = applied.session;
  }
  void Open() { Apply(OpenEntry{"c", ConnectionId(++connections_), false, 1000, 3, {}, {}, {}}); }
  void Close(std::optional<std::uint32_t> expiry_s = {}) {
    Apply(CloseEntry{"c", ConnectionId(connections_), true, expiry_s, 0, {}, false});
  }
  void Enqueue(int count, std::string_view group = {}) {
    for (int i = 0; i < count; ++i) {
      mqtt::MessageView message;
      message.topic = "t";
      message.payload = std::span(kPayload);
      Apply(EnqueueEntry{message, {{session_, mqtt::QoS::k1, false, group, {}}}, {}});
    }
  }
  void Checkpoint() {
    table::Batch batch = tables_.engine().NewBatch(kShard);
    shard_->Checkpoint(batch);
    batch.SetState({1, 1, {}});
    ASSERT_TRUE(tables_.engine().Commit(std::move(batch)).ok());
    shard_->CheckpointDone(true);
  }
  Status Load(bool with_messages) {
    shard_ = std::make_unique<Shard>(ShardLimits{});
    return shard_->Load(tables_.engine(), kShard, with_messages);
  }
  // Changes rows behind the shard's back.
  void Change(const std::function<void(table::Batch&)>& change) {
    table::Batch batch = tables_.engine().NewBatch(kShard);
    change(batch);
    ASSERT_TRUE(tables_.engine().Commit(std::move(batch)).ok());
  }
  [[nodiscard]] std::size_t Rows(table::Table table) const {
    std::size_t rows = 0;
    for (const auto& [of, row] : tables_.AllRows(kShard)) rows += of == table ? 1 : 0;
    return rows;
  }
  [[nodiscard]] std::string QueueKey(std::uint64_t sequence) const {
    return table::QueueKey(table::SessionNumber(session_.raw()), sequence);
  }

  static constexpr std::uint8_t kPayload[] = {1, 2, 3};
  TableRig tables_;
  std::unique_ptr<Shard> shard_ = std::make_unique<Shard>(ShardLimits{});
  SessionId session_;
  std::uint64_t connections_ = 0;
};

TEST_F(Pages, AMessageThatIsFinishedBeforeTheCheckpointLeavesNoRow) {
  Open();
  Enqueue(3);
  Apply(AcknowledgeEntry{{{session_, 1, AcknowledgeEntry::What::kFinished},
                          {session_, 2, AcknowledgeEntry::What::kFinished}}});
  Checkpoint();
  EXPECT_EQ(Rows(table::Table::kQueues), 1u);
  EXPECT_EQ(Rows(table::Table::kQueueIndex), 2u) << "the head and one block";
  Apply(AcknowledgeEntry{{{session_, 3, AcknowledgeEntry::What::kFinished}}});
  Checkpoint();
  EXPECT_EQ(Rows(table::Table::kQueues), 0u);
  EXPECT_EQ(Rows(table::Table::kQueueIndex), 1u);
}

TEST_F(Pages, OnlyWhatTheTablesHaveIsLetGo) {
  Open();
  Enqueue(10);
  shard_->LetGo(0);
  EXPECT_FALSE(shard_->NeedsPage(session_));
  Checkpoint();
  Enqueue(1);
  shard_->LetGo(0);
  const auto wanted = shard_->NeedsPage(session_);
  ASSERT_TRUE(wanted);
  EXPECT_EQ(wanted->first, 1u);
  EXPECT_EQ(wanted->last, 10u);
  const MessageList& messages = shard_->sessions().FindClient("c")->queue.messages();
  EXPECT_FALSE(messages.At(10)->away()) << "the last one is in no table";
  EXPECT_EQ(shard_->totals().queued_bytes, messages.At(10)->cost);
  EXPECT_FALSE(shard_->NeedsPage(session_, 11));
}

TEST_F(Pages, TheIndexOfPagedOutMessagesIsPacked) {
  Open();
  Close();
  Enqueue(600);
  Checkpoint();
  Enqueue(10);
  shard_->LetGo(0);
  EXPECT_EQ(shard_->totals().packed, 600u);
  Checkpoint();
  const std::uint64_t bytes = shard_->sessions().FindClient("c")->queue.waiting_bytes();
  ASSERT_TRUE(Load(false).ok());
  EXPECT_EQ(shard_->totals().packed, 610u);
  EXPECT_EQ(shard_->sessions().FindClient("c")->queue.waiting_bytes(), bytes);
  Open();
  Close(0);
  EXPECT_EQ(shard_->totals().packed, 0u);
  Checkpoint();
  EXPECT_EQ(Rows(table::Table::kQueues) + Rows(table::Table::kQueueIndex), 0u);
}

TEST_F(Pages, WhoIsAwayForLongestIsLetGoFirst_G9) {
  std::vector<std::pair<std::string, SessionId>> clients;
  for (const char* id : {"connected", "newer", "older"}) {
    Apply(OpenEntry{id, ConnectionId(++connections_), false, 1000, 3, {}, {}, {}});
    clients.emplace_back(id, session_);
    Enqueue(2);
  }
  Checkpoint();
  Apply(CloseEntry{"older", ConnectionId(3), true, {}, 0, {}, false});
  Apply(CloseEntry{"newer", ConnectionId(2), true, {}, 0, {}, false});
  const std::uint64_t all = shard_->totals().queued_bytes;
  const auto away = [&] {
    std::vector<std::string> ids;
    for (const auto& [id, session] : clients) {
      if (shard_->NeedsPage(session)) ids.push_back(id);
    }
    return ids;
  };
  shard_->LetGo(all);
  EXPECT_EQ(away(), std::vector<std::string>());
  shard_->LetGo(all - 1);
  EXPECT_EQ(away(), std::vector<std::string>({"older"}));
  shard_->LetGo(all / 3);
  EXPECT_EQ(away(), std::vector<std::string>({"newer", "older"}));
  shard_->LetGo(0);
  EXPECT_EQ(away(), std::vector<std::string>({"connected", "newer", "older"}));
  EXPECT_EQ(shard_->totals().queued_bytes, 0u);
}

TEST_F(Pages, ALongQueueComesInPages) {
  Open();
  Enqueue(600);
  Close();
  Checkpoint();
  ASSERT_TRUE(Load(false).ok());
  std::size_t pages = 0;
  while (const auto wanted = shard_->NeedsPage(session_)) {
    MessagePage page;
    ASSERT_TRUE(ReadMessagePage(tables_.engine(), kShard, *wanted, page).ok());
    ASSERT_LE(page.rows.size(), kPageMessages);
    ASSERT_TRUE(shard_->TakePage(page).ok());
    ++pages;
  }
  EXPECT_EQ(pages, (600 + kPageMessages - 1) / kPageMessages);
  const MessageList& messages = shard_->sessions().FindClient("c")->queue.messages();
  ASSERT_EQ(messages.size(), 600u);
  EXPECT_EQ(messages.At(599)->message->view().payload.size(), 3u);
}

TEST_F(Pages, WhatAGroupsMemberLeavesAwayComesOutOfTheOutbox) {
  Open();
  Enqueue(2, "$share/g/t");
  Close();
  Checkpoint();
  ASSERT_TRUE(Load(false).ok());
  Apply(OpenEntry{"c", ConnectionId(9), true, 0, 3, {}, {}, {}});
  ASSERT_EQ(shard_->outbox().items().size(), 2u);
  Checkpoint();
  EXPECT_EQ(Rows(table::Table::kQueues), 2u) << "the session is gone, its messages are not";
  ASSERT_TRUE(Load(false).ok());
  while (const auto wanted = shard_->OutboxNeedsPage()) {
    MessagePage page;
    ASSERT_TRUE(ReadMessagePage(tables_.engine(), kShard, *wanted, page).ok());
    ASSERT_TRUE(shard_->TakePage(page).ok());
  }
  EXPECT_EQ(shard_->outbox().items()[1].group, "$share/g/t");
  EXPECT_EQ(shard_->outbox().items()[1].message->view().topic, "t");
  Apply(TrimOutboxEntry{2});
  Checkpoint();
  EXPECT_EQ(Rows(table::Table::kQueues), 0u);
  EXPECT_EQ(Rows(table::Table::kOutbox), 0u);
}

TEST_F(Pages, AMessageWithoutItsRowIsDamage) {
  Open();
  Enqueue(3);
  Close();
  Checkpoint();
  ASSERT_TRUE(Load(false).ok());
  Change([&](table::Batch& batch) { batch.Delete(table::Table::kQueues, QueueKey(2)); });
  MessagePage page;
  ASSERT_TRUE(ReadMessagePage(tables_.engine(), kShard, *shard_->NeedsPage(session_), page).ok());
  EXPECT_EQ(shard_->TakePage(page).kind(), Status::Kind::kCorrupt);
}

TEST_F(Pages, RowsThatDoNotFitEachOtherAreRefused) {
  Open();
  Enqueue(1);
  Checkpoint();
  Change([&](table::Batch& batch) {
    batch.Put(table::Table::kReceived, table::ReceivedKey(table::SessionNumber(99), 1),
              std::string_view("\1\1\0\0\0\0\0\0\0", 9));
  });
  EXPECT_EQ(Load(false).kind(), Status::Kind::kCorrupt) << "of no session";
  Change([&](table::Batch& batch) {
    batch.DeleteRange(table::Table::kReceived, "", "");
    batch.Put(table::Table::kSessions, "c", "\5");
  });
  EXPECT_EQ(Load(false).kind(), Status::Kind::kNotSupported) << "of a newer program";
}

TEST_F(Pages, LoggedLimitsAndDropCountsSurviveACheckpoint) {
  const SessionLimits limits{{2, UINT64_MAX, config::QueueFull::kRejectNewest}, 1};
  Apply(LimitsEntry{limits});
  Open();
  Enqueue(3);
  Checkpoint();
  Enqueue(2);  // changes nothing but the count
  Checkpoint();
  const std::uint64_t before = shard_->Hash();
  ASSERT_TRUE(Load(true).ok());
  EXPECT_EQ(shard_->Hash(), before);
  EXPECT_EQ(shard_->logged_limits(), limits);
  EXPECT_EQ(shard_->sessions().FindSession(session_)->queue.dropped(), 3u);
}

TEST_F(Pages, AShardSentInChunksIsTheSameShard) {
  LikelyEntry likely(5);
  for (int i = 0; i < 300; ++i) {
    Applied applied;
    ASSERT_TRUE(shard_->Apply(likely.Make(*shard_), applied).ok());
  }
  Checkpoint();
  TableRig others;
  const auto out = tables_.engine().NewExport(kShard);
  std::unique_ptr<table::Import> in;
  ASSERT_TRUE(others.engine().NewImport(kShard, in).ok());
  for (bool done = false; !done;) {
    Bytes chunk;
    ASSERT_TRUE(out->Next(1000, chunk, done).ok());
    ASSERT_TRUE(in->Add(chunk).ok());
  }
  ASSERT_TRUE(in->Finish(out->state()).ok());
  Shard other{ShardLimits{}};
  ASSERT_TRUE(other.Load(others.engine(), kShard).ok());
  EXPECT_EQ(other.Hash(), shard_->Hash());
}

}  // namespace
}  // namespace tern::replica
