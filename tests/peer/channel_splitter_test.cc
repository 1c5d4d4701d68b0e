#include "cluster/peer/channel_splitter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/peer/recorder.h"

namespace tern::peer {
namespace {

struct DrivenChannel final : Channel, CreditHome {
  void SetOwner(LaneClass kind, Owner* owner) override { owners[kind] = owner; }
  void Start() override {}
  void Stop() override {}
  void SetPeers(std::vector<Peer> /*peers*/) override {}
  std::shared_ptr<Link> Find(std::string_view /*node*/) override { return nullptr; }
  [[nodiscard]] ChannelReport Report() const override { return {}; }
  void Return(std::size_t frames, std::size_t /*bytes*/) override { credit += frames; }

  std::map<LaneClass, Owner*> owners;
  std::size_t credit = 0;
};

// A frame's first digit is its part. Part 2 does not own the append lane.
struct SplitChannel : testing::Test {
  SplitChannel() {
    from->node = "a";
    splitter.part(0).SetOwner(LaneClass::kAppend, &first);
    splitter.part(1).SetOwner(LaneClass::kAppend, &second);
    splitter.part(2).SetOwner(LaneClass::kConfirm, &third);
  }
  [[nodiscard]] Owner& owner() const { return *channel->owners.at(LaneClass::kAppend); }

  std::shared_ptr<Identity> from = std::make_shared<Identity>();
  std::shared_ptr<DrivenChannel> channel = std::make_shared<DrivenChannel>();
  ChannelSplitter splitter{*channel, 3,
                           [](const Frame& frame) { return std::stoul(ToText(frame.bytes)); }};
  Recorder first;
  Recorder second;
  Recorder third;
};

TEST_F(SplitChannel, EachPartGetsItsFramesInOrderAndHoldsOnlyTheirCredit) {
  std::vector<Frame> frames;
  for (const char* text : {"1a", "0a", "2a", "1b", "0b", "1c", "1d"}) {
    frames.push_back({FrameKind(1), Text(text)});
  }
  second.Hold(true);
  owner().OnFrames(Batch(from, kAppend, frames, channel));
  EXPECT_THAT(first.Frames("a"), testing::ElementsAre("0a", "0b"));
  EXPECT_THAT(second.Frames("a"), testing::ElementsAre("1a", "1b", "1c", "1d"));
  EXPECT_THAT(third.Events(), testing::IsEmpty());
  EXPECT_EQ(channel->credit, 3U);
  second.Release();
  EXPECT_EQ(channel->credit, 7U);
}

TEST_F(SplitChannel, EveryOwnerOfALaneHearsOfItsState) {
  owner().OnUp(*from, kAppend, Direction::kTo);
  owner().OnRoom(*from, kAppend);
  owner().OnDown(*from, kAppend, Direction::kFrom);
  EXPECT_THAT(first.Events(), testing::ElementsAre("up to a append 0", "room to a append 0",
                                                   "down from a append 0"));
  EXPECT_EQ(second.Events(), first.Events());
  EXPECT_THAT(third.Events(), testing::IsEmpty());
}

}  // namespace
}  // namespace tern::peer
