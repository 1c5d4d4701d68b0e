// Several shard entries in one Raft entry.
#include "broker/store/state/batch.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/store/leader/proposals.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

using BatchBytes = std::vector<std::uint8_t>;

TEST(EntryBatch, HasTheSpecifiedBytes) {
  FieldWriter out;
  WriteBatchHeader(out);
  out.Append(AsBytes("abc"));
  WriteBatchTrailer(out, std::vector<std::size_t>{4, 5});
  const BatchBytes bytes = out.Take();
  EXPECT_EQ(bytes, (BatchBytes{7, 255, 'a', 'b', 'c', 4, 0, 5, 0, 2, 0}));
  const BatchReader batch(bytes);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_EQ(AsText(batch[0]), "ab");
  EXPECT_EQ(AsText(batch[1]), "c");
  ShardEntry entry;
  EXPECT_EQ(DecodeEntry(bytes, entry).kind(), Status::Kind::kNotSupported)
      << "as in older versions";
}

TEST(EntryBatch, IsCorruptUnlessItsOffsetsCoverIt) {
  for (const BatchBytes& bytes : std::vector<BatchBytes>{{7, 255},
                                                         {7, 255, 0},
                                                         {7, 255, 0, 0},
                                                         {7, 255, 'a', 3, 0, 2, 0},
                                                         {7, 255, 'a', 4, 0, 1, 0},
                                                         {7, 255, 'a', 'b', 3, 0, 1, 0},
                                                         {7, 255, 'a', 3, 0, 3, 0, 2, 0}}) {
    EXPECT_EQ(BatchReader(bytes).status().kind(), Status::Kind::kCorrupt);
    EXPECT_EQ(BatchReader(bytes).size(), 0U);
  }
}

class BatchedEntries : public testing::Test {
 protected:
  BatchedEntries() {
    client_ = rig_.Claim("c", {.expiry_s = 100, .window = 200});
    rig_.Subscribe(client_, "t", mqtt::QoS::k1);
  }
  void Publish(int count, std::size_t padding = 0) {
    for (; count > 0; --count) {
      sent_.push_back(std::to_string(sent_.size()) + std::string(padding, ' '));
      rig_.PublishAsked("t", sent_.back(), mqtt::QoS::k1, sent_.size());
    }
  }
  std::vector<std::string> ResumeSession() {
    return rig_.Drain(rig_.Claim("c", {.expiry_s = 100, .window = 200}));
  }

  StoreRig rig_{
      {}, [](const TestedStore::Environment& environment) -> std::unique_ptr<TestedStore> {
        return std::make_unique<LedStore>(environment, LedStore::Storage{.batches = true});
      }};
  LedStore& store_ = static_cast<LedStore&>(rig_.tested());
  ConnectionHandle client_;
  std::vector<std::string> sent_;
};

TEST_F(BatchedEntries, AreAnsweredTogetherOnceApplied_G1) {
  Publish(10);
  store_.ApplyOnly(0);
  EXPECT_TRUE(rig_.published.empty());
  store_.ApplyOnly(1);
  EXPECT_EQ(rig_.published.size(), 10U);
}

TEST_F(BatchedEntries, KeepTheirOrderAmongLargeOnesThroughRefusalsAndARestart_G4) {
  store_.host().Refuse(true);
  Publish(2);
  Publish(1, 70'000);
  for (const std::size_t padding : {0U, 2100U, 5000U}) {
    Publish(40);
    Publish(1, padding);
    store_.Settle();
  }
  store_.host().Refuse(false);
  store_.Settle();
  EXPECT_EQ(rig_.published.size(), sent_.size());
  store_.Restart();
  const std::vector<std::string> received = ResumeSession();
  ASSERT_EQ(received.size(), sent_.size());
  EXPECT_EQ(received, sent_);
}

TEST_F(BatchedEntries, OfAnEarlierLeadershipAreAppliedBeforeTheNextBegins) {
  for (int batch = 0; batch < 2; ++batch) {
    Publish(10);
    store_.ApplyOnly(0);
  }
  store_.SetMayLead(false);
  store_.SetMayLead(true);
  store_.ApplyOnly(1);
  EXPECT_FALSE(store_.view().OfClient("c").leads());
  EXPECT_TRUE(rig_.published.empty());
  // The proxy repeats the requests to the new leader, which queues none of them again.
  store_.Settle();
  EXPECT_EQ(rig_.published.size(), sent_.size());
  EXPECT_EQ(rig_.Drain(client_), sent_);
}

TEST(Proposals, AreSplitUntilTheLogAcceptsThem) {
  Proposals proposals(0);
  for (const char* const command : {"a", "b", "c", "d", "e", "f", "g"}) {
    proposals.AddEncoded(SharedBytes::Copy(AsBytes(command)), {});
  }
  std::string log;
  std::uint64_t next_tag = 0;
  proposals.Flush([&](std::span<const SharedBytes> commands, group::Tag tag, group::Urgency) {
    if (commands.size() > 2) return raft::Refusal::kTooLarge;
    EXPECT_TRUE(log.empty() || tag.raw() == next_tag);
    next_tag = tag.raw() + commands.size();
    for (const SharedBytes& command : commands) log += AsText(command.bytes());
    return raft::Refusal::kNone;
  });
  EXPECT_EQ(log, "abcdefg");
  EXPECT_TRUE(proposals.is_idle());
}

}  // namespace
}  // namespace tern::replica
