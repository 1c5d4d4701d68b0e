// Limits of cgroups, read from imitations of /proc and /sys in a temporary folder.
#include "broker/admission/process_limits.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

namespace tern::admission {
namespace {

class CgroupLimits : public testing::Test {
 protected:
  static constexpr std::uint64_t kUnlimited = UINT64_MAX;

  void SetUp() override {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-cgroup-XXXXXX").string();
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    root_ = name;
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void WriteFile(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << text << '\n';
  }
  void JoinV2(const std::string& cgroup) const {
    WriteFile("proc/self/cgroup", "0::" + cgroup);
    WriteFile("proc/self/mountinfo",
              "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
              "30 22 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate");
  }
  // A hybrid layout: v1 has the controllers, v2 is mounted beside it.
  void JoinV1(const std::string& cgroup, const std::string& mount_root) const {
    WriteFile("proc/self/cgroup",
              "5:cpuset:/other\n4:memory:" + cgroup + "\n3:cpu,cpuacct:" + cgroup + "\n0::/");
    WriteFile("proc/self/mountinfo",
              "31 22 0:27 " + mount_root + " /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n" +
                  "32 22 0:28 " + mount_root +
                  " /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n"
                  "33 22 0:29 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw");
  }
  void SetV1Quota(const std::string& cgroup, const std::string& quota) const {
    WriteFile("sys/fs/cgroup/cpu,cpuacct" + cgroup + "/cpu.cfs_quota_us", quota);
    WriteFile("sys/fs/cgroup/cpu,cpuacct" + cgroup + "/cpu.cfs_period_us", "100000");
  }
  void ExpectLimits(std::uint64_t cpus, std::uint64_t memory_bytes) const {
    const ResourceLimits limits = ReadCgroupLimits(root_);
    EXPECT_EQ(limits.cpus, cpus);
    EXPECT_EQ(limits.memory_bytes, memory_bytes);
  }
  [[nodiscard]] ResourceLimits ReadAllLimits() const { return ReadProcessLimits(root_); }

 private:
  std::filesystem::path root_;
};

TEST_F(CgroupLimits, NoProcMeansNoLimit) {
  ExpectLimits(kUnlimited, kUnlimited);
}

TEST_F(CgroupLimits, V2InAContainerNamespace) {
  JoinV2("/");
  WriteFile("sys/fs/cgroup/cpu.max", "250000 100000");
  WriteFile("sys/fs/cgroup/memory.max", "1073741824");
  ExpectLimits(3, 1073741824);
}

TEST_F(CgroupLimits, V2TakesTheLowestOfOwnAndAncestors) {
  JoinV2("/a.slice/b.slice/c:d.service");
  WriteFile("sys/fs/cgroup/a.slice/cpu.max", "200000 100000");
  WriteFile("sys/fs/cgroup/a.slice/memory.max", "9000");
  WriteFile("sys/fs/cgroup/a.slice/b.slice/cpu.max", "max 100000");
  WriteFile("sys/fs/cgroup/a.slice/b.slice/memory.max", "max");
  WriteFile("sys/fs/cgroup/a.slice/b.slice/c:d.service/cpu.max", "800000 100000");
  WriteFile("sys/fs/cgroup/a.slice/b.slice/c:d.service/memory.max", "7000");
  WriteFile("sys/fs/cgroup/a.slice/sibling/memory.max", "10");
  ExpectLimits(2, 7000);
  WriteFile("sys/fs/cgroup/a.slice/b.slice/memory.high", "5000");
  ExpectLimits(2, 5000);
}

TEST_F(CgroupLimits, V1TakesTheLowestOfOwnAndAncestors) {
  JoinV1("/pods/one", "/");
  SetV1Quota("", "-1");
  SetV1Quota("/pods", "400000");
  SetV1Quota("/pods/one", "-1");
  SetV1Quota("/other", "100000");
  WriteFile("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
  WriteFile("sys/fs/cgroup/memory/pods/one/memory.limit_in_bytes", "4096");
  ExpectLimits(4, 4096);
}

TEST_F(CgroupLimits, V1InAContainerThatSeesOnlyItsSubtree) {
  JoinV1("/docker/abc/inner", "/docker/abc");
  SetV1Quota("/inner", "5000");
  WriteFile("sys/fs/cgroup/memory/memory.limit_in_bytes", "8192");
  ExpectLimits(1, 8192);
  WriteFile("sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 4096\nrss 2");
  ExpectLimits(1, 4096);
}

TEST_F(CgroupLimits, AMountOfAnotherSubtreeIsIgnored) {
  JoinV1("/docker/abcdef", "/docker/abc");
  WriteFile("sys/fs/cgroup/memory/memory.limit_in_bytes", "8192");
  ExpectLimits(kUnlimited, kUnlimited);
}

TEST_F(CgroupLimits, EscapedMountPathsAreDecoded) {
  WriteFile("proc/self/cgroup", "0::/a\\x2db/c");
  WriteFile("proc/self/mountinfo", R"(30 22 0:26 /a\134x2db /my\040groups rw - cgroup2 none rw)");
  WriteFile("my groups/c/memory.max", "123");
  ExpectLimits(kUnlimited, 123);
}

TEST_F(CgroupLimits, MalformedFilesSetNoLimit) {
  JoinV2("/");
  for (const char* text : {"", "0 0", "-5 1", "x", "99999999999999999999999 1"}) {
    WriteFile("sys/fs/cgroup/cpu.max", text);
    WriteFile("sys/fs/cgroup/memory.max", text);
    ExpectLimits(kUnlimited, kUnlimited);
  }
  WriteFile("proc/self/cgroup", "\n:\n0::\nnonsense");
  WriteFile("proc/self/mountinfo", " - \n - cgroup2\n1 2 3 \\ \\9 - cgroup2");
  ExpectLimits(kUnlimited, kUnlimited);
}

TEST_F(CgroupLimits, TheMachineAndTheAffinityCapAGenerousCgroup) {
  JoinV2("/");
  WriteFile("sys/fs/cgroup/cpu.max", "6400000 100000");
  WriteFile("sys/fs/cgroup/memory.max", "9000000000000000000");
  ResourceLimits limits;
  std::thread([&] {
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(sched_getcpu()), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
    limits = ReadAllLimits();
  }).join();
  EXPECT_EQ(limits.cpus, 1U);
  EXPECT_LT(limits.memory_bytes, std::uint64_t{1} << 50U);
}

TEST_F(CgroupLimits, ATightCgroupCapsTheMachine) {
  JoinV2("/");
  WriteFile("sys/fs/cgroup/cpu.max", "10000 100000");
  WriteFile("sys/fs/cgroup/memory.max", "1048576");
  EXPECT_EQ(ReadAllLimits().cpus, 1U);
  EXPECT_EQ(ReadAllLimits().memory_bytes, 1048576U);
}

}  // namespace
}  // namespace tern::admission
