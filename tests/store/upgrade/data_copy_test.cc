#include "broker/store/upgrade/data_copy.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>

#include "storage/disk/real_files.h"
#include "storage/home/identity.h"

namespace tern::replica {
namespace {

namespace fs = std::filesystem;

class DataCopyTest : public testing::Test {
 protected:
  ~DataCopyTest() override { fs::remove_all(folder_); }

  static fs::path MakeFolder() {
    std::string name = testing::TempDir() + "data-copy-XXXXXX";
    return mkdtemp(name.data());
  }
  void Write(const fs::path& name, const std::string& text) {
    fs::create_directories((folder_ / name).parent_path());
    std::ofstream(folder_ / name, std::ios::app) << text;
  }
  [[nodiscard]] std::string ReadCopy(const fs::path& name) const {
    std::ifstream file(folder_ / kDataCopyFolder / name);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void WriteIdentity(std::uint64_t boot) {
    home::Identity identity;
    identity.boot = boot;
    identity.node = "a";
    identity.shards = 1;
    identity.complete = true;
    ASSERT_TRUE(home::WriteIdentity(files_, identity).ok());
  }
  void WriteData() {
    WriteIdentity(1);
    Write("journal/1.seg", "old");
    Write("tables/7.sst", "table");
  }

  const fs::path folder_ = MakeFolder();
  disk::RealFiles files_{folder_};
};

TEST_F(DataCopyTest, LaterWritesAndStartsDoNotChangeTheCopy) {
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  Write("journal/1.seg", " and new");
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_EQ(ReadCopy("journal/1.seg"), "old");
  EXPECT_EQ(ReadCopy("tables/7.sst"), "table");
  EXPECT_EQ(fs::hard_link_count(folder_ / "tables/7.sst"), 2U);
  EXPECT_NE(ReadCopy(home::kIdentityName), "");
}

TEST_F(DataCopyTest, TheCopyIsReplacedIfTheOldReleaseHasRunAgain) {
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  ASSERT_TRUE(NoteUpgradedBoot(files_, 2).ok());
  WriteIdentity(3);
  Write("journal/1.seg", " again");
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_EQ(ReadCopy("journal/1.seg"), "old again");
}

TEST_F(DataCopyTest, TheCopyAndMarkerOfAnEarlierUpgradeNeitherPreventACopyNorGetLost) {
  WriteData();
  Write("before-upgrade/journal/1.seg", "oldest");
  Write("UPGRADED", "");
  for (const std::uint64_t boot : {10, 20}) {
    WriteIdentity(boot);
    Write("journal/1.seg", " again");
    ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  }
  EXPECT_EQ(ReadCopy("journal/1.seg"), "old again again");
  EXPECT_EQ(ReadCopy("../before-upgrade-to-0.8/journal/1.seg"), "oldest");
}

TEST_F(DataCopyTest, StartsOfThisReleaseAreNotTakenForTheOldOne) {
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  Write("journal/1.seg", " and new");
  WriteIdentity(2);  // Killed before it noted this boot.
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  ASSERT_TRUE(FreezeDataCopy(files_).ok());
  WriteIdentity(9);
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_EQ(ReadCopy("journal/1.seg"), "old");
}

TEST_F(DataCopyTest, AFailedStartOfTheOldReleaseOnConvertedDataDoesNotReplaceTheCopy) {
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  Write("journal/1.seg", " and new");
  ASSERT_TRUE(FreezeDataCopy(files_).ok());
  for (const std::uint64_t boot : {10, 20}) {
    WriteIdentity(boot);
    ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
    ASSERT_TRUE(NoteUpgradedBoot(files_, boot + 1).ok());
    EXPECT_EQ(ReadCopy("journal/1.seg"), "old");
  }
}

TEST_F(DataCopyTest, ACopyThatWasInterruptedIsMadeAgain) {
  WriteData();
  Write("before-upgrade.tmp/journal/1.seg", "ol");
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_EQ(ReadCopy("journal/1.seg"), "old");
  EXPECT_FALSE(fs::exists(folder_ / "before-upgrade.tmp"));
}

TEST_F(DataCopyTest, ConvertedDataIsNotCopiedAfterTheCopyWasDeleted) {
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  fs::remove_all(folder_ / kDataCopyFolder);
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_FALSE(fs::exists(folder_ / kDataCopyFolder));
}

TEST_F(DataCopyTest, ANewDirectoryNeverGetsACopy) {
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  WriteData();
  ASSERT_TRUE(KeepDataCopy(files_, folder_).ok());
  EXPECT_FALSE(fs::exists(folder_ / kDataCopyFolder));
}

}  // namespace
}  // namespace tern::replica
