#include "storage/base/check.h"

#include <cstdio>
#include <cstdlib>

namespace tern {

void CheckFailed(const char* file, int line, const char* expression,
                 std::string_view promise) noexcept {
  std::fprintf(stderr, "%s:%d: invariant violated: %.*s (%s)\n", file, line,
               static_cast<int>(promise.size()), promise.data(), expression);
  std::fflush(stderr);
  std::abort();
}

}  // namespace tern
