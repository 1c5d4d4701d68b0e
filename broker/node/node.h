// One running node: its threads and what they share, wired together. Nothing is decided here.
//
//   reactors (one Sessions each) <-batches-> each other
//   reactors <-StoreLink / EventLink-> shard threads
//   acceptor -> (handshakers ->) reactors          admin server reads counters, asks the loops
//
// Life: made and destroyed by main on one thread. Start() serves; Stop() lets the clients go and
// returns when every thread has ended.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/file_calls.h"
#include "broker/admin/api/api.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/handlers/overview_service.h"
#include "broker/admin/handlers/rebalance_service.h"
#include "broker/admin/handlers/status_calls.h"
#include "broker/admin/handlers/store_watch.h"
#include "broker/admin/handlers/topic_metrics.h"
#include "broker/admin/metrics.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admin/server.h"
#include "broker/admission/batch_scheduling.h"
#include "broker/admission/disk_gauge.h"
#include "broker/admission/disk_watch.h"
#include "broker/admission/entrance.h"
#include "broker/admission/guard.h"
#include "broker/admission/memory_watch.h"
#include "broker/admission/pressure.h"
#include "broker/auth/authority.h"
#include "broker/bridge/bridges.h"
#include "broker/config/settings.h"
#include "broker/hook/hooks.h"
#include "broker/metrics/node_metrics.h"
#include "broker/metrics/sys_publisher.h"
#include "broker/net/acceptor.h"
#include "broker/net/dial/dialer.h"
#include "broker/net/handshaker.h"
#include "broker/net/reactor.h"
#include "broker/node/admin_port.h"
#include "broker/node/admission_of.h"
#include "broker/node/configuration.h"
#include "broker/node/expiry_watch.h"
#include "broker/node/file_budget.h"
#include "broker/node/listeners.h"
#include "broker/node/peers.h"
#include "broker/node/readiness.h"
#include "broker/node/storage.h"
#include "broker/node/watched_files.h"
#include "broker/reconcile/definition_files.h"
#include "broker/reconcile/tenant_creator.h"
#include "broker/reconcile/tenant_deleter.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/sessions.h"
#include "broker/sink/sinks.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/loop/store_link.h"
#include "broker/store/membership/route_link.h"

namespace tern::node {

// Makes the client of a new connection of one listener where the connection lives.
class HomeFactory final : public net::HandlerFactory {
 public:
  HomeFactory(std::span<const std::unique_ptr<session::Sessions>> by_reactor,
              const session::ListenerOptions& options)
      : by_reactor_(by_reactor) {
    for (const auto& sessions : by_reactor) listener_ = sessions->AddListener(options);
  }
  net::Handler* MakeHandler(net::Connection& connection) override {
    const std::uint32_t first = by_reactor_.front()->reactor().id();
    return by_reactor_[connection.reactor().id() - first]->MakeClient(connection, listener_);
  }

 private:
  const std::span<const std::unique_ptr<session::Sessions>> by_reactor_;
  std::uint16_t listener_ = 0;  // the same on every reactor
};

// A listener or the admin port could not be opened. No reactor has started, so the node can be
// destroyed, and should be: its last checkpoint keeps a restart loop from piling up journal
// segments.
class ListenError final : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

class Node {
 public:
  // `settings` and `storage` must outlive the node. `access` is what auth::LoadAccess() made of
  // them. `configuration`: for the admin API; null: it shows none. `admin_port`: null if main has
  // made none.
  Node(const config::Settings& settings, std::shared_ptr<const auth::AccessSet> access,
       Storage& storage, Configuration* configuration = nullptr,
       std::unique_ptr<AdminPort> admin_port = nullptr);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Opens the listeners and the admin port and serves; one of several nodes waits first until it
  // may, or until `stopped` says to give up (then false, and Stop() is due). Throws
  // ListenError, whose text names the listener or key, and disk::DataDirError. After any other
  // exception some threads run, and the process has to exit without destroying the node.
  bool Start(const std::function<bool()>& stopped = {});
  // The thread of main, now and then: while this node may not serve, asks the others whether it has
  // a place among them. Throws disk::DataDirError if it never will have; Stop() is due then.
  void LookForPlace() { peers_->Poll(); }
  // The main thread, about once a second after Start().
  void SampleOverview();
  void UpdateScheduling();
  // Warns once if cluster.shards has no effect. Only a ready node knows its cluster's number.
  void CheckShardSetting();
  void PollDefinitions() {
    file_definitions_->Poll();
    tenant_deleter_->Poll();
  }
  void PollRebalance() { rebalance_->Poll(); }
  // Before Stop(): if other nodes can take them, starts to disconnect many clients gradually.
  void MaybeBeginShutdownDrain();
  [[nodiscard]] bool ShouldAwaitShutdownDrain() { return peers_->ShouldAwaitShutdownDrain(); }
  // Reloads the certificates, credentials, ACLs and bans whose files have changed.
  void PollFiles();
  // `watch` was created before the constructor's `access` was loaded.
  void SetAccessWatch(tls::FileWatch watch) { access_files_.Watch(std::move(watch)); }
  // Stops accepting, tells the clients, waits for what they are still sent, ends all threads.
  void Stop();
  // The thread of main, between the two: takes over limits and the memory budget from `now`, and
  // reads again what lies in files and can change while clients are connected: certificates; bans;
  // passwords, keys and access rules as a set; tokens of the admin API. What was not taken over is
  // added to `problems`. Returns the entries of `now` that are not in force.
  [[nodiscard]] std::vector<config::UnappliedEntry> Reload(const config::Settings& now,
                                                           std::vector<std::string>& problems);
  // Where the tenants' quotas exceed what the cluster has. Asks the other nodes.
  [[nodiscard]] std::vector<std::string> ListOvercommitments() const {
    return tenants_->ListOvercommitments();
  }
  // Where it listens, in the order of the settings, and the admin port (0: none); after Start().
  [[nodiscard]] const std::vector<std::uint16_t>& ports() const { return ports_; }
  [[nodiscard]] std::uint16_t admin_port() const { return admin_->port(); }
  [[nodiscard]] bool is_arbiter() const { return peers_->is_arbiter(); }
  // What /healthz answers, and /readyz unless this node is an arbiter.
  [[nodiscard]] admin::Health Ready() const;

 private:
  void LogResourceLimits() const;
  void MakeDefinitionServices();
  // Returns the addresses of the listeners.
  [[nodiscard]] std::vector<std::string> BindPorts();
  void OpenListeners();
  [[nodiscard]] std::vector<net::Handshaker*> MakeHandshakers(
      const std::vector<net::Reactor*>& reactors);
  [[nodiscard]] admin::StatusSources GetStatusSources();
  [[nodiscard]] admission::DiskWatch::Device MakeDiskDevice();
  [[nodiscard]] ExpiryWatch::Layers ListTlsLayers() const;
  // Any thread: sets the waits, links, certificates, hooks and bridges.
  void ReadServiceFacts(admin::NodeFacts& facts) const;
  // Requires the acceptor and the overview service.
  [[nodiscard]] metrics::NodeSources GetMetricSources();
  [[nodiscard]] std::vector<WatchedFiles*> ListWatchedFiles();
  // Any thread. Certificates have metrics of their own.
  [[nodiscard]] std::uint64_t CountFailedReloads() const;
  void SetBanFile(const std::string& path);
  void ReadBans(std::vector<std::string>& problems);
  void ReloadAccess(std::vector<std::string>& problems);
  // Those that no service adds itself.
  void AddCalls();
  void OpenAdminPort();
  void UseLimits(const config::Settings& now);
  void ProtectStateTopics(std::span<const config::Bridge> bridges);
  // See accounts::HasOtherLogin. For threads that may wait.
  [[nodiscard]] bool HasOtherLogin(const std::string& user_name);
  [[nodiscard]] bool MayBecomeGlobal(const auth::User& user);
  [[nodiscard]] bool IsFileUser(const std::string& user_name);
  // Any thread. Empty: this node may run bridges.
  [[nodiscard]] std::string_view WhyBridgesAreBlocked();

  const config::Settings& settings_;
  Storage& storage_;
  Configuration* const configuration_;
  const FileBudget file_budget_;
  Listeners listeners_;
  admission::PressureGauge pressure_;
  admission::DiskGauge disk_;
  admission::Entrance entrance_;
  admission::Guard guard_;
  admin::FileBans file_bans_;
  std::string ban_path_;
  WatchedFiles ban_file_{[this](std::vector<std::string>& problems) { ReadBans(problems); }};
  WatchedFiles access_files_{
      [this](std::vector<std::string>& problems) { ReloadAccess(problems); }};
  admin::AccountService accounts_;
  hook::Hooks hooks_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  auth::Authority authority_;
  const std::unique_ptr<Peers> peers_;
  replica::ShardLoops store_;
  sink::Sinks sinks_{store_, PlanMemory(settings_.node).stream_page_bytes};
  std::vector<std::unique_ptr<net::Reactor>> reactors_;
  std::vector<std::unique_ptr<session::Sessions>> sessions_;
  std::vector<std::unique_ptr<replica::StoreLink>> links_;
  std::vector<std::unique_ptr<replica::RouteLink>> route_links_;  // null on a standalone node
  std::unique_ptr<metrics::SysPublisher> sys_publisher_;          // null: nothing under $SYS
  std::vector<std::unique_ptr<HomeFactory>> factories_;           // by listener
  std::unique_ptr<net::Dialer> dialer_;
  std::unique_ptr<bridge::Bridges> bridges_;
  std::vector<std::unique_ptr<net::Handshaker>> handshakers_;
  std::unique_ptr<net::Acceptor> acceptor_;
  std::vector<std::uint16_t> ports_;
  std::unique_ptr<admission::MemoryWatch> memory_watch_;
  std::unique_ptr<admission::DiskWatch> disk_watch_;
  std::unique_ptr<ReadinessCheck> readiness_;  // set before `serving_`
  admission::BatchScheduling scheduling_{
      settings_.node.batch_scheduling_rate > 0 && admission::MaySwitchPolicy()
          ? settings_.node.batch_scheduling_rate
          : 0,
      admission::BatchScheduling::Clock::now(), admission::SetBatchPolicy};
  admin::TopicMetrics topic_metrics_;
  admin::StoreWatch store_watch_{store_};
  ExpiryWatch expiry_watch_;
  admin::Metrics metrics_;
  std::unique_ptr<admin::NodeCalls> calls_;
  std::unique_ptr<admin::Cluster> cluster_;
  std::unique_ptr<admin::RebalanceService> rebalance_;
  std::unique_ptr<admin::DefinitionService> definitions_;
  std::unique_ptr<admin::TenantService> tenants_;
  std::unique_ptr<admin::TenantCreator> tenant_creator_;
  std::unique_ptr<admin::TenantDeleter> tenant_deleter_;
  std::unique_ptr<admin::FileDefinitions> file_definitions_;
  std::unique_ptr<admin::OverviewService> overview_;
  std::unique_ptr<admin::Api> api_;
  const std::unique_ptr<AdminPort> admin_;
  std::atomic<bool> serving_{false};
  bool has_checked_shards_ = false;
};

}  // namespace tern::node
