#include "broker/replica/leader/fatal.h"

#include "storage/base/fatal.h"

namespace tern::replica {

void EndProcess(std::string_view what, const Status& status) {
  log::Fatal(ExitCode::kFailure, what, {{"error", status.sentence()}});
}

}  // namespace tern::replica
