// CLI11 is used in this file only: it takes seconds to compile.
#include "broker/config/command_line.h"

#include <CLI/CLI.hpp>

#include "broker/config/load.h"
#include "broker/config/version.h"

namespace tern::config {
namespace {

constexpr const char* kFooter =
    "\n"
    "Without --config: MQTT on 127.0.0.1:1883 (anonymous access), admin port on 127.0.0.1:8080,\n"
    "data in ./data. --set mqtt.max_inflight=64 and the environment variable\n"
    "TERNMQ_MQTT__MAX_INFLIGHT=64 override the file. --help-config lists all keys.\n"
    "\n"
    "Exit codes: 0 clean shutdown, 2 configuration error, 3 data directory error, 1 other error.";

constexpr int kUsageError = 2;

}  // namespace

std::string VersionText() {
  return "ternmq " + std::string(Version());
}

CommandLine ParseCommandLine(int argc, const char* const* argv, std::string_view commit) {
  CommandLine result;
  CLI::App app("TernMQ, a clustered MQTT broker", "ternmq");
  app.footer(kFooter);
  std::string config;
  bool verbose = false;
  bool version = false;
  bool help_config = false;
  CLI::Option* config_option = app.add_option("-c,--config,--config-file", config,
                                              "Configuration file: YAML or mosquitto.conf")
                                   ->type_name("FILE");
  app.add_flag("--watch-config", result.watch_config,
               "Reload the configuration file whenever it changes")
      ->needs(config_option);
  app.add_option("--set", result.sets, "Override one configuration key; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  app.add_option("-p,--port", result.ports,
                 "Listen on this port of the loopback address, unless the file defines a listener; "
                 "may be repeated")
      ->type_name("PORT")
      ->check(CLI::Range(1, UINT16_MAX).description(""))
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  app.add_flag("-v,--verbose", verbose, "The same as --set log.level=debug");
  app.add_flag_callback(
         "-d,--daemon",
         [] {
           throw CLI::ValidationError(
               "--daemon",
               "TernMQ stays in the foreground; run it with systemd, or remove the option");
         })
      ->group("");
  CLI::Option* check =
      app.add_flag("--check", result.check,
                   "Report what would stop the start, print the effective settings and exit");
  CLI::Option* force =
      app.add_flag("--force-new-cluster", result.force_new_cluster,
                   "After a permanent loss of quorum: show what a new cluster made of this stopped "
                   "node's data would keep and lose, and exit")
          ->excludes(check);
  app.add_flag("--accept-data-loss", result.accept_data_loss, "Make that new cluster, and exit")
      ->needs(force);
  app.add_flag("--version", version, "Print the version and the commit, and exit");
  app.add_flag("--help-config", help_config, "Print the configuration reference and exit");
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    result.exit_code = 0;
    result.output = app.help();
    return result;
  } catch (const CLI::ParseError& error) {
    result.exit_code = kUsageError;
    result.output = std::string("ternmq: ") + error.what() + "\nTry ternmq --help.\n";
    return result;
  }
  if (config_option->count() > 0) result.config = config;
  if (verbose) result.sets.insert(result.sets.begin(), "log.level=debug");
  if (version || help_config) {
    result.exit_code = 0;
    result.output =
        version ? VersionText() + " (commit " + std::string(commit) + ")\n" : Reference();
  }
  return result;
}

}  // namespace tern::config
