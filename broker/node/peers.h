// The other nodes, as this node's wiring sees them. The base class is that of a standalone node,
// which has none; ClusterPeers is that of a cluster node.
//
// Used on the main thread, unless a function says otherwise.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admin/server.h"
#include "broker/admission/disk_gauge.h"
#include "broker/config/settings.h"
#include "broker/net/licence.h"
#include "broker/node/admin_port.h"
#include "broker/node/storage.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/store/membership/route_link.h"

namespace tern::node {

class Peers {
 public:
  struct ReactorNumbers {
    std::uint32_t first = 0;
    std::uint32_t count_max = net::ConnectionHandle::kReactorsMax;
  };

  virtual ~Peers() = default;

  // Any thread. These three are null on a standalone node; quorum() also before Attach().
  [[nodiscard]] virtual const replica::ClusterEnvironment* environment() const { return nullptr; }
  [[nodiscard]] virtual const net::Licence* lease() const { return nullptr; }
  [[nodiscard]] virtual const admin::QuorumWatch* quorum() const { return nullptr; }
  // Any thread.
  [[nodiscard]] virtual bool is_arbiter() const { return false; }
  [[nodiscard]] virtual bool is_drained() const { return false; }
  // Any thread. Empty unless the cluster keeps this node from serving clients.
  [[nodiscard]] virtual std::string ExplainNotServing() const { return {}; }
  // Any thread, after UseCalls(). See CatchUpWatch::Check().
  [[nodiscard]] virtual admin::Health CheckCatchUp() const { return {}; }

  // The steps of the wiring, in their order.
  [[nodiscard]] virtual std::optional<replica::GroupPeers> GetGroupPeers(
      group::Transport* /*transport*/) const {
    return std::nullopt;
  }
  virtual void Attach(replica::ShardLoops& /*store*/) {}
  [[nodiscard]] virtual ReactorNumbers GetReactorNumbers() const { return {}; }
  // Completes the environment of a reactor's sessions. The caller keeps the result, if any.
  [[nodiscard]] virtual std::unique_ptr<replica::RouteLink> LinkRoutes(
      session::Sessions::Environment& /*environment*/) {
    return nullptr;
  }
  virtual void AddReactor(session::Sessions& /*sessions*/) {}
  // `name` is this node's.
  [[nodiscard]] virtual std::unique_ptr<admin::NodeList> MakeNodeList(const std::string& name) {
    return std::make_unique<admin::StandaloneNodeList>(name);
  }
  // Waits until this node may serve. False if `is_stopped` has said to give up.
  [[nodiscard]] virtual bool Join(AdminPort& /*admin*/,
                                  const std::function<bool()>& /*is_stopped*/) {
    return true;
  }
  // `calls` has all its methods.
  virtual void UseCalls(const admin::Cluster& /*calls*/) {}
  // Whether the admin calls of other nodes are answered.
  virtual void SetAnswering(bool /*is_answering*/) {}

  // Call at least once a second. Throws disk::DataDirError if this node is no longer a member.
  virtual void Poll() {}
  // Whether this node has a lease, and another one is ready for its clients.
  [[nodiscard]] virtual bool CanHandOverClients() { return false; }
  virtual void BeginShutdownDrain(std::chrono::milliseconds /*duration*/) {}
  // False once the drain is complete, out of time or of no use.
  [[nodiscard]] virtual bool ShouldAwaitShutdownDrain() { return false; }
  // Transfers this node's leaderships and deregisters it, while the store runs.
  virtual void Leave() {}
  // After the store has stopped.
  virtual void Stop() {}
};

// Opens the cluster port if `storage` belongs to a cluster. The arguments outlive the result.
[[nodiscard]] std::unique_ptr<Peers> MakePeers(const config::Settings& settings, Storage& storage,
                                               admission::DiskGauge& disk);

}  // namespace tern::node
