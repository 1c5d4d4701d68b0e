// Zstandard and gzip, as streams.
#pragma once

#include <memory>
#include <span>
#include <string_view>

namespace tern::ctl {

class Codec {
 public:
  virtual ~Codec() = default;

  // Advances both spans. `is_last` says that no input follows. Returns whether the input so far
  // makes whole frames, and all their output is written. Throws std::runtime_error on invalid data.
  virtual bool Convert(std::span<const char>& input, std::span<char>& output, bool is_last) = 0;
};

// By the name's ending, .zst or .gz. For other names, the codec copies.
[[nodiscard]] std::unique_ptr<Codec> MakeCompressor(std::string_view file_name);
// By the first four bytes of the data. If they are not of a compressed file, the codec copies.
[[nodiscard]] std::unique_ptr<Codec> MakeDecompressor(std::string_view start);
[[nodiscard]] bool IsCompressed(std::string_view start);

}  // namespace tern::ctl
