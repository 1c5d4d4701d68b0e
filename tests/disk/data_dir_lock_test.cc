#include "storage/disk/data_dir_lock.h"

#include <gmock/gmock.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <optional>

namespace tern::disk {
namespace {

using LockError = DataDirError::Kind;
using testing::HasSubstr;

class DataDirLocking : public testing::Test {
 protected:
  DataDirLocking() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-lock-XXXXXX").string();
    folder_ = mkdtemp(name.data());
  }
  ~DataDirLocking() override { std::filesystem::remove_all(folder_); }

  // What the constructor throws for this directory, if it does.
  static std::optional<DataDirError> ErrorOf(const std::filesystem::path& directory) {
    try {
      const DataDirLock lock(directory);
      return std::nullopt;
    } catch (const DataDirError& error) {
      return error;
    }
  }

  static mode_t ModeOf(const std::filesystem::path& path) {
    struct stat status {};
    EXPECT_EQ(stat(path.c_str(), &status), 0) << path;
    return status.st_mode & 07777U;
  }

  std::filesystem::path folder_;
};

TEST_F(DataDirLocking, MakesTheDirectoryForItsOwnerAlone) {
  const auto directory = folder_ / "a" / "b";
  const DataDirLock lock(directory);
  EXPECT_EQ(ModeOf(directory), 0700U);
  EXPECT_EQ(ModeOf(directory / "LOCK"), 0600U);
  EXPECT_EQ(lock.directory(), directory);
}

TEST_F(DataDirLocking, TheSecondProcessIsRefusedAndToldWhoHasIt) {
  const DataDirLock lock(folder_);
  const auto error = ErrorOf(folder_);
  ASSERT_TRUE(error);
  EXPECT_EQ(error->kind(), LockError::kLocked);
  EXPECT_EQ(std::string(error->what()), "data directory " + folder_.string() +
                                            ": is in use by another ternmq (pid " +
                                            std::to_string(getpid()) + ")");
}

TEST_F(DataDirLocking, IsFreeAgainAfterTheEnd) {
  { const DataDirLock lock(folder_); }
  EXPECT_FALSE(ErrorOf(folder_));
}

TEST_F(DataDirLocking, IsFreeAgainAfterACrash) {
  const pid_t pid = fork();
  if (pid == 0) {
    const DataDirLock lock(folder_);
    raise(SIGKILL);
  }
  int status = 0;
  ASSERT_EQ(waitpid(pid, &status, 0), pid);
  ASSERT_TRUE(WIFSIGNALED(status));
  EXPECT_TRUE(std::filesystem::exists(folder_ / "LOCK"));
  EXPECT_FALSE(ErrorOf(folder_));
}

TEST_F(DataDirLocking, TheLockIsNotInheritedByPrograms) {
  const DataDirLock lock(folder_);
  // A program started by the broker must not keep the directory locked after the broker's end.
  const std::string command = "ls -l /proc/self/fd | grep -q " + (folder_ / "LOCK").string();
  EXPECT_NE(system(command.c_str()), 0);
}

TEST_F(DataDirLocking, AFileInItsPlaceIsNoDirectory) {
  std::ofstream(folder_ / "file") << "x";
  const auto error = ErrorOf(folder_ / "file");
  ASSERT_TRUE(error);
  EXPECT_EQ(error->kind(), LockError::kNotADirectory);
  EXPECT_THAT(error->what(), HasSubstr("is not a directory"));
  const auto below = ErrorOf(folder_ / "file" / "data");
  ASSERT_TRUE(below);
  EXPECT_EQ(below->kind(), LockError::kNotADirectory);
}

TEST_F(DataDirLocking, ADirectoryWithoutPermissionIsNotWritable) {
  ASSERT_EQ(chmod(folder_.c_str(), 0555), 0);
  // Root may write everywhere: try as nobody.
  const bool root = geteuid() == 0;
  ASSERT_EQ(root ? seteuid(65534) : 0, 0);
  const auto error = ErrorOf(folder_);
  const auto below = ErrorOf(folder_ / "data");
  ASSERT_EQ(root ? seteuid(0) : 0, 0);
  ASSERT_EQ(chmod(folder_.c_str(), 0700), 0);
  ASSERT_TRUE(error);
  EXPECT_EQ(error->kind(), LockError::kNotWritable);
  EXPECT_THAT(error->what(), HasSubstr("is not writable"));
  ASSERT_TRUE(below);
  EXPECT_EQ(below->kind(), LockError::kNotWritable);
  EXPECT_THAT(below->what(), HasSubstr("cannot be created: Permission denied"));
}

TEST_F(DataDirLocking, ALinkInPlaceOfTheLockIsNotFollowed) {
  std::filesystem::create_symlink(folder_ / "elsewhere", folder_ / "LOCK");
  EXPECT_TRUE(ErrorOf(folder_));
  EXPECT_FALSE(std::filesystem::exists(folder_ / "elsewhere"));
}

TEST_F(DataDirLocking, ALinkToADirectoryServes) {
  std::filesystem::create_directory(folder_ / "real");
  std::filesystem::create_directory_symlink(folder_ / "real", folder_ / "link");
  EXPECT_FALSE(ErrorOf(folder_ / "link"));
}

}  // namespace
}  // namespace tern::disk
