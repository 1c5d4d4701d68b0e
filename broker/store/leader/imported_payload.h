// A payload of a restore, named by its content so that a shard can store equal ones once.
#pragma once

#include <array>
#include <cstdint>

#include "storage/base/shared_bytes.h"

namespace tern::replica {

using PayloadDigest = std::array<std::uint8_t, 32>;  // SHA-256

struct ImportedPayload {
  SharedBytes bytes;  // a buffer of its own; null: too small to be shared
  PayloadDigest digest = {};
};

}  // namespace tern::replica
