#include "broker/admission/allocator.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace tern::admission {
namespace {

constexpr std::size_t kBurstBytes = std::size_t{32} << 20U;
constexpr std::size_t kBufferBytes = std::size_t{64} << 10U;

std::int64_t CountPageFaults() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_minflt;
}

// Fills and frees buffers. Returns the page faults that this took.
std::int64_t RunBurst() {
  const std::int64_t before = CountPageFaults();
  const std::vector<std::string> buffers(kBurstBytes / kBufferBytes,
                                         std::string(kBufferBytes, 'x'));
  return CountPageFaults() - before;
}

TEST(Allocator, BurstsReuseThePagesOfEarlierOnes) {
  DeferPageRelease();
  const std::int64_t first = RunBurst();
  // Free pages decay if the test is descheduled, so the best burst counts.
  std::int64_t fewest = first;
  for (int burst = 0; burst < 20; ++burst) fewest = std::min(fewest, RunBurst());
  EXPECT_LT(fewest * 4, first);

  ReleaseFreePages();
  EXPECT_GT(RunBurst(), fewest);
}

TEST(Allocator, AShardThreadReusesTheBlocksThatAnotherThreadHasLoaded) {
  using Block = std::array<char, 448>;
  UseShardThreadArena(0);
  std::vector<std::unique_ptr<Block>> blocks(kBurstBytes / sizeof(Block));
  const std::int64_t before = CountPageFaults();
  for (auto& block : blocks) block = std::make_unique<Block>();
  const std::int64_t loading = CountPageFaults() - before;

  std::thread([&] {
    UseShardThreadArena(0);
    for (std::size_t i = 0; i < blocks.size(); i += 2) blocks[i].reset();
    for (std::size_t i = 0; i < blocks.size(); i += 2) blocks[i] = std::make_unique<Block>();
    EXPECT_LT(CountPageFaults() * 8, loading);
  }).join();
}

}  // namespace
}  // namespace tern::admission
