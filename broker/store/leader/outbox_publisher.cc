#include "broker/store/leader/outbox_publisher.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/store/upgrade/shard_upgrade.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

void OutboxPublisher::RetainFor(std::uint32_t waiter, const Source& source,
                                const mqtt::MessageView& message,
                                const SharedBytes& shared_payload) {
  if (context_.node.map.ShardOfRetained(message.topic) == context_.shard) {
    retained_writer_.SetFor(waiter, source, message, shared_payload);
  } else {
    context_.waiters.Await(waiter);
    context_.output.requests.emplace_back(
        request::SetRetained{session::MessageRef(message, shared_payload),
                             context_.TicketOf(waiter),
                             {source.number, source.oldest, source.id}});
  }
  context_.CountArrival(waiter);
}

std::vector<routing::Slot> OutboxPublisher::FindPickedSlots(
    const Source& source, std::span<const ShardOutbox::Item::Pick> picks) {
  std::vector<routing::Slot> had = context_.earlier_picks.Of(source, context_.lists);
  for (const ShardOutbox::Item::Pick& pick : picks) {
    had.push_back(context_.lists.SlotOf("$share/" + pick.group));
  }
  return had;
}

std::vector<ShardOutbox::Item::Pick> OutboxPublisher::PickFor(
    const Source& source, const session::Publication& publication, std::string_view group,
    std::span<const ShardOutbox::Item::Pick> before, bool again) {
  if (!context_.publisher.MatchesGroup(publication.message().topic)) return {};
  std::optional<routing::Slot> only;
  if (!group.empty()) only = context_.lists.SlotOf(group);
  std::vector<session::Publisher::Elsewhere> chosen;
  // The routes of a node that is down leave the index later.
  context_.publisher.PickElsewhere(publication, FindPickedSlots(source, before), only, again,
                                   /*ephemeral=*/true, chosen, context_.node.nodes.mask());
  std::vector<ShardOutbox::Item::Pick> picks;
  for (const session::Publisher::Elsewhere& pick : chosen) {
    using Kind = routing::Destination::Kind;
    const routing::Destination to = pick.destination;
    std::string name = context_.node.index.GroupAt(pick.group, context_.node.index.Now());
    if (name.empty()) continue;
    if (to.kind() == Kind::kShard) {
      picks.push_back({std::move(name), session::SectionOf(to)});
      continue;
    }
    const NodeNumber node =
        to.kind() == Kind::kNode ? NodeNumber(to.number()) : context_.node.nodes.self();
    const Incarnation incarnation = context_.node.nodes.GetIncarnation(node);
    if (incarnation.raw() != 0) picks.push_back({std::move(name), node.raw(), incarnation});
  }
  return picks;
}

void OutboxPublisher::PublishFor(std::uint32_t waiter, const Source& source,
                                 session::Publication& publication, std::string_view client_id,
                                 std::string_view group,
                                 std::span<const ShardOutbox::Item::Pick> picks) {
  publishes_.Begin(waiter, source, client_id);
  publication_ = &publication;
  const std::vector<routing::Slot> had = FindPickedSlots(source, picks);
  const session::Ticket ticket = context_.TicketOf(waiter);
  session::Publisher::Outcome outcome;
  if (group.empty()) {
    const bool is_repeat = !context_.node.delivered_items.Insert(source);
    const session::Publisher::Reached reached{is_repeat, had, true, true};
    outcome = context_.publisher.Publish(publication, ticket, &reached);
  } else if (had.empty()) {
    const session::Publisher::Reached reached{false, {}, true, true};
    outcome = context_.publisher.PublishToGroup(publication, context_.lists.SlotOf(group), ticket,
                                                &reached);
  }
  for (const ShardOutbox::Item::Pick& pick : picks) {
    if (!IsSuperseded(pick, picks) && PublishToPick(pick, publication, source, ticket))
      ++outcome.awaited;
  }
  for (; outcome.awaited > 0; --outcome.awaited) context_.waiters.Await(waiter);
  publishes_.End();
  publication_ = nullptr;
  context_.CountArrival(waiter);
}

bool OutboxPublisher::PublishToPick(const ShardOutbox::Item::Pick& pick,
                                    session::Publication& publication, const Source& source,
                                    const session::Ticket& ticket) {
  const bool is_ephemeral = pick.node.raw() != 0;
  // Nobody knows whether a member of an ended node had the message, so no other member is picked.
  if (is_ephemeral && (pick.section >= kNodesMax ||
                       context_.node.nodes.GetIncarnation(NodeNumber(pick.section)) != pick.node)) {
    context_.counters.Drop(session::DropReason::kSessionEnded);
    return false;
  }
  const mqtt::MessageView& message = publication.message();
  const bool is_large = message.payload.size() > mqtt::kInlinePayloadMax;
  context_.output.requests.emplace_back(request::Publish{
      is_ephemeral ? routing::Destination::Node(pick.section)
                   : session::DestinationOf(pick.section, session::SectionName::kElsewhere),
      {},
      session::MessageRef(message, is_large ? publication.shared_payload() : SharedBytes()),
      publication.origin(),
      {},
      ticket,
      {source.number, source.oldest, source.id},
      std::make_shared<const Recipients>(Recipients{.groups = {pick.group}, .plain = false})});
  return true;
}

// This shard takes the outbox's numbers in order, so its own appends must not take a detour.
void OutboxPublisher::Submit(Request&& request) {
  auto& append = std::get<request::Append>(request);
  const auto number = static_cast<std::uint32_t>(append.ticket.number);
  const Waiter& waiter = context_.waiters.Get(number);
  const Source source = waiter.outbox->SourceOf(waiter.item);
  if (append.shard == context_.shard) return appender_.AppendFor(number, append, source);
  append.number = {source.number, source.oldest, source.id};
  context_.output.requests.emplace_back(std::move(append));
}

void OutboxPublisher::Publish(routing::Destination to, const mqtt::MessageView& message,
                              const SharedBytes& shared_payload, const session::Origin& origin,
                              std::span<const session::SlotPick> slots,
                              std::span<const std::string> skipped, routing::Stamp stamp,
                              session::Ticket ticket) {
  const bool is_item = publication_ != nullptr && &publication_->message() == &message;
  PrefetchAppend(context_.output.requests);
  request::Publish publish{
      to,
      stamp,
      is_item ? publication_->stored() : session::MessageRef(message, shared_payload),
      origin,
      {slots.begin(), slots.end()},
      ticket};
  const Waiter waiter =
      publish.ticket.number == 0
          ? Waiter()
          : context_.waiters.Get(static_cast<std::uint32_t>(publish.ticket.number));
  if (!skipped.empty()) publish.recipients = SkipGroups(skipped);
  if (waiter.outbox != nullptr) {
    const Source source = waiter.outbox->SourceOf(waiter.item);
    publish.number = {source.number, source.oldest, source.id};
    // A catch-all must not reach a group that was picked when its filter was still known here.
    if (publish.to.kind() == routing::Destination::Kind::kShard &&
        session::IsCatchAll(publish.to)) {
      Recipients recipients{.skipped = context_.earlier_picks.NamesOf(source)};
      for (const ShardOutbox::Item::Pick& pick : waiter.outbox->ItemOf(waiter.item).picks) {
        recipients.skipped.push_back(pick.group);
      }
      for (const std::string& group : skipped) {
        if (!std::ranges::contains(recipients.skipped, group)) recipients.skipped.push_back(group);
      }
      publish.recipients = std::make_shared<const Recipients>(std::move(recipients));
    }
  }
  context_.output.requests.emplace_back(std::move(publish));
}

void OutboxPublisher::Complete(std::uint64_t ticket, const session::RetainedVersion& version) {
  const auto waiter = static_cast<std::uint32_t>(ticket);
  if (ticket != context_.TicketOf(waiter).number) return;
  if (version.known()) context_.waiters.SetVersion(waiter, version);
  context_.CountArrival(waiter);
}

}  // namespace tern::replica
