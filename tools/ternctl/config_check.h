// Checks a configuration as a start of ternmq would, without starting anything.
#pragma once

#include <string>
#include <vector>

#include "tools/ternctl/answer.h"

namespace tern::ctl {

// `file`: YAML or mosquitto.conf; empty: none. `sets`: "mqtt.max_inflight=64". The environment
// counts as it does for ternmq. Done when the broker would start with it; warnings do not count.
[[nodiscard]] Answer CheckConfiguration(const std::string& file,
                                        const std::vector<std::string>& sets, Output output);

// Prints the YAML that is equivalent to a mosquitto.conf; warnings go to stderr.
[[nodiscard]] Answer ConvertConfiguration(const std::string& file, Output output);

}  // namespace tern::ctl
