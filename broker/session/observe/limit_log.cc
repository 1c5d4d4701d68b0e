#include "broker/session/observe/limit_log.h"

#include <chrono>
#include <cstddef>

#include "broker/session/observe/full_queues.h"
#include "broker/session/reserved_ids.h"
#include "storage/base/log.h"

namespace tern::session {
namespace {

// Empty for reasons that are logged elsewhere or are normal protocol behaviour.
std::string_view DescribeSubscriberDrop(DropReason reason, std::string_view client_id) {
  switch (reason) {
    case DropReason::kQueueFull:
      if (client_id.starts_with(kBridgeSessionPrefix)) {
        return "messages dropped: the bridge's queue is full; see 'ternctl bridge show', or raise "
               "bridges[].queue.messages and bridges[].queue.bytes";
      }
      return "messages dropped: the session's queue is full; let the client read faster, or raise "
             "mqtt.max_queued_messages and mqtt.max_queued_bytes (durable sessions: "
             "mqtt.durable_queue_messages and mqtt.durable_queue_bytes)";
    case DropReason::kSlowSubscriber:
      return "QoS 0 messages dropped: the client reads too slowly; use QoS 1, or raise "
             "mqtt.max_queued_messages and mqtt.max_output_bytes";
    case DropReason::kUnacknowledged:
      return "messages dropped: the client acknowledges later ones, but not these; check whether "
             "they exceed its buffer";
    case DropReason::kTooLarge:
      return "messages dropped: they exceed the client's Maximum Packet Size; raise it in the "
             "client's CONNECT";
    default:
      return {};
  }
}

struct LoopDropText {
  DropReason reason;
  std::string_view text;
};
constexpr std::array<LoopDropText, 4> kLoopDropTexts = {{
    {DropReason::kHandoffFull,
     "QoS 0 messages dropped: another thread or node is overloaded or unreachable; check CPU load "
     "and the cluster network"},
    {DropReason::kQuota,
     "messages refused: the retained store is full, or they have too many user properties; see "
     "mqtt.retain_max_messages, mqtt.retain_max_bytes and mqtt.max_user_properties"},
    {DropReason::kLeaderChanged,
     "unacknowledged messages dropped at a leader change; a publisher that uses QoS 1 or 2 and "
     "waits for the acknowledgement loses none"},
    {DropReason::kUnprocessed,
     "unacknowledged messages dropped: their connection ended while the store did not answer; "
     "check the cluster's quorum and disks"},
}};

// By UnorderedCause.
constexpr std::array<std::string_view, kUnorderedCauses.size()> kUnorderedTexts = {
    "retained messages delivered before the store confirmed them, so a new subscriber may end with "
    "an older value; expected during a failover, otherwise check CPU load and the cluster network",
    "subscriptions acknowledged while a shard did not answer, so they may end with an older "
    "retained value; check that every shard has a leader with 'ternctl cluster shards'",
    "too many new durable subscriptions to track: if the leader changes now, some may end with an "
    "older retained value; subscribe at a lower rate, or without retained messages",
};

// Returns the drops since the last line, and starts the next interval.
std::uint64_t TakeUnloggedDrops(SubscriberDrops::Count& count, std::uint64_t now_ms) {
  const std::uint64_t unlogged = count.total - count.logged;
  count.logged = count.total;
  count.next_line_ms = now_ms + LimitLog::kIntervalMs;
  return unlogged;
}

}  // namespace

void LimitLog::RecordDrop(std::unique_ptr<SubscriberDrops>& drops, DropReason reason,
                          std::uint64_t count, std::string_view client_id, std::uint64_t now_ms) {
  const std::string_view text = DescribeSubscriberDrop(reason, client_id);
  if (text.empty()) return;
  if (drops == nullptr) drops = std::make_unique<SubscriberDrops>();
  SubscriberDrops::Count& of_reason = drops->by_reason[static_cast<std::size_t>(reason)];
  of_reason.total += count;
  if (now_ms < of_reason.next_line_ms) return;
  log::LineLimit& lines = reason == DropReason::kQueueFull ? queue_lines_ : other_lines_;
  const auto admitted = lines.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  if (reason == DropReason::kQueueFull && !client_id.starts_with(kBridgeSessionPrefix)) {
    FullQueues::OfProcess().Note(client_id, now_ms);
  }
  log::Warn(text, {{"client", client_id},
                   {"reason", ToString(reason)},
                   {"dropped", TakeUnloggedDrops(of_reason, now_ms)},
                   {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordControlCharacter(std::string_view client_id, std::string_view topic,
                                      std::uint64_t now_ms) {
  const auto admitted = other_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn("message dropped: mqtt.reject_control_characters forbids a character in it",
            {{"client", client_id}, {"topic", topic}, {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordRefusedSubscription(std::string_view client_id, std::uint64_t now_ms) {
  const auto admitted = other_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn(
      "subscription refused: the session has too many; unsubscribe from others, or raise "
      "mqtt.max_subscriptions",
      {{"client", client_id}, {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordRefusedStream(const auth::Names& names, std::string_view filter,
                                   std::string_view why, std::uint64_t now_ms) {
  const auto admitted = other_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn("subscription to a stream or queue refused", {{"client", names.client_id},
                                                          {"user", names.user_name},
                                                          {"filter", filter},
                                                          {"why", why},
                                                          {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordDeniedPublish(const auth::Names& names, std::string_view topic,
                                   const std::function<std::string()>& explain,
                                   std::uint64_t now_ms) {
  if (!log::Enabled(log::Level::kInfo)) return;
  const auto admitted = denial_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Info("publish denied", {{"client", names.client_id},
                               {"user", names.user_name},
                               {"topic", topic},
                               {"rule", explain()},
                               {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordDeniedStateWill(const auth::Names& names, std::uint64_t now_ms) {
  const auto admitted = other_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn(
      "bridge state is not published: the access rules deny the client's state topic; allow it "
      "with 'pattern write $SYS/broker/connection/%c/state'",
      {{"client", names.client_id},
       {"user", names.user_name},
       {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordDeniedWill(const auth::Names& names, std::string_view topic,
                                std::uint64_t now_ms) {
  const auto admitted = other_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn("will ignored: the client may not publish to its topic; allow it in the ACL file",
            {{"client", names.client_id},
             {"user", names.user_name},
             {"topic", topic},
             {"suppressed", admitted->suppressed}});
}

void LimitLog::RecordReplacedSession(std::string_view client_id, std::string_view old_user,
                                     std::string_view new_user, std::uint64_t lost,
                                     std::uint64_t now_ms) {
  const auto admitted = session_lines_.Admit(std::chrono::milliseconds(now_ms));
  if (!admitted) return;
  log::Warn(
      "session discarded: another user connected with its client identifier; to refuse that, set "
      "auth.protect_sessions, or bind the identifier to its "
      "user",
      {{"client", client_id},
       {"old_user", old_user},
       {"new_user", new_user},
       {"messages_lost", lost},
       {"suppressed", admitted->suppressed}});
}

void LimitLog::ReportLoopDrops(const Counters& counters, std::uint64_t now_ms) {
  for (const LoopDropText& drop : kLoopDropTexts) {
    const auto index = static_cast<std::size_t>(drop.reason);
    SubscriberDrops::Count& count = loop_drops_[index];
    count.total = counters.dropped[index].Value();
    if (count.total == count.logged || now_ms < count.next_line_ms) continue;
    log::Warn(drop.text,
              {{"reason", ToString(drop.reason)}, {"dropped", TakeUnloggedDrops(count, now_ms)}});
  }
  for (std::size_t cause = 0; cause < unordered_.size(); ++cause) {
    SubscriberDrops::Count& count = unordered_[cause];
    count.total = counters.unordered[cause].Value();
    if (count.total == count.logged || now_ms < count.next_line_ms) continue;
    log::Warn(kUnorderedTexts[cause],
              {{"reason", kUnorderedCauses[cause]}, {"count", TakeUnloggedDrops(count, now_ms)}});
  }
}

}  // namespace tern::session
