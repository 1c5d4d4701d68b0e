// Validation of `hooks` beyond what the table says about single values.
#pragma once

#include "broker/config/load.h"

namespace tern::config {

// Fills in tls.enabled and, for a VerneMQ service, other defaults and the interests that follow
// from its webhooks. There, an empty topic filter stands for every topic, also those that start
// with '$'. Appends to loaded.problems and loaded.warnings. Files are checked for being readable
// only.
void FinishAndCheckHooks(Loaded& loaded);

}  // namespace tern::config
