// The commit that a program was built from.
//
// The definition is generated (deploy/package/write_commit.cmake) and changes with every commit.
// Only programs link it, as tern_commit, so that libraries and tests are not linked again.
#pragma once

#include <string_view>

namespace tern {

// "0123456789ab", "0123456789ab-dirty" if tracked files were modified, or "unknown".
[[nodiscard]] std::string_view GetCommit();

}  // namespace tern
