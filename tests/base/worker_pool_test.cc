#include "storage/base/worker_pool.h"

#include <gtest/gtest.h>

#include <array>
#include <set>

namespace tern {
namespace {

constexpr std::array<std::size_t, 3> kAllWorkers = {0, 1, 2};

TEST(WorkerPool, RunsEachWorkerOnItsOwnThreadAndTheFirstOnTheCaller) {
  WorkerPool pool(3, "test");
  std::array<std::thread::id, 3> threads;
  pool.Fork(kAllWorkers,
            [&](std::size_t worker) { threads.at(worker) = std::this_thread::get_id(); });
  EXPECT_EQ(threads[0], std::this_thread::get_id());
  EXPECT_EQ(std::set(threads.begin(), threads.end()).size(), 3U);
}

TEST(WorkerPool, RunsOnlyTheGivenWorkers) {
  WorkerPool pool(3, "test");
  std::array<int, 3> runs{};
  pool.Fork(std::span(kAllWorkers).last(1), [&](std::size_t worker) { ++runs.at(worker); });
  EXPECT_EQ(runs, (std::array{0, 0, 1}));
}

TEST(WorkerPool, DefersSerialCallsToTheEndOfTheForkInTheirOrder) {
  for (const bool has_threads : {false, true}) {
    WorkerPool pool(3, "test", has_threads);
    std::vector<std::size_t> calls;
    pool.Fork(kAllWorkers, [&](std::size_t worker) {
      for (const std::size_t call : {10 * worker, 10 * worker + 1}) {
        WorkerPool::RunSerially([&calls, call] { calls.push_back(call); });
      }
      EXPECT_TRUE(calls.empty());
    });
    WorkerPool::RunSerially([&calls] { calls.push_back(99); });
    EXPECT_EQ(calls, (std::vector<std::size_t>{0, 1, 10, 11, 20, 21, 99}));
  }
}

TEST(WorkerPool, LocksOnlyDuringAFork) {
  WorkerPool pool(3, "test");
  EXPECT_FALSE(WorkerPool::Lock().owns_lock());
  int sum = 0;
  for (int fork = 0; fork < 200; ++fork) {
    pool.Fork(kAllWorkers, [&](std::size_t) {
      const auto lock = WorkerPool::Lock();
      sum += lock.owns_lock() ? 1 : 0;
    });
  }
  EXPECT_EQ(sum, 600);
}

}  // namespace
}  // namespace tern
