#include "broker/bridge/in_relay.h"

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"

namespace tern::bridge {

InRelay::InRelay(RelayContext& context, std::span<const std::uint16_t> unreleased, bool two_way)
    : context_(context), two_way_(two_way) {
  for (const std::uint16_t id : unreleased) inherited_.Insert(id);
}

Failure InRelay::OnRemotePublish(mqtt::Publish publish) {
  if (blockage_ && publish.qos != mqtt::QoS::k0) return std::nullopt;
  // A repeat has DUP [MQTT-3.3.1-1]. Without it the identifier is from another remote session.
  if (publish.qos == mqtt::QoS::k2 && !publish.dup && inherited_.Erase(publish.packet_id)) {
    Release(publish.packet_id);
  }
  if (publish.topic_alias != 0) {
    return DropMessage(publish, Drop::kInvalid, "it has a topic alias, which was not offered");
  }
  topic_buffer_.clear();
  const auto topic = context_.topics.ToLocal(publish.topic, topic_buffer_);
  if (!topic && topic_buffer_.empty()) return DropMessage(publish, Drop::kNoRule);
  if (!topic) {
    return DropMessage(publish, Drop::kInvalid, "the mapped topic is too long or reserved");
  }
  const auth::Accounts* const accounts = context_.sessions.gate().accounts();
  const bool enters_tenant =
      tenancy::HasPrefix(*topic) && accounts != nullptr && accounts->reserves_tenant_prefix;
  // Removing a remote prefix can uncover it, and local_user may be allowed more than the rules
  // name.
  if (enters_tenant && !context_.topics.NamesIncomingTopic(*topic)) {
    return DropMessage(publish, Drop::kNoRule, "no rule names this topic below $tenant");
  }
  const bool is_loop = !context_.loop_guard.Stamp(publish, *topic, LoopGuard::Crossing::kIn);
  if (two_way_ && publish.retain && MergeValue(publish, *topic, is_loop)) {
    return Track(publish, true);
  }
  if (is_loop) return DropMessage(publish, Drop::kLoop);
  if (publish.retain && IsUnchangedValue(publish, *topic)) return Track(publish, true);

  const config::Mqtt& limits = context_.sessions.settings();
  mqtt::Publish sent = publish;
  sent.topic = *topic;
  // The remote session may be older than this limit.
  sent.qos = std::min(publish.qos, static_cast<mqtt::QoS>(limits.max_qos));
  sent.dup = publish.dup && sent.qos != mqtt::QoS::k0;
  sent.retain = publish.retain && limits.retain_available;
  sent.subscription_ids = {};
  if (auth::CountLocalLevels(accounts, sent.topic) > limits.max_topic_levels) {
    return DropMessage(publish, Drop::kTooLarge, "the topic exceeds mqtt.max_topic_levels");
  }
  if (limits.reject_control_characters && mqtt::HasControlCharacter(sent.topic, sent.properties)) {
    return DropMessage(publish, Drop::kInvalid, mqtt::kControlCharacterRule);
  }
  if (limits.ExceedsPayloadLimit(sent.payload.size())) {
    return DropMessage(publish, Drop::kTooLarge, "the payload exceeds mqtt.max_payload_size");
  }
  if (!context_.local.Send(sent, mqtt::Version::k5, context_.sessions.settings().max_packet_size)) {
    return DropMessage(publish, Drop::kTooLarge, "the packet exceeds mqtt.max_packet_size");
  }
  context_.monitor.in.messages.Add();
  context_.monitor.in.bytes.Add(sent.payload.size());
  if (sent.qos != mqtt::QoS::k0) topics_.Add(publish.packet_id, publish.topic);
  return Track(publish, sent.qos == mqtt::QoS::k0);
}

// A queued message has the subscription identifier of an earlier connection.
bool InRelay::IsUnchangedValue(const mqtt::Publish& publish, std::string_view local_topic) {
  const RemoteTerms& terms = context_.terms;
  bool may_be_queued = terms.session_present && publish.qos != mqtt::QoS::k0;
  for (const std::uint32_t id : publish.subscription_ids) {
    if (id == terms.subscription_id) may_be_queued = false;
  }
  if (!fetch_filter_.IsUnchanged(local_topic, publish.payload, may_be_queued,
                                 context_.sessions.now_ms())) {
    CheckFetchRoom();
    return false;
  }
  context_.monitor.unchanged_values.Add();
  if (!std::exchange(has_logged_unchanged_, true)) {
    log::Info("bridge does not publish fetched retained values that are unchanged",
              {{"bridge", context_.monitor.name()}, {"topic", local_topic}});
  }
  return true;
}

bool InRelay::CheckFetchRoom() {
  if (!fetch_filter_.is_full()) return true;
  if (std::exchange(has_logged_overflow_, true)) return false;
  context_.monitor.fetch_overflows.Add();
  log::Warn("bridge has too many retained topics to compare, and publishes the rest again",
            {{"bridge", context_.monitor.name()}, {"limit", FetchFilter::kTopicsMax}});
  return false;
}

// A value with our mark was sent by this bridge, which it shows even after a restart.
bool InRelay::MergeValue(const mqtt::Publish& publish, std::string_view local_topic, bool is_loop) {
  if (context_.topics.ToRemote(local_topic, reverse_topic_buffer_) != publish.topic) return false;
  RemoteValues& values = context_.history.remote_values;
  const auto previous = values.RecordReceived(local_topic, publish.payload);
  if (!merging_) return false;
  merge_progress_ = merge_progress_ || !previous.same_connection;
  const bool outdated = previous.same_value || previous.unconfirmed || is_loop;
  if (outdated && previous.deleted && !previous.same_value) {
    // The replay has nothing to send for this topic.
    mqtt::Publish deletion;
    deletion.topic = publish.topic;
    deletion.retain = true;
    context_.remote.Send(deletion, context_.terms.version);
    values.RecordSent(local_topic, {});
  }
  return outdated;
}

std::string InRelay::DescribeOldest() const {
  if (unacknowledged_.empty()) return {};
  return "; the message on " + QuoteText(topics_.Get(unacknowledged_.front().id)) +
         " stays at the remote broker";
}

Failure InRelay::DropMessage(const mqtt::Publish& publish, Drop drop, std::string_view detail) {
  if (blockage_ && publish.qos != mqtt::QoS::k0) return std::nullopt;
  context_.RecordDrop(context_.monitor.in, drop, publish.topic, detail);
  return Track(publish, true);
}

Failure InRelay::Track(const mqtt::Publish& publish, bool done) {
  if (publish.qos == mqtt::QoS::k0) return std::nullopt;
  if (unacknowledged_.size() >= UINT16_MAX) {
    return "the remote broker has more messages in flight than there are packet identifiers";
  }
  unacknowledged_.push_back({publish.packet_id, publish.qos, done});
  SendDueAcks();
  return std::nullopt;
}

void InRelay::SendDueAcks() {
  for (; !unacknowledged_.empty() && unacknowledged_.front().done; unacknowledged_.pop_front()) {
    const Unacknowledged& first = unacknowledged_.front();
    context_.remote.SendAck(
        first.qos == mqtt::QoS::k1 ? mqtt::PacketType::kPuback : mqtt::PacketType::kPubrec,
        first.id);
  }
}

void InRelay::OnRemotePubrel(mqtt::PacketId id) {
  inherited_.Erase(id);
  context_.local.SendAck(mqtt::PacketType::kPubrel, id);
}

Failure InRelay::OnLocalAck(const mqtt::Ack& ack) {
  if (ack.type == mqtt::PacketType::kPubcomp) {
    if (!releasing_.Erase(ack.packet_id)) context_.remote.SendAck(ack.type, ack.packet_id);
    return std::nullopt;
  }
  if (blockage_) return std::nullopt;
  if (unacknowledged_.empty() || unacknowledged_.front().id != ack.packet_id) {
    return "the local broker acknowledged a message out of order";
  }
  const std::string_view topic = topics_.Remove(ack.packet_id);
  if (ack.reason == mqtt::Reason::kNotAuthorized) {
    context_.RecordDrop(context_.monitor.in, Drop::kRefused, topic,
                        "denied to local_user or by a hook, or the state topic of a local bridge");
  } else if (ack.reason == mqtt::Reason::kTopicNameInvalid) {
    context_.RecordDrop(context_.monitor.in, Drop::kInvalid, topic,
                        "the tenant is unknown, or cannot have this topic");
  } else if (ack.reason == mqtt::Reason::kQuotaExceeded && WouldBlockOtherTenants(topic)) {
    context_.RecordDrop(context_.monitor.in, Drop::kRefused, topic,
                        "its tenant has no room, and the bridge also serves others");
  } else if (mqtt::IsError(ack.reason)) {
    Block(topic, ack.reason);
    return std::nullopt;
  }
  unacknowledged_.front().done = true;
  SendDueAcks();
  return std::nullopt;
}

// A message that waits at the remote broker holds up all later ones (G13).
bool InRelay::WouldBlockOtherTenants(std::string_view remote_topic) {
  session::Sessions& sessions = context_.sessions;
  if (!context_.tenant.empty() || !sessions.gate().has_tenants() ||
      sessions.backpressure().is_disk_full()) {
    return false;
  }
  topic_buffer_.clear();
  const std::string_view topic = context_.topics.ToLocal(remote_topic, topic_buffer_).value_or("");
  const std::string_view tenant = tenancy::SplitTopic(topic).tenant;
  const auto serves_others = [tenant](const std::string& filter) {
    return tenancy::HasPrefix(filter) && tenancy::SplitTopic(filter).tenant != tenant;
  };
  return !tenant.empty() && !sessions.publisher().HasFullGlobalStream(topic) &&
         std::ranges::any_of(context_.topics.ListIncomingFilters(), serves_others);
}

void InRelay::Block(std::string_view topic, mqtt::Reason reason) {
  std::string cause = DescribeReason(reason, {});
  if (reason == mqtt::Reason::kQuotaExceeded) {
    cause =
        context_.sessions.backpressure().is_disk_full()
            ? "the disk is full"
            : "the retained store is full; raise mqtt.retain_max_messages or mqtt.retain_max_bytes";
    const auth::Accounts* const accounts = context_.sessions.gate().accounts();
    if (accounts != nullptr && accounts->reserves_tenant_prefix &&
        !context_.sessions.backpressure().is_disk_full()) {
      cause = "the topic's tenant is at its max_stored_bytes, or " + cause;
    }
    if (context_.sessions.publisher().CheckStreams(tenancy::QualifyTopic(context_.tenant, topic),
                                                   mqtt::QoS::k1)) {
      cause = "a stream is full; see 'ternctl stream list'";
    }
  }
  blockage_ = "cannot store a message on " + QuoteText(topic) +
              ", which stays at the remote broker: " + cause;
}

void InRelay::ReleaseInherited() {
  const session::PacketIdSet inherited = std::exchange(inherited_, {});
  for (const mqtt::PacketId id : inherited.ids()) Release(id);
}

void InRelay::Release(mqtt::PacketId id) {
  releasing_.Insert(id);
  context_.local.SendAck(mqtt::PacketType::kPubrel, id);
}

}  // namespace tern::bridge
