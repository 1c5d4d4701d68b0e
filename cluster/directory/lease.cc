#include "cluster/directory/lease.h"

#include <algorithm>

namespace tern::directory {
namespace {

// How finely the age of a commit is known: as many marks as this within lag_ms.
constexpr std::uint64_t kMarksPerLag = 20;

}  // namespace

std::string_view Sentence(LeaseRefusal refusal) {
  switch (refusal) {
    case LeaseRefusal::kNone:
      return "granted";
    case LeaseRefusal::kNotAlive:
      return "this node's incarnation has ended";
    case LeaseRefusal::kCondemned:
      return "this node is being declared down";
    case LeaseRefusal::kLags:
      return "this node is too far behind in applying committed entries";
    case LeaseRefusal::kNotLinked:
      return "this node and another live node cannot reach each other";
  }
  return "unknown";
}

std::optional<std::uint64_t> LeaseHolder::Ask(std::uint64_t now_ms) {
  if (asked_ms_ && now_ms < *asked_ms_ + times_.renew_ms) return std::nullopt;
  asked_ms_ = now_ms;
  while (!open_.empty() && open_.front().asked_ms + times_.lease_ms <= now_ms) open_.pop_front();
  open_.push_back({++last_number_, now_ms});
  return last_number_;
}

void LeaseHolder::Granted(std::uint64_t question) {
  while (!open_.empty() && open_.front().number < question) open_.pop_front();
  if (open_.empty() || open_.front().number != question) return;
  until_ms_ = open_.front().asked_ms + times_.lease_ms;
  open_.pop_front();
}

void LeaseHolder::Forget() {
  open_.clear();
  asked_ms_.reset();
  until_ms_ = 0;
}

LeaseGrantor::LeaseGrantor(LeaseTimes times, const Nodes& nodes, std::uint64_t now_ms)
    : times_(times) {
  for (const auto& [id, node] : nodes.all()) {
    if (node.Alive()) Of(id, node.incarnation, now_ms);
  }
}

LeaseGrantor::Grant& LeaseGrantor::Of(NodeId node, Incarnation incarnation, std::uint64_t now_ms) {
  Grant& grant = grants_[node];
  if (grant.incarnation != incarnation) grant = {incarnation, now_ms + times_.lease_ms};
  return grant;
}

void LeaseGrantor::Committed(raft::LogIndex index, std::uint64_t now_ms) {
  while (!marks_.empty() && marks_.front().at_ms + times_.lag_ms <= now_ms) {
    old_commit_ = marks_.front().committed;
    marks_.pop_front();
  }
  const bool due = marks_.empty() || marks_.back().at_ms + times_.lag_ms / kMarksPerLag <= now_ms;
  if (due) marks_.push_back({now_ms, index});
}

LeaseRefusal LeaseGrantor::Admit(NodeId node, Incarnation incarnation, raft::LogIndex applied,
                                 const Nodes& nodes, std::uint64_t now_ms) {
  if (!nodes.IsAlive(node, incarnation)) return LeaseRefusal::kNotAlive;
  const Grant& grant = Of(node, incarnation, now_ms);
  if (grant.condemned != LeaseRefusal::kNone) return grant.condemned;
  return applied < old_commit_ ? LeaseRefusal::kLags : LeaseRefusal::kNone;
}

bool LeaseGrantor::Granted(NodeId node, Incarnation incarnation, std::uint64_t now_ms) {
  const auto found = grants_.find(node);
  if (found == grants_.end()) return false;
  Grant& grant = found->second;
  if (grant.incarnation != incarnation || grant.condemned != LeaseRefusal::kNone) return false;
  grant.until_ms = std::max(grant.until_ms, now_ms + times_.lease_ms);
  return true;
}

void LeaseGrantor::ExcuseStall(std::uint64_t stall_ms, std::uint64_t now_ms) {
  for (auto& [node, grant] : grants_) {
    if (grant.condemned != LeaseRefusal::kNone) continue;
    grant.until_ms = std::min(grant.until_ms + stall_ms, now_ms + times_.lease_ms);
  }
}

std::vector<std::pair<NodeId, Incarnation>> LeaseGrantor::TakeExpired(const Nodes& nodes,
                                                                      std::uint64_t now_ms) {
  std::vector<std::pair<NodeId, Incarnation>> expired;
  for (const auto& [id, node] : nodes.all()) {
    if (!node.Alive()) {
      grants_.erase(id);
      continue;
    }
    Grant& grant = Of(id, node.incarnation, now_ms);
    if (grant.proposed || now_ms < grant.until_ms) continue;
    grant.proposed = true;
    if (grant.condemned == LeaseRefusal::kNone) grant.condemned = LeaseRefusal::kCondemned;
    expired.emplace_back(id, node.incarnation);
  }
  return expired;
}

void LeaseGrantor::NotProposed(NodeId node, Incarnation incarnation) {
  const auto found = grants_.find(node);
  if (found != grants_.end() && found->second.incarnation == incarnation) {
    found->second.proposed = false;
  }
}

void LeaseGrantor::Condemn(NodeId node, Incarnation incarnation, LeaseRefusal why) {
  const auto found = grants_.find(node);
  if (found == grants_.end() || found->second.incarnation != incarnation) return;
  if (found->second.condemned == LeaseRefusal::kNone) found->second.condemned = why;
}

}  // namespace tern::directory
