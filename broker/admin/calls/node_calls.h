// The calls of the admin API that are about this node's clients, sessions and messages.
//
//   client_calls.cc  session_calls.cc  subscription_calls.cc  retained_calls.cc  publish_calls.cc
//   cluster_calls.cc  trace_calls.cc  export_calls.cc  import_calls.cc  will_calls.cc
//
// State lives on reactors and on the store's loop; calls ask there (ask.h). A further subject is a
// further file with its Add...Calls().
//
// Life: made by the composition root when reactors and store are wired. Start() with the other
// loops; the API is closed before Stop(), and Stop() comes before the reactors end.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/calls/feeds.h"
#include "broker/admin/calls/store_client.h"
#include "broker/admin/calls/traces.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admission/disk_gauge.h"
#include "broker/auth/account_source.h"
#include "broker/auth/state_topic.h"
#include "broker/config/settings.h"
#include "broker/session/sessions.h"
#include "broker/store/loop/shard_loops.h"
#include "broker/tenancy/names.h"

namespace tern::admin {

class NodeCalls {
 public:
  // `name`: of this node.
  NodeCalls(std::string name, const StoreClient::Environment& environment,
            const admission::DiskGauge& disk, const auth::AccountSource& accounts);
  NodeCalls(const NodeCalls&) = delete;
  NodeCalls& operator=(const NodeCalls&) = delete;

  // This outlives the cluster's calls.
  void AddTo(Cluster& cluster);
  // Makes a node handler of a function that takes this first.
  [[nodiscard]] auto Bind(auto handler) { return std::bind_front(handler, std::ref(*this)); }

  void Start() { client_.loop().Start(); }
  void Stop();

  // Any thread.
  void UseBridgeStateTopics(const auth::BridgeStateTopics& topics) {
    const std::lock_guard lock(bridge_states_mutex_);
    bridge_states_ = topics;
  }
  [[nodiscard]] bool IsBridgeStateTopic(std::string_view topic) const {
    const std::lock_guard lock(bridge_states_mutex_);
    return bridge_states_.Contains(topic);
  }

  // For the files above.
  [[nodiscard]] const std::string& name() const { return name_; }
  // In loop time. No client was served before it.
  [[nodiscard]] std::uint64_t started_ms() const { return started_ms_; }
  [[nodiscard]] std::span<const std::unique_ptr<session::Sessions>> reactors() const {
    return reactors_;
  }
  // Where the connection is among them; nothing: it is none of this node's.
  [[nodiscard]] std::optional<std::uint32_t> ReactorOf(net::ConnectionHandle connection) const;
  [[nodiscard]] replica::ShardLoops& store() { return store_; }
  [[nodiscard]] StoreClient& client() { return client_; }
  [[nodiscard]] Traces& traces() { return traces_; }
  [[nodiscard]] Feeds& feeds() { return feeds_; }
  [[nodiscard]] std::vector<Feeds::Source> ListFeedSources();
  // Of every loop that handles messages.
  [[nodiscard]] std::vector<const session::Counters*> ListCounters() const;
  [[nodiscard]] const config::Mqtt& settings() const { return settings_; }
  [[nodiscard]] std::uint32_t max_packet_size() const {
    return reactors_.front()->settings().max_packet_size;
  }
  [[nodiscard]] const admission::DiskGauge& disk() const { return disk_; }
  [[nodiscard]] std::shared_ptr<const auth::Accounts> GetAccounts() const {
    return accounts_.Get();
  }
  // As in tenancy/names.h, but everything is global until the prefix is reserved.
  [[nodiscard]] tenancy::Split<std::string_view> SplitTopic(std::string_view topic) const;
  [[nodiscard]] tenancy::Split<std::string_view> SplitClientId(std::string_view client_id) const;
  // Fails for a topic that is reserved, also within a tenant, or that no tenant could read.
  Outcome CheckWritable(std::string_view topic) const;
  // For a trace or a feed: fails for a filter that is invalid or shared. It may be empty.
  Outcome CheckObservedFilter(const std::string& filter) const;
  // Whether the ID lies under the reserved prefix, and its tenant is unknown or being deleted.
  [[nodiscard]] bool LacksTenant(std::string_view client_id) const;

 private:
  void UseTraces(const Traces::Set& running);

  const std::string name_;
  const std::uint64_t started_ms_ =
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  const std::span<const std::unique_ptr<session::Sessions>> reactors_;
  replica::ShardLoops& store_;
  const config::Mqtt& settings_;
  const admission::DiskGauge& disk_;
  const auth::AccountSource& accounts_;
  StoreClient client_;
  Traces traces_;
  Feeds feeds_;
  mutable std::mutex bridge_states_mutex_;
  auth::BridgeStateTopics bridge_states_;
};

// Ends the connection of a client.
Outcome KickClient(NodeCalls& node, const std::string& client_id);

// Deletes a durable session, after disconnecting its client.
Outcome DeleteSession(NodeCalls& node, const std::string& client_id);

// Of a restore, of different clients: waits until all are done, and says of each how it went. Where
// the store leads.
std::vector<Outcome> ImportSessions(NodeCalls& node, std::vector<StoreClient::Import> imports);
// The first that is wrong with the node. A conflict is not: it is about one client alone.
Outcome NodeProblem(const std::vector<Outcome>& imported);

// For a restore: the indices of `client_ids`, by the leader of their shards.
Outcome GroupByLeader(const Cluster& cluster, const std::vector<std::string>& client_ids,
                      std::map<std::string, std::vector<int>>& groups);

// Of the body of a request that restores messages.
[[nodiscard]] std::size_t LongestImport(const config::Mqtt& settings);

void AddClientCalls(NodeCalls& node, Cluster& cluster);
void AddClusterCalls(NodeCalls& node, Cluster& cluster);
void AddSessionCalls(NodeCalls& node, Cluster& cluster);
void AddQueueCalls(NodeCalls& node, Cluster& cluster);
void AddSubscriptionCalls(NodeCalls& node, Cluster& cluster);
void AddRetainedCalls(NodeCalls& node, Cluster& cluster);
void AddPublishCalls(NodeCalls& node, Cluster& cluster);
void AddTraceCalls(NodeCalls& node, Cluster& cluster);
void AddFeedCalls(NodeCalls& node, Cluster& cluster);
void AddExportCalls(NodeCalls& node, Cluster& cluster);
void AddImportCalls(NodeCalls& node, Cluster& cluster);
void AddWillCalls(NodeCalls& node, Cluster& cluster);

}  // namespace tern::admin
