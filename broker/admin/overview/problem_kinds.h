// The kinds of problems, each with its section of deploy/docs/runbooks.md.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

struct ProblemKind {
  std::string_view name;
  std::string_view severity;
  std::string_view subject_type;
  std::string_view runbook;
};

namespace problem {

inline constexpr std::string_view kCritical = "critical";
inline constexpr std::string_view kWarning = "warning";

// clang-format off
inline constexpr ProblemKind
    kQuorumLost{"quorum_lost", kCritical, "cluster", "#ternmqquorumlost"},
    kNoServingNode{"no_serving_node", kCritical, "cluster", "#no-serving-node"},
    kShardsWithoutLeader{"shards_without_leader", kCritical, "cluster", "#shards-without-a-leader"},
    kShardLarge{"shard_large", kWarning, "cluster", "#large-shards"},
    kSplitStalled{"split_stalled", kWarning, "shard", "#a-split-that-stalls"},
    kUnderReplicated{"under_replicated", kWarning, "cluster", "#ternmqshardsunderreplicated"},
    kReplicasBehind{"under_replicated", kWarning, "node", "#ternmqshardsunderreplicated"},
    kNodeDown{"node_down", kCritical, "node", "#ternmqnodedown"},
    kDrainedNodeDown{"node_down", kWarning, "node", "#ternmqnodedown"},
    kNodeUnreachable{"node_unreachable", kCritical, "node", "#ternmqnodedown"},
    kNodeCutOff{"node_cut_off", kCritical, "node", "#ternmqnodecutoff"},
    kNodeNotReady{"node_not_ready", kCritical, "node", "#a-node-is-not-ready"},
    kLinkBroken{"link_broken", kCritical, "link", "#a-link-is-broken"},
    kStoreStuck{"store_stuck", kCritical, "node", "#ternmqstorestuck"},
    kDiskFull{"disk_full", kCritical, "node", "#ternmqdiskfull"},
    kStreamsExceedDisk{"streams_exceed_disk", kWarning, "node", "#streams-exceed-the-disk"},
    kMemoryHigh{"memory_high", kWarning, "node", "#ternmqmemoryhigh"},
    kMemoryFull{"memory_full", kCritical, "node", "#ternmqmemoryfull"},
    kQueueFull{"queue_full", kWarning, "client", "#ternmqmessagesdropped"},
    kMoreQueuesFull{"queue_full", kWarning, "node", "#ternmqmessagesdropped"},
    kSessionStuck{"session_stuck", kWarning, "client", "#a-session-is-stuck"},
    kRetainedControlCharacter{"retained_control_character", kWarning, "topic", "#a-retained-topic-has-a-control-character"},
    kMessagesDropped{"messages_dropped", kWarning, "node", "#ternmqmessagesdropped"},
    kAuthUnavailable{"auth_unavailable", kCritical, "node", "#ternmqauthunavailable"},
    kReloadRefused{"reload_refused", kWarning, "node", "#ternmqreloadrefused"},
    kBridgeDropping{"bridge_dropping", kWarning, "bridge", "#a-bridge-drops-messages"},
    kBridgeDiffers{"bridge_definitions_differ", kWarning, "bridge", "#ternmqbridgedefinitionsdiffer"},
    kBridgeDisconnected{"bridge_disconnected", kWarning, "bridge", "#ternmqbridgedisconnected"},
    kBridgeQueueFull{"bridge_queue_full", kCritical, "bridge", "#ternmqbridgequeuenearlyfull"},
    kBridgeQueueOld{"bridge_queue_old", kWarning, "bridge", "#ternmqbridgequeueold"},
    kTenantFull{"tenant_full", kWarning, "tenant", "#ternmqtenantquotareached"},
    kTenantAtQuota{"tenant_at_quota", kWarning, "tenant", "#ternmqtenantquotareached"},
    kTenantOverShare{"tenant_over_share", kWarning, "tenant", "#a-tenant-has-used-up-its-share"},
    kTenantUnknown{"tenant_unknown", kWarning, "listener", "#a-listener-has-an-unknown-tenant"},
    kStreamFull{"stream_full", kCritical, "stream", "#ternmqstreamfull"},
    kDefinitionNotApplied{"definition_not_applied", kWarning, "stream", "#a-definition-is-not-in-effect"},
    kConsumerBlocked{"consumer_blocked", kWarning, "queue", "#ternmqconsumerblocked"},
    kConsumerWithoutMembers{"consumer_without_members", kWarning, "queue", "#ternmqconsumerlagging"},
    kConsumerStalled{"consumer_stalled", kWarning, "queue", "#a-queue-is-stalled"},
    kConsumerLagging{"consumer_lagging", kWarning, "queue", "#ternmqconsumerlagging"},
    kConsumerLosing{"consumer_losing", kCritical, "queue", "#ternmqconsumerlosing"},
    kDeadLetters{"dead_letters", kWarning, "queue", "#ternmqdeadletters"},
    kSinkRetrying{"sink_retrying", kWarning, "sink", "#ternmqsinkdown"},
    kSinkStopped{"sink_stopped", kCritical, "sink", "#ternmqsinkdown"},
    kSinkBlocked{"sink_blocked", kWarning, "sink", "#ternmqsinkdown"},
    kSinkPaused{"sink_paused", kWarning, "sink", "#ternmqconsumerlagging"},
    kHookFailing{"hook_failing", kWarning, "hook", "#ternmqhookfailing"},
    kCertificateExpires{"certificate_expiring", kWarning, "listener", "#ternmqcertificateexpires"},
    kCertificateExpiresNow{"certificate_expiring", kCritical, "listener", "#ternmqcertificateexpiresnow"},
    kTlsFilesInvalid{"tls_files_invalid", kWarning, "listener", "#ternmqtlsfilesrefused"};
// clang-format on

}  // namespace problem

[[nodiscard]] inline ternmq::admin::v1::ProblemItem MakeProblem(const ProblemKind& kind,
                                                                std::string subject,
                                                                std::string message,
                                                                std::string node = {}) {
  ternmq::admin::v1::ProblemItem item;
  item.set_kind(std::string(kind.name));
  item.set_severity(std::string(kind.severity));
  item.set_subject_type(std::string(kind.subject_type));
  item.set_subject(std::move(subject));
  item.set_node(std::move(node));
  item.set_message(std::move(message));
  item.set_runbook(std::string("runbooks.md").append(kind.runbook));
  return item;
}

}  // namespace tern::admin
