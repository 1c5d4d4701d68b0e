#include "broker/admin/overview/node_problems.h"

#include <google/protobuf/util/time_util.h>
#include <utility>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kCertificateWarningSeconds = 14 * kDaySeconds;
constexpr std::int64_t kCertificateCriticalSeconds = 2 * kDaySeconds;
constexpr double kMemoryHighRatio = 0.8;
constexpr double kMemoryFullRatio = 0.95;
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
  const auto add = [&](const ProblemKind& kind, const char* text) {
    *findings.add_items() = MakeProblem(kind, facts.node, "node " + facts.node + text, facts.node);
  };
  if (facts.is_disk_full) {
    add(problem::kDiskFull, " has a full disk, and rejects QoS 1 and 2 publishes");
  }
  if (facts.is_auth_breaker_open) {
    add(problem::kAuthUnavailable,
        " cannot reach auth.http.url, and refuses the logins that need it");
  }
  if (ExceedsRatio(facts.memory_bytes, facts.memory_budget_bytes, kMemoryFullRatio)) {
    add(problem::kMemoryFull, " has exhausted its memory budget, and rejects new sessions");
  } else if (ExceedsRatio(facts.memory_bytes, facts.memory_budget_bytes, kMemoryHighRatio)) {
    add(problem::kMemoryHigh, " uses over 80% of its memory budget, and slows down publishers");
  }
}

void CheckCertificates(const NodeFacts& facts, v1::NodeFindings& findings) {
  using google::protobuf::util::TimeUtil;
  for (const NodeFacts::Certificate& certificate : facts.certificates) {
    const std::string place = certificate.listener + " on node " + facts.node;
    if (certificate.has_invalid_files) {
      *findings.add_items() = MakeProblem(
          problem::kTlsFilesInvalid, certificate.listener,
          "the new TLS files of " + place + " are invalid; the previous ones stay in use",
          facts.node);
    }
    const std::int64_t left_s = certificate.not_after_s - facts.now_s;
    if (certificate.not_after_s == 0 || left_s >= kCertificateWarningSeconds) continue;
    *findings.add_items() =
        MakeProblem(left_s < kCertificateCriticalSeconds ? problem::kCertificateExpiresNow
                                                         : problem::kCertificateExpires,
                    certificate.listener,
                    "the certificate of " + place + (left_s < 0 ? " expired at " : " expires at ") +
                        TimeUtil::ToString(TimeUtil::SecondsToTimestamp(certificate.not_after_s)),
                    facts.node);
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
    // An arbiter or a drained node leaves its bridges to the others.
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

}  // namespace

void CounterProblems::Check(const NodeFacts& facts, v1::NodeFindings& findings) {
  // Rebuilt, so that a removed bridge leaves nothing behind.
  std::map<std::string, Seen> before = std::exchange(seen_, {});
  const auto has_grown = [&](const std::string& name, std::uint64_t count) {
    Seen seen = before[name];
    if (count > std::exchange(seen.count, count)) seen.until_s = facts.now_s + kListedSeconds;
    seen_[name] = seen;
    return facts.now_s < seen.until_s;
  };
  const auto add_reason = [](const std::string& reason, std::string& reasons) {
    reasons += (reasons.empty() ? "" : ", ") + reason;
  };
  std::string reasons;
  for (const char* const reason : {"slow_subscriber", "handoff_full", "quota", "too_large"}) {
    const auto found = facts.drops.find(reason);
    if (found != facts.drops.end() && has_grown(reason, found->second)) add_reason(reason, reasons);
  }
  if (!reasons.empty()) {
    *findings.add_items() =
        MakeProblem(problem::kMessagesDropped, facts.node,
                    "node " + facts.node + " drops messages at a limit: " + reasons, facts.node);
  }
  if (has_grown("reloads", facts.failed_reloads)) {
    *findings.add_items() = MakeProblem(
        problem::kReloadRefused, facts.node,
        "node " + facts.node + " refused new access files; the previous ones stay in force",
        facts.node);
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
  CheckResources(facts, findings);
  CheckCertificates(facts, findings);
  CheckHooks(facts, findings);
  CheckBridges(facts, findings);
  CheckQueues(facts, findings);
  for (const auto& [name, reason] : facts.unapplied_definitions) {
    const std::string text = "the definition of " + name + " in the configuration of node " +
                             facts.node + " is not in effect";
    *findings.add_items() =
        MakeProblem(problem::kDefinitionNotApplied, name, AppendCause(text, reason), facts.node);
  }
  return findings;
}

}  // namespace tern::admin
