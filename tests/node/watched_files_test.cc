#include "broker/node/watched_files.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>

#include "tests/node/folder.h"

namespace tern::node {
namespace {

class WatchedFilesTest : public testing::Test {
 protected:
  WatchedFilesTest() {
    Replace("alice bob");
    files_.Watch(WatchPaths({path_, ""}));
  }
  void Replace(const char* text) const {
    std::ofstream(path_ + ".new") << text;
    std::filesystem::rename(path_ + ".new", path_);
  }
  int CountLoadsIn(int seconds) {
    loads_ = 0;
    for (int i = 0; i < seconds * 10; ++i) files_.Poll(now_ += std::chrono::milliseconds(100));
    return loads_;
  }

  Folder folder_;
  const std::string path_ = folder_.path() / "file";
  WatchedFiles::Clock::time_point now_;
  int loads_ = 0;
  bool is_valid_ = true;
  WatchedFiles files_{[this](std::vector<std::string>& problems) {
    ++loads_;
    if (!is_valid_) problems.emplace_back("invalid");
  }};
};

TEST_F(WatchedFilesTest, AReplacedFileIsLoadedOnce) {
  Replace("bob");
  EXPECT_EQ(CountLoadsIn(1), 0);
  EXPECT_EQ(CountLoadsIn(1), 1);
  EXPECT_EQ(CountLoadsIn(100), 0);
}

TEST_F(WatchedFilesTest, ASlowWriterMayPause) {
  for (const char* text : {"", "alice"}) {
    std::ofstream(path_) << text;
    EXPECT_EQ(CountLoadsIn(WatchedFiles::kTruncatedSeconds), 0);
  }
  EXPECT_EQ(CountLoadsIn(1), 1);
}

TEST_F(WatchedFilesTest, ARefusedFileIsRetriedButNotWhileItIsWritten) {
  is_valid_ = false;
  Replace("bad");
  EXPECT_EQ(CountLoadsIn(2 * WatchedFiles::kRetrySeconds), 2);
  EXPECT_EQ(files_.failures(), 2U);
  is_valid_ = true;
  std::ofstream(path_) << "a";
  EXPECT_EQ(CountLoadsIn(WatchedFiles::kTruncatedSeconds), 0);
  EXPECT_EQ(CountLoadsIn(100), 1);
}

TEST_F(WatchedFilesTest, ARequestedReloadIsNotRepeated) {
  Replace("bob");
  std::vector<std::string> problems{"of another file"};
  files_.Reload(problems);
  EXPECT_EQ(loads_, 1);
  EXPECT_EQ(CountLoadsIn(100), 0);
}

TEST_F(WatchedFilesTest, APipeIsNotReadAgain) {
  std::filesystem::remove(path_);
  ASSERT_EQ(mkfifo(path_.c_str(), 0600), 0);
  EXPECT_EQ(CountLoadsIn(100), 0);
}

}  // namespace
}  // namespace tern::node
