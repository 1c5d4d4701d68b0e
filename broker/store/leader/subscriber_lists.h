// The durable subscribers of a shard, by slot of the index: who a matched message is for.
//
// The index knows the shard as one destination, so a message comes over once. A subscription stands
// here, and in the index, from before its entry is proposed until the entry that ends it is
// applied: whoever is matched after the SUBACK is found (G3).
//
// Peers have a route for every subscription: its filter, or its template (route_template.h). A
// filter is left to the template only while the client whose ID it names is its sole subscriber.
// A template stays until the last subscription that fits it has gone, even one whose filter has a
// route. So no route is ever withdrawn in favor of another, and their order does not matter.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "broker/mqtt/protocol.h"
#include "broker/routing/index.h"
#include "broker/routing/local_members.h"
#include "broker/routing/local_subscribers.h"
#include "broker/session/subscribe/floor_table.h"
#include "broker/session/subscribe/member_scopes.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/protocol/route_key.h"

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

  using RouteCallback = std::function<void(const RouteKey&)>;
  struct Callbacks {
    // Returns what a session may read of a shared group's filter; see session::MemberScopes.
    std::function<std::string(const LedSession&, std::string_view filter)> make_scope;
    // A route has come or gone, or the members of a group have changed.
    RouteCallback on_change;
    // A filter, or a member of a group, is about to leave the index.
    RouteCallback before_removal;
    // Whether a template that fits so many subscriptions is to be advertised.
    std::function<bool(std::uint32_t subscriptions)> needs_template;
  };

  SubscriberLists(routing::Index& index, std::uint32_t shard, std::uint32_t shards,
                  Callbacks callbacks)
      : index_(index),
        self_(session::DestinationOf(shard, session::SectionName::kSelf)),
        shards_(shards),
        callbacks_(std::move(callbacks)) {}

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
  // Calls `visit` with a route by which peers reach a subscription that the session has.
  void VisitRoute(const LedSession& session, std::string_view text,
                  const RouteCallback& visit) const;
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

  // By session and slot.
  [[nodiscard]] session::FloorTable& floors() { return floors_; }

  // Whether a shared group has any here.
  [[nodiscard]] bool HasMembers(routing::Slot group) {
    return group != kNoGroup && members_.Counts(group).total != 0;
  }
  // The slot of "$share/name/filter", or one that nothing matches if the group has no members.
  [[nodiscard]] routing::Slot SlotOf(std::string_view group);

 private:
  static constexpr routing::Slot kNoGroup{UINT32_MAX};

  struct TemplateUse {
    std::uint32_t subscriptions = 0;
    bool is_advertised = false;
  };
  using TemplateKey = std::pair<std::string, std::uint8_t>;

  [[nodiscard]] static std::optional<TemplateKey> MakeTemplateKey(const LedSession& session,
                                                                  std::string_view filter);
  [[nodiscard]] bool AddFilter(const Subscriber& subscriber, std::string_view filter,
                               std::uint32_t in_log);
  // Returns whether the template is advertised.
  bool EnterTemplate(const TemplateKey& key);
  void LeaveTemplate(const TemplateKey& key);
  void Unlink(const LedSession& session, std::string_view text,
              const LedSubscription& subscription);
  // Puts the members that a group has here into the index, and calls `on_change`.
  void Announce(std::string_view share_name, std::string_view filter, routing::Slot group);

  routing::Index& index_;
  const routing::Destination self_;
  const std::uint32_t shards_;
  const Callbacks callbacks_;
  std::map<TemplateKey, TemplateUse> templates_;
  session::FloorTable floors_;
  routing::LocalSubscribers<Subscriber> subscribers_;
  routing::LocalMembers<Member> members_;
  session::MemberScopes scopes_;
  std::unordered_map<std::uint32_t, std::string> groups_;  // by slot; see Member::group
};

// "$share/name/filter" and "filter" as a client wrote them, taken apart.
[[nodiscard]] session::Subscription ParseSubscription(std::string_view text);

}  // namespace tern::replica
