#include "broker/session/route/fanout.h"

#include <algorithm>
#include <utility>

#include "broker/session/client_rights.h"
#include "broker/session/route/merge_copies.h"

namespace tern::session {
namespace {

bool HasRoom(const Client& client) {
  return client.outbound.HasRoom() && !client.is_ending();
}

}  // namespace

void Fanout::Deliver(Publication& publication, std::span<const SlotPick> slots,
                     routing::Stamp stamp) {
  const auto plain = std::count_if(slots.begin(), slots.end(),
                                   [](const SlotPick& pick) { return !pick.shared(); });
  // Only the merging path looks at floors.
  const bool merges = plain > 1 || ConcernsFloors(publication);
  if (merges) DeliverMerged(publication, slots, stamp);
  for (const SlotPick& pick : slots) {
    if (pick.shared()) {
      DeliverToMember(publication, pick, stamp);
    } else if (!merges) {
      for (const Subscriber& subscriber : subscribers_.Find(pick.slot, stamp)) {
        DeliverOne(publication, subscriber, std::nullopt);
      }
    }
  }
}

void Fanout::Receive(const HandoffBatch& batch) {
  HandoffReader reader(batch);
  HandoffRecord record;
  while (reader.Next(record)) {
    Publication publication(record.message, record.shared_payload, record.origin,
                            sessions_.buffers().frames);
    Deliver(publication, record.slots, batch.stamp);
  }
}

void Fanout::DeliverOne(Publication& publication, const Subscriber& subscriber,
                        std::optional<routing::Slot> group) {
  Client& client = *subscriber.client;
  if (subscriber.no_local() && publication.origin().connection == client.handle()) return;
  const mqtt::MessageView& message = publication.message();
  Grant grant;
  grant.qos = std::min(message.qos, subscriber.qos());
  grant.retain = message.retain && subscriber.retain_as_published();
  if (group) grant.group = *group;
  if (subscriber.identifier != 0) grant.subscription_identifiers = {&subscriber.identifier, 1};
  client.Deliver(publication, grant);
}

void Fanout::DeliverToMember(Publication& publication, SlotPick pick, routing::Stamp stamp) {
  const bool connected = (pick.member & SlotPick::kOffline) == 0;
  const std::uint32_t ordinal = pick.member & ~SlotPick::kOffline;
  const std::string_view topic = publication.message().topic;
  Subscriber* member = scopes_.PickReader(members_, pick.slot, stamp, ordinal, connected, topic,
                                          [](const Subscriber& each) { return each.client; });
  // A message that no member may read is dropped, and counted, like any other at its delivery.
  if (member == nullptr && !sessions_.publisher().HasReader(pick.slot, topic)) {
    member = members_.Pick(pick.slot, stamp, ordinal, connected);
  }
  if (member == nullptr) {
    // The last member here went, or lost its right, while the message was on its way.
    PickAgain(publication.stored(), pick.slot);
    return;
  }
  const auto members = members_.Find(pick.slot);
  const auto first = static_cast<std::size_t>(member - members.data());
  const auto strategy = sessions_.settings().shared_subscriptions.strategy;
  const bool any_member = strategy == config::SharedStrategy::kRoundRobin ||
                          strategy == config::SharedStrategy::kRandom ||
                          strategy == config::SharedStrategy::kLocalFirst;
  if (any_member && !HasRoom(*member->client)) {
    // Somebody else of the group may have room: the first one that has, in turn.
    for (std::size_t i = 1; i < members.size(); ++i) {
      Subscriber& other = members[(first + i) % members.size()];
      if (HasRoom(*other.client) && scopes_.MayRead(pick.slot, other.client, topic)) {
        member = &other;
        break;
      }
    }
  }
  DeliverOne(publication, *member, pick.slot);
}

bool Fanout::PassOn(Client& member, const MessageRef& message, routing::Slot group) {
  const std::string_view topic = message->view().topic;
  RefreshRights(member);  // Its scopes may be older than the gate's rules.
  if (scopes_.MayRead(group, &member, topic) || !sessions_.publisher().HasReader(group, topic)) {
    return false;
  }
  PickAgain(message, group);
  return true;
}

void Fanout::PickAgain(const MessageRef& message, routing::Slot group,
                       std::uint64_t expires_at_ms) {
  if (expires_at_ms <= sessions_.now_ms()) return sessions_.counters().Drop(DropReason::kExpired);
  MessageRef& waiting = to_pick_.emplace_back(message, group).first;
  if (expires_at_ms == UINT64_MAX) return;
  mqtt::MessageView view = message->view();
  view.expiry_s = GetSecondsLeft(expires_at_ms, sessions_.now_ms());
  waiting = MessageRef(view, message->shared_payload());
}

bool Fanout::PickWaiting() {
  if (to_pick_.empty()) return false;
  for (const auto& [message, group] : std::exchange(to_pick_, {})) {
    Publication publication(message->view(), message->shared_payload(), {},
                            sessions_.buffers().frames);
    sessions_.publisher().PublishToGroup(publication, group);
  }
  return true;
}

void Fanout::DeliverMerged(Publication& publication, std::span<const SlotPick> slots,
                           routing::Stamp stamp) {
  merged_.clear();
  identifiers_.clear();
  const bool has_floors = ConcernsFloors(publication);
  const RetainedVersion& version = publication.origin().version;
  const bool per_identifier = sessions_.settings().copy_per_subscription_id;
  bool has_second_copies = false;
  for (const SlotPick& pick : slots) {
    if (pick.shared()) continue;
    for (const Subscriber& subscriber : subscribers_.Find(pick.slot, stamp)) {
      Client& client = *subscriber.client;
      if (subscriber.no_local() && publication.origin().connection == client.handle()) continue;
      if (has_floors && !floors_.Admit({&client, pick.slot}, version)) continue;
      const std::uint32_t only_identifier = per_identifier ? subscriber.identifier : 0;
      std::uint32_t place = client.merge_place;
      const bool is_first = place >= merged_.size() || merged_[place].client != &client;
      if (is_first || merged_[place].only_identifier != only_identifier) {
        place = static_cast<std::uint32_t>(merged_.size());
        if (is_first) client.merge_place = place;
        has_second_copies |= !is_first;
        merged_.push_back({&client, mqtt::QoS::k0, false, 0, 0, only_identifier});
      }
      Merged& merged = merged_[place];
      merged.qos = std::max(merged.qos, subscriber.qos());
      merged.retain_as_published |= subscriber.retain_as_published();
      if (subscriber.identifier != 0 && !per_identifier) {
        ++merged.identifier_count;
        identifiers_.emplace_back(place, subscriber.identifier);
      }
    }
  }
  if (has_second_copies) {
    MergeEqualCopies(merged_, [](const Merged& merged) {
      return std::pair(merged.client->merge_place, merged.only_identifier);
    });
  }
  // Identifiers of one client side by side.
  std::stable_sort(identifiers_.begin(), identifiers_.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  sorted_identifiers_.clear();
  std::uint32_t from = 0;
  for (Merged& merged : merged_) {
    merged.identifiers_from = from;
    from += merged.identifier_count;
  }
  for (const auto& [place, identifier] : identifiers_) sorted_identifiers_.push_back(identifier);

  const mqtt::MessageView& message = publication.message();
  for (const Merged& merged : merged_) {
    Grant grant;
    grant.qos = std::min(message.qos, merged.qos);
    grant.retain = message.retain && merged.retain_as_published;
    grant.subscription_identifiers =
        std::span(sorted_identifiers_).subspan(merged.identifiers_from, merged.identifier_count);
    if (merged.only_identifier != 0) grant.subscription_identifiers = {&merged.only_identifier, 1};
    merged.client->Deliver(publication, grant);
  }
}

auth::Names Fanout::NamePublisher(const Origin& origin) {
  const Client* const client = sessions_.Find(origin.connection);
  return client == nullptr ? auth::Names() : client->GetNames();
}

}  // namespace tern::session
