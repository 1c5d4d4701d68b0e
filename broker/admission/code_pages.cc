#include "broker/admission/code_pages.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <span>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace tern::admission {
namespace {

struct AddressRange {
  std::uintptr_t begin = 0;
  std::uintptr_t end = 0;
};

// The loaded segments that were never writable, in whole pages. Relocated data is not among them.
std::vector<AddressRange> ListReadOnlySegments() {
  std::vector<AddressRange> segments;
  const auto add = [](dl_phdr_info* object, std::size_t, void* list) {
    const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
    for (const auto& header : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
      if (header.p_type != PT_LOAD || (header.p_flags & PF_W) != 0) continue;
      const std::uintptr_t begin = object->dlpi_addr + header.p_vaddr;
      static_cast<std::vector<AddressRange>*>(list)->push_back(
          {begin / page * page, (begin + header.p_memsz + page - 1) / page * page});
    }
    return 0;
  };
  ::dl_iterate_phdr(add, &segments);
  return segments;
}

// The read-only mappings of files that have no private copy of a page, in memory or in swap. Such
// a copy, as of a text relocation or a debugger's breakpoint, would be lost.
std::vector<AddressRange> ListUnmodifiedMappings() {
  std::vector<AddressRange> mappings;
  std::ifstream smaps("/proc/self/smaps");
  AddressRange mapping;
  bool is_unmodified = false;
  for (std::string line; std::getline(smaps, line);) {
    if (line.starts_with("Anonymous:") || line.starts_with("Swap:")) {
      is_unmodified = is_unmodified && line.ends_with(" 0 kB");
    } else if (line.starts_with("VmFlags:")) {  // the last line of a mapping
      if (is_unmodified) mappings.push_back(mapping);
    } else if (line.find('-') < line.find(' ')) {  // the first
      char dash = 0;
      std::string permissions;
      std::istringstream(line) >> std::hex >> mapping.begin >> dash >> mapping.end >> permissions;
      is_unmodified = (permissions == "r--p" || permissions == "r-xp") && line.contains(" /");
    }
  }
  return mappings;
}

// The third number of /proc/self/statm, in pages.
std::uint64_t ReadMappedFileBytes() {
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages >> pages;
  return pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

void ReleaseCodePages() {
  const std::vector<AddressRange> segments = ListReadOnlySegments();
  for (const AddressRange& mapping : ListUnmodifiedMappings()) {
    for (const AddressRange& segment : segments) {
      const std::uintptr_t begin = std::max(mapping.begin, segment.begin);
      const std::uintptr_t end = std::min(mapping.end, segment.end);
      // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel reports addresses as numbers
      if (begin < end) ::madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED);
    }
  }
}

void CodePageWatch::Poll() {
  constexpr std::uint64_t kMappedBytesMax = std::uint64_t{16} << 20U;
  constexpr std::clock_t kBusyCpuTime = CLOCKS_PER_SEC / 50;
  constexpr std::chrono::seconds kPause(30);
  const std::clock_t before = std::exchange(cpu_time_, std::clock());
  const auto now = std::chrono::steady_clock::now();
  if (cpu_time_ - before >= kBusyCpuTime || now < next_release_) return;
  if (ReadMappedFileBytes() <= kMappedBytesMax) return;
  next_release_ = now + kPause;
  ReleaseCodePages();
}

}  // namespace tern::admission
