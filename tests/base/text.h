// Bytes that a test can read.
#pragma once

#include <string_view>

#include "storage/base/fields.h"
#include "storage/base/shared_bytes.h"

namespace tern {

inline SharedBytes Text(std::string_view text) {
  return SharedBytes::Copy(AsBytes(text));
}

}  // namespace tern
