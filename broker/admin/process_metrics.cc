// What the kernel knows of this process, under the names that Prometheus uses everywhere.
#include <dirent.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <chrono>
#include <fstream>

#include "broker/admin/metrics.h"
#include "broker/config/version.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

double CpuSeconds() {
  timespec time{};
  if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time) != 0) return 0;
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) * 1e-9;
}

// Field 0: all of the address space; field 1: what is in memory. Pages.
double StatmBytes(int field) {
  std::ifstream in("/proc/self/statm");
  double pages = 0;
  for (int i = 0; i <= field; ++i) in >> pages;
  return pages * static_cast<double>(sysconf(_SC_PAGESIZE));
}

double OpenFiles() {
  DIR* folder = opendir("/proc/self/fd");
  if (folder == nullptr) return 0;
  double count = -3;  // ".", ".." and the descriptor that reads this
  while (readdir(folder) != nullptr) ++count;
  closedir(folder);
  return count;
}

double OpenFilesLimit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? static_cast<double>(limit.rlim_cur) : 0;
}

std::string Compiler() {
#if defined(__clang__)
  return "clang " + std::to_string(__clang_major__);
#else
  return "g++ " + std::to_string(__GNUC__);
#endif
}

}  // namespace

void AddProcessMetrics(Metrics& metrics) {
  // The same for every set of metrics, or the end of a start would look like a restart.
  static const double kStarted =
      std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  metrics.AddCounter("process_cpu_seconds_total", "User and system CPU time of the process.", {},
                     CpuSeconds);
  metrics.AddGauge("process_resident_memory_bytes", "Resident memory of the process.", {},
                   [] { return StatmBytes(1); });
  metrics.AddGauge("process_virtual_memory_bytes", "Virtual memory size of the process.", {},
                   [] { return StatmBytes(0); });
  metrics.AddGauge("process_open_fds", "Open file descriptors.", {}, OpenFiles);
  metrics.AddGauge("process_max_fds", "Limit on open file descriptors.", {}, OpenFilesLimit);
  metrics.AddGauge("process_start_time_seconds",
                   "Start time of the process, in seconds since the Unix epoch.", {},
                   [] { return kStarted; });
  metrics.AddCounter("ternmq_log_lines_dropped_total",
                     "Log lines dropped because stderr was too slow.", {},
                     [] { return static_cast<double>(log::DroppedLines()); });
  metrics.AddGauge("ternmq_build_info", "Always 1; the labels give the version and compiler.",
                   {{"version", std::string(config::Version())}, {"compiler", Compiler()}},
                   [] { return 1.0; });
}

}  // namespace tern::admin
