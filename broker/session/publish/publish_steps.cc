#include "broker/session/publish/publish_steps.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "broker/auth/access_decision.h"
#include "broker/auth/tenant_access.h"
#include "broker/session/client_rights.h"
#include "broker/session/publish/via_property.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;

// Without its properties.
mqtt::MessageView ViewPublish(const mqtt::Publish& publish) {
  return {publish.topic, publish.payload, {}, {}, mqtt::kNoExpiry, publish.qos, publish.retain};
}

[[gnu::cold]] Rejection ExplainDenial(Client& client, std::string_view topic) {
  // A bridge would fetch the message again after any other reason.
  const Reason invalid = client.is_own_bridge ? Reason::kNotAuthorized : Reason::kTopicNameInvalid;
  if (topic.size() > mqtt::kMaxStringSize) return {invalid, DropReason::kTooLarge, kTopicTooLong};
  const auth::Gate& gate = client.sessions.gate();
  const bool closes = ClosesOnDenial(client, topic);
  // Only a client with a rule for the topic learns whether its tenant exists.
  if (client.tenant().empty() && !auth::IsWritableTenantTopic(gate.accounts(), topic) &&
      auth::Allowed(*gate.access(), GetSubject(client).identity(), auth::Action::kPublish, topic,
                    gate.accounts())) {
    return {invalid, DropReason::kNotAuthorized, closes ? auth::kUnwritableTenantTopic : nullptr};
  }
  return {Reason::kNotAuthorized, DropReason::kNotAuthorized,
          closes ? "the client may not publish to the topic" : nullptr};
}

[[gnu::cold]] Rejection RejectForStream(Sessions& sessions, std::string_view topic,
                                        DropReason drop) {
  if (drop == DropReason::kTenantFull) {
    sessions.store().GetLedger()->RecordExceededShare(
        tenancy::SplitTopic(topic).tenant, tenancy::Resource::kGlobalStream, sessions.now_ms());
    return {Reason::kQuotaExceeded, DropReason::kStreamFull, tenancy::kStreamShareIsFull};
  }
  if (drop != DropReason::kStreamFull) return {Reason::kNotAuthorized, drop, nullptr};
  return {Reason::kQuotaExceeded, drop, "cannot store the message: a stream is full"};
}

// spBv1.0/GROUP/NBIRTH/NODE or spBv1.0/GROUP/DBIRTH/NODE/DEVICE.
bool IsSparkplugBirth(std::string_view topic) {
  constexpr std::string_view kNamespace = "spBv1.0/";
  if (!topic.starts_with(kNamespace)) return false;
  const std::string_view rest = topic.substr(topic.find('/', kNamespace.size()) + 1);
  const bool is_node = rest.starts_with("NBIRTH/");
  return (is_node || rest.starts_with("DBIRTH/")) &&
         std::ranges::count(rest, '/') == (is_node ? 1 : 2) && !topic.ends_with('/') &&
         !topic.contains("//");
}

void LogDenial(const Client& client, std::string_view topic) {
  Sessions& sessions = client.sessions;
  const auto explain = [&]() -> std::string {
    if (sessions.publisher().CheckStreams(topic, QoS::k0)) {
      return "denied: $stream and $queue are reserved while a stream or queue is defined";
    }
    auth::AccessDecision decision =
        auth::ExplainAccess(sessions.gate(), *GetIdentity(client), auth::Action::kPublish, topic);
    return decision.allowed ? "denied by a hook" : std::move(decision.detail);
  };
  sessions.recorder().limit_log().RecordDeniedPublish(client.GetNames(), topic, std::cref(explain),
                                                      sessions.now_ms());
}

}  // namespace

std::optional<Rejection> ScreenPublish(Client& client, const mqtt::Publish& publish) {
  Sessions& sessions = client.sessions;
  const std::string_view topic = publish.topic;
  const bool is_qos0 = publish.qos == QoS::k0;
  if (!is_qos0 && client.inbound.postponed_close() != nullptr) [[unlikely]]
    return client.inbound.postponed_close()->rejection;
  if (HasTooManyUserProperties(publish.properties.user_properties,
                               sessions.settings().max_user_properties) &&
      !client.is_own_bridge) {
    return Rejection{Reason::kQuotaExceeded, DropReason::kQuota, nullptr};
  }
  if (sessions.settings().ExceedsPayloadLimit(publish.payload.size())) {
    return Rejection{Reason::kImplementationSpecificError, DropReason::kTooLarge, nullptr};
  }
  auth::Gate& gate = sessions.gate();
  const auth::Subject& subject = GetSubject(client);
  if (topic.size() > mqtt::kMaxStringSize ||
      !(gate.AllowsPublishAtOnce(subject, client.mount.StripTopic(topic)) ||
        gate.Authorize(subject, auth::Action::kPublish, topic))) [[unlikely]] {
    return ExplainDenial(client, topic);
  }
  if (!is_qos0 &&
      sessions.backpressure().LacksDiskSpace(topic, publish.payload.size(), publish.retain)) {
    return Rejection{Reason::kQuotaExceeded, DropReason::kDiskFull,
                     "cannot store the message: the disk is full"};
  }
  if ((publish.retain || !is_qos0) && sessions.tenants().IsFull(topic) &&
      tenancy::NeedsStorage(MakeMessage(client, publish))) [[unlikely]] {
    TenantMeter* const meter = sessions.tenants().FindMeter(tenancy::SplitTopic(topic).tenant);
    if (meter != nullptr) meter->Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
    return Rejection{Reason::kQuotaExceeded, DropReason::kTenantFull,
                     is_qos0 ? nullptr : tenancy::kTenantIsFull};
  }
  if (const auto drop = sessions.publisher().CheckStreams(topic, publish.qos)) [[unlikely]]
    return RejectForStream(sessions, topic, *drop);
  return std::nullopt;
}

bool ClosesOnDenial(Client& client, std::string_view topic) {
  return client.sessions.environment().close_denied &&
         !client.sessions.gate().IsStateTopic(topic, GetSubject(client).identity().client_id);
}

mqtt::MessageView MakeMessage(const Client& client, const mqtt::Publish& publish) {
  mqtt::MessageView message = ViewPublish(publish);
  if (client.terms.version == mqtt::Version::k5) {
    message.expiry_s = publish.properties.message_expiry_s.value_or(mqtt::kNoExpiry);
    message.properties = client.sessions.buffers().EncodeForwarded(publish.properties);
  }
  return message;
}

Publisher::Outcome RoutePublish(const Client& client, const mqtt::MessageView& message,
                                const SharedBytes& shared_payload, std::uint64_t number,
                                const RetainedVersion& version) {
  Sessions& sessions = client.sessions;
  Publication publication(
      message, shared_payload,
      {.connection = client.handle(), .client_hash = client.id_hash, .version = version},
      sessions.buffers().frames);
  const Publisher::Outcome outcome = sessions.publisher().Publish(
      publication, {client.handle(), message.qos == QoS::k0 ? 0 : number});
  if (outcome.has_no_route && !message.retain) {
    sessions.recorder().NoteDrop(client, Direction::kFromClient, DropReason::kNoSubscriber,
                                 message.topic);
  }
  return outcome;
}

void RetainSparkplugBirth(Client& client, mqtt::MessageView message,
                          const SharedBytes& shared_payload) {
  const auto [tenant, local] = tenancy::SplitTopic(message.topic);
  if (!IsSparkplugBirth(local)) return;
  const std::string topic =
      tenancy::QualifyTopic(tenant, std::string("$sparkplug/certificates/").append(local));
  const bool is_too_long = topic.size() > mqtt::kMaxStringSize;
  if (is_too_long || client.sessions.tenants().IsFull(topic)) {
    const DropReason reason = is_too_long ? DropReason::kTooLarge : DropReason::kTenantFull;
    return client.sessions.recorder().CountDrop(client, Direction::kFromClient, reason, topic);
  }
  message.topic = topic;
  message.qos = mqtt::QoS::k0;
  message.retain = true;
  client.inbound.PublishRetained(message, shared_payload);
}

void DropPublish(const Client& client, DropReason reason, const mqtt::Publish& publish) {
  Recorder& recorder = client.sessions.recorder();
  recorder.CountDrop(client, Direction::kFromClient, reason, publish.topic);
  if (reason == DropReason::kNotAuthorized) LogDenial(client, publish.topic);
  if (recorder.tracer().on()) TracePublish(client, TraceStep::kDropped, publish, ToString(reason));
}

void TracePublish(const Client& client, TraceStep step, const mqtt::Publish& publish,
                  std::string_view reason) {
  client.sessions.recorder().Trace(
      step, client, ViewPublish(publish),
      {.reason = reason, .packet_id = publish.packet_id, .duplicate = publish.dup});
}

}  // namespace tern::session
