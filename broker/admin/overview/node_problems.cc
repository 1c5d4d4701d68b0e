#include "broker/admin/overview/node_problems.h"

#include <algorithm>
#include <utility>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr double kBridgeQueueFullRatio = 0.8;
constexpr std::uint32_t kBridgeQueueOldSeconds = 900;

// A limit of 0 is none.
bool ExceedsRatio(std::uint64_t used, std::uint64_t limit, double ratio) {
  return limit != 0 && static_cast<double>(used) > static_cast<double>(limit) * ratio;
}

std::string AppendCause(const std::string& sentence, const std::string& cause) {
  return cause.empty() ? sentence : sentence + ": " + cause;
}

void CheckResources(const NodeFacts& facts, v1::NodeFindings& findings) {
  const auto add = [&](const ProblemKind& kind, const std::string& text) {
    *findings.add_items() = MakeProblem(kind, facts.node, "node " + facts.node + text, facts.node);
  };
  if (facts.has_lease && !facts.unready_reason.empty())
    add(problem::kNodeNotReady, " is not ready: " + facts.unready_reason);
  if (facts.is_disk_full) {
    add(problem::kDiskFull, facts.has_disk_alarm
                                ? " has a full disk, so all nodes reject QoS 1 and 2 publishes"
                                : " has a full disk, and rejects QoS 1 and 2 publishes");
  }
  if (!facts.stream_excess.empty()) {
    *findings.add_items() =
        MakeProblem(problem::kStreamsExceedDisk, facts.node, facts.stream_excess, facts.node);
  }
  if (facts.has_refused_files) {
    add(problem::kReloadRefused,
        " refused new access or configuration files, and keeps the previous ones; its log says "
        "why");
  }
  if (facts.is_auth_breaker_open) {
    add(problem::kAuthUnavailable,
        " cannot reach auth.http.url, and refuses the logins that need it");
  }
  if (facts.is_memory_full) {
    add(problem::kMemoryFull, " has exhausted its memory budget, and rejects new sessions");
  } else if (facts.is_memory_high) {
    add(problem::kMemoryHigh,
        " has used over 80% of its memory budget, and slows down publishers until it is below 70%");
  }
}

// One problem for each node that owes responses.
void CheckWaits(const NodeFacts& facts, v1::NodeFindings& findings) {
  constexpr std::size_t kNamedMax = 3;
  std::map<std::string, std::vector<NodeFacts::Wait>> by_node;
  for (const NodeFacts::Wait& wait : facts.waits) {
    // A node that is cut off waits for shards that work for everybody else.
    if (!facts.has_lease && !facts.broken_links.empty() && !wait.is_for_own_thread) continue;
    if (wait.is_stuck()) by_node[wait.peer.empty() ? facts.node : wait.peer].push_back(wait);
  }
  for (const auto& [node, waits] : by_node) {
    std::string text = "node " + facts.node + " has waited";
    for (std::size_t i = 0; i < waits.size() && i < kNamedMax; ++i) {
      text += (i == 0 ? " " : "; ") + std::to_string(static_cast<std::int64_t>(waits[i].age_s));
      text += " s for " + waits[i].target;
    }
    if (waits.size() > kNamedMax)
      text += "; and for " + std::to_string(waits.size() - kNamedMax) + " more";
    *findings.add_items() = MakeProblem(problem::kStoreStuck, node, text, facts.node);
  }
}

void CheckCertificates(const NodeFacts& facts, v1::NodeFindings& findings) {
  for (const std::string& listener : facts.invalid_tls_listeners) {
    *findings.add_items() =
        MakeProblem(problem::kTlsFilesInvalid, listener,
                    "the new TLS files of " + listener + " on node " + facts.node +
                        " are invalid; the previous ones stay in use",
                    facts.node);
  }
  // The list has one item of a kind for each subject.
  std::map<std::pair<std::string, std::string>, NodeFacts::Expiry> by_subject;
  for (const NodeFacts::Expiry& each : facts.expiring) {
    NodeFacts::Expiry& all = by_subject[{each.subject_type, each.subject}];
    all.text += (all.text.empty() ? "" : "; ") + each.text;
    all.is_critical |= each.is_critical;
  }
  for (const auto& [subject, all] : by_subject) {
    ProblemKind kind =
        all.is_critical ? problem::kCertificateExpiresNow : problem::kCertificateExpires;
    kind.subject_type = subject.first;
    *findings.add_items() =
        MakeProblem(kind, subject.second, "on node " + facts.node + ", " + all.text, facts.node);
  }
}

void CheckHooks(const NodeFacts& facts, v1::NodeFindings& findings) {
  for (const v1::Hook& hook : facts.hooks) {
    if (hook.state() != "failing" && hook.state() != "unavailable") continue;
    const std::string text = "hook " + hook.name() + " is failing on node " + facts.node;
    *findings.add_items() = MakeProblem(problem::kHookFailing, hook.name(),
                                        AppendCause(text, hook.last_error()), facts.node);
  }
}

void CheckBridges(const NodeFacts& facts, v1::NodeFindings& findings) {
  for (const v1::Bridge& bridge : facts.bridges) {
    if (!bridge.differs_on().empty()) {
      *findings.add_items() =
          MakeProblem(problem::kBridgeDiffers, bridge.name(),
                      "bridge " + bridge.name() + " has another definition on node " + facts.node +
                          " than where it runs",
                      facts.node);
    }
    const bool is_blocked = bridge.state() == "blocked";
    if (bridge.state() == "connected" || bridge.state() == "standby") continue;
    // An arbiter, a drained node and a node without a lease leave their bridges to the others.
    if (is_blocked && bridge.last_error().starts_with("this node is ")) continue;
    const std::string text = is_blocked ? " is blocked on node " + facts.node : " is disconnected";
    *findings.add_items() =
        MakeProblem(problem::kBridgeDisconnected, bridge.name(),
                    AppendCause("bridge " + bridge.name() + text, bridge.last_error()));
  }
}

void CheckQueues(const NodeFacts& facts, v1::NodeFindings& findings) {
  for (const auto& [bridge, queue] : facts.bridge_queues) {
    if (ExceedsRatio(queue.messages(), queue.max_messages(), kBridgeQueueFullRatio) ||
        ExceedsRatio(queue.bytes(), queue.max_bytes(), kBridgeQueueFullRatio)) {
      *findings.add_items() =
          MakeProblem(problem::kBridgeQueueFull, bridge,
                      "the queue of bridge " + bridge +
                          " is over 80% full (messages: " + std::to_string(queue.messages()) +
                          ", dropped so far: " + std::to_string(queue.dropped()) + ")");
    }
    if (queue.age_s() > kBridgeQueueOldSeconds) {
      *findings.add_items() =
          MakeProblem(problem::kBridgeQueueOld, bridge,
                      "a message has waited in the queue of bridge " + bridge + " for " +
                          std::to_string(queue.age_s() / 60) + " minutes");
    }
  }
  for (const std::string& client_id : facts.full_queues) {
    *findings.add_items() = MakeProblem(problem::kQueueFull, client_id,
                                        "the client's queue is full, so its messages are dropped");
  }
  if (facts.has_more_full_queues) {
    *findings.add_items() = MakeProblem(
        problem::kMoreQueuesFull, facts.node,
        "node " + facts.node + " has more full queues than are listed; sort clients by drops");
  }
}

constexpr std::size_t kTenantsMax = 20;

void CheckTenants(const NodeFacts& facts, v1::NodeFindings& findings) {
  const auto add = [&findings](const ProblemKind& kind, const auto& tenants, const char* effect) {
    std::size_t count = 0;
    for (const auto& [tenant, quotas] : tenants) {
      if (++count > kTenantsMax) break;
      std::string text = "the tenant has reached " + quotas + effect;
      if (count == kTenantsMax && tenants.size() > count)
        text += "; 'ternctl tenant list' shows further tenants at a quota";
      *findings.add_items() = MakeProblem(kind, tenant, std::move(text));
    }
  };
  add(problem::kTenantFull, facts.full_tenants, ", so its QoS 1 and 2 publishes are rejected");
  add(problem::kTenantAtQuota, facts.tenants_at_quota, "");
  add(problem::kTenantOverShare, facts.tenants_over_share, "");
  for (const auto& [listener, tenant] : facts.unknown_tenants) {
    *findings.add_items() = MakeProblem(
        problem::kTenantUnknown, listener,
        "the listener rejects every client, because its tenant " + tenant + " does not exist",
        facts.node);
  }
}

void AppendToProblem(const ProblemKind& kind, const std::string& subject, const std::string& text,
                     v1::NodeFindings& findings) {
  for (auto& item : *findings.mutable_items()) {
    if (item.kind() == kind.name && item.subject() == subject) item.mutable_message()->append(text);
  }
}

}  // namespace

void CounterProblems::Check(const NodeFacts& facts, v1::NodeFindings& findings) {
  // Rebuilt, so that a removed bridge leaves nothing behind.
  std::map<std::string, Seen> before = std::exchange(seen_, {});
  const auto has_grown = [&](const std::string& name, std::uint64_t count) {
    Seen seen = before[name];
    if (count > std::exchange(seen.count, count)) seen.until_s = facts.now_s + kListedSeconds;
    seen.until_s = std::min(seen.until_s, facts.now_s + kListedSeconds);  // after a step back
    seen_[name] = seen;
    return facts.now_s < seen.until_s;
  };
  const auto add_reason = [](const std::string& reason, std::string& reasons) {
    reasons += (reasons.empty() ? "" : ", ") + reason;
  };
  std::string reasons;
  for (const char* const reason : {"slow_subscriber", "handoff_full", "quota", "too_large",
                                   "unacknowledged", "control_character"}) {
    const auto found = facts.drops.find(reason);
    if (found != facts.drops.end() && has_grown(reason, found->second)) add_reason(reason, reasons);
  }
  if (!reasons.empty()) {
    *findings.add_items() =
        MakeProblem(problem::kMessagesDropped, facts.node,
                    "node " + facts.node + " drops messages at a limit: " + reasons, facts.node);
  }
  // A tenant may be at a quota only between two checks: in a burst, or while its backlog is being
  // consumed.
  std::size_t full = facts.full_tenants.size();
  std::size_t at_quota = facts.tenants_at_quota.size();
  for (const auto& [tenant, counts] : facts.quota_rejections) {
    const std::string prefix = "$tenant/" + tenant + "/";
    const bool is_new = !before.contains(prefix);
    seen_[prefix] = {};
    const auto was_rejected = [&, &rejections = counts](std::size_t quota) {
      if (rejections[quota] == 0) return false;
      const std::string name = prefix + std::to_string(quota);
      // The first count includes what other nodes rejected long ago.
      if (is_new) before[name].count = rejections[quota];
      return has_grown(name, rejections[quota]);
    };
    const auto listed = facts.tenants_at_quota.find(tenant);
    const std::string reached = listed == facts.tenants_at_quota.end() ? "" : listed->second;
    reasons.clear();
    for (std::size_t quota = 0; quota < tenancy::kStoredBytes; ++quota) {
      const std::string key(tenancy::kQuotaKeys[quota]);
      if (!was_rejected(quota) || reached.contains(key)) continue;
      add_reason((quota < tenancy::kCountQuotas ? "rejected at " : "slowed down at ") + key,
                 reasons);
    }
    if (!reasons.empty()) {
      reasons += " in the last minute";
      if (!reached.empty()) {
        AppendToProblem(problem::kTenantAtQuota, tenant, "; it was also " + reasons, findings);
      } else if (++at_quota <= kTenantsMax) {
        *findings.add_items() =
            MakeProblem(problem::kTenantAtQuota, tenant, "the tenant was " + reasons);
      }
    }
    if (was_rejected(tenancy::kStoredBytes) && !facts.full_tenants.contains(tenant) &&
        ++full <= kTenantsMax) {
      *findings.add_items() = MakeProblem(problem::kTenantFull, tenant,
                                          "the tenant was rejected at max_stored_bytes in the last "
                                          "minute; 'ternctl tenant show' says what it stores");
    }
  }
  const bool discards = has_grown("snapshots", facts.discarded_snapshots);
  if (discards || !facts.catch_up.empty()) {
    const std::string cause =
        discards ? "it could not store a snapshot in the last minute; its log says why"
                 : facts.catch_up;
    *findings.add_items() = MakeProblem(problem::kReplicasBehind, facts.node,
                                        "node " + facts.node + " is behind: " + cause, facts.node);
  }
  for (const v1::Bridge& bridge : facts.bridges) {
    reasons.clear();
    for (const v1::BridgeTraffic::Drop& drop : bridge.outgoing().drops()) {
      if (drop.reason() == "loop" || drop.reason() == "no_rule") continue;
      if (has_grown(bridge.name() + "/" + drop.reason(), drop.count()))
        add_reason(drop.reason(), reasons);
    }
    if (reasons.empty()) continue;
    *findings.add_items() =
        MakeProblem(problem::kBridgeDropping, bridge.name(),
                    "bridge " + bridge.name() + " drops outgoing messages: " + reasons);
  }
}

v1::NodeFindings FindNodeProblems(const NodeFacts& facts) {
  v1::NodeFindings findings;
  for (const std::string& node : facts.reachable) findings.add_reachable(node);
  for (const std::string& node : facts.broken_links) findings.add_broken_links(node);
  CheckResources(facts, findings);
  CheckWaits(facts, findings);
  CheckCertificates(facts, findings);
  CheckHooks(facts, findings);
  CheckBridges(facts, findings);
  CheckQueues(facts, findings);
  CheckTenants(facts, findings);
  for (const auto& [name, reason] : facts.unapplied_definitions) {
    const std::string text = "the definition of " + name + " in the configuration of node " +
                             facts.node + " is not in effect";
    ProblemKind kind = problem::kDefinitionNotApplied;
    if (name.starts_with("tenant ")) kind.subject_type = "tenant";
    *findings.add_items() =
        MakeProblem(kind, name.substr(name.find(' ') + 1), AppendCause(text, reason), facts.node);
  }
  return findings;
}

}  // namespace tern::admin
