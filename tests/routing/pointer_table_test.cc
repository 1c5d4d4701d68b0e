#include "broker/routing/pointer_table.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "tests/routing/random_topics.h"

namespace tern::routing {
namespace {

struct Number {
  std::uint64_t value;
  std::uint64_t hash;
};

struct PointerTableTest : testing::Test {
  EpochDomain domain;
  NodePool pool;
  Limbo limbo{domain, pool};
  PointerTable table{pool, limbo};

  bool Has(const Number& number) {
    return table.Find(number.hash, [&](const void* object) { return object == &number; }) !=
           nullptr;
  }
};

TEST_F(PointerTableTest, KeepsApartObjectsWhoseHashesCollide) {
  std::vector<Number> numbers;
  for (std::uint64_t i = 0; i < 300; ++i) numbers.push_back({i, 0x123456789abcdef0u});
  for (Number& number : numbers) {
    EXPECT_FALSE(Has(number));
    table.Insert(number.hash, &number);
  }
  for (const Number& number : numbers) EXPECT_TRUE(Has(number));
  for (const Number& number : numbers) {
    table.Erase(number.hash, &number);
    EXPECT_FALSE(Has(number));
  }
  EXPECT_EQ(table.size(), 0u);
}

// The heap is that high on arm64, but neither on amd64 nor under qemu-user.
TEST_F(PointerTableTest, HoldsAddressesOf48Bits) {
  constexpr std::uint64_t kHash = 0x123456789abcdef0U;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): never dereferenced
  void* const high = reinterpret_cast<void*>(std::uintptr_t{0xffff'ffff'fff8});
  table.Insert(kHash, high);
  EXPECT_EQ(table.Find(kHash, [](const void*) { return true; }), high);
  table.Erase(kHash, high);
  EXPECT_EQ(table.size(), 0U);
}

// Hashes from a small set in two parts, so that runs grow long, wrap around and are full of
// tombstones.
TEST_F(PointerTableTest, AgreesWithAMapUnderRandomChanges) {
  RandomTopics random(TestSeed());
  std::vector<std::unique_ptr<Number>> numbers;
  for (std::uint64_t i = 0; i < 400; ++i) {
    const std::uint64_t part = random.Below(2) == 0 ? 0 : 0xfffu;
    numbers.push_back(std::make_unique<Number>(
        Number{i, part << 52 | std::uint64_t{random.Below(1u << 31)} << 21 | random.Below(4)}));
  }
  std::map<std::uint64_t, bool> present;
  for (int step = 0; step < 40000; ++step) {
    const bool growing = (step / 5000) % 2 == 0;
    Number& number = *numbers[random.Below(400)];
    bool& there = present[number.value];
    ASSERT_EQ(Has(number), there);
    if (!there && random.Below(4) < (growing ? 3u : 1u)) {
      table.Insert(number.hash, &number);
      there = true;
    } else if (there && random.Below(4) < (growing ? 1u : 3u)) {
      table.Erase(number.hash, &number);
      there = false;
    }
  }
  std::size_t seen = 0;
  for (std::size_t part = 0; part < PointerTable::kParts; ++part) {
    table.ForEachOfPart(part, [&](void* object) {
      ++seen;
      EXPECT_TRUE(present[static_cast<Number*>(object)->value]);
    });
  }
  EXPECT_EQ(seen, table.size());
}

TEST_F(PointerTableTest, GivesItsMemoryBackWhenItEmpties) {
  std::vector<Number> numbers;
  for (std::uint64_t i = 0; i < 1000; ++i) numbers.push_back({i, i << 32});
  for (Number& number : numbers) table.Insert(number.hash, &number);
  for (Number& number : numbers) table.Erase(number.hash, &number);
  limbo.Close();
  limbo.Collect(domain.Horizon());
  EXPECT_EQ(pool.bytes(), 0u);
}

}  // namespace
}  // namespace tern::routing
