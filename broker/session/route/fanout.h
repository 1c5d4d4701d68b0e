// From matched slots to the ephemeral subscribers of one reactor.
//
// A client that several filters of its own match gets one copy, with the highest QoS and all its
// subscription identifiers [MQTT-3.3.4-2] [MQTT-3.3.4-4], or one copy for each identifier with
// mqtt.copy_per_subscription_id. Subscriber lists are plain vectors by slot; the usual message (one
// slot) is delivered straight from the list. Home: the reactor.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/routing/local_members.h"
#include "broker/routing/local_subscribers.h"
#include "broker/session/route/handoff.h"
#include "broker/session/route/outbox.h"
#include "broker/session/route/publisher.h"
#include "broker/session/subscribe/floor_table.h"
#include "broker/session/subscribe/member_scopes.h"
#include "broker/session/subscription.h"

namespace tern::session {

class Client;
class Sessions;

// One subscription in the list of its slot: 16 bytes, which is why the options are packed.
struct Subscriber {
  Client* client = nullptr;
  std::uint32_t identifier = 0;
  std::uint32_t packed = 0;  // QoS, No Local, Retain As Published, place in the client's own list

  static Subscriber Make(Client& client, const SubscriptionOptions& options, std::uint32_t place) {
    return {&client, options.identifier,
            static_cast<std::uint32_t>(options.qos) | (options.no_local ? kNoLocal : 0U) |
                (options.retain_as_published ? kRetainAsPublished : 0U) | place << kPlaceShift};
  }
  [[nodiscard]] mqtt::QoS qos() const noexcept { return static_cast<mqtt::QoS>(packed & 3U); }
  [[nodiscard]] bool no_local() const noexcept { return (packed & kNoLocal) != 0; }
  [[nodiscard]] bool retain_as_published() const noexcept {
    return (packed & kRetainAsPublished) != 0;
  }
  [[nodiscard]] std::uint32_t place() const noexcept { return packed >> kPlaceShift; }

 private:
  static constexpr std::uint32_t kNoLocal = 4;
  static constexpr std::uint32_t kRetainAsPublished = 8;
  static constexpr unsigned kPlaceShift = 4;
};
static_assert(sizeof(Subscriber) == 16);

class Fanout final : public Subscribers, public HandoffReceiver {
 public:
  explicit Fanout(Sessions& sessions) : sessions_(sessions) {}
  Fanout(const Fanout&) = delete;
  Fanout& operator=(const Fanout&) = delete;

  void Deliver(Publication& publication, std::span<const SlotPick> slots,
               routing::Stamp stamp) override;
  [[nodiscard]] auth::Names NamePublisher(const Origin& origin) override;
  void Receive(const HandoffBatch& batch) override;

  [[nodiscard]] routing::LocalSubscribers<Subscriber>& subscribers() { return subscribers_; }
  [[nodiscard]] routing::LocalMembers<Subscriber>& members() { return members_; }
  [[nodiscard]] MemberScopes& scopes() { return scopes_; }
  // The member has lost its right to read the message. Returns true if another one will get it.
  [[nodiscard]] bool PassOn(Client& member, const MessageRef& message, routing::Slot group);
  // The member that was picked for this message has gone. Another is picked by PickWaiting(), which
  // runs at the end of the turn and returns whether there was such a message.
  void PickAgain(const MessageRef& message, routing::Slot group,
                 std::uint64_t expires_at_ms = UINT64_MAX);
  [[nodiscard]] bool PickWaiting();
  // By client and slot.
  [[nodiscard]] FloorTable& floors() { return floors_; }

 private:
  // One client's copy of a message that several slots matched.
  struct Merged {
    Client* client;
    mqtt::QoS qos;
    bool retain_as_published;
    std::uint32_t identifiers_from;  // into identifiers_
    std::uint32_t identifier_count;
    std::uint32_t only_identifier;  // with mqtt.copy_per_subscription_id, instead of those
  };

  void DeliverOne(Publication& publication, const Subscriber& subscriber,
                  std::optional<routing::Slot> group);
  void DeliverMerged(Publication& publication, std::span<const SlotPick> slots,
                     routing::Stamp stamp);
  void DeliverToMember(Publication& publication, SlotPick pick, routing::Stamp stamp);
  [[nodiscard]] bool ConcernsFloors(const Publication& publication) const {
    return publication.message().retain && floors_.Concerns(publication.origin().version);
  }

  Sessions& sessions_;
  routing::LocalSubscribers<Subscriber> subscribers_;
  routing::LocalMembers<Subscriber> members_;
  MemberScopes scopes_;
  FloorTable floors_;
  std::vector<std::pair<MessageRef, routing::Slot>> to_pick_;
  std::vector<Merged> merged_;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> identifiers_;  // index into merged_, id
  std::vector<std::uint32_t> sorted_identifiers_;
};

}  // namespace tern::session
