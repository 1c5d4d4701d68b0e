#include "broker/admission/process_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace tern::admission {
namespace {

namespace fs = std::filesystem;

// One line of /proc/self/cgroup. Cgroup v2 names no controllers.
struct CgroupEntry {
  std::string controllers;
  fs::path path;
};

// One cgroup line of /proc/self/mountinfo; see proc(5).
struct CgroupMount {
  fs::path root;  // The cgroup that is visible at the mount point.
  fs::path point;
  bool v2 = false;
  std::string options;  // In v1 they name the controllers.
};

bool ListContains(const std::string& comma_list, const std::string& item) {
  return ("," + comma_list + ",").find("," + item + ",") != std::string::npos;
}

// mountinfo writes a space, tab, newline or backslash as a backslash and three octal digits.
std::string UnescapeMountPath(std::string_view text) {
  std::string path;
  while (!text.empty()) {
    unsigned char code = 0;
    const bool escaped =
        text.size() >= 4 && text.front() == '\\' &&
        std::from_chars(text.data() + 1, text.data() + 4, code, 8).ptr == text.data() + 4;
    path += escaped ? static_cast<char>(code) : text.front();
    text.remove_prefix(escaped ? 4 : 1);
  }
  return path;
}

std::vector<CgroupEntry> ReadCgroupEntries(const fs::path& root) {
  std::vector<CgroupEntry> entries;
  std::ifstream in(root / "proc/self/cgroup");
  for (std::string line; std::getline(in, line);) {
    const std::size_t first = line.find(':');
    if (first == std::string::npos) continue;
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    entries.push_back({line.substr(first + 1, second - first - 1), line.substr(second + 1)});
  }
  return entries;
}

std::vector<CgroupMount> ReadCgroupMounts(const fs::path& root) {
  std::vector<CgroupMount> mounts;
  std::ifstream in(root / "proc/self/mountinfo");
  for (std::string line; std::getline(in, line);) {
    const std::size_t separator = line.find(" - ");
    if (separator == std::string::npos) continue;
    std::string ignored;
    std::string mount_root;
    std::string point;
    std::string type;
    std::string options;
    std::istringstream(line) >> ignored >> ignored >> ignored >> mount_root >> point;
    std::istringstream(line.substr(separator + 3)) >> type >> ignored >> options;
    if (type != "cgroup" && type != "cgroup2") continue;
    mounts.push_back(
        {UnescapeMountPath(mount_root), UnescapeMountPath(point), type == "cgroup2", options});
  }
  return mounts;
}

// The folders of `cgroup` and of its ancestors in this mount. None if the mount shows another
// subtree.
std::vector<fs::path> ListCgroupFolders(const fs::path& root, const CgroupMount& mount,
                                        const fs::path& cgroup) {
  const fs::path relative = cgroup.lexically_relative(mount.root);
  if (relative.empty()) return {};
  std::vector<fs::path> folders{root / mount.point.relative_path()};
  for (const fs::path& name : relative) {
    if (name == "..") return {};
    if (name != ".") folders.push_back(folders.back() / name);
  }
  return folders;
}

// Empty for the ways to say "unlimited": "max" and -1.
std::optional<std::uint64_t> ReadPositiveNumber(std::istream& in) {
  std::int64_t number = 0;
  if (!(in >> number) || number <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(number);
}

void ApplyCpuQuota(std::istream& quota_in, std::istream& period_in, ResourceLimits& limits) {
  const std::optional<std::uint64_t> quota = ReadPositiveNumber(quota_in);
  const std::optional<std::uint64_t> period = ReadPositiveNumber(period_in);
  if (quota && period) limits.cpus = std::min(limits.cpus, (*quota + *period - 1) / *period);
}

void ApplyMemoryLimit(std::istream& in, ResourceLimits& limits) {
  limits.memory_bytes = std::min(limits.memory_bytes, ReadPositiveNumber(in).value_or(UINT64_MAX));
}

void ApplyV2Limits(const fs::path& folder, ResourceLimits& limits) {
  std::ifstream cpu(folder / "cpu.max");
  ApplyCpuQuota(cpu, cpu, limits);
  // Above memory.high the kernel throttles the process so hard that it cannot serve.
  for (const char* name : {"memory.max", "memory.high"}) {
    std::ifstream memory(folder / name);
    ApplyMemoryLimit(memory, limits);
  }
}

void ApplyV1Limits(const fs::path& folder, ResourceLimits& limits) {
  std::ifstream quota(folder / "cpu.cfs_quota_us");
  std::ifstream period(folder / "cpu.cfs_period_us");
  ApplyCpuQuota(quota, period, limits);
  std::ifstream memory(folder / "memory.limit_in_bytes");
  ApplyMemoryLimit(memory, limits);
  // This one includes the ancestors that a container cannot see.
  std::ifstream statistics(folder / "memory.stat");
  for (std::string word; statistics >> word;) {
    if (word == "hierarchical_memory_limit") ApplyMemoryLimit(statistics, limits);
  }
}

bool IsMountOf(const CgroupMount& mount, const CgroupEntry& entry) {
  if (mount.v2) return entry.controllers.empty();
  const auto shared = [&](const std::string& controller) {
    return ListContains(entry.controllers, controller) && ListContains(mount.options, controller);
  };
  return shared("cpu") || shared("memory");
}

std::uint64_t CountAffinityCpus() {
  // One cpu_set_t holds 1,024 CPUs; Linux supports up to 8,192.
  std::array<cpu_set_t, 8> sets{};
  if (::sched_getaffinity(0, sizeof(sets), sets.data()) != 0) {
    return std::max(1U, std::thread::hardware_concurrency());
  }
  return static_cast<std::uint64_t>(CPU_COUNT_S(sizeof(sets), sets.data()));
}

}  // namespace

ResourceLimits ReadCgroupLimits(const fs::path& root) {
  ResourceLimits limits;
  const std::vector<CgroupMount> mounts = ReadCgroupMounts(root);
  for (const CgroupEntry& entry : ReadCgroupEntries(root)) {
    for (const CgroupMount& mount : mounts) {
      if (!IsMountOf(mount, entry)) continue;
      const auto apply = mount.v2 ? ApplyV2Limits : ApplyV1Limits;
      for (const fs::path& folder : ListCgroupFolders(root, mount, entry.path)) {
        apply(folder, limits);
      }
    }
  }
  return limits;
}

ResourceLimits ReadProcessLimits(const fs::path& root) {
  const ResourceLimits cgroup = ReadCgroupLimits(root);
  const auto machine_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                             static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return {std::min(cgroup.cpus, CountAffinityCpus()), std::min(cgroup.memory_bytes, machine_bytes)};
}

}  // namespace tern::admission
