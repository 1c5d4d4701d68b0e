// The times of records and the positions of readers, while the wall clock jumps.

#include "broker/streams/reader_position.h"
#include "tests/session/stream_rig.h"

namespace tern::session {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class StreamTime : public StreamRig {
 protected:
  static constexpr std::int64_t kCenturyUs = 36'500LL * 86'400'000'000;

  // Returns the wall time of the publish.
  std::uint64_t PublishAt(std::int64_t error_us, std::string_view payload) {
    Pass(5000);
    wall_offset_us += error_us;
    const std::uint64_t time_us = ReadWallUs();
    Publish("s/0", payload);
    wall_offset_us -= error_us;
    return time_us;
  }
  Texts ReadSince(std::uint64_t time_us) {
    return Drain(Join("since", "$stream/s@" + std::to_string(time_us)));
  }
  void Recreate() {
    defined.streams[4] = stream();
    defined.last_id = defined.streams[4].id = 4;
    defined.streams.erase(1);
    Define();
  }
  streams::ReaderPosition ReadSavedPosition() {
    for (const auto& loop : rig.store().all()) {
      for (std::uint32_t shard = 0; shard < 4; ++shard) {
        if (&rig.store().OfShard(shard) != &*loop) continue;
        const auto& readers = loop->view().shard(shard).streams().readers();
        if (readers.empty()) continue;
        return streams::DecodePosition(readers.begin()->second.position, stream());
      }
    }
    ADD_FAILURE() << "no position is saved";
    return {{{}}};
  }
};

TEST_F(StreamTime, RecordsFollowTheClockAndReadersMissNone) {
  Define();
  Peer& live = Join("live", "$stream/s@earliest");
  Texts expected;
  for (const std::int64_t error_us :
       {std::int64_t{0}, kCenturyUs, std::int64_t{0}, -kCenturyUs / 4, std::int64_t{0}}) {
    expected.push_back(std::to_string(PublishAt(error_us, "x")));
  }
  EXPECT_EQ(Drain(live, "ts"), expected);
}

TEST_F(StreamTime, TimesStayDistinctAfterAJumpAndThroughASmallStepBack) {
  Define();
  PublishAt(kCenturyUs, "ahead");
  PublishNumbers("s/", 3);
  wall_offset_us -= 900'000;
  PublishNumbers("s/", 3);
  const Texts times = ReadAll("s", "ts");
  ASSERT_THAT(times, SizeIs(7));
  for (std::size_t i = 2; i < times.size(); ++i) {
    EXPECT_EQ(std::stoull(times[i]), std::stoull(times[i - 1]) + 1);
  }
}

TEST_F(StreamTime, AStartFindsItsRecordOnBothSidesOfAJump) {
  Define();
  PublishAt(0, "first");
  const std::uint64_t before_us = PublishAt(0, "before");
  PublishAt(kCenturyUs, "ahead");
  PublishAt(0, "after");
  const std::uint64_t last_us = PublishAt(0, "last");
  EXPECT_THAT(ReadSince(before_us), ElementsAre("before", "ahead", "after", "last"));
  EXPECT_THAT(ReadSince(last_us), ElementsAre("last"));
  EXPECT_THAT(ReadSince(last_us + 1), IsEmpty());
}

TEST_F(StreamTime, ADurableReaderResumesAfterAJumpAndStartsAnewInANewStream) {
  Define();
  PublishAt(kCenturyUs, "ahead");
  Peer& first = Join("r", "$stream/s@earliest", 10, true);
  EXPECT_THAT(Drain(first), ElementsAre("ahead"));
  first.Close();
  PublishAt(0, "after");
  Peer& second = Connect("r", 10, true);
  EXPECT_THAT(Drain(second), ElementsAre("after"));
  second.Close();
  Recreate();
  const Texts anew = PublishNumbers("s/", 3);
  EXPECT_EQ(Drain(Connect("r", 10, true)), anew);
}

TEST_F(StreamTime, ASequenceNumberAloneResumesOrStartsAnewToo) {
  // As release 0.8 and a restore leave a position.
  const auto read_and_leave = [this] {
    Peer& reader = Connect("r", 10, true);
    Texts got = Drain(reader);
    rig.store().shared().catalog_source.SetFormat13(false);
    reader.Close();
    Pass(20);
    rig.store().shared().catalog_source.SetFormat13(true);
    return got;
  };
  Define();
  Join("r", "$stream/s", 10, true).Close();
  PublishAt(kCenturyUs, "ahead");
  EXPECT_THAT(read_and_leave(), ElementsAre("ahead"));
  EXPECT_EQ(ReadSavedPosition().partitions[0].kind, streams::ReaderStart::Kind::kSequence);
  PublishAt(0, "after");
  EXPECT_THAT(read_and_leave(), ElementsAre("after"));
  Recreate();
  const Texts anew = PublishNumbers("s/", 3);
  EXPECT_EQ(read_and_leave(), anew);
}

TEST_F(StreamTime, APositionCountsWhatRetentionTookAndPassesOtherTopics) {
  stream().retention.max_age_ms = 60'000;
  Define();
  Join("r", "$stream/s/s/0", 10, true).Close();
  PublishNumbers("s/", 3);
  Pass(62'000);
  Peer& reader = Connect("r", 10, true);
  Publish("s/other", "x");
  Pass(6000);
  EXPECT_THAT(Drain(reader), IsEmpty());
  EXPECT_EQ(ReadSavedPosition().lost, 3U);
  EXPECT_EQ(ReadSavedPosition().partitions[0].offset, 4U);
}

}  // namespace
}  // namespace tern::session
