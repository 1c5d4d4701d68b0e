// A configuration: the first byte says whether the rest is a YAML file, or lines that are given as
// --set (those with '=' in front of them: as environment variables).
//
// Demands: nothing throws; every problem is one line; and what is accepted can be shown as YAML and
// read back as the same settings.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/load.h"
#include "broker/config/mosquitto_file.h"
#include "tests/fuzz/expect.h"

using namespace tern::config;  // NOLINT: a program of its own
using tern::fuzz::Expect;

namespace {

constexpr std::string_view kFolder = "/proc/self/fd/";

// A file that lies nowhere.
class MemoryFile {
 public:
  explicit MemoryFile(std::string_view text) : fd_(memfd_create("configuration", MFD_CLOEXEC)) {
    while (!text.empty()) {
      const ssize_t n = write(fd_, text.data(), text.size());
      Expect(n > 0, "a file in memory can be written");
      text.remove_prefix(static_cast<std::size_t>(n));
    }
  }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() { close(fd_); }
  [[nodiscard]] std::string path() const { return std::string(kFolder) + std::to_string(fd_); }

 private:
  int fd_;
};

Loaded LoadFile(std::string_view text) {
  const MemoryFile file(text);
  Sources sources;
  sources.file = file.path();
  return Load(sources);
}

Loaded LoadLines(std::string_view text) {
  Sources sources;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!line.starts_with('=')) {
      sources.sets.emplace_back(line);
      continue;
    }
    line.remove_prefix(1);
    const std::size_t equals = std::min(line.find('='), line.size());
    const std::string_view value = line.substr(std::min(equals + 1, line.size()));
    sources.environment.emplace_back("TERNMQ_" + std::string(line.substr(0, equals)),
                                     std::string(value));
  }
  return Load(sources);
}

void Check(const Loaded& loaded) {
  for (const std::string& problem : loaded.problems) {
    Expect(!problem.empty() && problem.find('\n') == std::string::npos, "a problem is one line",
           [&] { return problem; });
  }
  if (!loaded.ok()) return;
  const std::string shown = EffectiveYaml(loaded);
  const Loaded again = LoadFile(shown);
  Expect(again.ok(), "what is shown is accepted", [&] {
    std::string details = shown;
    for (const std::string& problem : again.problems) details += problem + '\n';
    return details;
  });
  for (const Change& change : Changes(loaded.settings, again.settings)) {
    // Paths are relative to the folder of their file.
    std::string after = change.after;
    for (std::size_t at = 0; (at = after.find(kFolder)) != std::string::npos;) {
      after.erase(at, kFolder.size());
    }
    Expect(after == change.before, "what is shown means the same",
           [&] { return shown + change.key + ": " + change.before + " became " + change.after; });
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  // That format resolves names and reads directories; mosquitto_conf_fuzz.cc covers it without.
  if (data[0] % 2 == 0 && IsMosquittoConfiguration("", text)) return 0;
  Check(data[0] % 2 == 0 ? LoadFile(text) : LoadLines(text));
  return 0;
}
