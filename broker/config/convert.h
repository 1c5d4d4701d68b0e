// Converts a mosquitto.conf to the equivalent YAML, for `ternctl config convert`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/mosquitto_host.h"

namespace tern::config {

struct Converted {
  std::string yaml;  // empty if there are problems; secrets are not redacted
  std::vector<std::string> problems;
  std::vector<std::string> warnings;
};

// Neither the environment nor the files that the configuration names affect the YAML.
[[nodiscard]] Converted ConvertMosquittoText(const std::string& path, std::string_view bytes,
                                             const MosquittoHost& host);
[[nodiscard]] Converted ConvertMosquittoFile(const std::string& path);

}  // namespace tern::config
