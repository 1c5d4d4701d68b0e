// ternmq: reads the configuration, holds the data directory, runs one node until a signal ends it.

#include <pthread.h>
#include <signal.h>

#include <exception>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/admission/code_pages.h"
#include "broker/auth/access_set.h"
#include "broker/config/command_line.h"
#include "broker/config/load.h"
#include "broker/node/admin_port.h"
#include "broker/node/configuration.h"
#include "broker/node/configured_files.h"
#include "broker/node/damaged_data.h"
#include "broker/node/dynamic_security.h"
#include "broker/node/file_budget.h"
#include "broker/node/force_new_cluster.h"
#include "broker/node/host_check.h"
#include "broker/node/node.h"
#include "broker/node/service_notifier.h"
#include "broker/node/start_failure.h"
#include "broker/node/storage.h"
#include "storage/base/commit.h"
#include "storage/base/fatal.h"
#include "storage/base/log.h"
#include "storage/disk/data_dir_lock.h"

namespace {

namespace auth = tern::auth;
namespace config = tern::config;
namespace log = tern::log;

constexpr int kConfiguration = static_cast<int>(tern::ExitCode::kConfiguration);
constexpr int kDataDirectory = static_cast<int>(tern::ExitCode::kDataDirectory);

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

// Most errors during the start are not caught here; see StartFailureHandler.
int Serve(const config::Sources& sources, const config::Loaded& loaded,
          const std::shared_ptr<const auth::AccessSet>& access, const sigset_t& signals,
          tern::node::StartFailureHandler& start_failure, char** argv) {
  const config::Settings& settings = loaded.settings;
  tern::node::RaiseOpenFileLimit();
  tern::node::RequireRoomForClients(tern::node::PlanFileBudget(settings));
  tern::node::ServiceNotifier notifier;
  auto admin_port = std::make_unique<tern::node::AdminPort>(settings);
  admin_port->TryOpen();
  try {
    const tern::node::Chosen chosen{loaded.origins.contains("node.name"),
                                    loaded.origins.contains("cluster.shards")};
    // Asked while the node waits for others.
    const auto stopped = [&signals, &notifier, asked = false,
                          threads = tern::node::ThreadProbe()]() mutable {
      threads.CheckIfDue();
      notifier.ReportWaiting();
      const timespec at_once{};
      for (int signal = 0; (signal = sigtimedwait(&signals, nullptr, &at_once)) > 0;) {
        asked |= signal == SIGTERM || signal == SIGINT;
      }
      return asked;
    };
    const auto report = [&](const std::string& phase) { admin_port->SetPhase(phase); };
    tern::node::ResolveKnownDamage(settings, stopped, report);
    tern::node::HandleDamage(settings, argv);
    tern::node::Storage storage(settings, chosen, [&](tern::disk::Files& files) {
      auto membership = tern::node::JoinCluster(settings, files, stopped, report);
      admin_port->SetPhase("opening storage");
      return membership;
    });
    admin_port->SetPhase("replaying the journal");
    tern::node::Configuration configuration(sources, loaded);
    tern::node::Node node(settings, access, storage, &configuration, std::move(admin_port));
    if (!node.Start(stopped)) {
      node.Stop();
      storage.Close();
      return 0;
    }
    start_failure.Uninstall();
    log::Info("serving", {{"node", storage.node_name()},
                          {"version", config::VersionText()},
                          {"commit", tern::GetCommit()}});
    tern::admission::CodePageWatch code_pages;
    try {
      for (;;) {
        notifier.ReportRunning(node.Ready().reason, node.is_arbiter());
        const timespec second{1, 0};
        const int received = sigtimedwait(&signals, nullptr, &second);
        if (received == SIGHUP) {
          notifier.ReportReloading();
          configuration.Reload(node);
        } else if (received == SIGUSR1) {
          log::Warn(
              "ignoring SIGUSR1: TernMQ stores changes continuously and writes no mosquitto.db; "
              "use ternctl backup");
        } else if (received > 0) {
          break;
        } else {
          node.UpdateScheduling();
          node.LookForPlace();
          node.SampleOverview();
          code_pages.Poll();
        }
      }
    } catch (const tern::disk::DataDirError& error) {
      node.Stop();
      storage.Close();
      log::Error(error.what());
      return kDataDirectory;
    } catch (const std::exception& error) {
      log::Fatal(tern::ExitCode::kFailure, error.what());
    }
    tern::node::HandleDamage(settings, nullptr);
    log::Info("stopping");
    notifier.ReportStopping();
    node.Stop();
    storage.Close();
    log::Info("stopped");
    return 0;
  } catch (const tern::node::Stopped&) {
    log::Info("stopped before startup completed");
    return 0;
  } catch (const tern::node::ListenError& error) {
    log::Fatal(tern::ExitCode::kFailure, error.what());
  }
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
  config::Loaded loaded = config::Load(sources);
  std::shared_ptr<const auth::AccessSet> access;
  if (loaded.ok() && !command.force_new_cluster) {
    access = tern::node::LoadConfiguredFiles(loaded);
    if (loaded.ok()) tern::node::CheckDynamicSecurity(loaded, command.check);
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
  return Serve(sources, loaded, access, signals, start_failure, argv);
}
