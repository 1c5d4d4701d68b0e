// Redirects messages that were matched in the founding layout and reach the store after the change
// to one set per shard.
//
// Their destination names a founding set, which the stamp of their match reveals. Such a message
// goes to each shard of that set that has a subscriber now, and each shared group that was picked
// goes to exactly one of them. The publisher gets one answer, after the last shard's.
//
// The change replaces all routes, and the index reuses their slots. So a message that has to wait
// remembers its shared groups by name.
//
// A match that saw catch-alls may have missed shared groups. If all routes are known by now, each
// of those is assigned to one set here. The leaders would each decide at another time, and disagree
// when a member subscribes in between.
//
// Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/office/route_table.h"
#include "broker/routing/index.h"
#include "broker/session/store.h"

namespace tern::replica {

class PublishSplitter {
 public:
  // `clients` gets the answer for a message that no shard wants.
  PublishSplitter(const routing::Index& index, std::uint32_t founding_sets, session::Store& store,
                  session::StoreEvents& clients)
      : index_(index), founding_sets_(founding_sets), store_(store), clients_(clients) {}

  void SetRoutes(const RouteTable& routes) { routes_ = &routes; }
  // Matches with an earlier stamp name founding sets.
  void SetFirstPerShardStamp(routing::Stamp stamp) { first_per_shard_stamp_ = stamp; }

  [[nodiscard]] bool IsCurrent(routing::Stamp stamp) const {
    return stamp >= first_per_shard_stamp_;
  }
  [[nodiscard]] bool knows_routes() const {
    return routes_ != nullptr && routes_->knows_all_sets();
  }
  // "share/filter" for each of `slots`; empty for a plain filter. Soon after the match.
  [[nodiscard]] std::vector<std::string> NameGroups(std::span<const session::SlotPick> slots,
                                                    routing::Stamp stamp) const;
  // As session::Store::Publish(), any time after NameGroups(). The index must have the routes of
  // all sets.
  void PublishByName(routing::Destination to, const mqtt::MessageView& message,
                     const SharedBytes& shared_payload, const session::Origin& origin,
                     std::span<const session::SlotPick> slots, std::span<const std::string> groups,
                     routing::Stamp stamp, session::Ticket ticket);
  // True if the publisher must not get this answer of a shard, because others are still to come.
  [[nodiscard]] bool AbsorbAnswer(const session::Ticket& ticket);
  [[nodiscard]] bool may_absorb() const { return !surplus_answers_.empty(); }
  // No more answers come for this connection, or for any.
  void Forget(net::ConnectionHandle connection);
  void Clear() { surplus_answers_.clear(); }

 private:
  // By shard, with the shared groups for which it chooses a member.
  using Targets = std::map<std::uint32_t, std::vector<routing::Slot>>;

  // The picks with the slots that their groups have now, without groups that have no members.
  [[nodiscard]] std::vector<session::SlotPick> RefreshSlots(
      std::span<const session::SlotPick> slots, std::span<const std::string> groups) const;
  // Adds the missed groups for which `set` is the first that has a member and gets the message.
  void AddMissedGroups(std::uint32_t set, std::string_view topic, routing::Stamp stamp,
                       std::vector<session::SlotPick>& picks);
  [[nodiscard]] Targets FindTargets(routing::Destination to, std::string_view topic,
                                    std::span<const session::SlotPick> slots);
  // Where the group has members, preferably connected ones. Otherwise the set's first shard, whose
  // outbox then looks for a member elsewhere.
  [[nodiscard]] std::uint32_t ChooseShardForGroup(routing::Slot group, std::uint32_t set);
  [[nodiscard]] bool IsShardOf(routing::Destination destination, std::uint32_t set) const;

  const routing::Index& index_;
  const std::uint32_t founding_sets_;
  session::Store& store_;
  session::StoreEvents& clients_;
  const RouteTable* routes_ = nullptr;
  routing::Stamp first_per_shard_stamp_;
  routing::MatchBuffer matches_;
  std::size_t choices_ = 0;
  // By connection and ticket number.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::size_t> surplus_answers_;
};

}  // namespace tern::replica
