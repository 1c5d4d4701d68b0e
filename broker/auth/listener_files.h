// Which password and ACL files apply to a client: those of `auth`, or its listener's own.
//
// Wills and retained messages keep these numbers, and other nodes look them up, so a number depends
// on nothing but the file's path (broker/store/state/FORMAT.md).
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace tern::auth {

using FileId = std::uint64_t;

// auth.password_file or auth.acl_file, which may be unset.
inline constexpr FileId kCommonFile = 0;

// The 64-bit FNV-1a hash of the path, with its lowest bit set.
[[nodiscard]] constexpr FileId MakeFileId(std::string_view path) noexcept {
  if (path.empty()) return kCommonFile;
  FileId hash = 0xCBF29CE484222325ULL;
  for (const char c : path) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001B3ULL;
  return hash | 1U;
}

inline void AppendFileId(FileId id, std::string& text) {
  std::array<char, 16> digits{};
  text.append(digits.data(),
              std::to_chars(digits.data(), digits.data() + digits.size(), id, 16).ptr);
}

// Text that is no number names a file that no node has.
[[nodiscard]] inline FileId ParseFileId(std::string_view text) noexcept {
  constexpr FileId kNoSuchFile = 2;
  FileId id = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, id, 16);
  return error == std::errc{} && rest == end ? id : kNoSuchFile;
}

struct ListenerFiles {
  FileId passwords = kCommonFile;
  FileId acl = kCommonFile;

  bool operator==(const ListenerFiles&) const = default;
};

}  // namespace tern::auth
