#include "cluster/peer/batch.h"

#include <gtest/gtest.h>

namespace tern::peer {
namespace {

struct ReturnedCredit final : CreditHome {
  void Return(std::size_t frames, std::size_t bytes) override { calls.emplace_back(frames, bytes); }
  std::vector<std::pair<std::size_t, std::size_t>> calls;
};

TEST(PeerBatch, ExtractedFramesTakeTheirCreditAlong) {
  const auto credit = std::make_shared<ReturnedCredit>();
  std::vector<Frame> frames;
  for (const std::size_t size : {1U, 2U, 3U, 4U, 5U}) {
    frames.push_back({FrameKind(1), SharedBytes::Copy(std::vector<std::uint8_t>(size))});
  }
  Batch batch(std::make_shared<Identity>(), {}, frames, credit);
  EXPECT_TRUE(batch.Extract([](const Frame&) { return false; }).frames().empty());
  Batch even = batch.Extract([](const Frame& frame) { return frame.bytes.size() % 2 == 0; });
  EXPECT_EQ(even.frames().front().bytes.size(), 2U);
  Batch rest = batch.Extract([](const Frame&) { return true; });
  batch.Release();
  EXPECT_TRUE(credit->calls.empty());
  even.Release();
  rest.Release();
  EXPECT_EQ(credit->calls, (decltype(credit->calls){{2, 6}, {3, 9}}));
}

}  // namespace
}  // namespace tern::peer
