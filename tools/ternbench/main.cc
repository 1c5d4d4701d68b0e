// ternbench: reads the command line, runs, reports. See arguments.cc for what it can do.
#include <signal.h>

#include <atomic>
#include <cstdio>
#include <cstring>
#include <exception>
#include <fstream>
#include <iostream>
#include <string>

#include "storage/base/commit.h"
#include "tools/ternbench/arguments.h"
#include "tools/ternbench/report.h"
#include "tools/ternbench/run.h"

namespace {

std::atomic<bool> stop{false};
static_assert(std::atomic<bool>::is_always_lock_free, "set by a signal handler");

void OnSignal(int /*number*/) {
  stop.store(true, std::memory_order_relaxed);
}

void CatchSignals() {
  struct sigaction action {};
  action.sa_handler = OnSignal;
  action.sa_flags = static_cast<int>(SA_RESETHAND);  // the second Ctrl-C ends at once
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
}

// False if the file cannot be written.
bool WriteJson(const std::string& path, const std::string& json) {
  if (path == "-") return static_cast<bool>(std::cout << json << std::flush);
  std::ofstream file(path);
  return static_cast<bool>(file << json << std::flush);
}

}  // namespace

int main(int argc, char** argv) {
  using namespace tern::bench;
  try {
    const auto parsed = ParseArguments(argc, argv, tern::GetCommit());
    if (const auto* end = std::get_if<EndNow>(&parsed)) {
      (end->exit_code == 0 ? std::cout : std::cerr) << end->text;
      return end->exit_code;
    }
    const auto& settings = std::get<Settings>(parsed);
    CatchSignals();
    const Result result = Run(settings, stop);
    const bool json_to_stdout = settings.json == "-";
    (json_to_stdout ? std::cerr : std::cout) << ReportText(settings, result);
    if (!settings.json.empty() && !WriteJson(settings.json, ReportJson(settings, result))) {
      std::fprintf(stderr, "ternbench: cannot write %s: %s\n", settings.json.c_str(),
                   std::strerror(errno));
      return 1;
    }
    return Passed(settings, result) ? 0 : 1;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ternbench: %s\n", error.what());
    return 1;
  }
}
