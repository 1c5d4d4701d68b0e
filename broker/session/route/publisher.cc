#include "broker/session/route/publisher.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/routing/shard_hash.h"
#include "broker/session/route/route_template.h"
#include "broker/session/subscribe/member_scopes.h"
#include "broker/streams/subscription.h"
#include "storage/base/check.h"

namespace tern::session {

namespace {

SlotPick Picked(routing::Slot slot, const routing::PickedMember& member) {
  return {slot, member.connected ? member.ordinal : member.ordinal | SlotPick::kOffline};
}

std::string_view GetClientKey(const Publication& publication) {
  const std::uint32_t& hash = publication.origin().client_hash;
  return {reinterpret_cast<const char*>(&hash), sizeof(hash)};
}

// The store's way is for what is answered.
bool IsHandedOff(routing::Destination to, mqtt::QoS qos, const Ticket& ticket) {
  using Kind = routing::Destination::Kind;
  if (to.kind() == Kind::kNode) return qos == mqtt::QoS::k0 && ticket.number == 0;
  return to.kind() == Kind::kReactor;
}

bool IsReached(const Publisher::Reached& reached, routing::Destination destination) {
  using Kind = routing::Destination::Kind;
  if (destination.kind() == Kind::kReactor) return reached.reactors;
  return destination.kind() == Kind::kNode && reached.nodes;
}

}  // namespace

Publisher::Publisher(routing::Destination self, const routing::Index& index,
                     routing::SharedStrategy strategy, std::uint64_t seed, Outbox& outbox,
                     Counters& counters)
    : self_(self),
      index_(index),
      outbox_(outbox),
      counters_(counters),
      picker_(strategy, seed),
      ahead_picker_(strategy, ~seed) {}

// The store tells by the stamp whether a match has seen a catch-all, so it must not span two.
void Publisher::Match(std::string_view topic) {
  // A client that publishes fast mostly repeats its topic.
  const std::uint64_t version = index_.GetVersion();
  if (version == matched_version_ && topic == matched_topic_ && index_.Now() == stamp_) return;
  matched_version_ = version;
  matched_topic_ = topic;
  hashed_tag_ = 0;
  do {
    stamp_ = index_.Now();
    routed_shards_ = index_.routed_shards();
    index_.Match(topic, found_);
  } while (index_.Now() != stamp_);
}

Publisher::Outcome Publisher::Publish(Publication& publication, Ticket ticket,
                                      const Reached* reached) {
  if (tracer_ != nullptr && !tracer_->taps().empty()) [[unlikely]] {
    const bool repeated = reached != nullptr && (reached->reactors || reached->nodes);
    if (!repeated) tracer_->taps().Offer(publication.message(), publication.origin().connection);
  }
  const mqtt::MessageView& message = publication.message();
  const bool has_streams = !GetCatalog()->empty();
  if (has_streams && streams::IsReservedTopic(message.topic)) {  // such as a will
    Drop(DropReason::kNotAuthorized, publication);
    return {};
  }
  const bool is_kept = has_streams && streams_.Match(message.topic, message.qos);
  Match(message.topic);
  used_ = template_picks_ = 0;
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (is_kept && matched.shared() && streams_.ReplacesGroup(matched.slot(), stamp_)) continue;
    Collect(matched, publication, reached);
  }
  if (used_ == 0 && !is_kept && CountFilters() == 0) {
    Drop(DropReason::kNoSubscriber, publication);
    return {.has_no_route = true};
  }
  if (tracer_ != nullptr && tracer_->on()) [[unlikely]]
    TellMatched(publication);
  if (template_picks_ != 0 && used_ == 1 && !is_kept && CountFilters() == 0) {
    // The answer, if one comes, says whether it has matched.
    const bool awaits = SendElsewhere(publication, targets_[0], ticket, /*is_unconfirmed=*/true);
    return {.awaited = awaits ? 1U : 0U, .matched = !awaits};
  }
  const bool is_of_shard = self_.kind() == routing::Destination::Kind::kShard;
  // Otherwise only a shard's outbox waits for a message of QoS 0.
  if (message.qos == mqtt::QoS::k0 && !is_of_shard) ticket.number = 0;
  Outcome outcome = HandOver(publication, ticket);
  if (!is_kept) return outcome;
  // Of a shard's own messages, only those of QoS 2 can have a publisher that waits.
  const bool is_accepted = message.qos >= (is_of_shard ? mqtt::QoS::k2 : mqtt::QoS::k1);
  // Last, because a shard takes a message's append after its enqueues.
  outcome.awaited += streams_.Append(publication, subscribers_->NamePublisher(publication.origin()),
                                     ticket, is_accepted);
  return outcome;
}

Publisher::Outcome Publisher::PublishShare(Publication& publication, const Share& share,
                                           Ticket ticket) {
  Match(publication.message().topic);
  used_ = 0;
  for (const routing::MatchedSlot& matched : found_.slots()) {
    CollectShare(matched, publication, share);
  }
  return used_ == 0 ? Outcome{} : HandOver(publication, ticket);
}

void Publisher::CollectShare(const routing::MatchedSlot& matched, const Publication& publication,
                             const Share& share) {
  if (!matched.shared()) {
    if (!share.plain) return;
    for (const routing::Destination destination : matched.destinations()) {
      // A leader has the filters themselves, and needs no template.
      if (HasTag(destination) && !(IsCovered(destination) && IsAddressed(matched, destination)))
        continue;
      if (IsIn(share, RemoveTag(destination))) Add(RemoveTag(destination), {matched.slot()});
    }
    return;
  }
  const bool asked = std::ranges::count(share.groups, matched.slot()) != 0;
  if (!asked && !(share.every_group && ComesFirst(matched))) return;
  if (std::ranges::count(share.had, matched.slot()) != 0) return;
  const auto member =
      PickMember(picker_, matched, publication,
                 [&](routing::Destination destination) { return IsIn(share, destination); });
  if (member) {
    Add(member->destination, Picked(matched.slot(), *member));
  } else if (share.fallback) {
    Add(*share.fallback, {matched.slot(), 0});
  }
}

bool Publisher::ComesFirst(const routing::MatchedSlot& matched) const {
  return std::ranges::none_of(matched.group(), [this](const routing::SharedDestination& members) {
    return IsElsewhere(members.destination) && members.destination < self_;
  });
}

bool Publisher::IsIn(const Share& share, routing::Destination destination) const {
  return destination.kind() == share.kind && Reaches(destination) && !IsElsewhere(destination);
}

// A section of the store publishes to its own subscribers. What its leader on another node wants,
// before this one's office or after it, may still be in the index.
bool Publisher::Reaches(routing::Destination destination) const {
  using Kind = routing::Destination::Kind;
  return self_.kind() != Kind::kShard || destination.kind() != Kind::kShard ||
         destination == self_ || IsElsewhere(destination);
}

bool Publisher::IsElsewhere(routing::Destination destination) const {
  using Kind = routing::Destination::Kind;
  return self_.kind() == Kind::kShard && destination.kind() == Kind::kShard &&
         SectionOf(destination) != SectionOf(self_);
}

bool Publisher::IsPickedAhead(routing::Destination destination, bool ephemeral) const {
  return IsElsewhere(destination) ||
         (ephemeral && destination.kind() != routing::Destination::Kind::kShard);
}

void Publisher::TellMatched(const Publication& publication) {
  Tracer::Details details;
  details.publisher = publication.origin().client_hash;
  details.filters =
      static_cast<std::uint32_t>(std::max<std::size_t>(CountFilters(), template_picks_));
  tracer_->Tell(TraceStep::kMatched, {}, publication.message(), details);
}

void Publisher::Drop(DropReason reason, const Publication& publication) {
  counters_.Drop(reason);
  if (tracer_ == nullptr || !tracer_->on()) [[likely]]
    return;
  tracer_->Tell(TraceStep::kDropped, {}, publication.message(),
                {.publisher = publication.origin().client_hash, .reason = ToString(reason)});
}

Publisher::Outcome Publisher::PublishToGroup(Publication& publication, routing::Slot group,
                                             Ticket ticket, const Reached* reached) {
  Match(publication.message().topic);
  used_ = 0;
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (matched.shared() && matched.slot() == group) Collect(matched, publication, reached);
  }
  if (used_ == 0) {
    Drop(DropReason::kSessionEnded, publication);
    return {};
  }
  return HandOver(publication, ticket);
}

bool Publisher::MatchesGroup(std::string_view topic) {
  Match(topic);
  return std::ranges::any_of(found_.slots(), &routing::MatchedSlot::shared);
}

bool Publisher::MatchesEphemeral(std::string_view topic) {
  const auto is_ephemeral = [](routing::Destination destination) {
    return destination.kind() != routing::Destination::Kind::kShard;
  };
  Match(topic);
  return std::ranges::any_of(found_.slots(), [&](const routing::MatchedSlot& matched) {
    return matched.shared() ? std::ranges::any_of(matched.group(), is_ephemeral,
                                                  &routing::SharedDestination::destination)
                            : std::ranges::any_of(matched.destinations(), is_ephemeral);
  });
}

std::size_t Publisher::CountShards(std::string_view topic) {
  Match(topic);
  std::set<routing::Destination> shards;
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (matched.shared()) continue;
    for (const routing::Destination destination : matched.destinations()) {
      if (destination.kind() != routing::Destination::Kind::kShard) continue;
      if (!HasTag(destination) || IsAddressed(matched, destination))
        shards.insert(RemoveTag(destination));
    }
  }
  return shards.size();
}

bool Publisher::HasReader(routing::Slot group, std::string_view topic) {
  Match(topic);
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (!matched.shared() || matched.slot() != group) continue;
    return std::ranges::any_of(matched.group(), [&](const routing::SharedDestination& members) {
      return Reaches(members.destination) && CountReaders(members, topic).total != 0;
    });
  }
  return false;
}

void Publisher::PickElsewhere(const Publication& publication, std::span<const routing::Slot> had,
                              std::optional<routing::Slot> only, bool if_nobody, bool ephemeral,
                              std::vector<Elsewhere>& picks, std::uint32_t live_nodes) {
  const mqtt::MessageView& message = publication.message();
  const bool is_kept =
      !only && !GetCatalog()->empty() && streams_.Match(message.topic, message.qos);
  Match(message.topic);
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (!matched.shared() || std::ranges::count(had, matched.slot()) != 0) continue;
    if (only && *only != matched.slot()) continue;
    if (is_kept && streams_.ReplacesGroup(matched.slot(), stamp_)) continue;
    const auto is_here = [this, ephemeral](routing::Destination destination) {
      return Reaches(destination) && !IsPickedAhead(destination, ephemeral);
    };
    if (if_nobody &&
        std::ranges::any_of(matched.group(), is_here, &routing::SharedDestination::destination)) {
      continue;
    }
    const auto member =
        PickMember(ahead_picker_, matched, publication, [&](routing::Destination to) {
          const bool is_node = to.kind() == routing::Destination::Kind::kNode;
          return is_node ? (live_nodes >> to.number() & 1U) != 0 : Reaches(to);
        });
    if (member && IsPickedAhead(member->destination, ephemeral)) {
      picks.push_back({matched.slot(), member->destination});
    }
  }
}

[[gnu::always_inline]] inline void Publisher::Collect(const routing::MatchedSlot& matched,
                                                      const Publication& publication,
                                                      const Reached* reached) {
  if (!matched.shared()) {
    for (const routing::Destination destination : matched.destinations()) {
      if (reached != nullptr && IsReached(*reached, destination)) continue;
      if (HasTag(destination)) {
        CollectTagged(matched, destination);
      } else if (Reaches(destination)) {
        Add(destination, {matched.slot(), SlotPick::kEverybody});
      }
    }
    return;
  }
  if (reached != nullptr && std::ranges::count(reached->groups, matched.slot()) != 0) return;
  CollectMember(matched, publication, [this, reached](routing::Destination destination) {
    const bool told =
        reached != nullptr && reached->sections && IsPickedAhead(destination, reached->ephemeral);
    return Reaches(destination) && !told;
  });
}

template <typename Counts>
std::optional<routing::PickedMember> Publisher::PickMember(routing::SharedPicker& picker,
                                                           const routing::MatchedSlot& matched,
                                                           const Publication& publication,
                                                           const Counts& counts) {
  const std::string_view topic = publication.message().topic;
  members_.clear();
  for (const Readers readers : {Readers::kActive, Readers::kLockedOutToo}) {
    for (const routing::SharedDestination& member : matched.group()) {
      if (!counts(member.destination)) continue;
      members_.push_back(member.scopes.empty() ? member : CountReaders(member, topic, readers));
      if (members_.back().total == 0) members_.pop_back();
    }
    if (!members_.empty()) break;
  }
  if (members_.empty()) {
    std::ranges::copy_if(matched.group(), std::back_inserter(members_), counts,
                         &routing::SharedDestination::destination);
  }
  if (members_.empty()) return std::nullopt;
  return picker.Pick(matched.slot(), members_, topic, GetClientKey(publication), self_);
}

template <typename Counts>
[[gnu::noinline]] void Publisher::CollectMember(const routing::MatchedSlot& matched,
                                                const Publication& publication,
                                                const Counts& counts) {
  const auto is_unrestricted = [&counts](const routing::SharedDestination& member) {
    return member.scopes.empty() && member.total != 0 && counts(member.destination);
  };
  if (!matched.group().empty() && std::ranges::all_of(matched.group(), is_unrestricted)) {
    const routing::PickedMember any =
        picker_.Pick(matched.slot(), matched.group(), publication.message().topic,
                     GetClientKey(publication), self_);
    return Add(any.destination, Picked(matched.slot(), any));
  }
  const auto member = PickMember(picker_, matched, publication, counts);
  if (member) Add(member->destination, Picked(matched.slot(), *member));
}

[[gnu::always_inline]] inline std::size_t Publisher::PlaceTarget(routing::Destination destination) {
  constexpr auto kShard = routing::Destination::Kind::kShard;
  if (destination.kind() != kShard) {
    std::size_t at = 0;
    while (at < used_ && targets_[at].destination != destination) ++at;
    return at;
  }
  // A message may match a thousand sets. Positions left by earlier messages fail the check.
  const std::uint32_t set = SectionOf(destination);
  if (set >= set_positions_.size()) set_positions_.resize(set + std::size_t{1});
  std::size_t& at = set_positions_[set];
  const bool is_current = at < used_ && targets_[at].destination.kind() == kShard &&
                          SectionOf(targets_[at].destination) == set;
  if (!is_current) at = used_;
  return at;
}

[[gnu::always_inline]] inline void Publisher::Add(routing::Destination destination, SlotPick slot) {
  if (const std::size_t at = PlaceTarget(destination); at < used_) {
    // A section of the store is one, whatever filters call it; the greatest of its names says the
    // most.
    Target& known = targets_[at];
    known.destination = std::max(known.destination, destination);
    known.slots.push_back(slot);
    return;
  }
  if (used_ == targets_.size()) targets_.emplace_back();
  Target& target = targets_[used_++];
  target.destination = destination;
  target.slots.clear();
  target.slots.push_back(slot);
}

bool Publisher::IsAddressed(const routing::MatchedSlot& matched, routing::Destination tagged) {
  const routing::Destination shard = RemoveTag(tagged);
  // While a filter gets a route of its own, it has both destinations.
  if (IsCovered(tagged)) return !std::ranges::binary_search(matched.destinations(), shard);
  if (shard == DestinationOf(SectionOf(shard), SectionName::kSelf)) return false;
  if (std::exchange(hashed_tag_, tagged.raw() & tag::kMask) != (tagged.raw() & tag::kMask)) {
    ReadClientId(matched_topic_, GetIdLevel(tagged), client_id_);
    hashed_shard_ = routing::ShardOfClient(client_id_, GetShardCount(tagged), routed_shards_);
  }
  return hashed_shard_ == SectionOf(shard);
}

[[gnu::noinline]] void Publisher::CollectTagged(const routing::MatchedSlot& matched,
                                                routing::Destination tagged) {
  if (!IsAddressed(matched, tagged) || !Reaches(RemoveTag(tagged))) return;
  if (!IsCovered(tagged)) ++template_picks_;
  Add(RemoveTag(tagged), {matched.slot(), SlotPick::kEverybody});
}

std::size_t Publisher::CountFilters() const {
  const auto is_template = [](routing::Destination destination) {
    return HasTag(destination) && !IsCovered(destination);
  };
  return static_cast<std::size_t>(
      std::ranges::count_if(found_.slots(), [&](const routing::MatchedSlot& matched) {
        return matched.shared() || !std::ranges::all_of(matched.destinations(), is_template);
      }));
}

// The queues must come from the catalog that decides on the append. With a newer one, a group could
// be skipped for a queue that does not get the message (G11).
[[gnu::noinline]] std::span<const std::string> Publisher::ListSkippedGroups(
    const Target& catch_all, const mqtt::MessageView& message) {
  skipped_groups_ = streams_.ListReplacedGroups(message.topic, message.qos);
  for (const routing::MatchedSlot& matched : found_.slots()) {
    if (!matched.shared() ||
        std::ranges::contains(catch_all.slots, matched.slot(), &SlotPick::slot))
      continue;
    std::string name = index_.GroupAt(matched.slot(), stamp_);
    if (!name.empty() && !std::ranges::contains(skipped_groups_, name))
      skipped_groups_.push_back(std::move(name));
  }
  return skipped_groups_;
}

[[gnu::noinline]] bool Publisher::SendElsewhere(Publication& publication, const Target& target,
                                                Ticket ticket, bool is_unconfirmed) {
  const mqtt::MessageView& message = publication.message();
  const SharedBytes none;
  const SharedBytes& payload =
      message.payload.size() > mqtt::kInlinePayloadMax ? publication.shared_payload() : none;
  if (IsHandedOff(target.destination, message.qos, ticket)) {
    if (!outbox_.Append(target.destination, message, payload, publication.origin(), target.slots,
                        index_.Now())) {
      Drop(DropReason::kHandoffFull, publication);
    }
    return false;
  }
  Origin origin = publication.origin();
  origin.is_unconfirmed = is_unconfirmed;
  origin.routed_shards = routed_shards_;
  std::span<const std::string> skipped;
  if (IsCatchAll(target.destination)) [[unlikely]]
    skipped = ListSkippedGroups(target, message);
  store_->Publish(target.destination, message, payload, origin, target.slots, skipped, stamp_,
                  ticket);
  return ticket.number != 0;
}

Publisher::Outcome Publisher::HandOver(Publication& publication, Ticket ticket) {
  Outcome outcome{0, true};
  const Target* own = nullptr;
  for (const Target& target : std::span(targets_).first(used_)) {
    if (target.destination == self_) {
      own = &target;
    } else if (SendElsewhere(publication, target, ticket)) {
      ++outcome.awaited;
    }
  }
  // Last, because a delivery that published a message would overwrite the targets.
  if (own != nullptr) subscribers_->Deliver(publication, own->slots, index_.Now());
  return outcome;
}

}  // namespace tern::session
