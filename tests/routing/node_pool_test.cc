#include "broker/routing/node_pool.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <new>
#include <vector>

namespace tern::routing {
namespace {

TEST(NodePool, ReusesFreedObjectsAndReleasesEmptyChunks) {
  if (kSanitized) GTEST_SKIP() << "under a sanitizer the pool has no chunks";
  NodePool pool;
  std::vector<std::size_t*> objects(30'000);
  const auto size_of = [](std::size_t i) { return 8 + i % 500; };
  const auto allocate_every = [&](std::size_t step) {
    for (std::size_t i = 0; i < objects.size(); i += step) {
      objects[i] = new (pool.Allocate(size_of(i))) std::size_t(i);
    }
  };
  const auto free_every = [&](std::size_t step) {
    for (std::size_t i = 0; i < objects.size(); i += step) {
      ASSERT_EQ(*objects[i], i);
      pool.Free(objects[i], size_of(i));
    }
  };
  for (int round = 0; round < 3; ++round) {
    allocate_every(1);
    const std::size_t chunks = pool.chunks();
    ASSERT_GT(chunks, 3U);
    free_every(2);
    allocate_every(2);
    EXPECT_EQ(pool.chunks(), chunks);
    free_every(1);
    EXPECT_EQ(pool.chunks(), 1U);
  }
}

}  // namespace
}  // namespace tern::routing
