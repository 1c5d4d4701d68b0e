// Ends the process when its stored data cannot be trusted.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "storage/base/fatal.h"
#include "storage/base/status.h"

namespace tern {

enum class Damage : std::uint8_t {
  kCorrupt,  // a file is missing, fails its checksum, or does not fit the others
  kStale,    // the files are intact, but older than what other nodes know of them
};

// Ends the sentence of an error about corrupt data. A backup would be stale in a cluster.
inline constexpr char kCorruptionAdvice[] =
    ". On a single node, move the contents of the data directory away and restore a backup. In a "
    "cluster, check that the other nodes serve, then move the contents away: the node rejoins "
    "empty (recovery.md in the manual)";

// Runs before the exit, on the thread that found the damage. `problem` is without advice.
using DamageHandler = std::function<void(Damage damage, const std::string& problem)>;
void SetDamageHandler(DamageHandler handler);

// Any thread. Calls the handler, logs `problem` and what to do, and exits with code 3.
[[noreturn]] void ExitOnDamage(Damage damage, std::string problem);

// ExitOnDamage() for a kCorrupt status; otherwise log::Fatal() with `code`.
[[noreturn]] void ExitOnError(ExitCode code, std::string_view what, const Status& status);

}  // namespace tern
