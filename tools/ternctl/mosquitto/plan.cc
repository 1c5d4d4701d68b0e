#include "tools/ternctl/mosquitto/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "broker/mqtt/message.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/mqtt/wire.h"
#include "broker/session/reserved_ids.h"
#include "tools/ternctl/mosquitto/packet_ids.h"

namespace tern::ctl::mosquitto {
namespace {

// What the broker adds to a message's size for its limits: admin::FitsIntoPacket(),
// replica::MessageCost(), and an upper bound for replica::RetainedStore::CostOf().
constexpr std::uint64_t kPacketOverhead = 32;
constexpr std::uint64_t kQueueOverhead = 96;
constexpr std::uint64_t kRetainedOverhead = 256;

constexpr std::string_view kLocalBridgePrefix = "local.";

std::uint64_t GetContentSize(const Message& message) {
  return message.topic.size() + message.properties.size() + message.payload.size();
}

std::string_view StripShareName(std::string_view filter) {
  const auto shared = mqtt::ParseShared(filter);
  return shared ? shared->filter : filter;
}

// A bridge of Mosquitto subscribes with these two options, and 2.0.11 saves its session with an
// expiry interval of 0.
bool LooksLikeBridge(const Session& session) {
  const std::vector<Subscription>& all = session.subscriptions;
  const bool has_options =
      !all.empty() && std::all_of(all.begin(), all.end(), [](const Subscription& subscription) {
        return subscription.no_local && subscription.retain_as_published;
      });
  const bool has_no_interval = session.expiry_interval_s == 0;
  if (session.client_id.starts_with(kLocalBridgePrefix)) return has_options || has_no_interval;
  return has_options && has_no_interval;
}

class ImportPlanner {
 public:
  ImportPlanner(const Database& database, const Target& target, const PlanOptions& options,
                std::int64_t now_s)
      : database_(database), target_(target), options_(options), now_s_(now_s) {}

  Plan Run() && {
    ReportAnomalies();
    CheckOptions();
    for (const Session& session : database_.sessions) {
      if (IsBridge(session)) bridge_ids_.insert(session.client_id);
      if (!IsBridge(session) && GetSecondsLeft(session) <= 0) continue;
      for (const Delivery& delivery : session.incoming) {
        unreleased_.push_back({delivery.message, session.client_id});
      }
    }
    const std::vector<Owner> owners = FindOwners(database_, target_, options_.owners);
    for (std::size_t i = 0; i < owners.size(); ++i) {
      const Session& session = database_.sessions[i];
      if (IsBridge(session)) {
        PlanBridge(session);
      } else {
        PlanSession(session, owners[i]);
      }
    }
    PlanRetained();
    return std::move(plan_);
  }

 private:
  // Mosquitto routes a QoS 2 message at its PUBREL, TernMQ at its PUBLISH. The import therefore
  // routes these itself, and the PUBREL only completes the exchange.
  struct Unreleased {
    std::size_t message;
    std::string_view client_id;
  };

  void ReportAnomalies() {
    for (const Anomaly& anomaly : database_.anomalies) {
      plan_.problems.Add(
          anomaly.kind == Anomaly::Kind::kSubscriptionWithoutSession
              ? "subscriptions belong to sessions that are not in the file, which may be damaged"
              : "retained messages lack their final records, so the file is probably truncated; "
                "copy it again",
          fmt::format("offset {}", anomaly.offset));
    }
  }

  void CheckOptions() {
    std::set<std::string_view> unknown;
    for (const auto& [client_id, user] : options_.owners.by_client_id) unknown.insert(client_id);
    for (const auto& [client_id, name] : options_.bridge_by_client_id) unknown.insert(client_id);
    for (const Session& session : database_.sessions) unknown.erase(session.client_id);
    for (const std::string_view client_id : unknown) {
      plan_.problems.Add("--owner or --bridge names clients that have no session in the file",
                         client_id);
    }
  }

  [[nodiscard]] std::int64_t GetSecondsLeft(const Session& session) const {
    if (session.expires_at_s == 0) return session.expiry_interval_s;
    return std::min<std::int64_t>(session.expires_at_s - now_s_, session.expiry_interval_s);
  }

  [[nodiscard]] bool IsBridge(const Session& session) const {
    return LooksLikeBridge(session) || options_.bridge_by_client_id.contains(session.client_id) ||
           (session.subscriptions.empty() && FindBridge(session.client_id) != nullptr);
  }

  // Mosquitto names the session "local." + remote client ID, which is HOST.NAME by default.
  [[nodiscard]] const Target::Bridge* FindBridge(std::string_view client_id) const {
    const auto given = options_.bridge_by_client_id.find(client_id);
    const Target::Bridge* by_name = nullptr;
    for (const Target::Bridge& bridge : target_.bridges) {
      if (given != options_.bridge_by_client_id.end()) {
        if (bridge.name == given->second) return &bridge;
      } else if (client_id.starts_with(kLocalBridgePrefix)) {
        if (client_id.substr(kLocalBridgePrefix.size()) == bridge.client_id) return &bridge;
        const bool longer = by_name == nullptr || bridge.name.size() > by_name->name.size();
        if (longer && client_id.ends_with(fmt::format(".{}", bridge.name))) by_name = &bridge;
      }
    }
    return by_name;
  }

  void PlanSession(const Session& source, const Owner& owner) {
    const std::string_view client_id = source.client_id;
    const std::int64_t left_s = GetSecondsLeft(source);
    if (left_s <= 0) {
      ++plan_.skipped.expired_sessions;
      return;
    }
    if (session::IsReservedClientId(client_id)) {
      return plan_.problems.Add("sessions have client IDs that TernMQ reserves", client_id);
    }
    if (target_.max_session_expiry_s == 0) {
      return plan_.problems.Add("sessions cannot be kept with mqtt.max_session_expiry 0; raise it",
                                client_id);
    }
    if (!options_.replace_sessions && target_.client_ids.contains(client_id)) {
      ++plan_.skipped.existing_sessions;
      if (source.outgoing.empty()) return;
      return plan_.warnings.Add(
          "sessions exist already and do not get the file's queues; unless an earlier import "
          "created them, use --replace-sessions",
          client_id);
    }
    if (owner.guessed) {
      plan_.problems.Add(
          "the file does not tell which user owns some sessions; use --owner CLIENT=USER or "
          "--default-owner USER, with an empty USER for anonymous clients",
          client_id);
    }
    Plan::ClientSession& planned = plan_.sessions.emplace_back();
    planned.client_id = client_id;
    planned.user_name = owner.user_name;
    const auto expiry_s = static_cast<std::uint64_t>(left_s);
    planned.expiry_s = static_cast<std::uint32_t>(std::min(expiry_s, target_.max_session_expiry_s));
    if (planned.expiry_s < expiry_s) {
      plan_.warnings.Add("sessions expire earlier than in Mosquitto, after mqtt.max_session_expiry",
                         client_id);
    }
    planned.subscriptions = SelectSubscriptions(source);
    for (const Delivery& delivery : source.incoming) {
      planned.received_packet_ids.push_back(delivery.packet_id);
    }
    planned.queue = SelectDeliveries(source);
    const QueueSize size =
        TrimQueue(target_.max_queued_messages, target_.max_queued_bytes, planned.queue);
    if (size.messages > target_.max_queued_messages) {
      plan_.problems.Add(target_.has_own_message_limit ? "queues exceed mqtt.durable_queue_messages"
                                                       : "queues exceed mqtt.max_queued_messages",
                         client_id, size.messages);
    }
    if (size.bytes > target_.max_queued_bytes) {
      plan_.problems.Add(target_.has_own_byte_limit ? "queues exceed mqtt.durable_queue_bytes"
                                                    : "queues exceed mqtt.max_queued_bytes",
                         client_id, size.bytes);
    }
    NumberQueue(client_id, true, planned.queue);
  }

  void PlanBridge(const Session& source) {
    const Target::Bridge* const bridge = FindBridge(source.client_id);
    Plan::BridgeQueue planned;
    if (bridge != nullptr) {
      planned.name = bridge->name;
      planned.marker_topic = fmt::format("{}/mosquitto/{}/{:016x}", kMarkerLevel, bridge->name,
                                         database_.last_message_id);
      if (target_.retained_topics.contains(planned.marker_topic)) {
        ++plan_.skipped.imported_bridge_queues;
        return;
      }
    }
    planned.queue = SelectDeliveries(source);
    if (planned.queue.empty()) return;
    if (bridge == nullptr) {
      return plan_.problems.Add(
          "queues of Mosquitto's bridges match no bridge of this broker; configure the bridge, or "
          "name it with --bridge CLIENT=NAME",
          source.client_id);
    }
    const QueueSize size = TrimQueue(bridge->free_messages, bridge->free_bytes, planned.queue);
    if (size.messages > planned.queue.size()) {
      plan_.problems.Add("queues exceed queue.messages or queue.bytes of their bridges; raise them",
                         bridge->name);
    }
    // A bridge stores QoS 0 as QoS 1.
    for (Delivery& delivery : planned.queue) delivery.qos = std::max<std::uint8_t>(delivery.qos, 1);
    NumberQueue(source.client_id, false, planned.queue);
    plan_.bridges.push_back(std::move(planned));
  }

  std::vector<Subscription> SelectSubscriptions(const Session& source) {
    std::vector<Subscription> selected;
    for (const Subscription& subscription : source.subscriptions) {
      const std::size_t levels = mqtt::LevelCount(StripShareName(subscription.filter));
      if (levels > target_.max_topic_levels) {
        plan_.problems.Add("filters exceed mqtt.max_topic_levels", subscription.filter, levels);
      } else {
        selected.push_back(subscription);
      }
    }
    if (selected.size() > target_.max_subscriptions) {
      plan_.problems.Add("sessions exceed mqtt.max_subscriptions", source.client_id,
                         selected.size());
      selected.resize(target_.max_subscriptions);
    }
    return selected;
  }

  std::vector<Delivery> SelectDeliveries(const Session& source) {
    std::vector<Delivery> selected;
    selected.reserve(source.outgoing.size());
    for (const Delivery& delivery : source.outgoing) {
      // A QoS 2 exchange that has begun must be completed.
      const bool owed = delivery.qos == 2 && delivery.stage != Delivery::Stage::kQueued;
      if (AdmitMessage(database_.GetMessage(delivery.message), owed)) selected.push_back(delivery);
    }
    for (const Unreleased& unreleased : unreleased_) RouteMessage(unreleased, source, selected);
    return selected;
  }

  // One copy for the subscription with the highest QoS, as the broker delivers to a client.
  void RouteMessage(const Unreleased& unreleased, const Session& to, std::vector<Delivery>& queue) {
    if (to.subscriptions.empty()) return;
    const Message message = database_.GetMessage(unreleased.message);
    const Subscription* best = nullptr;
    for (const Subscription& subscription : to.subscriptions) {
      if (subscription.no_local && to.client_id == unreleased.client_id) continue;
      if (!mqtt::Matches(StripShareName(subscription.filter), message.topic)) continue;
      if (mqtt::IsShared(subscription.filter) &&
          !served_groups_.emplace(unreleased.message, subscription.filter).second) {
        continue;
      }
      if (best == nullptr || subscription.qos > best->qos) best = &subscription;
    }
    if (best == nullptr || !AdmitMessage(message, false)) return;
    Delivery& delivery = queue.emplace_back();
    delivery.message = unreleased.message;
    delivery.subscription_id = best->identifier;
    delivery.qos = best->qos;
    delivery.retain = message.retain && best->retain_as_published;
  }

  // Counts or reports a message that is not imported. An `owed` one is never skipped as stale.
  bool AdmitMessage(const Message& message, bool owed) {
    const std::uint64_t packet_size = kPacketOverhead + GetContentSize(message);
    const std::size_t levels = mqtt::LevelCount(message.topic);
    const bool from_mosquitto =
        message.topic.starts_with("$SYS/") || message.topic.starts_with("$CONTROL/");
    if (!owed && message.expires_at_s != 0 && message.expires_at_s <= now_s_) {
      ++plan_.skipped.expired_messages;
    } else if (!owed && from_mosquitto) {
      ++plan_.skipped.sys_messages;
    } else if (!from_mosquitto && mqtt::IsReservedTopic(message.topic)) {
      plan_.problems.Add("messages have topics that TernMQ reserves", message.topic);
    } else if (packet_size > target_.max_packet_size) {
      plan_.problems.Add("messages exceed mqtt.max_packet_size", message.topic, packet_size);
    } else if (levels > target_.max_topic_levels) {
      plan_.problems.Add("topics exceed mqtt.max_topic_levels", message.topic, levels);
    } else if (!mqtt::DecodeForwarded(mqtt::AsBytes(message.properties))) {
      plan_.problems.Add("messages have properties that MQTT 5.0 does not allow", message.topic);
    } else {
      return true;
    }
    return false;
  }

  struct QueueSize {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
  };

  // Keeps the oldest messages that fit. Returns the size before.
  QueueSize TrimQueue(std::uint64_t max_messages, std::uint64_t max_bytes,
                      std::vector<Delivery>& queue) const {
    QueueSize size;
    std::size_t fitting = 0;
    for (const Delivery& delivery : queue) {
      ++size.messages;
      size.bytes += kQueueOverhead + GetContentSize(database_.GetMessage(delivery.message));
      if (size.messages <= max_messages && size.bytes <= max_bytes) ++fitting;
    }
    queue.resize(fitting);
    return size;
  }

  void NumberQueue(std::string_view client_id, bool may_keep_ids, std::vector<Delivery>& queue) {
    for (std::size_t n = AssignPacketIds(database_, may_keep_ids, queue); n > 0; --n) {
      plan_.warnings.Add("QoS 2 messages in flight get new packet identifiers and may arrive twice",
                         client_id);
    }
  }

  void PlanRetained() {
    std::map<std::string_view, std::size_t> values;
    for (const std::size_t index : database_.retained) {
      values[database_.GetMessage(index).topic] = index;
    }
    for (const Unreleased& unreleased : unreleased_) {
      const Message message = database_.GetMessage(unreleased.message);
      if (message.retain) values[message.topic] = unreleased.message;
    }
    // The markers of bridges need room too.
    std::uint64_t count = target_.retained_topics.size() + plan_.bridges.size();
    std::uint64_t bytes = target_.retained_payload_bytes + count * kRetainedOverhead;
    for (const std::string& topic : target_.retained_topics) bytes += topic.size();
    for (const auto& [topic, index] : values) {
      const Message message = database_.GetMessage(index);
      if (message.payload.empty()) continue;
      const bool exists = target_.retained_topics.contains(topic);
      if (exists && !options_.replace_retained) {
        ++plan_.skipped.existing_retained;
        continue;
      }
      if (!AdmitMessage(message, false)) continue;
      if (!exists) {
        ++count;
        bytes += kRetainedOverhead + GetContentSize(message);
      }
      if (!target_.retain_available) {
        plan_.problems.Add("retained messages need mqtt.retain_available; enable it", topic);
      } else if (!exists && count > target_.retain_max_messages) {
        plan_.problems.Add("retained messages exceed mqtt.retain_max_messages", topic, count);
      } else if (!exists && bytes > target_.retain_max_bytes) {
        plan_.problems.Add("retained messages exceed mqtt.retain_max_bytes", topic, bytes);
      } else {
        plan_.retained.push_back({index, CanCheckPublisher(message)});
      }
    }
  }

  // False where the ACL would judge another identity than Mosquitto did, and withhold the message.
  [[nodiscard]] bool CanCheckPublisher(const Message& message) const {
    if (!target_.checks_retain_source || message.publisher_id.empty() ||
        bridge_ids_.contains(message.publisher_id) ||
        !mqtt::ValidUtf8String(message.publisher_id) ||
        !mqtt::ValidUtf8String(message.publisher_user)) {
      return false;
    }
    // Without a port it came from a bridge; without user and packet identifier it may be a will.
    if (message.publisher_user.empty()) return message.has_packet_id && message.publisher_port != 0;
    return VerifiesUserName(target_, options_.owners, message.publisher_user,
                            message.publisher_port)
        .value_or(false);
  }

  const Database& database_;
  const Target& target_;
  const PlanOptions& options_;
  const std::int64_t now_s_;
  std::set<std::string_view> bridge_ids_;
  std::vector<Unreleased> unreleased_;
  std::set<std::pair<std::size_t, std::string_view>> served_groups_;  // message, shared filter
  Plan plan_;
};

}  // namespace

Plan PlanImport(const Database& database, const Target& target, const PlanOptions& options,
                std::int64_t now_s) {
  return ImportPlanner(database, target, options, now_s).Run();
}

}  // namespace tern::ctl::mosquitto
