#include "tools/ternbench/payload.h"

#include <random>

#include "storage/base/check.h"

namespace tern::bench {

Payload::Payload(std::size_t bytes, std::uint64_t run, bool varies) : run_(run), bytes_(bytes, 0) {
  TERN_CHECK(bytes >= kMinBytes, "a payload holds its stamp");
  std::mt19937_64 filler(run);
  for (std::size_t i = kMinBytes; i < bytes; ++i) bytes_[i] = static_cast<std::uint8_t>(filler());
  if (varies) noise_.resize(kNoiseOffsets + bytes);
  for (std::uint8_t& byte : noise_) byte = static_cast<std::uint8_t>(filler());
}

}  // namespace tern::bench
