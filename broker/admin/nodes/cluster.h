// The cluster as the admin API sees it: this node's table of methods, and the ways to run them on
// any node. A standalone node is a cluster of one.
//
//   cluster.Add(rpc::GetConfig, GetConfig);                     // the queried node answers
//   cluster.Add(rpc::ListHooks, ListOwnHooks, OnAllNodes());    // see routes.h
//   cluster.Add(rpc::DeleteSession, DeleteOwn, DeleteAnywhere); // a plain function
//
// Life: all methods are added before the first call. Calls block, and need the node's loops to run.
#pragma once

#include <absl/functional/function_ref.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/admin/nodes/node_list.h"
#include "broker/admin/nodes/replies.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::admin {

[[nodiscard]] Outcome ReportNoShardLeader();
[[nodiscard]] Outcome RejectUnknownNode(const std::string& name);

class Cluster {
 public:
  using Member = NodeList::Member;
  using Seconds = std::chrono::seconds;
  template <typename Request, typename Response>
  using Method = rpc::Method<Request, Response>;

  // A node whose loops are busy says so itself before this is over (calls/ask.h).
  static constexpr Seconds kCallTimeout{8};
  // Covers an election.
  static constexpr Seconds kLeaderTimeout{5};
  // Covers a leader transfer, which a healthy cluster may start at any time.
  static constexpr Seconds kTransferTimeout{1};
  static constexpr std::chrono::milliseconds kRetryPause{50};

  // `self` is the name of this node. `shards` is their current number, and outlives this.
  Cluster(std::string self, const replica::ShardMap& map, const std::atomic<std::uint32_t>& shards,
          std::unique_ptr<NodeList> nodes)
      : self_(std::move(self)), map_(map), shards_(shards), nodes_(std::move(nodes)) {}

  // A node handler takes the request and the response. A cluster handler takes this cluster before
  // those, and optionally the method. The node handler may be null if no node needs to call it.
  template <typename Request, typename Response>
  admin::Call& Add(Method<Request, Response> method, auto on_node, auto on_cluster) {
    return table_.Add(method, std::move(on_node),
                      [=, this](const Request& request, Response& response) -> Outcome {
                        if constexpr (requires { on_cluster(*this, request, response); }) {
                          return on_cluster(*this, request, response);
                        } else {
                          return on_cluster(*this, method, request, response);
                        }
                      });
  }
  template <typename Request, typename Response>
  admin::Call& Add(Method<Request, Response> method, const auto& on_node) {
    return table_.Add(method, on_node, on_node);
  }
  [[nodiscard]] const CallTable& table() const { return table_; }
  // Runs the node handler for a call that another node has forwarded.
  [[nodiscard]] question::Bytes Answer(std::span<const std::uint8_t> call) const;

  [[nodiscard]] const std::string& self() const { return self_; }
  [[nodiscard]] bool is_standalone() const { return nodes_->is_standalone(); }
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] const replica::ShardMap& map() const { return map_; }
  [[nodiscard]] NodeList& nodes() const { return *nodes_; }
  // The leader of each client's shard. Fails if one has none.
  Outcome FindClientLeaders(const std::vector<std::string>& client_ids,
                            std::vector<std::string>& leaders) const;
  // Fails if one of the first `required` shards has no leader. The others' may be empty.
  Outcome AwaitLeaders(const std::vector<std::uint32_t>& shards, std::size_t required,
                       std::vector<std::string>& leaders) const;

  // Runs the cluster handler, as a user's call does.
  template <typename Request, typename Response>
  Outcome Call(Method<Request, Response> method, const std::type_identity_t<Request>& request,
               Response& response) const {
    return GetMethod(method.name).run(request, response);
  }

  // The rest runs node handlers.

  template <typename Request, typename Response>
  Outcome CallNode(const std::string& node, Method<Request, Response> method,
                   const std::type_identity_t<Request>& request, Response& response) const {
    Outcome outcome;
    Run(method.name, {{&node, &request, &response, &outcome}}, kCallTimeout);
    return outcome;
  }

  // These two follow a leader transfer: a node handler that returns ReportNoShardLeader() is called
  // again, so it must have changed nothing.
  template <typename Request, typename Response>
  Outcome CallShardLeader(const std::string& client_id, Method<Request, Response> method,
                          const Request& request, Response& response) const {
    const auto get_shard = [&] { return map_.ShardOfClient(client_id, shards_); };
    return RunOnShardLeader(get_shard, method.name, request, response);
  }
  template <typename Request, typename Response>
  Outcome CallShardLeader(std::uint32_t shard, Method<Request, Response> method,
                          const Request& request, Response& response) const {
    return RunOnShardLeader([shard] { return shard; }, method.name, request, response);
  }

  // For a change of group 0; waits out an election. kUnavailable means that nothing was changed,
  // and kTimeout that the change may take effect.
  template <typename Request, typename Response>
  Outcome CallDirectoryLeader(Method<Request, Response> method, const Request& request,
                              Response& response) const {
    return RunOnDirectoryLeader(method.name, request, response);
  }

  // These three call their nodes at once, and return when all have responded or time is up.
  template <typename Request, typename Response>
  void CallEach(Method<Request, Response> method, std::vector<NodeCall<Request, Response>>& calls,
                Seconds timeout = kCallTimeout) const {
    std::vector<Target> targets;
    targets.reserve(calls.size());
    for (auto& call : calls) {
      targets.push_back({&call.node, &call.request, &call.response, &call.outcome});
    }
    Run(method.name, targets, timeout);
  }

  template <typename Request, typename Response>
  [[nodiscard]] Replies<Request, Response> CallNodes(const std::vector<std::string>& nodes,
                                                     Method<Request, Response> method,
                                                     const std::type_identity_t<Request>& request,
                                                     Seconds timeout = kCallTimeout) const {
    Replies<Request, Response> replies;
    for (const std::string& node : nodes) replies.push_back({node, request});
    CallEach(method, replies, timeout);
    return replies;
  }

  // The nodes that are up, in the order of their names.
  template <typename Request, typename Response>
  [[nodiscard]] Replies<Request, Response> CallAll(Method<Request, Response> method,
                                                   const std::type_identity_t<Request>& request,
                                                   Seconds timeout = kCallTimeout,
                                                   const std::set<std::string>& except = {}) const {
    std::vector<std::string> up;
    std::vector<Member> down;
    Outcome listing = ListUp(up, &down);
    std::erase_if(up, [&except](const std::string& node) { return except.contains(node); });
    Replies<Request, Response> replies = CallNodes(up, method, request, timeout);
    replies.listing = std::move(listing);
    replies.down = std::move(down);
    return replies;
  }

  // Sorted by name.
  Outcome ListUp(std::vector<std::string>& up, std::vector<Member>* down = nullptr) const;

 private:
  using Message = google::protobuf::Message;
  struct Target {
    const std::string* node;
    const Message* request;
    Message* response;
    Outcome* outcome;
    bool* is_lost = nullptr;  // The link broke, perhaps after the node had run the call.
  };

  [[nodiscard]] const admin::Call& GetMethod(const char* method) const;
  void Run(const char* method, const std::vector<Target>& targets, Seconds timeout) const;
  // `get_shard` is asked before each attempt, because a split moves clients.
  Outcome RunOnShardLeader(absl::FunctionRef<std::uint32_t()> get_shard, const char* method,
                           const Message& request, Message& response) const;
  Outcome RunOnDirectoryLeader(const char* method, const Message& request, Message& response) const;

  const std::string self_;
  const replica::ShardMap map_;
  const std::atomic<std::uint32_t>& shards_;
  const std::unique_ptr<NodeList> nodes_;
  CallTable table_;
};

}  // namespace tern::admin
