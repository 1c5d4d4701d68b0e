#include "broker/replica/office/publish_splitter.h"

#include <algorithm>

namespace tern::replica {

using session::SlotPick;

std::vector<std::string> PublishSplitter::NameGroups(std::span<const SlotPick> slots,
                                                     routing::Stamp stamp) const {
  std::vector<std::string> groups;
  groups.reserve(slots.size());
  for (const SlotPick& pick : slots) {
    groups.push_back(pick.member == SlotPick::kEverybody ? std::string()
                                                         : index_.GroupAt(pick.slot, stamp));
  }
  return groups;
}

std::vector<SlotPick> PublishSplitter::RefreshSlots(std::span<const SlotPick> slots,
                                                    std::span<const std::string> groups) const {
  std::vector<SlotPick> current;
  for (std::size_t at = 0; at < slots.size(); ++at) {
    const std::string_view group = groups[at];
    if (slots[at].member == SlotPick::kEverybody) current.push_back(slots[at]);
    if (group.empty()) continue;
    const std::size_t slash = group.find('/');
    index_.Look(group.substr(0, slash), group.substr(slash + 1),
                [&](const routing::EnumeratedFilter& found) {
                  current.push_back({found.slot, slots[at].member});
                });
  }
  return current;
}

void PublishSplitter::PublishByName(routing::Destination to, const mqtt::MessageView& message,
                                    const SharedBytes& shared_payload,
                                    const session::Origin& origin, std::span<const SlotPick> slots,
                                    std::span<const std::string> groups, routing::Stamp stamp,
                                    session::Ticket ticket) {
  std::vector<SlotPick> current = RefreshSlots(slots, groups);
  const routing::Stamp now = index_.Now();
  if (IsCurrent(stamp)) {
    if (session::IsCatchAll(to) && knows_routes()) {
      AddMissedGroups(session::SectionOf(to), message.topic, stamp, current);
      to = session::DestinationOf(session::SectionOf(to), session::SectionName::kElsewhere);
    }
    return store_.Publish(to, message, shared_payload, origin, current, now, ticket);
  }
  const Targets targets = FindTargets(to, message.topic, current);
  if (ticket.number != 0 && targets.empty()) return clients_.OnPublished(ticket, true);
  if (ticket.number != 0 && targets.size() > 1) {
    surplus_answers_[{ticket.connection.raw(), ticket.number}] += targets.size() - 1;
  }
  const auto name =
      session::IsCatchAll(to) ? session::SectionName::kCatchAll : session::SectionName::kElsewhere;
  for (const auto& [shard, chosen] : targets) {
    std::vector<SlotPick> picks = current;
    for (SlotPick& pick : picks) {
      const bool is_elsewhere = pick.shared() && std::ranges::count(chosen, pick.slot) == 0;
      if (is_elsewhere) pick.member = SlotPick::kSomebodyElse;
    }
    store_.Publish(session::DestinationOf(shard, name), message, shared_payload, origin, picks, now,
                   ticket);
  }
}

void PublishSplitter::AddMissedGroups(std::uint32_t set, std::string_view topic,
                                      routing::Stamp stamp, std::vector<SlotPick>& picks) {
  index_.Match(topic, matches_);
  for (const routing::MatchedSlot& matched : matches_.slots()) {
    const auto names_group = [&matched](const SlotPick& pick) {
      return pick.member != SlotPick::kEverybody && pick.slot == matched.slot();
    };
    if (!matched.shared() || std::ranges::any_of(picks, names_group)) continue;
    for (const routing::SharedDestination& members : matched.group()) {
      if (members.destination.kind() != routing::Destination::Kind::kShard) continue;
      const std::uint32_t candidate = session::SectionOf(members.destination);
      if (!routes_->HadCatchAll(candidate, stamp)) continue;
      if (candidate == set) picks.push_back({matched.slot(), 0});
      break;
    }
  }
}

PublishSplitter::Targets PublishSplitter::FindTargets(routing::Destination to,
                                                      std::string_view topic,
                                                      std::span<const SlotPick> slots) {
  const std::uint32_t set = session::SectionOf(to);
  // The match saw a catch-all of the new layout. Its founding set got the message as well.
  if (set >= founding_sets_) return {};
  index_.Match(topic, matches_);
  const bool is_plain = std::ranges::count(slots, SlotPick::kEverybody, &SlotPick::member) != 0;
  Targets targets;
  const auto add = [&](routing::Destination destination) {
    if (IsShardOf(destination, set)) targets.try_emplace(session::SectionOf(destination));
  };
  for (const routing::MatchedSlot& matched : matches_.slots()) {
    if (!matched.shared() && is_plain) {
      for (const routing::Destination destination : matched.destinations()) add(destination);
    } else if (matched.shared() && session::IsCatchAll(to)) {
      for (const routing::SharedDestination& members : matched.group()) add(members.destination);
    }
  }
  for (const SlotPick& pick : slots) {
    if (pick.shared()) targets[ChooseShardForGroup(pick.slot, set)].push_back(pick.slot);
  }
  return targets;
}

std::uint32_t PublishSplitter::ChooseShardForGroup(routing::Slot group, std::uint32_t set) {
  std::vector<std::uint32_t> connected;
  std::vector<std::uint32_t> offline;
  for (const routing::MatchedSlot& matched : matches_.slots()) {
    if (!matched.shared() || matched.slot() != group) continue;
    for (const routing::SharedDestination& members : matched.group()) {
      if (!IsShardOf(members.destination, set)) continue;
      (members.connected != 0 ? connected : offline)
          .push_back(session::SectionOf(members.destination));
    }
  }
  const std::vector<std::uint32_t>& shards = connected.empty() ? offline : connected;
  return shards.empty() ? set : shards[choices_++ % shards.size()];
}

bool PublishSplitter::IsShardOf(routing::Destination destination, std::uint32_t set) const {
  return destination.kind() == routing::Destination::Kind::kShard &&
         session::SectionOf(destination) % founding_sets_ == set;
}

bool PublishSplitter::AbsorbAnswer(const session::Ticket& ticket) {
  if (surplus_answers_.empty()) [[likely]] {
    return false;
  }
  const auto found = surplus_answers_.find({ticket.connection.raw(), ticket.number});
  if (found == surplus_answers_.end()) return false;
  if (--found->second == 0) surplus_answers_.erase(found);
  return true;
}

void PublishSplitter::Forget(net::ConnectionHandle connection) {
  surplus_answers_.erase(surplus_answers_.lower_bound({connection.raw(), 0}),
                         surplus_answers_.upper_bound({connection.raw(), UINT64_MAX}));
}

}  // namespace tern::replica
