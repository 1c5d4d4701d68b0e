// What the table cannot say about one key alone: values that must fit each other, files that must
// be there, and what follows from others where it was not given.
#pragma once

#include <cstdint>

#include "broker/config/load.h"

namespace tern::config {

// Sets what follows from other settings and appends to loaded.problems and loaded.warnings.
void FinishAndCheck(Loaded& loaded, bool has_file);

}  // namespace tern::config
