#include "broker/store/leader/subscriber_lists.h"

#include "storage/base/check.h"

namespace tern::replica {

namespace {

constexpr std::string_view kSharePrefix = "$share/";

struct SubscriptionParts {
  std::string_view share_name;  // empty: not shared
  std::string_view filter;
};

// Different texts have different parts, so all subscribers of a slot have the same text.
SubscriptionParts SplitSubscription(std::string_view text) {
  if (!text.starts_with(kSharePrefix)) return {{}, text};
  const std::string_view rest = text.substr(kSharePrefix.size());
  const std::size_t slash = rest.find('/');
  if (slash == 0 || slash == std::string_view::npos) return {{}, text};
  return {rest.substr(0, slash), rest.substr(slash + 1)};
}

LedSubscription& GetSubscription(LedSession& session, std::string_view text) {
  LedSubscription* subscription = session.subscriptions.Find(text);
  TERN_CHECK(subscription != nullptr, "a listed subscriber has the subscription");
  return *subscription;
}

void UpdateMemberPosition(SubscriberLists::Member& member, std::uint32_t position) {
  GetSubscription(*member.subscriber.session, *member.group).position = position;
}

}  // namespace

bool SubscriberLists::Add(LedSession& session, std::string_view text,
                          const session::SubscriptionOptions& options, bool connected,
                          std::uint32_t in_log) {
  const auto [share_name, filter] = SplitSubscription(text);
  const Subscriber subscriber{&session, options};
  if (share_name.empty()) {
    const auto placed = index_.Apply(routing::Change::Add(filter, self_));
    if (placed.status != routing::ChangeStatus::kDone) return false;
    const auto added = subscribers_.Add(placed.slot, placed.birth, subscriber);
    session.subscriptions.Insert(text, {placed.slot, added.position, in_log});
    if (added.first) callbacks_.on_change(share_name, filter);
    return true;
  }
  // The index answers with the slot; the counts are right when the member stands in the list.
  const auto placed = index_.Apply(routing::Change::Shared(share_name, filter, self_, 1, 1));
  if (placed.status != routing::ChangeStatus::kDone) return false;
  session.subscriptions.Insert(text, {placed.slot, 0, in_log});
  const Member member{subscriber, &groups_.try_emplace(placed.slot.raw(), text).first->second};
  members_.Add(placed.slot, placed.birth, member, connected, UpdateMemberPosition);
  scopes_.Set(placed.slot, &session, callbacks_.make_scope(session, filter), connected);
  Announce(share_name, filter, placed.slot);
  return true;
}

void SubscriberLists::SetOptions(std::string_view text, const LedSubscription& subscription,
                                 const session::SubscriptionOptions& options) {
  if (SplitSubscription(text).share_name.empty()) {
    subscribers_.Find(subscription.slot)[subscription.position].options = options;
  } else {
    members_.Find(subscription.slot)[subscription.position].subscriber.options = options;
  }
}

void SubscriberLists::Remove(LedSession& session, std::string_view text) {
  Unlink(session, text, GetSubscription(session, text));
  session.subscriptions.Erase(text);
}

void SubscriberLists::RemoveAll(LedSession& session) {
  for (const auto& [text, subscription] : session.subscriptions)
    Unlink(session, text, subscription);
  session.subscriptions.clear();
}

void SubscriberLists::Unlink(const LedSession& session, std::string_view text,
                             const LedSubscription& subscription) {
  const auto [share_name, filter] = SplitSubscription(text);
  if (!share_name.empty()) {
    callbacks_.before_removal(share_name, filter);
    const routing::MemberCounts counts =
        members_.Remove(subscription.slot, subscription.position, UpdateMemberPosition);
    if (counts.total == 0) groups_.erase(subscription.slot.raw());
    scopes_.Set(subscription.slot, &session, {}, false);
    Announce(share_name, filter, subscription.slot);
    return;
  }
  floors_.Erase({&session, subscription.slot});
  const auto update_position = [text](Subscriber& moved, std::uint32_t position) {
    GetSubscription(*moved.session, text).position = position;
  };
  if (subscribers_.Remove(subscription.slot, subscription.position, update_position)) {
    callbacks_.before_removal(share_name, filter);
    index_.Apply(routing::Change::Remove(filter, self_));
    callbacks_.on_change(share_name, filter);
  }
}

void SubscriberLists::SetConnected(LedSession& session, bool connected) {
  const FilterMap<LedSubscription>& all = session.subscriptions;
  for (auto each = all.UpperBound(kSharePrefix); each != all.end(); ++each) {
    const auto [text, subscription] = *each;
    if (!text.starts_with(kSharePrefix)) break;
    const auto [share_name, filter] = SplitSubscription(text);
    if (share_name.empty()) continue;
    members_.SetConnected(subscription.slot, subscription.position, connected,
                          UpdateMemberPosition);
    scopes_.Set(subscription.slot, &session, callbacks_.make_scope(session, filter), connected);
    Announce(share_name, filter, subscription.slot);
  }
}

void SubscriberLists::RefreshScopes() {
  for (const auto& [number, text] : groups_) {
    const routing::Slot group(number);
    const auto [share_name, filter] = SplitSubscription(text);
    const std::uint32_t connected = members_.Counts(group).connected;
    std::uint32_t position = 0;
    bool changed = false;
    for (const Member& member : members_.Find(group)) {
      const LedSession* const session = member.subscriber.session;
      changed |= scopes_.Set(group, session, callbacks_.make_scope(*session, filter),
                             position++ < connected);
    }
    if (changed) Announce(share_name, filter, group);
  }
}

routing::Slot SubscriberLists::SlotOf(std::string_view group) {
  const auto [share_name, filter] = SplitSubscription(group);
  routing::Slot slot = kNoGroup;
  index_.Look(share_name, filter,
              [&slot](const routing::EnumeratedFilter& found) { slot = found.slot; });
  return slot;
}

void SubscriberLists::Announce(std::string_view share_name, std::string_view filter,
                               routing::Slot group) {
  const routing::MemberCounts counts = members_.Counts(group);
  index_.Apply(routing::Change::Shared(share_name, filter, self_, counts.connected, counts.total,
                                       scopes_.Encode(group)));
  callbacks_.on_change(share_name, filter);
}

session::Subscription ParseSubscription(std::string_view text) {
  const SubscriptionParts parts = SplitSubscription(text);
  session::Subscription parsed;
  parsed.text = text;
  parsed.share_name = parts.share_name;
  parsed.filter = parts.filter;
  return parsed;
}

}  // namespace tern::replica
