#include "cluster/peer/grpc_setup.h"

#include <absl/synchronization/mutex.h>
#include <grpc/support/log.h>
#include <grpc/support/time.h>

#include "storage/base/log.h"

namespace tern::peer {
namespace {

// What matters of it comes as the status of a call, too.
void LogLine(gpr_log_func_args* args) {
  log::Debug("gRPC log", {{"text", args->message}, {"file", args->file}});
}

}  // namespace

void SetUpGrpc() {
  gpr_set_log_function(LogLine);
  // Debian's build of it looks for deadlocks at each lock that gRPC takes.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

gpr_timespec GetDeadline(std::chrono::milliseconds delay) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_millis(delay.count(), GPR_TIMESPAN));
}

}  // namespace tern::peer
