// The swap of a data directory's contents survives a power loss at any step.
#include "storage/home/replacement.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "storage/home/identity.h"
#include "tests/disk/memory_files.h"

namespace tern::home {
namespace {

constexpr const char* kReplacedFiles[] = {"CLUSTER", "journal/1.seg", "tables/CURRENT"};
constexpr std::uint8_t kOriginalByte = 1;
constexpr std::uint8_t kReplacementByte = 2;

// Lists subfolders and knows a missing folder, as a real file system does.
class NestedMemoryFiles final : public disk::MemoryFiles {
 public:
  Status List(const std::string& folder, std::vector<std::string>& names) override {
    const std::string prefix = folder + "/";
    std::set<std::string> found;
    for (const std::string& name : Names()) {
      if (!name.starts_with(prefix)) continue;
      found.insert(name.substr(prefix.size(), name.find('/', prefix.size()) - prefix.size()));
    }
    names.assign(found.begin(), found.end());
    // Empty folders are not modelled, and the swap leaves this one empty.
    const bool exists = !names.empty() || folder.ends_with("/new");
    return exists ? Status() : Status(Status::Kind::kNotFound, folder);
  }
};

// A valid IDENTITY whose cluster ID starts with `mark`.
std::vector<std::uint8_t> EncodeMarkedIdentity(std::uint8_t mark) {
  disk::MemoryFiles files;
  Identity identity;
  identity.node = "tern-0";
  identity.shards = 1;
  identity.cluster[0] = mark;
  EXPECT_TRUE(WriteIdentity(files, identity).ok());
  return files.Contents(kIdentityName);
}

void WriteMarkedData(disk::MemoryFiles& files, const std::string& prefix, std::uint8_t mark) {
  files.SetContents(prefix + kIdentityName, EncodeMarkedIdentity(mark));
  for (const char* const name : kReplacedFiles) files.SetContents(prefix + name, {mark});
}

bool HasMarkedData(const disk::MemoryFiles& files, const std::string& prefix, std::uint8_t mark) {
  const std::vector<std::string> names = files.Names();
  const auto has = [&](const char* name, const std::vector<std::uint8_t>& bytes) {
    return std::ranges::count(names, prefix + name) != 0 && files.Contents(prefix + name) == bytes;
  };
  return has(kIdentityName, EncodeMarkedIdentity(mark)) &&
         std::ranges::all_of(kReplacedFiles, [&](const char* name) { return has(name, {mark}); });
}

TEST(Replacement, NeverShowsAMixtureAndKeepsTheOriginal) {
  bool finished = false;
  int step = 0;
  for (; !finished; ++step) {
    ASSERT_LT(step, 100);
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
      SCOPED_TRACE(testing::Message() << "step " << step << ", seed " << seed);
      NestedMemoryFiles files;
      WriteMarkedData(files, "", kOriginalByte);
      WriteMarkedData(files, std::string(kStagedFolder) + "/", kReplacementByte);
      int left = step;
      files.SetHook([&left](disk::MemoryFiles::Step, const std::string&) {
        return left-- > 0 ? Status() : Status(Status::Kind::kIo, "power loss");
      });
      std::string original;
      finished = CommitReplacement(files).ok() && FinishReplacement(files, original).ok();
      files.SetHook({});
      files.Crash(disk::MemoryFiles::Survivors::kRandom, seed);

      const bool untouched = HasMarkedData(files, "", kOriginalByte);
      EXPECT_TRUE(untouched || HasMarkedData(files, "", kReplacementByte) ||
                  std::ranges::count(files.Names(), kIdentityName) == 0);
      if (IsReplacementPending(files)) {
        ASSERT_TRUE(FinishReplacement(files, original).ok());
      } else if (untouched) {
        EXPECT_FALSE(finished);
        continue;
      }
      EXPECT_TRUE(HasMarkedData(files, "", kReplacementByte));
      EXPECT_TRUE(HasMarkedData(files, "before-recovery-02000000/", kOriginalByte));
    }
  }
  EXPECT_GT(step, 20);
}

}  // namespace
}  // namespace tern::home
