// A hook backend for services that were written for VerneMQ's webhooks: one HTTP POST per request.
#pragma once

#include <memory>

#include "broker/config/hook_settings.h"
#include "broker/hook/backend.h"

namespace tern::hook {

// Opens at most `hook.max_calls` connections. Throws std::runtime_error if libcurl cannot start.
[[nodiscard]] std::unique_ptr<Backend> MakeVernemqBackend(const config::Hook& hook);

}  // namespace tern::hook
