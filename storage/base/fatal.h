// Ends the process with an error line and a documented exit code. Implemented in log.cc.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/base/log.h"

namespace tern {

// Supervisors do not restart the process after 2 and 3.
enum class ExitCode : std::uint8_t {
  kFailure = 1,
  kConfiguration = 2,
  kDataDirectory = 3,
};

namespace log {

// Any thread, also while others log: writes the queued lines and then this error, whatever the log
// level, and exits without running destructors.
[[noreturn]] void Fatal(ExitCode code, std::string_view sentence, Fields fields = {});

}  // namespace log
}  // namespace tern
