// From a message to everybody who wants it: match, pick one member of each shared group, deliver to
// the loop's own subscribers, hand over to other loops and to shards.
//
// One per loop, used by that loop only; the store's worker has one as well (wills and QoS 2 of
// durable sessions). Messages of one loop reach each destination in the order of the calls.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/routing/index.h"
#include "broker/routing/match_buffer.h"
#include "broker/routing/shared_pick.h"
#include "broker/session/observe/counters.h"
#include "broker/session/observe/trace.h"
#include "broker/session/route/outbox.h"
#include "broker/session/route/publication.h"
#include "broker/session/route/stream_router.h"
#include "broker/session/store.h"

namespace tern::session {

// Somebody who has subscribers of its own: a reactor (ephemeral ones), or a shard (durable ones).
class Subscribers {
 public:
  // Hands the message to the subscribers of these slots. `stamp`: when they were matched.
  virtual void Deliver(Publication& publication, std::span<const SlotPick> slots,
                       routing::Stamp stamp) = 0;
  // Of a message that is being published here, for its streams.
  [[nodiscard]] virtual auth::Names NamePublisher(const Origin& /*origin*/) { return {}; }

 protected:
  ~Subscribers() = default;
};

class Publisher {
 public:
  struct Outcome {
    std::uint32_t awaited = 0;  // answers that will come for the ticket
    bool matched = false;
    bool has_no_route = false;  // of Publish(): dropped, because no filter matched
  };

  // `self` is the destination that `subscribers` are. All must outlive the publisher.
  Publisher(routing::Destination self, const routing::Index& index,
            routing::SharedStrategy strategy, std::uint64_t seed, Outbox& outbox,
            Counters& counters);

  // Wired once, before the first message.
  void Wire(Subscribers& subscribers, Store& store) {
    subscribers_ = &subscribers;
    store_ = &store;
    streams_.Wire(store);
  }
  // Of the same loop; it hears of every message while it is on().
  void TraceWith(Tracer& tracer) { tracer_ = &tracer; }

  // The newest revision.
  [[nodiscard]] const std::shared_ptr<const streams::Catalog>& GetCatalog() {
    return streams_.GetCatalog();
  }
  // Why a publish must be refused: its topic is reserved for streams, or one of them is full.
  [[nodiscard]] std::optional<DropReason> CheckStreams(std::string_view topic, mqtt::QoS qos) {
    return GetCatalog()->empty() ? std::nullopt : streams_.Check(topic, qos);
  }
  // A matching stream refuses all tenants alike.
  [[nodiscard]] bool HasFullGlobalStream(std::string_view topic) {
    return streams_.HasFullGlobalStream(topic);
  }

  // Who has a message already that is published again.
  struct Reached {
    bool reactors = false;                       // the subscribers here that share nothing
    std::span<const routing::Slot> groups = {};  // a member of each of these
    bool sections = false;                       // whoever PickElsewhere() has named
    bool ephemeral = false;                      // that includes ephemeral members
    bool nodes = false;                          // the other nodes' subscribers that share nothing
  };
  // `ticket.number` 0: no answer is wanted, and none is awaited. `reached` null: nobody has it.
  Outcome Publish(Publication& publication, Ticket ticket, const Reached* reached = nullptr);

  // What another node has matched already, for destinations of one kind here.
  struct Share {
    routing::Destination::Kind kind = routing::Destination::Kind::kReactor;
    bool plain = true;                           // for whoever subscribed it, too
    std::span<const routing::Slot> groups = {};  // shared groups that it is for
    bool every_group = false;                    // for all that have members here
    std::span<const routing::Slot> had = {};     // but these
    // The reactor that picks again for one of `groups` that has no member here.
    std::optional<routing::Destination> fallback = {};
  };
  Outcome PublishShare(Publication& publication, const Share& share, Ticket ticket);

  // A shared group whose member in another section of the store, or an ephemeral one, is to get a
  // message.
  struct Elsewhere {
    routing::Slot group;
    routing::Destination destination;
  };
  // What Publish() would choose of other sections, so that it can be written down first: whoever
  // publishes the message again then chooses nobody else. Not for the groups in `had`; of `only`,
  // if it is there; `if_nobody`: where no member of another kind is left. `ephemeral`: ephemeral
  // members count as elsewhere, too. `live_nodes` has a bit for each node that may be picked.
  void PickElsewhere(const Publication& publication, std::span<const routing::Slot> had,
                     std::optional<routing::Slot> only, bool if_nobody, bool ephemeral,
                     std::vector<Elsewhere>& picks, std::uint32_t live_nodes = UINT32_MAX);

  // Gives a message to one member of a shared group again, after the member that had it ended.
  // `reached` as for Publish().
  Outcome PublishToGroup(Publication& publication, routing::Slot group, Ticket ticket = {},
                         const Reached* reached = nullptr);

  // Whether the group has a member, anywhere, that may read the topic.
  [[nodiscard]] bool HasReader(routing::Slot group, std::string_view topic);
  // Whether any shared group subscribes to the topic.
  [[nodiscard]] bool MatchesGroup(std::string_view topic);
  // Or any ephemeral session, of any node.
  [[nodiscard]] bool MatchesEphemeral(std::string_view topic);
  // The shards with a durable subscription to the topic that is not shared.
  [[nodiscard]] std::size_t CountShards(std::string_view topic);

  // Counts and traces it.
  void Drop(DropReason reason, const Publication& publication);

 private:
  struct Target {
    routing::Destination destination;
    std::vector<SlotPick> slots;
  };

  void Match(std::string_view topic);
  void Collect(const routing::MatchedSlot& matched, const Publication& publication,
               const Reached* reached);
  // Whether the shard of a tagged destination is to get the matched message for this slot.
  [[nodiscard]] bool IsAddressed(const routing::MatchedSlot& matched, routing::Destination tagged);
  // Those of the match that are more than templates.
  [[nodiscard]] std::size_t CountFilters() const;
  void CollectTagged(const routing::MatchedSlot& matched, routing::Destination tagged);
  void CollectShare(const routing::MatchedSlot& matched, const Publication& publication,
                    const Share& share);
  // Among the members of a group at destinations that `counts` says; nothing: there are none. If
  // none of them may read the message, it is any, whose destination passes it on or drops it.
  template <typename Counts>
  [[nodiscard]] std::optional<routing::PickedMember> PickMember(routing::SharedPicker& picker,
                                                                const routing::MatchedSlot& matched,
                                                                const Publication& publication,
                                                                const Counts& counts);
  template <typename Counts>
  void CollectMember(const routing::MatchedSlot& matched, const Publication& publication,
                     const Counts& counts);
  // The groups that a catch-all must leave out: another destination or a queue gets their copy.
  [[nodiscard]] std::span<const std::string> ListSkippedGroups(const Target& catch_all,
                                                               const mqtt::MessageView& message);
  [[nodiscard]] bool IsIn(const Share& share, routing::Destination destination) const;
  [[nodiscard]] bool Reaches(routing::Destination destination) const;
  // Another section of the store, seen from one.
  [[nodiscard]] bool IsElsewhere(routing::Destination destination) const;
  [[nodiscard]] bool IsPickedAhead(routing::Destination destination, bool ephemeral) const;
  // Of several sections that are asked for groups which nobody knew, the first one chooses.
  [[nodiscard]] bool ComesFirst(const routing::MatchedSlot& matched) const;
  // Its position in targets_; `used_` if it is new, and then the caller appends it.
  [[nodiscard]] std::size_t PlaceTarget(routing::Destination destination);
  void Add(routing::Destination destination, SlotPick slot);
  Outcome HandOver(Publication& publication, Ticket ticket);
  // Returns whether an answer will come.
  bool SendElsewhere(Publication& publication, const Target& target, Ticket ticket,
                     bool is_unconfirmed = false);
  void TellMatched(const Publication& publication);

  const routing::Destination self_;
  const routing::Index& index_;
  Outbox& outbox_;
  Counters& counters_;
  routing::SharedPicker picker_;
  // For PickElsewhere(). With one picker, two picks per message would starve some members.
  routing::SharedPicker ahead_picker_;
  StreamRouter streams_{index_, counters_};
  Subscribers* subscribers_ = nullptr;
  Store* store_ = nullptr;
  Tracer* tracer_ = nullptr;
  routing::MatchBuffer found_;
  routing::Stamp stamp_;  // of found_
  std::uint16_t routed_shards_ = 0;
  std::string matched_topic_;          // likewise
  std::uint64_t matched_version_ = 0;  // likewise
  std::uint32_t hashed_tag_ = 0;       // likewise: the last template's tag; 0: none
  std::uint32_t hashed_shard_ = 0;     // of the client ID that this template finds in the topic
  std::string client_id_;
  std::size_t template_picks_ = 0;  // among the slots of the current message's targets
  std::vector<routing::SharedDestination> members_;
  std::vector<std::string> skipped_groups_;
  std::vector<Target> targets_;  // the first `used_` are of the current message
  std::size_t used_ = 0;
  std::vector<std::size_t> set_positions_;  // in targets_, by shard
};

}  // namespace tern::session
