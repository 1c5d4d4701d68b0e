// What cannot be gone on with: a replica that went on would become another one than the others are.
#pragma once

#include <string_view>

#include "storage/base/status.h"

namespace tern::replica {

// Logs the sentence and ends the process with exit code 1.
[[noreturn]] void EndProcess(std::string_view what, const Status& status);

}  // namespace tern::replica
