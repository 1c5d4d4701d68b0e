#include "broker/admin/nodes/cluster.h"

#include <google/protobuf/message.h>

#include <algorithm>
#include <thread>

#include "broker/admin/nodes/forwarding.h"
#include "broker/store/protocol/shard_map.h"
#include "storage/base/check.h"

namespace tern::admin {
namespace {

using Kind = Outcome::Kind;

Outcome ConvertReply(const question::Reply& reply, std::chrono::seconds timeout,
                     google::protobuf::Message& response) {
  switch (reply.kind) {
    case question::Reply::Kind::kAnswered:
      return DecodeReply(reply.bytes, response);
    case question::Reply::Kind::kUnreached:
      return {Kind::kUnavailable, "the node cannot be reached"};
    case question::Reply::Kind::kLate:
      break;
  }
  return {Kind::kTimeout,
          "the node did not answer within " + std::to_string(timeout.count()) + " seconds"};
}

}  // namespace

Outcome ReportNoShardLeader() {
  return {Kind::kUnavailable,
          "the session store has no leader (election in progress or quorum lost); retry later"};
}

Outcome RejectUnknownNode(const std::string& name) {
  return {Kind::kInvalid, "node: there is no node named " + name + "; see ternctl cluster status"};
}

question::Bytes Cluster::Answer(std::span<const std::uint8_t> call) const {
  return AnswerCall(table_, call, nodes_->GetBytesMax());
}

Outcome Cluster::FindClientLeaders(const std::vector<std::string>& client_ids,
                                   std::vector<std::string>& leaders) const {
  std::vector<std::uint32_t> shards;
  shards.reserve(client_ids.size());
  for (const std::string& id : client_ids) shards.push_back(map_.ShardOfClient(id, shards_));
  return AwaitLeaders(shards, shards.size(), leaders);
}

Outcome Cluster::AwaitLeaders(const std::vector<std::uint32_t>& shards, std::size_t required,
                              std::vector<std::string>& leaders) const {
  const auto deadline = std::chrono::steady_clock::now() + kTransferTimeout;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    leaders.clear();
    if (Outcome found = nodes_->FindLeaders(shards, leaders); !found.done()) return found;
    if (std::ranges::none_of(std::span(leaders).first(required), &std::string::empty)) return {};
    if (std::chrono::steady_clock::now() >= deadline) return ReportNoShardLeader();
  }
}

Outcome Cluster::ListUp(std::vector<std::string>& up, std::vector<Member>* down) const {
  std::vector<Member> members;
  Outcome listing = nodes_->ListMembers(members);
  for (Member& member : members) {
    if (member.is_up) {
      up.push_back(std::move(member.name));
    } else if (down != nullptr) {
      down->push_back(std::move(member));
    }
  }
  return listing;
}

const Call& Cluster::GetMethod(const char* method) const {
  const admin::Call* const call = table_.FindMethod(method);
  TERN_CHECK(call != nullptr, "a method is added before it is called");
  return *call;
}

void Cluster::Run(const char* method, const std::vector<Target>& targets, Seconds timeout) const {
  std::vector<question::Question> questions;
  std::vector<const Target*> remote;
  for (const Target& target : targets) {
    if (*target.node == self_) {
      const admin::Call::Handler& handler = GetMethod(method).run_on_node;
      TERN_CHECK(handler != nullptr, "only a node handler runs on a node");
      *target.outcome = handler(*target.request, *target.response);
      // As from another node.
      if (!target.outcome->done()) target.response->Clear();
      continue;
    }
    question::Bytes bytes = EncodeCall(method, *target.request);
    if (bytes.size() > nodes_->GetBytesMax()) {
      *target.outcome = {Kind::kTooLarge, "the request is too large to forward between nodes"};
      continue;
    }
    questions.push_back({*target.node, std::move(bytes)});
    remote.push_back(&target);
  }
  if (questions.empty()) return;
  const std::vector<question::Reply> replies = nodes_->Send(questions, timeout);
  for (std::size_t i = 0; i < replies.size(); ++i) {
    *remote[i]->outcome = ConvertReply(replies[i], timeout, *remote[i]->response);
    if (remote[i]->is_lost != nullptr) *remote[i]->is_lost = replies[i].lost;
  }
}

Outcome Cluster::RunOnShardLeader(absl::FunctionRef<std::uint32_t()> get_shard, const char* method,
                                  const Message& request, Message& response) const {
  const auto deadline = std::chrono::steady_clock::now() + kTransferTimeout;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    std::vector<std::string> leaders;
    if (Outcome found = AwaitLeaders({get_shard()}, 1, leaders); !found.done()) return found;
    Outcome outcome;
    Run(method, {{&leaders.front(), &request, &response, &outcome}}, kCallTimeout);
    const bool has_moved = outcome.sentence() == ReportNoShardLeader().sentence();
    if (!has_moved || std::chrono::steady_clock::now() >= deadline) return outcome;
  }
}

// Invariant: a change is sent again only if it is known not to have been proposed.
Outcome Cluster::RunOnDirectoryLeader(const char* method, const Message& request,
                                      Message& response) const {
  using Clock = std::chrono::steady_clock;
  for (const auto end = Clock::now() + kLeaderTimeout; Clock::now() < end;
       std::this_thread::sleep_for(kRetryPause)) {
    std::vector<Member> members;
    if (Outcome listing = nodes_->ListMembers(members); !listing.done()) return listing;
    const auto leader = std::ranges::find_if(members, &Member::leads_directory);
    if (leader == members.end()) continue;
    Outcome outcome;
    bool is_lost = false;
    Run(method, {{&leader->name, &request, &response, &outcome, &is_lost}}, kCallTimeout);
    if (is_standalone()) return outcome;  // No other leader will follow.
    if (is_lost || outcome.kind() == Kind::kTimeout) {
      return {Kind::kTimeout,
              "the change may or may not take effect; check and repeat it. Leader " + leader->name +
                  ": " + outcome.sentence()};
    }
    if (outcome.kind() != Kind::kUnavailable) return outcome;
  }
  return {Kind::kUnavailable,
          "nothing was changed: the cluster has no reachable leader (election in progress or "
          "quorum lost); retry later"};
}

}  // namespace tern::admin
