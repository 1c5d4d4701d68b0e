#include "storage/base/damage.h"

#include <mutex>
#include <utility>

namespace tern {
namespace {

constexpr char kStaleAdvice[] =
    ". Check that the other nodes serve, then move the contents of the data directory away: the "
    "node rejoins empty (recovery.md in the manual)";

std::mutex g_damage_mutex;
DamageHandler g_damage_handler;

}  // namespace

void SetDamageHandler(DamageHandler handler) {
  const std::scoped_lock lock(g_damage_mutex);
  g_damage_handler = std::move(handler);
}

void ExitOnDamage(Damage damage, std::string problem) {
  // Held until the exit: a second thread must not end the process while the handler runs.
  const std::scoped_lock lock(g_damage_mutex);
  if (const std::size_t advice = problem.find(kCorruptionAdvice); advice != std::string::npos) {
    problem.resize(advice);
  }
  if (g_damage_handler) g_damage_handler(damage, problem);
  log::Fatal(ExitCode::kDataDirectory,
             problem + (damage == Damage::kStale ? kStaleAdvice : kCorruptionAdvice));
}

void ExitOnError(ExitCode code, std::string_view what, const Status& status) {
  if (status.kind() == Status::Kind::kCorrupt) {
    ExitOnDamage(Damage::kCorrupt, std::string(what) + ": " + status.sentence());
  }
  log::Fatal(code, what, {{"error", status.sentence()}});
}

}  // namespace tern
