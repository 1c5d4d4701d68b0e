#include "broker/replica/leader/subscribing.h"

#include <utility>

namespace tern::replica {

using mqtt::Reason;

void Subscribing::Subscribe(LedSession& session, std::vector<session::Subscription> asked) {
  LedClient& client = session.client;
  SubscribeProposal proposal{&client, session.id, client.owner, {}, {}};
  SubscribeEntry entry;
  entry.session = session.id;
  for (session::Subscription& subscription : asked) {
    const session::SubscriptionOptions options = subscription.options;
    const bool replay = worker_.settings.retain_available && !subscription.shared();
    if (replay && !worker_.holds_all_retained() && session.feed.live == nullptr) {
      session.feed.live = std::make_unique<LiveTopics>();
    }
    if (!Place(session, subscription)) {
      proposal.codes.push_back(Reason::kQuotaExceeded);
      continue;
    }
    worker_.lists.ReportSubscribe(subscription);
    if (replay && options.retain_handling != session::RetainHandling::kDoNotSend) {
      LiveHold::Begin(session);
    }
    proposal.codes.push_back(Reason::kSuccess);
    proposal.filters.push_back(std::move(subscription.text));
    entry.items.push_back({{}, options, replay});
  }
  if (entry.items.empty()) {
    worker_.events.OnSubscribed(client.owner, proposal.codes);
    return;
  }
  for (std::size_t i = 0; i < entry.items.size(); ++i) {
    entry.items[i].filter = proposal.filters[i];
  }
  ++session.subscribes_in_log;
  ++client.in_log;
  proposals_.Add(std::move(entry), std::move(proposal));
}

bool Subscribing::Place(LedSession& session, const session::Subscription& asked) {
  if (LedSubscription* found = session.subscriptions.Find(asked.text)) {
    // Replaced in place: no message is missed or repeated by it [MQTT-3.8.4-3].
    worker_.lists.SetOptions(asked.text, *found, asked.options);
    ++found->in_log;
    return true;
  }
  if (session.subscriptions.size() >= worker_.settings.max_subscriptions) {
    worker_.limit_log.RecordRefusedSubscription(session.client.id.view(),
                                                static_cast<std::uint64_t>(worker_.now_ms));
    return false;
  }
  if (!worker_.lists.Add(session, asked.text, asked.options, session.client.open, /*in_log=*/1))
    return false;
  worker_.store_counters.subscriptions.Add(1);
  return true;
}

void Subscribing::Unsubscribe(LedSession& session, std::vector<std::string> filters) {
  LedClient& client = session.client;
  // What was published before the UNSUBSCRIBE comes before its UNSUBACK.
  feeder_.live_hold().Release(session);
  UnsubscribeEntry entry;
  entry.session = session.id;
  for (const std::string& filter : filters) {
    entry.filters.push_back(filter);
    if (LedSubscription* found = session.subscriptions.Find(filter)) ++found->in_log;
  }
  ++client.in_log;
  UnsubscribeProposal proposal{&client, session.id, client.owner, std::move(filters)};
  // The texts have moved with their strings' memory or their strings; name them anew.
  for (std::size_t i = 0; i < entry.filters.size(); ++i) entry.filters[i] = proposal.filters[i];
  proposals_.Add(std::move(entry), std::move(proposal));
}

void Subscribing::OnApplied(const SubscribeProposal& proposal, const Applied& applied) {
  Settle(*proposal.client, proposal.session, proposal.filters);
  if (applied.outcome == Applied::Outcome::kStale) return;
  std::vector<Reason> codes = proposal.codes;
  auto of_entry = applied.codes.begin();
  for (Reason& code : codes) {
    if (code == Reason::kSuccess) code = *of_entry++;
  }
  worker_.events.OnSubscribed(proposal.connection, codes);
  LedSession* session = proposal.client->session.get();
  if (session == nullptr) return;
  if (session->id == proposal.session) --session->subscribes_in_log;
  feeder_.Touch(*session);
}

void Subscribing::OnApplied(const UnsubscribeProposal& proposal, const Applied& applied) {
  Settle(*proposal.client, proposal.session, proposal.filters);
  if (applied.outcome == Applied::Outcome::kStale) return;
  worker_.events.OnUnsubscribed(proposal.connection, applied.codes);
}

void Subscribing::Settle(LedClient& client, SessionId id, const std::vector<std::string>& filters) {
  LedSession* session = client.session.get();
  if (session == nullptr || session->id != id) return;
  const SessionRecord* record = shard_->sessions().FindSession(id);
  for (const std::string& filter : filters) {
    LedSubscription* found = session->subscriptions.Find(filter);
    if (found == nullptr || found->in_log == 0) continue;
    if (--found->in_log > 0 || record->subscriptions.contains(filter)) continue;
    worker_.lists.Remove(*session, filter);
    worker_.store_counters.subscriptions.Add(-1);
  }
}

}  // namespace tern::replica
