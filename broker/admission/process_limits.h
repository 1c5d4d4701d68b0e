// What this process may really use: its CPU affinity, and the CPU and memory limits of its own
// cgroup and of that cgroup's ancestors (cgroup v1, v2 and hybrid layouts).
#pragma once

#include <cstdint>
#include <filesystem>

namespace tern::admission {

// UINT64_MAX: no limit.
struct ResourceLimits {
  std::uint64_t cpus = UINT64_MAX;  // A fractional quota is rounded up.
  std::uint64_t memory_bytes = UINT64_MAX;
};

// Reads proc/self and the cgroup file systems below `root`, which is "/" except in tests. A file
// that is missing or malformed sets no limit.
[[nodiscard]] ResourceLimits ReadCgroupLimits(const std::filesystem::path& root);

// The cgroup's limits, capped by the CPU affinity and the machine's memory. At least one CPU.
[[nodiscard]] ResourceLimits ReadProcessLimits(const std::filesystem::path& root = "/");

}  // namespace tern::admission
