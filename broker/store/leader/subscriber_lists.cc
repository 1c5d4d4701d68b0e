#include "broker/store/leader/subscriber_lists.h"

#include "broker/session/route/route_template.h"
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
  if (share_name.empty()) return AddFilter(subscriber, filter, in_log);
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

std::optional<SubscriberLists::TemplateKey> SubscriberLists::MakeTemplateKey(
    const LedSession& session, std::string_view filter) {
  auto made = session::MakeTemplate(filter, session.client.id.view());
  if (!made) return std::nullopt;
  return TemplateKey(std::move(made->filter), made->id_level);
}

bool SubscriberLists::AddFilter(const Subscriber& subscriber, std::string_view filter,
                                std::uint32_t in_log) {
  const routing::Destination covered = session::TagAsCovered(self_);
  const std::optional<TemplateKey> key = MakeTemplateKey(*subscriber.session, filter);
  const bool is_covered = key && EnterTemplate(*key);
  const auto placed = index_.Apply(routing::Change::Add(filter, is_covered ? covered : self_));
  if (placed.status != routing::ChangeStatus::kDone) {
    if (key) LeaveTemplate(*key);
    return false;
  }
  const auto added = subscribers_.Add(placed.slot, placed.birth, subscriber);
  subscriber.session->subscriptions.Insert(filter, {placed.slot, added.position, in_log});
  if (added.first) {
    if (!is_covered) callbacks_.on_change({{}, filter});
  } else if (is_covered || added.position == 1) {
    // Several subscribers need a route for the filter. It stays in the index throughout.
    index_.Apply(routing::Change::Add(filter, self_));
    if (index_.Apply(routing::Change::Remove(filter, covered)).status ==
        routing::ChangeStatus::kDone) {
      callbacks_.on_change({{}, filter});
    }
  }
  return true;
}

bool SubscriberLists::EnterTemplate(const TemplateKey& key) {
  TemplateUse& use = templates_[key];
  ++use.subscriptions;
  if (use.is_advertised || !callbacks_.needs_template(use.subscriptions)) return use.is_advertised;
  const auto& [filter, id_level] = key;
  const auto add = routing::Change::Add(filter, session::TagAsTemplate(self_, id_level, shards_));
  use.is_advertised = index_.Apply(add).status == routing::ChangeStatus::kDone;
  if (use.is_advertised) callbacks_.on_change({{}, filter, id_level});
  return use.is_advertised;
}

void SubscriberLists::LeaveTemplate(const TemplateKey& key) {
  const auto use = templates_.find(key);
  TERN_CHECK(use != templates_.end(), "a subscription is counted for its template");
  if (--use->second.subscriptions != 0) return;
  const bool is_advertised = use->second.is_advertised;
  templates_.erase(use);
  if (!is_advertised) return;
  const auto& [filter, id_level] = key;
  index_.Apply(routing::Change::Remove(filter, session::TagAsTemplate(self_, id_level, shards_)));
  callbacks_.on_change({{}, filter, id_level});
}

void SubscriberLists::VisitRoute(const LedSession& session, std::string_view text,
                                 const RouteCallback& visit) const {
  const auto [share_name, filter] = SplitSubscription(text);
  if (const auto key = share_name.empty() ? MakeTemplateKey(session, filter) : std::nullopt) {
    if (templates_.at(*key).is_advertised) return visit({{}, key->first, key->second});
  }
  visit({share_name, filter});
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
    callbacks_.before_removal({share_name, filter});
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
  const std::optional<TemplateKey> key = MakeTemplateKey(session, filter);
  const bool has_template = key && templates_.at(*key).is_advertised;
  if (has_template) callbacks_.before_removal({{}, key->first, key->second});
  if (subscribers_.Remove(subscription.slot, subscription.position, update_position)) {
    const auto uncover = routing::Change::Remove(filter, session::TagAsCovered(self_));
    if (!has_template || index_.Apply(uncover).status != routing::ChangeStatus::kDone) {
      callbacks_.before_removal({{}, filter});
      index_.Apply(routing::Change::Remove(filter, self_));
      callbacks_.on_change({{}, filter});
    }
  }
  if (key) LeaveTemplate(*key);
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
  callbacks_.on_change({share_name, filter});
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
