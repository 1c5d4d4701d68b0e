// Bodies in a shard: stored once, alive exactly as long as something refers to them, and neither
// lost nor left over wherever a checkpoint is interrupted.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/store/state/shard.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

constexpr std::string_view kBodyText = "0123456789";
constexpr BodyId kQueuedBody = 7;
constexpr BodyId kRetainedBody = 8;
constexpr BodyId kOrphanBody = 9;

ChunkEntry MakeChunk(BodyId body, std::uint32_t offset, std::uint32_t size) {
  return {body, static_cast<std::uint32_t>(kBodyText.size()), offset, body == kRetainedBody,
          AsBytes(kBodyText.substr(offset, size))};
}

mqtt::MessageView MakeHeader() {
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = mqtt::QoS::k1;
  return message;
}

OpenEntry MakeOpen(std::string_view client_id, std::uint64_t connection, bool clean_start = false) {
  OpenEntry open;
  open.client_id = client_id;
  open.connection = ConnectionId(connection);
  open.clean_start = clean_start;
  open.expiry_s = 1000;
  return open;
}

EnqueueEntry MakeEnqueue(BodyId body, const Source& source = {}) {
  return {MakeHeader(), {{SessionId(1), mqtt::QoS::k1, false, {}, {}}}, source, body};
}

// Every kind of reference comes and goes. In the end there is no body.
std::vector<EntryFields> MakeBodyScript() {
  EnqueueEntry fan_out = MakeEnqueue(kQueuedBody, {SourceId(1), 5});
  fan_out.targets.push_back({SessionId(2), mqtt::QoS::k1, false, "$share/g/t", {}});
  const AcknowledgeEntry::What finished = AcknowledgeEntry::What::kFinished;
  return {MakeOpen("a", 1),
          MakeOpen("b", 2),
          MakeChunk(kQueuedBody, 0, 4),
          DeferEntry{{SourceId(1), 5}},
          MakeChunk(kOrphanBody, 0, 4),
          MakeChunk(kRetainedBody, 0, 5),
          MakeChunk(kQueuedBody, 4, 6),
          fan_out,
          MakeChunk(kRetainedBody, 5, 5),
          RetainEntry{MakeHeader(), {}, kRetainedBody},
          UnpinEntry{{kQueuedBody, kRetainedBody, kOrphanBody}},
          AcknowledgeEntry{{{SessionId(1), 1, finished}}},
          MakeOpen("b", 3, true),  // leaves its message to the outbox
          TrimOutboxEntry{1},
          MakeChunk(kQueuedBody, 0, 10),  // the same ID again, in fewer chunks
          MakeEnqueue(kQueuedBody),
          UnpinEntry{{kQueuedBody}},
          RetainEntry{MakeHeader(), {}},
          MakeOpen("a", 4, true)};
}

Applied::Outcome ApplyBodyEntry(Shard& shard, const EntryFields& fields) {
  Applied applied;
  EXPECT_TRUE(shard.Apply(EncodeEntry({1, fields}), applied).ok());
  return applied.outcome;
}

class InterruptedCheckpoint {
 public:
  InterruptedCheckpoint(TableRig& tables, table::ShardId id) : tables_(tables), id_(id) {}

  void ApplyUpTo(std::size_t end) {
    for (; applied_ < std::min(end, script_.size()); ++applied_) {
      ASSERT_EQ(ApplyBodyEntry(*shard_, script_[applied_]), Applied::Outcome::kDone) << applied_;
      ExpectPayloads();
    }
  }
  table::Batch Begin() {
    table::Batch batch = tables_.engine().NewBatch(id_);
    shard_->Checkpoint(batch);
    batch.SetState({applied_, 1, {}});
    given_ = applied_;
    return batch;
  }
  void Commit(table::Batch batch) {
    ASSERT_TRUE(tables_.engine().Commit(std::move(batch)).ok());
    committed_ = given_;
  }
  void Report(bool durable) { shard_->CheckpointDone(durable); }
  void Checkpoint() {
    Commit(Begin());
    Report(true);
  }
  void Crash() {
    const std::uint64_t hash = shard_->Hash();
    shard_ = std::make_unique<Shard>(ShardLimits());
    const Status status = shard_->Load(tables_.engine(), id_);
    ASSERT_TRUE(status.ok()) << status.sentence();
    ApplyUpTo(std::exchange(applied_, committed_));
    ExpectPayloads();
    EXPECT_EQ(shard_->Hash(), hash);
  }
  void ExpectNothingLeft() {
    EXPECT_EQ(shard_->bodies().size(), 0U);
    EXPECT_EQ(shard_->YoungBytes(), 0U);
    for (const auto& [table, row] : tables_.AllRows(id_)) EXPECT_NE(table, table::Table::kBodies);
  }

 private:
  void ExpectPayloads() {
    for (const BodyId id : {kQueuedBody, kRetainedBody}) {
      const Bodies::Body* body = shard_->bodies().Find(id);
      if (body == nullptr || !body->is_complete()) continue;
      SharedBytes payload;
      ASSERT_TRUE(ReadBody(tables_.engine(), id_, shard_->bodies().PrepareRead(id), payload).ok());
      EXPECT_EQ(AsText(payload.bytes()), kBodyText);
    }
    for (const auto& [topic, value] : shard_->retained().values()) {
      EXPECT_EQ(AsText(value.message->view().payload), kBodyText);
    }
  }

  TableRig& tables_;
  const table::ShardId id_;
  const std::vector<EntryFields> script_ = MakeBodyScript();
  std::unique_ptr<Shard> shard_ = std::make_unique<Shard>(ShardLimits());
  std::size_t applied_ = 0;
  std::size_t given_ = 0;
  std::size_t committed_ = 0;
};

TEST(ShardBodies, SurviveACrashAtEveryStepOfACheckpoint_G1) {
  enum Step : std::uint8_t {
    kCrashBeforeCommit,
    kCrashAfterCommit,
    kCrashAfterReport,
    kFailsUnwritten,
    kFailsWritten,
    kSucceeds,
  };
  TableRig tables;
  std::uint32_t runs = 0;
  const std::size_t entries = MakeBodyScript().size();
  for (std::size_t begin = 1; begin <= entries && !HasFailure(); ++begin) {
    for (const std::size_t during : {0U, 1U, 3U}) {
      for (int step = kCrashBeforeCommit; step <= kSucceeds; ++step) {
        SCOPED_TRACE(testing::Message() << begin << " + " << during << ", step " << step);
        InterruptedCheckpoint run(tables, table::ShardId(++runs));
        run.ApplyUpTo(begin - std::min<std::size_t>(begin, 2));
        run.Checkpoint();
        run.ApplyUpTo(begin);
        table::Batch batch = run.Begin();
        run.ApplyUpTo(begin + during);
        if (step != kCrashBeforeCommit && step != kFailsUnwritten) run.Commit(std::move(batch));
        if (step >= kCrashAfterReport) run.Report(step == kCrashAfterReport || step == kSucceeds);
        if (step > kCrashAfterReport) run.Checkpoint();
        run.Crash();
        run.ApplyUpTo(entries);
        run.Checkpoint();
        run.ExpectNothingLeft();
      }
    }
  }
}

TEST(ShardBodies, AnEntryCannotReferToOneThatIsIncompleteOrUnpinned) {
  Shard shard{ShardLimits()};
  ApplyBodyEntry(shard, MakeOpen("a", 1));
  EXPECT_EQ(ApplyBodyEntry(shard, MakeEnqueue(kQueuedBody)), Applied::Outcome::kStale);
  EXPECT_EQ(ApplyBodyEntry(shard, MakeChunk(kQueuedBody, 4, 6)), Applied::Outcome::kStale);
  ApplyBodyEntry(shard, MakeChunk(kQueuedBody, 0, 4));
  EXPECT_EQ(ApplyBodyEntry(shard, MakeChunk(kQueuedBody, 5, 5)), Applied::Outcome::kStale);
  EXPECT_EQ(ApplyBodyEntry(shard, MakeEnqueue(kQueuedBody)), Applied::Outcome::kStale);
  ApplyBodyEntry(shard, MakeChunk(kQueuedBody, 4, 6));
  EXPECT_EQ(ApplyBodyEntry(shard, RetainEntry{MakeHeader(), {}, kQueuedBody}),
            Applied::Outcome::kStale)
      << "not resident";
  EXPECT_EQ(ApplyBodyEntry(shard, MakeEnqueue(kQueuedBody)), Applied::Outcome::kDone);
  ApplyBodyEntry(shard, UnpinEntry{{kQueuedBody}});
  EXPECT_EQ(ApplyBodyEntry(shard, MakeEnqueue(kQueuedBody)), Applied::Outcome::kStale);
  EXPECT_EQ(shard.totals().queued, 1U);
}

TEST(ShardBodies, AGuessedPayloadIsKeptOnlyIfEveryChunkEqualsIt) {
  for (const std::string_view text :
       {"0123456789", "x123456789", "01234x6789", "012345678x", "0123"}) {
    Shard shard{ShardLimits()};
    const SharedBytes guess = SharedBytes::Copy(AsBytes(text));
    ApplyBodyEntry(shard, MakeChunk(kRetainedBody, 0, 4));
    shard.BorrowPayload(kRetainedBody, guess);
    ApplyBodyEntry(shard, MakeChunk(kRetainedBody, 4, 3));
    ApplyBodyEntry(shard, MakeChunk(kRetainedBody, 7, 3));
    const SharedBytes& payload = shard.bodies().Find(kRetainedBody)->payload;
    EXPECT_EQ(AsText(payload.bytes()), kBodyText) << text;
    EXPECT_EQ(payload.bytes().data() == guess.bytes().data(), text == kBodyText) << text;
    EXPECT_EQ(AsText(guess.bytes()), text);
  }
}

TEST(ShardBodies, ADeferredNumberIsTakenOnceAfterLaterOnes_G1_G2) {
  Shard shard{ShardLimits()};
  const auto from = [](std::uint64_t number, std::uint64_t oldest = 1) {
    return Source{SourceId(1), number * kEntriesOfMessageMax, oldest};
  };
  ApplyBodyEntry(shard, MakeOpen("a", 1));
  ApplyBodyEntry(shard, DeferEntry{from(1)});
  ApplyBodyEntry(shard, DeferEntry{from(2)});
  ApplyBodyEntry(shard, MakeEnqueue(0, from(3)));
  ApplyBodyEntry(shard, DeferEntry{from(3)});  // sent again to the next leader
  for (const std::uint64_t number : {2U, 2U, 3U})
    ApplyBodyEntry(shard, MakeEnqueue(0, from(number)));
  EXPECT_EQ(shard.totals().queued, 2U);
  // Number 1 never comes.
  ApplyBodyEntry(shard, DeferEntry{from(4, 4), false, true});
  EXPECT_EQ(shard.taken().at(SourceId(1)).deferred_enqueues, std::set{from(4).number});
}

TEST(ShardBodies, LoadingRefusesAQueueWhoseBodyIsMissing) {
  TableRig tables;
  const table::ShardId id(1);
  InterruptedCheckpoint run(tables, id);
  run.ApplyUpTo(11);
  run.Checkpoint();
  table::Batch batch = tables.engine().NewBatch(id);
  batch.Delete(table::Table::kBodies, table::NumberKey(0) + table::NumberKey(kQueuedBody));
  batch.SetState({12, 1, {}});
  run.Commit(std::move(batch));
  Shard loaded{ShardLimits()};
  EXPECT_EQ(loaded.Load(tables.engine(), id).kind(), Status::Kind::kCorrupt);
}

}  // namespace
}  // namespace tern::replica
