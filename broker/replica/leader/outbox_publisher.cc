#include "broker/replica/leader/outbox_publisher.h"
#include "broker/store/upgrade/shard_upgrade.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace tern::replica {

void OutboxPublisher::RetainFor(std::uint32_t waiter, const Source& source,
                                const mqtt::MessageView& message,
                                const SharedBytes& shared_payload) {
  if (parts_.layout().SetOfRetained(message.topic) == parts_.section) {
    retaining_.SetFor(waiter, source, message, shared_payload);
  } else {
    parts_.waiters.Await(waiter);
    parts_.others->Retain(message, shared_payload, source, parts_.TicketOf(waiter));
  }
  parts_.CloseWaiter(waiter);
}

std::vector<routing::Slot> OutboxPublisher::FindPickedSlots(
    const Source& source, std::span<const ShardOutbox::Item::Pick> picks) {
  std::vector<routing::Slot> had = parts_.earlier_picks.Of(source, parts_.lists);
  for (const ShardOutbox::Item::Pick& pick : picks) {
    had.push_back(parts_.lists.SlotOf(ParseSubscription("$share/" + pick.group)));
  }
  return had;
}

std::vector<ShardOutbox::Item::Pick> OutboxPublisher::PickFor(
    const Source& source, const session::Publication& publication,
    const session::Subscription* group, std::span<const ShardOutbox::Item::Pick> before,
    bool again) {
  if (!parts_.logs_picks) return {};
  if (parts_.others == nullptr && !parts_.lives.clustered()) return {};
  std::optional<routing::Slot> only;
  if (group != nullptr) only = parts_.lists.SlotOf(*group);
  std::vector<session::Publisher::Elsewhere> chosen;
  parts_.publisher.PickElsewhere(publication, FindPickedSlots(source, before), only, again,
                                 parts_.lives.clustered(), chosen);
  std::vector<ShardOutbox::Item::Pick> picks;
  for (const session::Publisher::Elsewhere& pick : chosen) {
    using Kind = routing::Destination::Kind;
    const routing::Destination to = pick.destination;
    std::string name = parts_.observer->GetGroupName(pick.group);
    if (name.empty()) continue;
    if (to.kind() == Kind::kShard) {
      picks.push_back({std::move(name), session::SectionOf(to)});
      continue;
    }
    const NodeNumber node(to.kind() == Kind::kNode ? to.number() : to.number() / kReactorsPerNode);
    const Incarnation incarnation = parts_.lives.Of(StoreOf(node));
    if (incarnation.raw() != 0) picks.push_back({std::move(name), node.raw(), incarnation});
  }
  return picks;
}

void OutboxPublisher::PublishFor(std::uint32_t waiter, const Source& source,
                                 session::Publication& publication, std::string_view client_id,
                                 const session::Subscription* group,
                                 std::span<const ShardOutbox::Item::Pick> picks) {
  publishing_.Begin(waiter, source, client_id);
  const std::vector<routing::Slot> had = FindPickedSlots(source, picks);
  const session::Ticket ticket = parts_.TicketOf(waiter);
  session::Publisher::Outcome outcome;
  if (group == nullptr) {
    const bool known = !parts_.observer->TakeItem(source);
    const session::Publisher::Reached reached{known, had, parts_.logs_picks,
                                              parts_.lives.clustered()};
    outcome = parts_.publisher.Publish(publication, ticket, &reached);
  } else if (had.empty()) {
    const session::Publisher::Reached reached{
        false, {}, parts_.logs_picks, parts_.lives.clustered()};
    outcome =
        parts_.publisher.PublishToGroup(publication, parts_.lists.SlotOf(*group), ticket, &reached);
  }
  for (const ShardOutbox::Item::Pick& pick : picks) {
    if (IsSuperseded(pick, picks)) continue;
    if (pick.node.raw() != 0) {
      if (PublishToEphemeralMember(pick, publication, source, ticket)) ++outcome.awaited;
      continue;
    }
    const std::string_view name = pick.group;
    parts_.others->PublishToGroups(pick.section, publication.message(),
                                   publication.shared_payload(), publication.origin(), {&name, 1},
                                   source, ticket);
    ++outcome.awaited;
  }
  for (; outcome.awaited > 0; --outcome.awaited) parts_.waiters.Await(waiter);
  publishing_.End();
  parts_.CloseWaiter(waiter);
}

// Nobody knows whether a member of an ended node had the message, so no other member is picked.
bool OutboxPublisher::PublishToEphemeralMember(const ShardOutbox::Item::Pick& pick,
                                               session::Publication& publication,
                                               const Source& source,
                                               const session::Ticket& ticket) const {
  const NodeNumber node(pick.section);
  const bool is_sent =
      pick.section < kNodesMax && parts_.lives.Of(StoreOf(node)) == pick.node &&
      parts_.observer->PublishToMember(node, pick.group, publication, source, ticket);
  if (!is_sent) parts_.counters.Drop(session::DropReason::kSessionEnded);
  return is_sent;
}

Source OutboxPublisher::GetItem(const session::Ticket& ticket) const {
  const Waiter& waiter = parts_.waiters.Get(static_cast<std::uint32_t>(ticket.number));
  return waiter.outbox == nullptr ? Source() : waiter.outbox->SourceOf(waiter.item);
}

std::vector<std::string> OutboxPublisher::ListPickedGroups(const session::Ticket& ticket) const {
  const Waiter& waiter = parts_.waiters.Get(static_cast<std::uint32_t>(ticket.number));
  if (waiter.outbox == nullptr) return {};
  std::vector<std::string> groups =
      parts_.earlier_picks.NamesOf(waiter.outbox->SourceOf(waiter.item));
  for (const ShardOutbox::Item::Pick& pick : waiter.outbox->ItemOf(waiter.item).picks) {
    groups.push_back(pick.group);
  }
  return groups;
}

void OutboxPublisher::SetRetainedVersion(const session::Ticket& ticket,
                                         const session::RetainedVersion& version) {
  const auto waiter = static_cast<std::uint32_t>(ticket.number);
  if (ticket.number == parts_.TicketOf(waiter).number) parts_.waiters.SetVersion(waiter, version);
}

void OutboxPublisher::Complete(const session::Ticket& ticket) {
  const auto waiter = static_cast<std::uint32_t>(ticket.number);
  if (ticket.number != parts_.TicketOf(waiter).number) return;
  parts_.MarkActive();
  parts_.CountArrival(waiter);
}

}  // namespace tern::replica
