// The arguments of ternmq.
//
//   ternmq [--config FILE] [--set KEY=VALUE]... [--check] [--version] [--help] [--help-config]
//          [--port PORT]... [--verbose] [--watch-config] [--force-new-cluster [--accept-data-loss]]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tern::config {

struct CommandLine {
  std::optional<std::string> config;  // --config
  std::vector<std::string> sets;      // --set, in order, after what --verbose stands for
  std::vector<std::uint16_t> ports;   // --port
  bool check = false;                 // --check: read the configuration, say what is wrong, leave
  bool watch_config = false;
  bool force_new_cluster = false;
  bool accept_data_loss = false;

  // When set, everything is done: print `output` to stdout (exit 0) or stderr and leave with this
  // code. 0 after --help, --help-config and --version, 2 after arguments that make no sense.
  std::optional<int> exit_code;
  std::string output;
};

// `commit` is what --version names.
[[nodiscard]] CommandLine ParseCommandLine(int argc, const char* const* argv,
                                           std::string_view commit = "unknown");

// "ternmq 0.1.0".
[[nodiscard]] std::string VersionText();

}  // namespace tern::config
