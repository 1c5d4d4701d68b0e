#include "broker/net/output.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <string>

#include "tests/net/harness.h"
#include "tests/support/seed.h"

namespace tern::net {
namespace {

SharedBytes Shared(std::string_view text) {
  return SharedBytes::Copy(AsBytes(text));
}

// All that is pending, by way of gather entries.
std::string Pending(const Output& output) {
  std::array<iovec, 4096> entries;
  const std::size_t count = output.Gather(entries);
  std::string all;
  for (std::size_t i = 0; i < count; ++i) {
    all.append(static_cast<const char*>(entries[i].iov_base), entries[i].iov_len);
  }
  return all;
}

std::size_t Entries(const Output& output) {
  std::array<iovec, 4096> entries;
  return output.Gather(entries);
}

TEST(Output, EmptyHoldsNothing) {
  ChunkPool pool;
  Output output(pool);
  EXPECT_TRUE(output.empty());
  EXPECT_EQ(Entries(output), 0u);
  EXPECT_EQ(pool.used_bytes(), 0u);
  output.Append(AsBytes("x"));
  EXPECT_GT(pool.used_bytes(), 0u);
  output.Consume(1);
  EXPECT_EQ(pool.used_bytes(), 0u);
  EXPECT_LE(sizeof(Output), 4 * sizeof(void*));
}

TEST(Output, SmallPiecesAreOneEntry) {
  ChunkPool pool;
  Output output(pool);
  for (int i = 0; i < 10; ++i) output.Append(AsBytes("0123456789"));
  EXPECT_EQ(output.pending_bytes(), 100u);
  EXPECT_EQ(Entries(output), 1u);
}

TEST(Output, PreparesFourKilobytesInOnePieceEverywhere) {
  ChunkPool pool;
  Output output(pool);
  std::string expected;
  for (int i = 0; i < 50; ++i) {
    output.Append(AsBytes("small"));
    const std::string piece(4096, static_cast<char>('a' + i % 26));
    std::copy(piece.begin(), piece.end(), output.Prepare(4096));
    output.Commit(4096);
    expected += "small" + piece;
  }
  EXPECT_EQ(Pending(output), expected);
}

TEST(Output, CommitsLessThanPreparedAndMoreThanAnyChunk) {
  ChunkPool pool;
  Output output(pool);
  (void)output.Prepare(100);
  output.Commit(0);
  const std::string large(1'000'000, 'z');
  std::copy(large.begin(), large.end(), output.Prepare(large.size()));
  output.Commit(large.size() - 1);
  EXPECT_EQ(output.pending_bytes(), large.size() - 1);
  EXPECT_EQ(Pending(output).size(), large.size() - 1);
  output.Append(AsBytes("!"));
  EXPECT_EQ(Pending(output).back(), '!');
  output.Consume(large.size());
  EXPECT_EQ(pool.used_bytes(), 0u);
}

TEST(Output, PreparedButNotCommittedIsLetGoByClear) {
  ChunkPool pool;
  Output output(pool);
  (void)output.Prepare(10);
  EXPECT_TRUE(output.empty());
  EXPECT_EQ(Entries(output), 0u);
  output.Clear();
  EXPECT_EQ(pool.used_bytes(), 0u);
}

TEST(Output, SharedBytesKeepTheirPlaceBetweenCopiedOnes) {
  ChunkPool pool;
  Output output(pool);
  output.AppendShared(Shared("[one]"));
  output.Append(AsBytes("header "));
  output.AppendShared(Shared("[two]"));
  output.AppendShared(Shared("[three]"));
  output.AppendShared(Shared(""));
  output.Append(AsBytes(" end"));
  EXPECT_EQ(Pending(output), "[one]header [two][three] end");
  EXPECT_EQ(output.pending_bytes(), Pending(output).size());
  output.Consume(7);
  EXPECT_EQ(Pending(output), "ader [two][three] end");
  output.Consume(7);
  EXPECT_EQ(Pending(output), "wo][three] end");
}

TEST(Output, ReferredBytesAreNotCopiedAndLetGoWhenSent) {
  ChunkPool pool;
  Output output(pool);
  const SharedBytes payload = Shared(std::string(100'000, 'p'));
  output.Append(AsBytes("h"));
  output.AppendShared(payload);
  std::array<iovec, 8> entries;
  ASSERT_EQ(output.Gather(entries), 2u);
  EXPECT_EQ(entries[1].iov_base, payload.bytes().data());
  EXPECT_LT(pool.used_bytes(), 10'000u);
  output.Consume(100'001);
  EXPECT_TRUE(output.empty());
}

TEST(Output, GatherStopsWhenTheEntriesAreFull) {
  ChunkPool pool;
  Output output(pool);
  for (int i = 0; i < 10; ++i) {
    output.Append(AsBytes("a"));
    output.AppendShared(Shared("b"));
  }
  std::array<iovec, 3> entries;
  ASSERT_EQ(output.Gather(entries), 3u);
  EXPECT_EQ(*static_cast<char*>(entries[2].iov_base), 'a');
}

TEST(Output, PoolKeepsOnlySoMuch) {
  ChunkPool pool(100'000);
  {
    Output output(pool);
    output.Append(AsBytes(std::string(5000, 'x')));
    for (int i = 0; i < 1000; ++i) output.Append(AsBytes(std::string(1000, 'x')));
    EXPECT_GE(pool.used_bytes(), 1'000'000u);
  }
  EXPECT_EQ(pool.used_bytes(), 0u);
  EXPECT_LE(pool.retained_bytes(), 100'000u);
  EXPECT_GT(pool.retained_bytes(), 0u);
}

// Random appends and consumes against a string.
TEST(Output, AgreesWithAString) {
  const std::uint64_t seed = TestSeed();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937_64 random(seed);
  ChunkPool pool(50'000);
  Output output(pool);
  std::string model;
  char next = 0;
  const auto piece = [&](std::size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = next++;
    return bytes;
  };
  for (int step = 0; step < 20000; ++step) {
    const std::size_t size = random() % (std::size_t{1} << (random() % 14));
    switch (random() % 5) {
      case 0: {
        const std::string bytes = piece(size);
        output.Append(AsBytes(bytes));
        model += bytes;
        break;
      }
      case 1: {
        const std::string bytes = piece(size);
        output.AppendShared(Shared(bytes));
        model += bytes;
        break;
      }
      case 2: {
        const std::string bytes = piece(size / 2);
        std::copy(bytes.begin(), bytes.end(), output.Prepare(size));
        output.Commit(bytes.size());
        model += bytes;
        break;
      }
      default: {
        const std::size_t sent = std::min(model.size(), size * 2);
        output.Consume(sent);
        model.erase(0, sent);
        ASSERT_EQ(output.pending_bytes(), model.size()) << "step " << step;
        ASSERT_EQ(Pending(output), model) << "step " << step;
      }
    }
  }
  output.Clear();
  EXPECT_EQ(pool.used_bytes(), 0u);
}

}  // namespace
}  // namespace tern::net
