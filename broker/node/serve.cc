#include "broker/node/serve.h"

#include <exception>
#include <string>
#include <utility>

#include "broker/admission/code_pages.h"
#include "broker/config/command_line.h"
#include "broker/node/admin_port.h"
#include "broker/node/configuration.h"
#include "broker/node/damaged_data.h"
#include "broker/node/file_budget.h"
#include "broker/node/node.h"
#include "broker/node/service_notifier.h"
#include "broker/node/storage.h"
#include "storage/base/fatal.h"
#include "storage/base/log.h"
#include "storage/disk/data_dir_lock.h"

namespace tern::node {

int Serve(const config::Sources& sources, const config::Loaded& loaded,
          const std::shared_ptr<const auth::AccessSet>& access, const StartupWatches& watches,
          const sigset_t& signals, StartFailureHandler& start_failure, std::string_view commit,
          char** argv) {
  const config::Settings& settings = loaded.settings;
  RaiseOpenFileLimit();
  RequireRoomForClients(PlanFileBudget(settings));
  ServiceNotifier notifier;
  auto admin_port = std::make_unique<AdminPort>(settings);
  admin_port->TryOpen();
  try {
    const Chosen chosen{loaded.origins.contains("node.name"),
                        loaded.origins.contains("cluster.shards")};
    // Asked while the node waits for others.
    const auto stopped = [&signals, &notifier, &port = *admin_port, asked = false,
                          threads = ThreadProbe()]() mutable {
      threads.CheckIfDue();
      notifier.ReportWaiting();
      for (WatchedFiles* files : port.ListWatchedFiles()) files->Poll();
      const timespec at_once{};
      for (int signal = 0; (signal = sigtimedwait(&signals, nullptr, &at_once)) > 0;) {
        asked |= signal == SIGTERM || signal == SIGINT;
      }
      return asked;
    };
    const auto report = [&](const std::string& phase) { admin_port->SetPhase(phase); };
    ResolveKnownDamage(settings, stopped, report);
    HandleDamage(settings, argv);
    Storage storage(settings, chosen, [&](disk::Files& files) {
      auto membership = JoinCluster(settings, files, stopped, report);
      admin_port->SetPhase("opening storage");
      return membership;
    });
    admin_port->SetPhase("replaying the journal");
    Configuration configuration(sources, loaded, watches.configuration);
    Node node(settings, access, storage, &configuration, std::move(admin_port));
    node.SetAccessWatch(watches.access);
    if (!node.Start(stopped)) {
      node.Stop();
      storage.Close();
      return 0;
    }
    start_failure.Uninstall();
    log::Info(
        "serving",
        {{"node", storage.node_name()}, {"version", config::VersionText()}, {"commit", commit}});
    admission::CodePageWatch code_pages;
    try {
      for (bool is_stopping = false; !is_stopping || node.ShouldAwaitShutdownDrain();) {
        if (!is_stopping) notifier.ReportRunning(node.Ready().reason, node.is_arbiter());
        const timespec second{1, 0};
        const int received = sigtimedwait(&signals, nullptr, &second);
        if (received == SIGHUP) {
          if (!is_stopping) notifier.ReportReloading();
          configuration.Reload(node);
        } else if (received == SIGUSR1) {
          log::Warn(
              "ignoring SIGUSR1: TernMQ stores changes continuously and writes no mosquitto.db; "
              "use ternctl backup");
        } else if (received > 0) {
          if (std::exchange(is_stopping, true)) break;
          HandleDamage(settings, nullptr);
          log::Info("stopping");
          notifier.ReportStopping();
          node.MaybeBeginShutdownDrain();
        } else {
          node.UpdateScheduling();
          if (chosen.shards) node.CheckShardSetting();
          node.LookForPlace();
          configuration.Poll(node);
          node.PollFiles();
          node.PollDefinitions();
          node.SampleOverview();
          node.PollRebalance();
          code_pages.Poll();
        }
      }
    } catch (const disk::DataDirError& error) {
      node.Stop();
      storage.Close();
      log::Error(error.what());
      return static_cast<int>(ExitCode::kDataDirectory);
    } catch (const std::exception& error) {
      log::Fatal(ExitCode::kFailure, error.what());
    }
    node.Stop();
    storage.Close();
    log::Info("stopped");
    return 0;
  } catch (const Stopped&) {
    log::Info("stopped before startup completed");
    return 0;
  } catch (const ListenError& error) {
    log::Fatal(ExitCode::kFailure, error.what());
  }
}

}  // namespace tern::node
