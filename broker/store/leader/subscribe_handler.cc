#include "broker/store/leader/subscribe_handler.h"

#include <algorithm>
#include <utility>

namespace tern::replica {

using mqtt::Reason;

void SubscribeHandler::Subscribe(LedSession& session, std::vector<session::Subscription> asked) {
  LedClient& client = session.client;
  SubscribeProposal proposal{&client, session.id, client.owner, {}, {}};
  SubscribeEntry entry;
  entry.session = session.id;
  const std::size_t had = session.subscriptions.size();
  for (session::Subscription& subscription : asked) {
    const session::SubscriptionOptions options = subscription.options;
    const bool replay = context_.settings.retain_available && !subscription.shared();
    // An existing subscription is owed every live message (G3), so it gets no new floor.
    const bool takes_floor = replay && subscription.wants_replay() &&
                             session.subscriptions.Find(subscription.text) == nullptr;
    const bool lacks_room = session.subscriptions.size() - had >= subscription.room &&
                            session.subscriptions.Find(subscription.text) == nullptr;
    if (lacks_room || !Place(session, subscription)) {
      proposal.codes.push_back(Reason::kQuotaExceeded);
      continue;
    }
    context_.lists.VisitRoute(session, subscription.text, [this](const RouteKey& route) {
      context_.ReportRoute(route, /*is_repeat=*/true);
    });
    if (replay && !context_.holds_all_retained() && session.feed.live == nullptr) {
      session.feed.live = std::make_unique<LiveTopics>();
    }
    if (replay && options.retain_handling != session::RetainHandling::kDoNotSend) {
      LiveHold::Begin(session);
    }
    if (takes_floor) {
      const routing::Slot slot = session.subscriptions.Find(subscription.text)->slot;
      context_.lists.floors().BeginPending({&session, slot});
      context_.lists.floors().Set({&session, slot}, subscription.floor);
      proposal.pending.push_back(slot);
      if (subscription.floor != nullptr && entry.floor.empty()) entry.floor = *subscription.floor;
    }
    proposal.codes.push_back(Reason::kSuccess);
    proposal.filters.push_back(std::move(subscription.text));
    entry.items.push_back({{}, options, replay});
  }
  if (entry.items.empty()) {
    context_.events.OnSubscribed(client.owner, proposal.codes);
    return;
  }
  for (std::size_t i = 0; i < entry.items.size(); ++i) {
    entry.items[i].filter = proposal.filters[i];
  }
  ++session.subscribes_in_log;
  ++client.in_log;
  proposals_.Add(entry, std::move(proposal));
}

bool SubscribeHandler::Place(LedSession& session, const session::Subscription& asked) {
  if (LedSubscription* found = session.subscriptions.Find(asked.text)) {
    // Replaced in place: no message is missed or repeated by it [MQTT-3.8.4-3].
    context_.lists.SetOptions(asked.text, *found, asked.options);
    ++found->in_log;
    return true;
  }
  if (session.subscriptions.size() >= context_.settings.max_subscriptions) {
    context_.limit_log.RecordRefusedSubscription(session.client.id.view(),
                                                 static_cast<std::uint64_t>(context_.now_ms));
    return false;
  }
  if (!context_.lists.Add(session, asked.text, asked.options, session.client.open, /*in_log=*/1))
    return false;
  context_.store_counters.subscriptions.Add(1);
  return true;
}

void SubscribeHandler::Unsubscribe(LedSession& session, std::vector<std::string> filters) {
  LedClient& client = session.client;
  // What was published before the UNSUBSCRIBE comes before its UNSUBACK.
  dispatcher_.live_hold().Release(session);
  UnsubscribeProposal proposal{&client, session.id, client.owner, std::move(filters)};
  UnsubscribeEntry entry;
  entry.session = session.id;
  for (const std::string& filter : proposal.filters) {
    entry.filters.push_back(filter);
    if (LedSubscription* found = session.subscriptions.Find(filter)) ++found->in_log;
  }
  ++client.in_log;
  proposals_.Add(entry, std::move(proposal));
}

void SubscribeHandler::OnApplied(const SubscribeProposal& proposal, const Applied& applied) {
  Settle(*proposal.client, proposal.session, proposal.filters);
  if (applied.outcome == Applied::Outcome::kStale) return;
  context_.counters.CountUnordered(session::UnorderedCause::kEvicted, applied.floors_evicted);
  std::vector<Reason> codes = proposal.codes;
  auto of_entry = applied.codes.begin();
  for (Reason& code : codes) {
    if (code == Reason::kSuccess) code = *of_entry++;
  }
  // After the SUBACK, what is published on any node must reach the subscriber (G3). A retained
  // write that another node matches without the new route must be in the replay, so that waits too
  // (G7).
  context_.output.route_barrier = ++last_barrier_;
  committed_.push_back({last_barrier_,
                        proposal.session,
                        proposal.pending,
                        {proposal.connection, event::Subscribed{std::move(codes)}}});
}

void SubscribeHandler::ConfirmRoutes(std::uint64_t barrier) {
  for (; !committed_.empty() && committed_.front().barrier <= barrier; committed_.pop_front()) {
    Committed& first = committed_.front();
    context_.events.Submit(std::move(first.response));
    LedSession* const session = owners_.Find(first.session);
    if (session == nullptr) continue;
    for (const routing::Slot slot : first.pending)
      context_.lists.floors().EndPending({session, slot});
    --session->subscribes_in_log;
    dispatcher_.Touch(*session);
  }
}

bool SubscribeHandler::RestoreFloors(Slice& slice) {
  const auto& records = context_.state->floors().records();
  auto next = std::ranges::upper_bound(records, restored_floor_, {}, &LoggedFloors::Record::number);
  for (; next != records.end() && !slice.spent(); ++next) {
    restored_floor_ = next->number;
    slice.Spend(next->filters.size());
    LedSession* session = owners_.Find(next->session);
    if (session == nullptr) continue;
    for (const std::string& filter : next->filters) {
      const LedSubscription* found = session->subscriptions.Find(filter);
      if (found != nullptr) context_.lists.floors().Set({session, found->slot}, next->floor);
    }
  }
  return next == records.end();
}

void SubscribeHandler::OnApplied(const UnsubscribeProposal& proposal, const Applied& applied) {
  Settle(*proposal.client, proposal.session, proposal.filters);
  if (applied.outcome == Applied::Outcome::kStale) return;
  context_.events.OnUnsubscribed(proposal.connection, applied.codes);
}

void SubscribeHandler::Settle(LedClient& client, SessionId id,
                              const std::vector<std::string>& filters) {
  LedSession* session = client.session.get();
  if (session == nullptr || session->id != id) return;
  const SessionRecord* record = context_.state->sessions().FindSession(id);
  for (const std::string& filter : filters) {
    LedSubscription* found = session->subscriptions.Find(filter);
    if (found == nullptr || found->in_log == 0) continue;
    if (--found->in_log > 0 || record->subscriptions.contains(filter)) continue;
    context_.lists.Remove(*session, filter);
    context_.store_counters.subscriptions.Add(-1);
  }
}

}  // namespace tern::replica
