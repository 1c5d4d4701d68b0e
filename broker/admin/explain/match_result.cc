#include "broker/admin/explain/match_result.h"

#include <algorithm>

#include "broker/admin/explain/stream_match.h"
#include "broker/admin/explain/summary.h"
#include "broker/mqtt/topic.h"
#include "broker/session/observe/counters.h"
#include "broker/session/reserved_ids.h"
#include "broker/streams/subscription.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using session::DropReason;

enum OutcomeIndex : std::uint8_t { kDroppedIndex, kQueuedIndex, kSentIndex };
constexpr std::array<const char*, 3> kOutcomeNames = {"dropped", "queued", "sent"};

constexpr int kFiltersPerRecipient = 10;
constexpr std::size_t kNearMissesMax = 5;

bool IsBridgeSession(std::string_view client_id) {
  return client_id.starts_with(session::kBridgeSessionPrefix);
}

std::uint32_t CountMembers(const v1::MemberTally& tally) {
  return tally.sent() + tally.queued() + tally.dropped();
}

void AddMemberTally(const v1::MemberTally& part, v1::MemberTally& sum) {
  sum.set_sent(sum.sent() + part.sent());
  sum.set_queued(sum.queued() + part.queued());
  sum.set_dropped(sum.dropped() + part.dropped());
  if (!part.reason().empty()) sum.set_reason(part.reason());
}

// Connected members are preferred, whether they have room or not.
void DescribeGroup(const v1::GroupTally& tally, v1::MatchedGroup& group) {
  const std::uint32_t connected = CountMembers(tally.connected());
  group.set_members(tally.denied() + connected + CountMembers(tally.offline()));
  group.set_denied(tally.denied());
  const v1::MemberTally& candidates = connected != 0 ? tally.connected() : tally.offline();
  const std::uint32_t count = CountMembers(candidates);
  if (count == 0) {
    group.set_outcome(kOutcomeNames[kDroppedIndex]);
    group.set_reason(std::string(ToString(DropReason::kNotAuthorized)));
    group.set_detail("no member may read the topic");
    return;
  }
  std::string detail = connected != 0 ? "" : "no member that may read it is connected; ";
  const std::string noun = connected != 0 ? "connected member" : "offline member";
  detail += "it goes to " + (count == 1 ? "the only " + noun : "one of " + CountNoun(count, noun));
  if (candidates.dropped() != 0) {
    detail += count == 1 ? ", which" : ", of which " + std::to_string(candidates.dropped());
    detail += " would drop it (" + candidates.reason() + ")";
  }
  group.set_detail(detail);
  if (candidates.dropped() == count) group.set_reason(candidates.reason());
  const OutcomeIndex unsent = candidates.queued() != 0 ? kQueuedIndex : kDroppedIndex;
  group.set_outcome(kOutcomeNames[candidates.sent() != 0 ? kSentIndex : unsent]);
}

}  // namespace

void WriteAccessDecision(const auth::AccessDecision& decision, v1::AccessDecision& message) {
  message.set_allowed(decision.allowed);
  message.set_source(decision.source);
  message.set_rule(decision.rule);
  message.set_detail(decision.detail);
}

struct MatchResult::Verdict {
  OutcomeIndex outcome = kDroppedIndex;
  std::string_view reason;
  std::string_view detail;
};

MatchResult::Verdict MatchResult::Judge(const MatchedSubscriber& subscriber, const Match& match,
                                        bool is_bridge) {
  if (match.is_own) {
    return {kDroppedIndex, "no_local", "it is the publisher, and subscribed with No Local"};
  }
  if (!subscriber.MayRead()) {
    return {kDroppedIndex, ToString(DropReason::kNotAuthorized), "it may not read the topic"};
  }
  if (match.is_pulled && !subscriber.MayUseStream(match.text)) {
    return {kDroppedIndex, ToString(DropReason::kNotAuthorized),
            match.is_shared ? "it lacks read access to $queue/NAME of this queue"
                            : "it lacks read access to $stream/NAME of this stream"};
  }
  if (match.is_pulled) {
    return {kQueuedIndex,
            {},
            match.is_shared ? "it waits in the work queue until a member has room"
                            : "it reads the stream at its own pace"};
  }
  switch (subscriber.Forecast(match.qos)) {
    case session::Forecast::kSent:
      break;
    case session::Forecast::kQueued:
      if (subscriber.GetFacts().connected) {
        return {kQueuedIndex, {}, "it has not yet read or acknowledged earlier messages"};
      }
      return {kQueuedIndex, {}, is_bridge ? "the bridge is not connected" : "it is offline"};
    case session::Forecast::kReplacesOldest:
      return {kQueuedIndex, {}, "its queue is full, so the oldest message is dropped for it"};
    case session::Forecast::kQueueFull:
      return {kDroppedIndex, ToString(DropReason::kQueueFull), "its queue is full"};
    case session::Forecast::kSlowSubscriber:
      return {kDroppedIndex, ToString(DropReason::kSlowSubscriber),
              "it reads too slowly, and no more QoS 0 can wait; publish and subscribe with QoS 1"};
    case session::Forecast::kDiskFull:
      return {kDroppedIndex, ToString(DropReason::kDiskFull), "the disk is too full to queue it"};
    case session::Forecast::kTenantFull:
      return {kDroppedIndex, ToString(DropReason::kTenantFull),
              "the tenant is too full to queue it"};
    case session::Forecast::kOffline:
      return {kDroppedIndex, ToString(DropReason::kOffline),
              is_bridge ? "the bridge is not connected, and queues no QoS 0; publish with QoS 1 "
                          "and give its rule qos 1, or set queue.keep_qos0"
                        : "it is offline, and QoS 0 is not queued; publish and subscribe with QoS "
                          "1, or set mqtt.queue_qos0"};
  }
  return {kSentIndex, {}, is_bridge ? "the bridge is connected" : "it is connected"};
}

bool MatchResult::AddStreamSubscription(std::string_view text, mqtt::QoS qos) {
  if (catalog_ == nullptr) return false;
  const streams::Target target = streams::ResolveSubscription(*catalog_, text);
  if (target.stream == nullptr || !WouldKeep(*target.stream, query_)) return false;
  if (!target.filter.empty() && !mqtt::Matches(target.filter, query_.topic())) return false;
  if (target.queue != nullptr && qos == mqtt::QoS::k0) return true;  // It gets nothing.
  matches_.push_back({text, std::min(qos, mqtt::QoS::k1), target.queue != nullptr, /*is_own=*/false,
                      /*is_pulled=*/true});
  return true;
}

void MatchResult::AddSubscription(std::string_view client_id, std::string_view text, mqtt::QoS qos,
                                  bool no_local) {
  const std::string_view tenant = tenancy::SplitName(client_id).tenant;
  if (!query_.tenant().empty() && tenant != query_.tenant()) return;
  if (AddStreamSubscription(text, qos)) return;
  const auto shared = mqtt::ParseShared(text);
  const std::string_view filter = shared ? shared->filter : text;
  if (mqtt::Matches(filter, query_.topic())) {
    matches_.push_back({text, std::min(qos, static_cast<mqtt::QoS>(query_.qos())),
                        shared.has_value(), no_local && client_id == query_.from()});
    return;
  }
  // A tenant's client is judged by what it wrote, and only against the topics of its tenant.
  const auto wanted = tenancy::SplitTopic(filter);
  const auto given = tenancy::SplitTopic(query_.topic());
  const bool is_local = !tenant.empty() && wanted.tenant == tenant;
  if (is_local && given.tenant != tenant) return;
  const auto difference = is_local ? FilterDifference(wanted.local, given.local)
                                   : FilterDifference(filter, query_.topic());
  if (query_.to().empty() && !difference.is_likely_mistake()) return;
  if (WantsNearMiss(difference.distance())) differences_.emplace_back(text, difference);
}

bool MatchResult::EndSubscriptions(std::string_view client_id) {
  // If the client gets the message, its other filters are no mistakes.
  for (const auto& [text, difference] : differences_) {
    if (!matches_.empty() || !WantsNearMiss(difference.distance())) continue;
    v1::NearMiss miss;
    miss.set_client_id(std::string(client_id));
    miss.set_filter(std::string(text));
    miss.set_difference(difference.Describe());
    miss.set_distance(difference.distance());
    AddNearMiss(std::move(miss));
  }
  differences_.clear();
  return !matches_.empty();
}

void MatchResult::EndClient(std::string_view client_id, const MatchedSubscriber& subscriber) {
  const Match* best = nullptr;  // one copy, with the highest QoS
  for (const Match& match : matches_) {
    if (match.is_shared) {
      AddMember(client_id, subscriber, match);
    } else if (match.is_pulled) {
      AddRecipient(client_id, subscriber, match);
    } else if (best == nullptr ||
               std::pair(!match.is_own, match.qos) > std::pair(!best->is_own, best->qos)) {
      best = &match;
    }
  }
  v1::Recipient* const row = best == nullptr ? nullptr : AddRecipient(client_id, subscriber, *best);
  for (const Match& match : matches_) {
    if (row == nullptr || row->filters_size() == kFiltersPerRecipient) break;
    if (!match.is_shared && !match.is_pulled && &match != best)
      row->add_filters(std::string(match.text));
  }
  matches_.clear();
}

v1::Recipient* MatchResult::AddRecipient(std::string_view client_id,
                                         const MatchedSubscriber& subscriber, const Match& match) {
  const bool is_bridge = IsBridgeSession(client_id);
  const Verdict verdict = Judge(subscriber, match, is_bridge);
  ++counts_[verdict.outcome];
  std::vector<v1::Recipient>& rows = recipients_[verdict.outcome];
  if (rows.size() >= query_.limit() && !is_bridge) return nullptr;
  const MatchedSubscriber::Facts facts = subscriber.GetFacts();
  v1::Recipient& row = rows.emplace_back();
  row.set_client_id(std::string(client_id));
  row.set_user_name(std::string(facts.user_name));
  row.add_filters(std::string(match.text));
  row.set_qos(static_cast<std::uint32_t>(match.qos));
  row.set_connected(facts.connected);
  row.set_durable(facts.durable);
  row.set_outcome(kOutcomeNames[verdict.outcome]);
  row.set_reason(std::string(verdict.reason));
  row.set_detail(std::string(verdict.detail));
  subscriber.ExplainReadAccess(row);
  if (!row.has_may_read())
    row.mutable_detail()->append("; its right to read is known only at delivery");
  if (!match.is_own && row.has_may_read() && !row.may_read().allowed()) {
    row.set_detail("reading is " + row.may_read().detail());
    const session::Forecast unchecked = subscriber.Forecast(match.qos);
    if (facts.durable && !match.is_pulled &&
        (unchecked == session::Forecast::kQueued ||
         unchecked == session::Forecast::kReplacesOldest)) {
      row.mutable_detail()->append(
          "; it takes room in the queue until its delivery, when the rules decide");
    }
  }
  return &row;
}

void MatchResult::AddMember(std::string_view client_id, const MatchedSubscriber& subscriber,
                            const Match& match) {
  if (!query_.to().empty()) {
    AddRecipient(client_id, subscriber, match);
    return;
  }
  if (match.is_pulled) return;  // The queue is listed instead of a group.
  v1::GroupTally* const group = FindOrAddGroup(match.text);
  if (group == nullptr) return;
  const Verdict verdict = Judge(subscriber, match, false);
  if (verdict.reason == ToString(DropReason::kNotAuthorized)) {
    return group->set_denied(group->denied() + 1);
  }
  v1::MemberTally& tally =
      *(subscriber.GetFacts().connected ? group->mutable_connected() : group->mutable_offline());
  if (verdict.outcome == kSentIndex) return tally.set_sent(tally.sent() + 1);
  if (verdict.outcome == kQueuedIndex) return tally.set_queued(tally.queued() + 1);
  tally.set_dropped(tally.dropped() + 1);
  tally.mutable_reason()->assign(verdict.reason);
}

// Every node keeps the groups that sort first, so a group in the merged result has all its members.
v1::GroupTally* MatchResult::FindOrAddGroup(std::string_view text) {
  if (const auto found = groups_.find(text); found != groups_.end()) return &found->second;
  if (groups_.size() == query_.limit()) {
    has_more_groups_ = true;
    if (text > groups_.rbegin()->first) return nullptr;
    groups_.erase(std::prev(groups_.end()));
  }
  return &groups_[std::string(text)];
}

bool MatchResult::WantsNearMiss(std::uint32_t distance) const {
  return near_misses_.size() < kNearMissesMax || distance < near_misses_.back().distance();
}

void MatchResult::AddNearMiss(v1::NearMiss miss) {
  const auto position =
      std::ranges::upper_bound(near_misses_, miss.distance(), {}, &v1::NearMiss::distance);
  near_misses_.insert(position, std::move(miss));
  if (near_misses_.size() > kNearMissesMax) near_misses_.pop_back();
}

void MatchResult::Merge(const v1::MatchTopicResponse& other) {
  const v1::ExplainMessageResponse& part = other.result();
  counts_[kDroppedIndex] += part.dropped();
  counts_[kQueuedIndex] += part.queued();
  counts_[kSentIndex] += part.sent();
  for (const v1::Recipient& row : part.recipients()) {
    for (std::size_t outcome = 0; outcome < kOutcomeNames.size(); ++outcome) {
      if (row.outcome() == kOutcomeNames[outcome]) recipients_[outcome].push_back(row);
    }
  }
  has_more_groups_ = has_more_groups_ || part.more_groups();
  for (const auto& [text, tally] : other.groups()) {
    v1::GroupTally* const sum = FindOrAddGroup(text);
    if (sum == nullptr) continue;
    sum->set_denied(sum->denied() + tally.denied());
    AddMemberTally(tally.connected(), *sum->mutable_connected());
    AddMemberTally(tally.offline(), *sum->mutable_offline());
  }
  for (const v1::NearMiss& miss : part.near_misses()) AddNearMiss(miss);
}

void MatchResult::WriteRows(v1::ExplainMessageResponse& response) const {
  response.set_dropped(counts_[kDroppedIndex]);
  response.set_queued(counts_[kQueuedIndex]);
  response.set_sent(counts_[kSentIndex]);
  const auto rank = [](const v1::Recipient& row) {
    return std::pair(!IsBridgeSession(row.client_id()), std::string_view(row.client_id()));
  };
  for (std::vector<v1::Recipient> rows : recipients_) {
    std::ranges::stable_sort(rows, {}, rank);
    for (v1::Recipient& row : rows) {
      if (std::cmp_equal(response.recipients_size(), query_.limit())) break;
      response.add_recipients()->Swap(&row);
    }
  }
  response.set_more_groups(has_more_groups_);
  for (const v1::NearMiss& miss : near_misses_) *response.add_near_misses() = miss;
}

void MatchResult::WritePart(v1::MatchTopicResponse& response) const {
  WriteRows(*response.mutable_result());
  response.mutable_groups()->insert(groups_.begin(), groups_.end());
}

void MatchResult::WriteWhole(v1::ExplainMessageResponse& response) const {
  WriteRows(response);
  for (const auto& [text, tally] : groups_) {
    v1::MatchedGroup& group = *response.add_groups();
    group.set_filter(text);
    DescribeGroup(tally, group);
  }
}

}  // namespace tern::admin
