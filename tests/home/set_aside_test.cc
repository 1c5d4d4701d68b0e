// A folder whose node has left is made free for another one: whole, whatever crashes on the way.
#include "storage/home/set_aside.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "tests/disk/memory_files.h"

namespace tern::home {
namespace {

using disk::MemoryFiles;
using testing::UnorderedElementsAre;

constexpr char kLast[] = "CLUSTER";

void Fill(MemoryFiles& files) {
  for (const char* const name : {kLast, "IDENTITY", "JOURNAL_END", "STALE", "LOCK", "journal/1.seg",
                                 "journal/2.seg", "tables/CURRENT"}) {
    files.SetContents(name, {1});
  }
}

void ExpectAside(const MemoryFiles& files) {
  const std::string aside = "left-00000000000000000000000000000000/";
  EXPECT_THAT(files.Names(),
              UnorderedElementsAre("LOCK", aside + kLast, aside + "IDENTITY", aside + "JOURNAL_END",
                                   aside + "STALE", aside + "journal/1.seg",
                                   aside + "journal/2.seg", aside + "tables/CURRENT"));
}

TEST(SetAside, MovesAllButTheLock) {
  MemoryFiles files;
  Fill(files);
  ASSERT_TRUE(SetAside(files, NameLeftCopy(Id()), kLast).ok());
  files.Crash(MemoryFiles::Survivors::kNone, 0);
  ExpectAside(files);
}

TEST(SetAside, IsDoneAgainAfterACrashAtAnyStep) {
  int crashes = 0;
  for (int step = 0; step < 16; ++step) {
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
      SCOPED_TRACE(testing::Message() << "step " << step << ", seed " << seed);
      MemoryFiles files;
      Fill(files);
      int left = step;
      files.SetHook([&left](MemoryFiles::Step, const std::string&) {
        return left-- > 0 ? Status() : Status(Status::Kind::kIo, "the power is gone");
      });
      const bool whole = SetAside(files, NameLeftCopy(Id()), kLast).ok();
      files.SetHook({});
      files.Crash(MemoryFiles::Survivors::kRandom, seed);
      if (whole) continue;
      ++crashes;
      const std::vector<std::string> names = files.Names();
      if (std::ranges::count(names, kLast) != 0) {
        ASSERT_TRUE(SetAside(files, NameLeftCopy(Id()), kLast).ok());
      }
      ExpectAside(files);
    }
  }
  EXPECT_GT(crashes, 8 * 4) << "it takes more than four steps";
}

TEST(SetAside, IsRemovedWithoutTouchingWhatIsInUse) {
  std::string name = (std::filesystem::temp_directory_path() / "ternmq-aside-XXXXXX").string();
  const std::filesystem::path folder = mkdtemp(name.data());
  for (const char* const each : {"left-1", "left-2/tables", "tables", "damaged-1"}) {
    std::filesystem::create_directories(folder / each);
    std::ofstream(folder / each / "file") << "x";
  }
  EXPECT_TRUE(RemoveAside(folder).ok());
  EXPECT_TRUE(std::filesystem::exists(folder / "tables" / "file"));
  EXPECT_TRUE(std::filesystem::exists(folder / "damaged-1" / "file"));
  EXPECT_FALSE(std::filesystem::exists(folder / "left-1"));
  EXPECT_FALSE(std::filesystem::exists(folder / "left-2"));
  EXPECT_TRUE(RemoveAside(folder).ok()) << "there is nothing";
  std::filesystem::remove_all(folder);
  EXPECT_FALSE(RemoveAside(folder).ok());
}

}  // namespace
}  // namespace tern::home
