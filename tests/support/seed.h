// The seed of every randomised C++ test; seed.py is the same for Python.
#pragma once

#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string_view>

namespace tern {

// Returns 1, unless the environment variable TERN_TEST_SEED is a 32-bit number or "random". Prints
// the seed, so that a failure can be reproduced and tools/soak can tell which tests use it.
inline std::uint32_t TestSeed() {
  const char* const variable = std::getenv("TERN_TEST_SEED");
  const std::string_view text = variable == nullptr ? "1" : variable;
  std::uint32_t seed = 0;
  if (text == "random") {
    seed = std::random_device{}();
  } else {
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, seed);
    if (parsed.ec != std::errc() || parsed.ptr != end) {
      std::fputs("TERN_TEST_SEED must be a number below 2^32 or \"random\"\n", stderr);
      std::abort();
    }
  }
  std::printf("TERN_TEST_SEED=%u\n", seed);
  std::fflush(stdout);
  return seed;
}

}  // namespace tern
