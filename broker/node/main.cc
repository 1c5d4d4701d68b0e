// ternmq: reads the configuration, holds the data directory, runs one node until a signal ends it.

#include <pthread.h>
#include <signal.h>

#include <iostream>
#include <memory>
#include <string>

#include "broker/admin/handlers/dynamic_security.h"
#include "broker/auth/access_set.h"
#include "broker/config/command_line.h"
#include "broker/config/load.h"
#include "broker/node/configured_files.h"
#include "broker/node/force_new_cluster.h"
#include "broker/node/host_check.h"
#include "broker/node/serve.h"
#include "broker/node/start_failure.h"
#include "broker/node/watched_files.h"
#include "storage/base/commit.h"
#include "storage/base/fatal.h"
#include "storage/base/log.h"

namespace {

namespace auth = tern::auth;
namespace config = tern::config;
namespace log = tern::log;

constexpr int kConfiguration = static_cast<int>(tern::ExitCode::kConfiguration);

// Scripts send these to Mosquitto: to save its database, to print its subscriptions, and to reopen
// its log file. A blocked SIGUSR1 still reaches sigtimedwait().
void IgnoreMosquittoSignals() {
  for (const int number : {SIGUSR1, SIGUSR2, SIGRTMIN}) signal(number, SIG_IGN);
}

// Signals that main waits for; blocked before any thread starts, so that all threads inherit it.
sigset_t BlockSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  sigaddset(&signals, SIGUSR1);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGXFSZ, SIG_IGN);  // A write beyond `ulimit -f` then fails with an error.
  return signals;
}

// Returns the exit code that the start would have.
int Check(config::Loaded& loaded) {
  const tern::ExitCode code = tern::node::CheckHost(loaded);
  for (const std::string& problem : loaded.problems) std::cerr << problem << '\n';
  if (!loaded.ok()) return static_cast<int>(code);
  for (const std::string& warning : loaded.warnings) std::cerr << warning << '\n';
  for (const std::string& note : loaded.notes) std::cerr << "note: " << note << '\n';
  std::cout << config::EffectiveYaml(loaded);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  IgnoreMosquittoSignals();
  tern::node::StartFailureHandler start_failure;
  const config::CommandLine command = config::ParseCommandLine(argc, argv, tern::GetCommit());
  if (command.exit_code) {
    (*command.exit_code == 0 ? std::cout : std::cerr) << command.output;
    return *command.exit_code;
  }
  config::Sources sources;
  sources.file = command.config;
  sources.sets = command.sets;
  sources.ports = command.ports;
  sources.environment = config::ProcessEnvironment();
  tern::node::StartupWatches watches;
  if (command.watch_config)
    watches.configuration = tern::node::WatchPaths({command.config.value_or("")});
  config::Loaded loaded = config::Load(sources);
  watches.access = tern::node::WatchPaths(tern::node::ListAccessFiles(loaded.settings));
  std::shared_ptr<const auth::AccessSet> access;
  if (loaded.ok() && !command.force_new_cluster) {
    access = tern::node::LoadConfiguredFiles(loaded);
    if (loaded.ok()) tern::admin::CheckDynamicSecurity(loaded, command.check);
  }
  for (const std::string& problem : loaded.problems) std::cerr << problem << '\n';
  if (!loaded.ok()) return kConfiguration;
  if (command.force_new_cluster) {
    signal(SIGXFSZ, SIG_IGN);
    log::Configure(loaded.settings.log.level, loaded.settings.log.format);
    // StartFailureHandler turns its errors into a log line and an exit code.
    tern::node::ForceNewCluster(loaded.settings, command.accept_data_loss, std::cout);
    return 0;
  }
  if (command.check) return Check(loaded);
  const sigset_t signals = BlockSignals();
  log::Configure(loaded.settings.log.level, loaded.settings.log.format);
  for (const std::string& warning : loaded.warnings) log::Warn(warning);
  for (const std::string& note : loaded.notes) log::Info(note);
  return tern::node::Serve(sources, loaded, access, watches, signals, start_failure,
                           tern::GetCommit(), argv);
}
