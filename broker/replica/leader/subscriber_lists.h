// The durable subscribers of a worker's shards, by slot of the index: who a matched message is for.
//
// The index knows the worker as one destination, whatever the number of its shards: a filter that
// clients in all of them have is one entry, and a message comes over once. A subscription stands
// here, and in the index, from before its entry is proposed until the entry that ends it is
// applied: whoever is matched after the SUBACK is found (G3). Home: the worker.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "broker/mqtt/protocol.h"
#include "broker/replica/leader/led_session.h"
#include "broker/routing/index.h"
#include "broker/routing/local_members.h"
#include "broker/routing/local_subscribers.h"
#include "broker/session/floor_table.h"
#include "broker/session/member_scopes.h"

namespace tern::replica {

class SubscriberLists {
 public:
  struct Subscriber {
    LedSession* session;
    session::SubscriptionOptions options;
  };
  struct Member {
    Subscriber subscriber;
    const std::string* group;  // "$share/name/filter"; valid while the group has members here
  };

  // Returns what a session may read of a shared group's filter; see session::MemberScopes.
  using MakeScope = std::function<std::string(const LedSession&, std::string_view filter)>;

  SubscriberLists(routing::Index& index, routing::Destination self, MakeScope make_scope)
      : index_(index), self_(self), make_scope_(std::move(make_scope)) {}

  // Adds a subscription that the session does not have, to the session too. False when the index
  // has no room for the filter; nothing changed.
  [[nodiscard]] bool Add(LedSession& session, std::string_view text,
                         const session::SubscriptionOptions& options, bool connected,
                         std::uint32_t in_log);
  void SetOptions(std::string_view text, const LedSubscription& subscription,
                  const session::SubscriptionOptions& options);
  // Removes a subscription that the session has, from the session too.
  void Remove(LedSession& session, std::string_view text);
  void RemoveAll(LedSession& session);
  // The session's memberships of shared groups count as connected, or not.
  void SetConnected(LedSession& session, bool connected);
  // Access rules have changed.
  void RefreshScopes();

  [[nodiscard]] std::span<Subscriber> Find(routing::Slot slot, routing::Stamp stamp) {
    return subscribers_.Find(slot, stamp);
  }
  // Null: the group has no member here any more.
  [[nodiscard]] const Member* Pick(routing::Slot slot, routing::Stamp stamp, std::uint32_t ordinal,
                                   bool connected) {
    return members_.Pick(slot, stamp, ordinal, connected);
  }
  // The same among the members that may read the topic.
  [[nodiscard]] const Member* PickReader(routing::Slot slot, routing::Stamp stamp,
                                         std::uint32_t ordinal, bool connected,
                                         std::string_view topic, session::Readers readers) {
    return scopes_.PickReader(
        members_, slot, stamp, ordinal, connected, topic,
        [](const Member& member) { return member.subscriber.session; }, readers);
  }
  // Called with share name (or nothing) and filter when that changes, or the number of members.
  using Changed = std::function<void(std::string_view, std::string_view)>;
  void Observe(Changed changed) { changed_ = std::move(changed); }
  // Called by ReportSubscribe().
  void ObserveSubscribes(Changed subscribed) { subscribed_ = std::move(subscribed); }
  // Called before a filter, or a member of a group, leaves the index.
  void ObserveRemovals(Changed leaving) { leaving_ = std::move(leaving); }
  // A client has subscribed, whether the filter is new or not.
  void ReportSubscribe(const session::Subscription& subscription) const {
    if (subscribed_) subscribed_(subscription.share_name, subscription.filter);
  }

  // By session and slot.
  [[nodiscard]] session::FloorTable& floors() { return floors_; }

  // Whether a shared group has any here.
  [[nodiscard]] bool HasMembers(routing::Slot group) {
    return group != kNoGroup && members_.Counts(group).total != 0;
  }
  // The slot of a shared group, or one that nothing matches if the group has no members.
  [[nodiscard]] routing::Slot SlotOf(const session::Subscription& group);

 private:
  static constexpr routing::Slot kNoGroup{UINT32_MAX};

  void Unlink(const LedSession& session, std::string_view text,
              const LedSubscription& subscription);
  // Puts the members that a group has here into the index, and tells the observer.
  void Announce(std::string_view share_name, std::string_view filter, routing::Slot group);
  void Tell(std::string_view share_name, std::string_view filter) {
    if (changed_) changed_(share_name, filter);
  }

  routing::Index& index_;
  const routing::Destination self_;
  const MakeScope make_scope_;
  Changed changed_;
  Changed subscribed_;
  Changed leaving_;
  session::FloorTable floors_;
  routing::LocalSubscribers<Subscriber> subscribers_;
  routing::LocalMembers<Member> members_;
  session::MemberScopes scopes_;
  std::unordered_map<std::uint32_t, std::string> groups_;  // by slot; see Member::group
};

// "$share/name/filter" and "filter" as a client wrote them, taken apart.
[[nodiscard]] session::Subscription ParseSubscription(std::string_view text);

}  // namespace tern::replica
