// A client's subscriptions to streams and queues: their checks, and the SUBACK that waits for them.

#include <algorithm>
#include <string>
#include <utility>

#include "broker/auth/access_decision.h"
#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"
#include "broker/session/stream_access.h"
#include "broker/session/stream_subscriptions.h"

namespace tern::session {

std::optional<Refusal> Client::CheckStreamTarget(const streams::Target& target,
                                                 std::string_view text, mqtt::QoS qos,
                                                 std::size_t new_feeds) {
  using mqtt::Reason;
  std::optional<Refusal> refusal;
  const StreamSubscriptions* const existing = outbound_.streams();
  if (!MayUseStream(text)) {
    refusal = {Reason::kNotAuthorized,
               "the client needs read access to $stream/NAME or $queue/NAME"};
  } else if (target.error != nullptr) {
    refusal = {Reason::kTopicFilterInvalid, target.error};
  } else if (target.queue != nullptr && qos == mqtt::QoS::k0) {
    refusal = {Reason::kImplementationSpecificError, "a member of a queue needs QoS 1"};
  } else if (new_feeds + (existing == nullptr ? 0 : existing->CountOtherFeeds(text)) >=
             StreamSubscriptions::kFeedsMax) {
    refusal = {Reason::kQuotaExceeded, "a client may subscribe to at most 16 streams and queues"};
  }
  if (refusal) {
    sessions_.limit_log().RecordRefusedStream(GetNames(), text, refusal->why, sessions_.now_ms());
    sessions_.history().RecordRefusal(client_id(), {.at_ms = sessions_.now_ms(),
                                                    .why = "subscription to " + std::string(text) +
                                                           ": " + std::string(refusal->why),
                                                    .user_name = std::string(GetNames().user_name),
                                                    .peer = connection_.peer(),
                                                    .reason = refusal->reason});
  }
  return refusal;
}

bool Client::MayUseStream(std::string_view text) {
  const auth::Gate& gate = sessions_.gate();
  return !IsWatched() || HasStreamAccess(gate, Who().identity(), text);
}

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

mqtt::Reason Client::PrepareStreamSubscription(const mqtt::Subscribe& packet,
                                               Subscription& subscription) {
  const std::shared_ptr<const streams::Catalog> catalog = sessions_.publisher().GetCatalog();
  streams::Target target =
      streams::ResolveSubscription(*catalog, subscription.text, !tenant().empty());
  std::string start = "latest";
  for (const mqtt::UserProperty& property : packet.user_properties) {
    if (property.key != "stream-offset" || target.stream == nullptr || target.queue != nullptr) {
      continue;
    }
    start = property.value;
    if (streams::ParseStart(start, target.stream->partitions, 0).empty()) {
      target.error = streams::kStartRule;
    }
  }
  SubscriptionOptions& options = subscription.options;
  if (target.stream != nullptr || target.error != nullptr) {
    if (const auto refusal =
            CheckStreamTarget(target, subscription.text, options.qos, pending_ack_->new_feeds)) {
      if (refusal->reason == mqtt::Reason::kNotAuthorized) {
        sessions_.gate().counters().denied_subscriptions.Add();
      }
      pending_ack_->why = refusal->why;
      return refusal->reason;
    }
    const StreamSubscriptions* const existing = outbound_.streams();
    if (existing == nullptr || !existing->Has(subscription.text)) ++pending_ack_->new_feeds;
    options.qos = std::min(options.qos, mqtt::QoS::k1);
    options.retain_handling = RetainHandling::kDoNotSend;
  }
  pending_ack_->streams.push_back(
      {{subscription.text, options}, std::move(start), pending_ack_->asked.size()});
  return mqtt::Reason::kSuccess;
}

// SUBACK promises a reader everything that is published after it, so it waits for the start.
bool Client::StartStreams(std::span<const mqtt::Reason> codes) {
  StreamSubscriptions& subscriptions = outbound_.EditStreams(*this);
  for (const PendingAck::Stream& stream : std::exchange(pending_ack_->streams, {})) {
    if (!mqtt::IsError(codes[stream.code])) subscriptions.Add(stream.subscription, stream.start);
  }
  pending_ack_->awaits_streams = true;
  subscriptions.Pump();
  if (subscriptions.HasStarted()) return true;
  pending_ack_->granted.assign(codes.begin(), codes.end());
  WaitForAnswer();
  return false;
}

void Client::ResumeStreams(std::span<const StreamSubscription> subscriptions) {
  for (const StreamSubscription& each : subscriptions) {
    // A reader without a position has had no SUBACK, so its next SUBSCRIBE says where it starts.
    if (each.position.empty() && each.text.starts_with(streams::kStreamPrefix)) continue;
    outbound_.EditStreams(*this).Add(each);
  }
  PumpStreams();
}

void Client::RefreshStreams() {
  if (outbound_.streams() != nullptr) outbound_.streams()->Refresh();
}

void Client::OnStreamReply(const std::shared_ptr<const streams::Reply>& reply) {
  if (outbound_.streams() == nullptr) return;
  outbound_.streams()->TakeReply(reply);
  PumpStreams();
}

void Client::PumpStreams() {
  StreamSubscriptions* const subscriptions = outbound_.streams();
  if (subscriptions == nullptr || state_ != State::kConnected) return;
  subscriptions->Pump();
  if (pending_ack_ != nullptr && pending_ack_->awaits_streams && subscriptions->HasStarted()) {
    FinishEphemeralSubscribe();
  }
}

bool Client::TakesRecords() const {
  return !connection_.closing() && !connection_.output_ended() && !connection_.congested() &&
         (pending_ack_ == nullptr || !pending_ack_->awaits_streams);
}

}  // namespace tern::session
