// Floors of new subscriptions, read from shards that answer late or never (G7).
#include "broker/store/retained/floor_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace tern::replica {
namespace {

class FloorReaderTest : public testing::Test {
 protected:
  static constexpr ShardMap kTwoShards{2, 1};
  static constexpr session::RetainedVersion kOfFirst{5, 0, 0, 0};
  static constexpr session::RetainedVersion kOfSecond{7, 0, 0, 1};

  void Read(std::uint32_t client, const std::string& filter) {
    reader_.Read(
        net::ConnectionHandle(0, client, 1), {filter},
        [this, client](session::RetainedFloor floor) { floors_[client] = std::move(floor); });
  }
  // Returns the numbers of the new requests, by shard.
  std::map<std::uint32_t, std::uint64_t> Flush(std::uint64_t now_ms) {
    std::map<std::uint32_t, std::uint64_t> sent;
    reader_.Expire(now_ms);
    reader_.Flush(kTwoShards, now_ms, [&sent](std::uint32_t shard, std::uint64_t number) {
      EXPECT_TRUE(sent.emplace(shard, number).second);
    });
    return sent;
  }
  [[nodiscard]] std::uint64_t CountUnordered() const {
    return counters_.unordered[static_cast<std::size_t>(session::UnorderedCause::kSubscribe)]
        .Value();
  }
  FloorReader& reader() { return reader_; }
  // Of the clients whose reads are complete.
  [[nodiscard]] const std::map<std::uint32_t, session::RetainedFloor>& floors() const {
    return floors_;
  }

 private:
  session::Counters counters_;
  FloorReader reader_{counters_};
  std::map<std::uint32_t, session::RetainedFloor> floors_;
};

TEST_F(FloorReaderTest, ReadsShareARequestAndWaitOnlyForTheShardsThatTheyMatch) {
  std::string topic = "t";
  while (kTwoShards.ShardOfRetained(topic) != 1) topic += "t";
  Read(1, "#");
  Read(2, topic);
  const auto sent = Flush(0);
  reader().TakeResponse(sent.at(1), {kOfSecond});
  EXPECT_FALSE(floors().contains(1));
  EXPECT_THAT(floors().at(2), testing::ElementsAre(kOfSecond));
  reader().TakeResponse(sent.at(0), {kOfFirst});
  EXPECT_THAT(floors().at(1), testing::ElementsAre(kOfFirst, kOfSecond));
  EXPECT_EQ(CountUnordered(), 0U);
}

TEST_F(FloorReaderTest, AShardWithoutALeaderIsLeftOutUntilItAnswers_G9) {
  Read(1, "#");
  const auto first = Flush(0);
  reader().TakeResponse(first.at(0), {kOfFirst});
  Flush(FloorReader::kWaitMs - 1);
  EXPECT_FALSE(floors().contains(1));
  Flush(FloorReader::kWaitMs);
  EXPECT_THAT(floors().at(1), testing::ElementsAre(kOfFirst));

  Read(2, "#");
  const auto second = Flush(FloorReader::kWaitMs);
  EXPECT_FALSE(second.contains(1));
  reader().TakeResponse(second.at(0), {kOfFirst});
  EXPECT_THAT(floors().at(2), testing::ElementsAre(kOfFirst));
  EXPECT_EQ(CountUnordered(), 2U);

  reader().TakeResponse(first.at(1), {kOfSecond});
  EXPECT_THAT(floors().at(1), testing::ElementsAre(kOfFirst)) << "G3 owes what a late floor covers";
  Read(3, "#");
  EXPECT_EQ(Flush(FloorReader::kWaitMs).size(), 2U);
}

}  // namespace
}  // namespace tern::replica
