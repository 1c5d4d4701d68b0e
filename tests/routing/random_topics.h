// Random topics and filters over a small alphabet of levels, so that they meet often; and the seed.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "tests/support/seed.h"

namespace tern::routing {

using tern::TestSeed;

class RandomTopics {
 public:
  explicit RandomTopics(std::uint64_t seed) : random_(seed) {}

  // In [0, n).
  std::uint32_t Below(std::uint32_t n) { return static_cast<std::uint32_t>(random_() % n); }
  // A valid topic name of up to five levels, sometimes beginning with "$".
  std::string Topic();
  // A valid filter of up to five levels, two thirds of them with wildcards.
  std::string Filter();

 private:
  std::string Level();

  std::mt19937_64 random_;
};

}  // namespace tern::routing
