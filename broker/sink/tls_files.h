// Finds the certificate, CA and CRL files that a sink uses.
#pragma once

#include <map>
#include <string>

#include "broker/config/sink_settings.h"

namespace tern::sink {

// Paths by setting, libpq parameter or Kafka property; empty if not set. Blocking file I/O.
[[nodiscard]] std::map<std::string, std::string> ListTlsFiles(const config::Sink& settings);

}  // namespace tern::sink
