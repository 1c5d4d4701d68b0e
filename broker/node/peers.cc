#include "broker/node/peers.h"

#include <atomic>
#include <chrono>
#include <thread>

#include <bit>
#include "broker/admin/calls/cluster_drain.h"
#include "broker/node/admission_of.h"
#include "broker/node/catch_up_watch.h"
#include "broker/node/cluster_node.h"
#include "broker/node/directory_node_list.h"
#include "cluster/bootstrap/membership_watch.h"

namespace tern::node {
namespace {

constexpr auto kPollInterval = std::chrono::milliseconds(10);
// A node that has not deregistered by then is declared down a lease later.
constexpr int kLeavePollsMax = 300;

ClusterNode::Options MakeClusterOptions(const config::Settings& settings, Storage& storage,
                                        admission::DiskGauge& disk) {
  ClusterNode::Options options;
  options.body_limits.node_cache_bytes = PlanMemory(settings.node).body_cache_bytes;
  options.keepers = static_cast<std::uint8_t>(settings.cluster.replication_factor);
  options.placement.zone = settings.node.zone;
  options.placement.arbiter = settings.node.role == config::NodeRole::kArbiter;
  options.placement.replace_after_ms =
      static_cast<std::uint64_t>(settings.cluster.replace_after.count()) * 1000;
  options.formats = FormatsOf(settings.cluster);
  options.placement.is_factor_exact = settings.cluster.store_leaders > 1;
  options.question_bytes = FrameBytes(settings) - 64;  // leaves room for the envelope
  options.io = &storage.io();
  options.keep_left = [&storage] { storage.KeepLeft(); };
  options.disk_alarm = {[&disk] { return disk.limits_cluster(); },
                        [&disk](bool is_raised) { disk.SetPeerFull(is_raised); }};
  return options;
}

class ClusterPeers final : public Peers {
 public:
  ClusterPeers(const config::Settings& settings, Storage& storage, admission::DiskGauge& disk,
               const journal::Boot& boot)
      : cluster_(
            [&](life::FrontDesk& desk) {
              return OpenClusterPort(settings, *storage.membership(), boot, desk);
            },
            MakeClusterOptions(settings, storage, disk), *storage.membership(), boot),
        membership_(MakeBootstrapOptions(settings), *storage.membership(),
                    peer::Boot{boot.number, boot.nonce}) {}

  [[nodiscard]] const replica::ClusterEnvironment* environment() const override {
    return &cluster_.environment();
  }
  [[nodiscard]] const net::Licence* lease() const override { return &cluster_.licence(); }
  [[nodiscard]] const admin::QuorumWatch* quorum() const override { return quorum_.get(); }
  [[nodiscard]] bool is_arbiter() const override { return cluster_.is_arbiter(); }
  [[nodiscard]] bool is_drained() const override { return is_stopping_ || cluster_.draining(); }

  [[nodiscard]] std::string ExplainNotServing() const override {
    if (!cluster_.licence().Good())
      return "this node has no serving lease: " + quorum_->ExplainMissingLease();
    // Balancers look for the word "drained": deploy/proxy/haproxy.cfg.
    if (is_stopping_) return "this node is stopping: its clients are being drained";
    return is_drained() ? "this node is drained: clients must use other nodes" : "";
  }

  [[nodiscard]] admin::Health CheckCatchUp() const override { return catch_up_->Check(); }

  [[nodiscard]] std::optional<replica::GroupPeers> GetGroupPeers(
      group::Transport* transport) const override {
    return replica::GroupPeers{*transport, cluster_.environment().record, cluster_.id()};
  }

  void Attach(replica::ShardLoops& store) override {
    store_ = &store;
    quorum_ = std::make_unique<admin::QuorumWatch>(cluster_.environment(), store.first());
  }

  // The reactors of all nodes share one range of numbers. Each node keeps one for the admin API.
  [[nodiscard]] ReactorNumbers GetReactorNumbers() const override {
    return {replica::FirstReactorOf(replica::NumberOf(cluster_.id())),
            replica::kReactorsPerNode - 1};
  }

  [[nodiscard]] std::unique_ptr<replica::RouteLink> LinkRoutes(
      session::Sessions::Environment& environment) override {
    replica::ClusterMembership& membership = *store_->first().cluster();
    auto link = std::make_unique<replica::RouteLink>(environment.reactor, store_->first().loop(),
                                                     membership);
    environment.routes = link.get();
    environment.is_drained = [this] { return is_drained(); };
    return link;
  }

  void AddReactor(session::Sessions& sessions) override {
    cluster_.AddReactor(sessions.reactor(), sessions);
  }

  [[nodiscard]] bool Join(AdminPort& admin, const std::function<bool()>& is_stopped) override {
    store_->Start();
    cluster_.Start();
    admin.WaitForQuorum(*quorum_);
    while (!cluster_.licence().Good()) {
      if (is_stopped()) return false;
      Poll();
      std::this_thread::sleep_for(kPollInterval);
    }
    Poll();
    return true;
  }

  [[nodiscard]] std::unique_ptr<admin::NodeList> MakeNodeList(
      const std::string& /*name*/) override {
    return std::make_unique<DirectoryNodeList>(*store_, cluster_.questions());
  }

  void UseCalls(const admin::Cluster& calls) override {
    calls_ = &calls;
    catch_up_ = std::make_unique<CatchUpWatch>(*store_, calls, cluster_.licence());
  }

  void SetAnswering(bool is_answering) override {
    if (calls_ == nullptr) return;  // The node stops before it has joined.
    if (is_answering) {
      cluster_.questions().BeginAnswering(std::bind_front(&admin::Cluster::Answer, calls_));
      catch_up_->Poll();
    } else {
      catch_up_->Stop();
      cluster_.questions().EndAnswering();
    }
  }

  void Poll() override {
    if (catch_up_ != nullptr) catch_up_->Poll();
    const bool has_lease = cluster_.licence().Good();
    quorum_->Poll(has_lease ? std::string() : membership_.rejection());
    // Two old members have a quorum of their own after a recovery, so a lease proves nothing.
    if (quorum_->TakeForeignRejection()) membership_.RequireNotFenced(quorum_->GetPeerAddresses());
    if (has_lease) return membership_.CloseIdleConnections();
    for (const life::Record& record : membership_.Poll()) {
      store_->first().loop().PostCall(
          [this, record] { store_->first().cluster()->HearOf(record); });
    }
  }

  [[nodiscard]] bool CanHandOverClients() override {
    return cluster_.licence().Good() && admin::IsAnotherNodeReady(*calls_);
  }

  void BeginShutdownDrain(std::chrono::milliseconds duration) override {
    is_stopping_ = true;
    drain_deadline_ = std::chrono::steady_clock::now() + duration;
    cluster_.BeginShutdownDrain(static_cast<std::uint64_t>(duration.count()));
  }

  [[nodiscard]] bool ShouldAwaitShutdownDrain() override {
    return is_stopping_ && std::chrono::steady_clock::now() < drain_deadline_ &&
           !cluster_.IsDrainComplete() && CanHandOverClients();
  }

  void Leave() override {
    // Shared, because the last question may be answered after this has returned.
    const auto gone = std::make_shared<std::atomic<std::uint64_t>>(0);  // one bit per loop
    static_assert(life::ShardRange::kLoopsMax <= 64);
    store_->PostToAll([](replica::ShardLoop& each) { each.cluster()->Leave(); });
    const auto loops = std::ssize(store_->all());
    for (int i = 0; i < kLeavePollsMax && std::popcount(gone->load()) < loops; ++i) {
      std::this_thread::sleep_for(kPollInterval);
      store_->PostToAll([gone](replica::ShardLoop& each) {
        if (each.cluster()->Gone()) *gone |= std::uint64_t{1} << each.loop().id();
      });
    }
  }

  void Stop() override { cluster_.Stop(); }

 private:
  ClusterNode cluster_;
  bootstrap::MembershipWatch membership_;
  replica::ShardLoops* store_ = nullptr;
  std::unique_ptr<admin::QuorumWatch> quorum_;
  const admin::Cluster* calls_ = nullptr;
  std::atomic<bool> is_stopping_{false};
  std::chrono::steady_clock::time_point drain_deadline_;
  std::unique_ptr<CatchUpWatch> catch_up_;
};

}  // namespace

std::unique_ptr<Peers> MakePeers(const config::Settings& settings, Storage& storage,
                                 admission::DiskGauge& disk) {
  if (!storage.membership()) return std::make_unique<Peers>();
  return std::make_unique<ClusterPeers>(settings, storage, disk, storage.data().journal().boot());
}

}  // namespace tern::node
