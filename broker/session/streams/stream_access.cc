#include "broker/session/streams/stream_access.h"

#include <string>

#include "broker/auth/tenant_access.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client_rights.h"

namespace tern::session {

bool HasStreamAccess(const auth::Gate& gate, const auth::Identity& identity,
                     std::string_view text) {
  const bool is_shared = mqtt::IsShared(text);
  const std::size_t begin = text.find('/') + 1;
  tenancy::Split<std::string_view> name{
      {}, text.substr(begin, text.find_first_of("@/", begin) - begin)};
  if (gate.has_tenants()) name = tenancy::SplitStream(name.local);
  if (name.tenant != auth::ResolveTenant(gate.accounts(), identity.names()).tenant) return false;
  const std::string_view kind = is_shared ? streams::kQueuePrefix : text.substr(0, begin);
  const std::string topic =
      tenancy::QualifyTopic(name.tenant, std::string(kind).append(name.local));
  if (!is_shared) return gate.Authorize(identity, auth::Action::kReceive, topic);
  // The workers of a shared group need no new rule when a queue takes its place.
  const auth::AccessDecision decision =
      auth::ExplainAccess(gate, identity, auth::Action::kReceive, topic);
  return decision.allowed || decision.rule.empty();
}

std::optional<Refusal> CheckStreamTarget(Client& client, const streams::Target& target,
                                         std::string_view text, mqtt::QoS qos,
                                         std::size_t new_feeds) {
  using mqtt::Reason;
  Sessions& sessions = client.sessions;
  const StreamSubscriptions* const existing = client.outbound.streams();
  Refusal refusal = {};
  if (NeedsWatching(client) &&
      !HasStreamAccess(sessions.gate(), GetSubject(client).identity(), text)) {
    refusal = {Reason::kNotAuthorized,
               "the client needs read access to $stream/NAME or $queue/NAME"};
  } else if (target.error != nullptr) {
    refusal = {Reason::kTopicFilterInvalid, target.error};
  } else if (target.queue != nullptr && qos == mqtt::QoS::k0) {
    refusal = {Reason::kImplementationSpecificError, "a member of a queue needs QoS 1"};
  } else if (new_feeds + (existing == nullptr ? 0 : existing->CountOtherFeeds(text)) >=
             StreamSubscriptions::kFeedsMax) {
    refusal = {Reason::kQuotaExceeded, "a client may subscribe to at most 16 streams and queues"};
  } else {
    return std::nullopt;
  }
  Recorder& recorder = sessions.recorder();
  recorder.limit_log().RecordRefusedStream(client.GetNames(), text, refusal.why, sessions.now_ms());
  recorder.history().RecordRefusal(
      client.id, {.at_ms = sessions.now_ms(),
                  .why = "subscription to " + std::string(text) + ": " + refusal.why,
                  .user_name = std::string(client.GetNames().user_name),
                  .peer = client.connection.peer(),
                  .reason = refusal.reason});
  return refusal;
}

}  // namespace tern::session
