#include "broker/auth/file_text.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

namespace tern::auth {

std::optional<std::string> ReadText(const std::string& path, std::string& problem) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    problem = "is a directory, not a file";
    return std::nullopt;
  }
  errno = 0;
  std::ifstream in(path, std::ios::binary);
  if (!in) {
    problem = std::string("cannot be read: ") + std::strerror(errno);
    return std::nullopt;
  }
  std::string text;
  std::array<char, 65536> part;
  while (in.read(part.data(), part.size()) || in.gcount() > 0) {
    text.append(part.data(), static_cast<std::size_t>(in.gcount()));
    if (text.size() <= kFileBytesMax) continue;
    problem = "is larger than 64 MiB";
    return std::nullopt;
  }
  if (in.bad()) {
    problem = "cannot be read completely";
    return std::nullopt;
  }
  return text;
}

}  // namespace tern::auth
