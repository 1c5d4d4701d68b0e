#include "broker/admission/code_pages.h"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <fstream>

namespace tern::admission {
namespace {

// Larger than a page on any machine, and than what the kernel maps around a fault.
constexpr std::size_t kConstantBytes = std::size_t{8} << 20U;
constexpr std::array<char, kConstantBytes> kConstantData = {1};

// Bit 63 of a page's entry in /proc/self/pagemap.
bool IsMapped(const volatile char* address) {
  std::ifstream pagemap;
  pagemap.rdbuf()->pubsetbuf(nullptr, 0);  // The kernel allows only reads of whole entries.
  pagemap.open("/proc/self/pagemap", std::ios::binary);
  const auto page = reinterpret_cast<std::uintptr_t>(address) / ::sysconf(_SC_PAGESIZE);
  std::uint64_t entry = 0;
  pagemap.seekg(static_cast<std::streamoff>(page * sizeof(entry)));
  pagemap.read(reinterpret_cast<char*>(&entry), sizeof(entry));
  return entry >> 63U != 0;
}

TEST(CodePages, ReleasesUnmodifiedPagesOnly) {
  auto* const byte = const_cast<volatile char*>(&kConstantData[kConstantBytes / 2]);
  ASSERT_EQ(*byte, 0);
  if (!IsMapped(byte)) GTEST_SKIP() << "/proc/self/pagemap does not describe this process";
  ReleaseCodePages();
  EXPECT_FALSE(IsMapped(byte));

  // As a debugger sets a breakpoint.
  const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  void* const page = const_cast<char*>(byte) - reinterpret_cast<std::uintptr_t>(byte) % page_bytes;
  ASSERT_EQ(::mprotect(page, page_bytes, PROT_READ | PROT_WRITE), 0);
  *byte = 7;
  ASSERT_EQ(::mprotect(page, page_bytes, PROT_READ), 0);
  ReleaseCodePages();
  EXPECT_EQ(*byte, 7);
}

}  // namespace
}  // namespace tern::admission
