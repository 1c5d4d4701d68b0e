#include "broker/replica/leader/subscribing.h"

#include <algorithm>
#include <utility>

#include "broker/replica/leader/shard_leader.h"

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
    // An existing subscription is owed every live message (G3), so it gets no new floor.
    const bool takes_floor = replay && subscription.wants_replay() &&
                             session.subscriptions.Find(subscription.text) == nullptr;
    if (!Place(session, subscription)) {
      proposal.codes.push_back(Reason::kQuotaExceeded);
      continue;
    }
    worker_.lists.ReportSubscribe(subscription);
    if (replay && options.retain_handling != session::RetainHandling::kDoNotSend) {
      LiveHold::Begin(session);
    }
    if (takes_floor) {
      const routing::Slot slot = session.subscriptions.Find(subscription.text)->slot;
      worker_.lists.floors().BeginPending({&session, slot});
      worker_.lists.floors().Set({&session, slot}, subscription.floor);
      proposal.pending.push_back(slot);
      if (subscription.floor != nullptr && entry.floor.empty()) entry.floor = *subscription.floor;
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
  worker_.counters.CountUnordered(session::UnorderedCause::kEvicted, applied.floors_evicted);
  std::vector<Reason> codes = proposal.codes;
  auto of_entry = applied.codes.begin();
  for (Reason& code : codes) {
    if (code == Reason::kSuccess) code = *of_entry++;
  }
  const auto finish = [this, alive = std::weak_ptr(alive_), office = worker_.office,
                       shard = &proposal.client->shard, id = proposal.session,
                       pending = proposal.pending] {
    if (alive.expired() || office != worker_.office) return;
    if (LedSession* session = shard->claims().Find(id)) FinishSubscribe(*session, pending);
  };
  // A write that another node matches without the new route must be in the replay (G7). This wait
  // ends just before that of the SUBACK, which is then sent before the first page is committed.
  worker_.observer->AwaitRoutes(finish);
  worker_.events.OnSubscribed(proposal.connection, codes);
}

void Subscribing::FinishSubscribe(LedSession& session, const std::vector<routing::Slot>& pending) {
  for (const routing::Slot slot : pending) worker_.lists.floors().EndPending({&session, slot});
  --session.subscribes_in_log;
  feeder_.Touch(session);
  worker_.needs_flush = true;
  worker_.MarkActive();
}

bool Subscribing::RestoreFloors(Claims& claims, Slice& slice) {
  const auto& records = shard_->floors().records();
  auto next = std::ranges::upper_bound(records, restored_floor_, {}, &LoggedFloors::Record::number);
  for (; next != records.end() && !slice.spent(); ++next) {
    restored_floor_ = next->number;
    slice.Spend(next->filters.size());
    LedSession* session = claims.Find(next->session);
    if (session == nullptr) continue;
    for (const std::string& filter : next->filters) {
      const LedSubscription* found = session->subscriptions.Find(filter);
      if (found != nullptr) worker_.lists.floors().Set({session, found->slot}, next->floor);
    }
  }
  return next == records.end();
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
