// When the directory's leader begins, commits and aborts the change to one leader per shard.
#include "cluster/life/layout_coordinator.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "cluster/life/admission.h"
#include "cluster/life/words.h"

namespace tern::life {
namespace {

// Three nodes that are up, with six shards in two sets.
class LayoutChange : public testing::Test {
 protected:
  using Layout = directory::Layout;
  using Phase = Layout::Phase;

  void Bootstrap(directory::FormatVersion version = kLeadsByShard) {
    directory::FoundEntry found;
    found.shards = 6;
    found.replicas = 3;
    for (std::uint8_t i = 0; i < 3; ++i) {
      found.founders.push_back({names_.at(i), {i}, "h:1", directory::FormatVersion(1)});
    }
    Apply(directory::EncodeEntry(found));
    for (std::uint8_t i = 0; i < 3; ++i) Start(i, 1, version);
  }
  void Start(std::uint8_t place, std::uint64_t incarnation,
             directory::FormatVersion version = kLeadsByShard) {
    Apply(directory::EncodeEntry(
        directory::RegisterEntry{{names_.at(place), {place}, "h:1", {incarnation, 1}, version}}));
    Apply(directory::EncodeEntry(
        directory::UpEntry{directory::NodeId(place + 1ULL), directory::Incarnation(incarnation)}));
  }
  void Apply(const std::vector<std::uint8_t>& entry) {
    directory::Applied applied;
    ASSERT_TRUE(directory_.Apply(entry, applied).ok());
  }
  void Report(std::uint64_t node, std::uint32_t attempt = 0, std::uint16_t sealed_sets = 0,
              std::uint64_t incarnation = 1) {
    coordinator_.Receive(
        {directory::NodeId(node), directory::Incarnation(incarnation), attempt, sealed_sets});
  }
  void Turn(std::uint64_t elapsed_ms = 0) {
    now_ms_ += elapsed_ms;
    coordinator_.Turn(raft::LogIndex(applied_), now_ms_);
  }
  // A turn, the commit of what it proposes, and the turn that sees it.
  Layout Step(std::uint64_t elapsed_ms = 0) {
    Turn(elapsed_ms);
    for (; applied_ < log_.size(); ++applied_) Apply(log_[applied_]);
    Turn();
    return directory::GetLayout(directory_);
  }
  void Prepare() {
    Bootstrap();
    for (const std::uint64_t node : {1U, 2U, 3U}) Report(node);
    ASSERT_EQ(Step(), (Layout{Phase::kPreparing, 1}));
  }

  const std::array<std::string, 3> names_ = {"a", "b", "c"};
  directory::Directory directory_;
  std::vector<std::vector<std::uint8_t>> log_;
  std::size_t applied_ = 0;
  std::uint64_t now_ms_ = 1000;
  LayoutCoordinator coordinator_{directory_, 2, [this](const directory::Entry& entry) {
                                   log_.push_back(directory::EncodeEntry(entry));
                                   return std::optional(raft::LogIndex(log_.size()));
                                 }};
};

TEST_F(LayoutChange, BeginsWhenEveryLiveNodeAgrees) {
  Bootstrap();
  Report(1);
  Report(2);
  EXPECT_EQ(Step(60'000), Layout());
  Apply(directory::EncodeEntry(directory::DownEntry{directory::NodeId(3), directory::Incarnation(1),
                                                    directory::DownEntry::Why::kLease}));
  EXPECT_EQ(Step(), (Layout{Phase::kPreparing, 1}));
}

TEST_F(LayoutChange, WaitsForTheFormat) {
  Bootstrap(directory::FormatVersion(9));
  for (const std::uint64_t node : {1U, 2U, 3U}) Report(node);
  EXPECT_EQ(Step(60'000), Layout());
}

TEST_F(LayoutChange, CommitsWhenAllNodesAreDrainedAndAllSetsSealed) {
  Prepare();
  Report(1, 1, 0b01);
  Report(2, 1);
  Report(3, 1);
  EXPECT_TRUE(Step().is_preparing());
  EXPECT_EQ(directory::CountShardSets(directory_, 2), 2);
  Report(3, 1, 0b10);
  EXPECT_EQ(Step(), (Layout{Phase::kPerShard, 1}));
  EXPECT_EQ(directory::CountShardSets(directory_, 2), 6);
  EXPECT_TRUE(Step(3'600'000).is_per_shard());
}

TEST_F(LayoutChange, AReportOfAnEarlierIncarnationDoesNotCount) {
  Prepare();
  for (const std::uint64_t node : {1U, 2U, 3U}) Report(node, 1, 0b11);
  Start(2, 2);
  EXPECT_TRUE(Step().is_preparing());
  Report(3, 1, 0b11, 2);
  EXPECT_TRUE(Step().is_per_shard());
}

TEST_F(LayoutChange, AbortsAndRetriesWithANewAttempt) {
  Prepare();
  Report(1, 1, 0b11);
  Report(2, 1, 0b11);
  EXPECT_TRUE(Step(LayoutCoordinator::kPrepareMsMax - 1).is_preparing());
  EXPECT_EQ(Step(1), (Layout{Phase::kFounding, 1}));
  Report(3, 1, 0b11);
  EXPECT_EQ(Step(LayoutCoordinator::kRetryMs - 1), (Layout{Phase::kFounding, 1}));
  EXPECT_EQ(Step(1), (Layout{Phase::kPreparing, 2}));
  EXPECT_TRUE(Step().is_preparing()) << "the reports are of the first attempt";
}

TEST_F(LayoutChange, NoCommitFollowsAnAbortThatIsNotAppliedYet) {
  Prepare();
  Turn(LayoutCoordinator::kPrepareMsMax);
  for (const std::uint64_t node : {1U, 2U, 3U}) Report(node, 1, 0b11);
  EXPECT_EQ(Step(), (Layout{Phase::kFounding, 1}));
}

TEST(LayoutReportWord, IsDecodedAsItWasEncoded) {
  const LayoutReport report{directory::NodeId(3), directory::Incarnation(4), 5, 0b101};
  const std::optional<Word> word = DecodeWord(EncodeWord(report));
  ASSERT_TRUE(word.has_value());
  EXPECT_EQ(std::get<LayoutReport>(*word), report);
}

}  // namespace
}  // namespace tern::life
