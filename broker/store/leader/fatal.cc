#include "broker/store/leader/fatal.h"

#include "storage/base/damage.h"

namespace tern::replica {

void EndProcess(std::string_view what, const Status& status) {
  ExitOnError(ExitCode::kFailure, what, status);
}

}  // namespace tern::replica
