// The door to what outlives a network connection: who is connected, durable sessions with their
// subscriptions and queues, retained messages and wills.
//
// Everything is asynchronous: a request is taken at once and answered later through StoreEvents on
// the same loop, in the order of the requests of one connection. Each loop has its own Store
// object. Requests that name a connection which the store no longer knows (its End was taken, or
// another client took the session over) have no effect and no answer, except that a Claim and an
// End are always answered. An answer never comes from within the request. Messages and spans are
// only borrowed for the length of a call.
//
// A session is *durable* when the store has a record of it. A client without a record and with
// expiry 0 is *ephemeral*: the store knows its connection and its will, the rest lives on its loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/identity.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/net/connection_handle.h"
#include "broker/routing/index.h"
#include "broker/session/bridge_claim.h"
#include "broker/session/message.h"
#include "broker/session/presence.h"
#include "broker/session/retained_version.h"
#include "broker/session/subscription.h"
#include "broker/streams/calls.h"
#include "storage/base/shared_bytes.h"
#include "storage/base/shared_text.h"

namespace tern::tenancy {
class Ledger;
}  // namespace tern::tenancy

namespace tern::session {

// A store may be in sections, each with a leader of its own. What the index calls a section: the
// one on this node, for its own subscribers; the one that leads on another node, for what that has
// told; and for a filter that stands for all that is not told yet. Each name has one writer, so
// that an office that ends here and one that begins there do not take away each other's filters. A
// message that several match names the last of them.
enum class SectionName : std::uint8_t { kSelf = 0, kElsewhere = 1, kCatchAll = 2 };
inline constexpr std::uint32_t kSectionNames = 3;
[[nodiscard]] constexpr routing::Destination DestinationOf(std::uint32_t section,
                                                           SectionName name) noexcept {
  return routing::Destination::Shard(section * kSectionNames + static_cast<std::uint32_t>(name));
}
[[nodiscard]] constexpr std::uint32_t SectionOf(routing::Destination shard) noexcept {
  return shard.number() / kSectionNames;
}
[[nodiscard]] constexpr bool IsCatchAll(routing::Destination shard) noexcept {
  return shard == DestinationOf(SectionOf(shard), SectionName::kCatchAll);
}

// One matched slot of a message: everybody who subscribed it, or, for a shared group, the member
// with this ordinal.
struct SlotPick {
  static constexpr std::uint32_t kEverybody = UINT32_MAX;
  // Set in `member` when the ordinal counts the members that are not connected.
  static constexpr std::uint32_t kOffline = 1U << 31;

  routing::Slot slot;
  std::uint32_t member = kEverybody;

  [[nodiscard]] bool shared() const noexcept { return member != kEverybody; }
};

[[nodiscard]] inline std::uint32_t HashClientId(std::string_view client_id) noexcept {
  return static_cast<std::uint32_t>(std::hash<std::string_view>{}(client_id));
}

// Who published a message: for No Local, and for the shared strategy hash_client.
struct Origin {
  net::ConnectionHandle connection;
  std::uint32_t client_hash = 0;
  // Only a route template has matched, so the shard's leader finds out whether anybody subscribes.
  bool is_unconfirmed = false;
  std::uint16_t routed_shards = 0;  // routing::Index::routed_shards() at the match; not forwarded
  RetainedVersion version = {};     // of the stored value, if the message is its live copy
};

// Names a request of a connection to which an answer is owed.
struct Ticket {
  net::ConnectionHandle connection;
  std::uint64_t number = 0;  // 0: no answer is wanted
};

struct Will {
  MessageRef message;
  std::uint32_t delay_s = 0;
  // In whose name it is published: asked again when that happens.
  std::shared_ptr<const auth::Identity> owner;
};

struct ClaimRequest {
  // Set in `window` if the store may enlarge it.
  static constexpr std::uint32_t kWindowGrows = 1U << 16U;
  // With it, the higher bits hold the keep alive in seconds. 0: it sets no limit.
  static constexpr std::uint32_t kKeepAliveShift = 17;

  net::ConnectionHandle connection;
  SharedText client_id;
  bool clean_start = false;
  std::uint32_t expiry_s = 0;  // mqtt::kSessionNeverExpires: until somebody deletes it
  std::optional<Will> will;
  std::uint32_t window = 0;  // most deliveries of QoS > 0 in flight
  std::string user_name;     // verified; a session is resumed by the user who began it only
  std::optional<BridgeClaim> bridge = {};
  std::optional<PresenceClaim> presence = {};
  bool protects_sessions = false;  // refused if the client identifier is another user's
  // Set where the user name does not tell what the client may read (Gate::DecidesByName).
  std::shared_ptr<const auth::Identity> identity = {};
  // Its tenant has no room for another connection, or for another session.
  bool must_take_over = false;
  bool must_find_session = false;
};

// A subscription of a durable session that may read a stream or join a queue.
struct StreamSubscription {
  std::string text;
  SubscriptionOptions options;
  std::vector<std::uint64_t> position = {};  // see streams::DecodePosition()
};

struct ClaimAnswer {
  bool session_present = false;
  bool durable = false;
  // Packet identifiers of the session's QoS 2 publishes that were accepted and not released.
  std::vector<std::uint16_t> unreleased = {};

  // The rest answers a bridge's claim only.
  struct Filter {
    std::string text;
    mqtt::QoS qos = mqtt::QoS::k0;
  };
  std::vector<Filter> filters = {};  // the session's subscriptions
  // Set if the claim is refused because another node runs the bridge: that node's definition, or 0.
  std::optional<std::uint64_t> runner_definition = {};

  bool belongs_to_other_user = false;  // refused; see ClaimRequest::protects_sessions
  bool needs_connection = false;       // refused; see ClaimRequest::must_take_over
  bool needs_session = false;          // refused; see ClaimRequest::must_find_session
  // Null if there are none. Boxed, or it would enlarge every event.
  std::shared_ptr<const std::vector<StreamSubscription>> streams = {};

  [[nodiscard]] bool is_refused() const {
    return runner_definition || belongs_to_other_user || needs_connection || needs_session;
  }
};

struct EndRequest {
  net::ConnectionHandle connection;
  bool publish_will = false;
  std::optional<std::uint32_t> expiry_s;  // a new Session Expiry Interval, from DISCONNECT
  std::uint64_t sent_up_to = 0;           // highest sequence number that was sent to the client
  DisconnectReason reason = DisconnectReason::kUnknown;  // for presence
  bool has_published = true;  // false: no other node can be getting a message of it
};

// One delivery of a durable session. With QoS 0 `sequence` is 0 and the delivery may be dropped, or
// it is not 0 and the store awaits Finished() when it is written (retained messages of a new
// subscription, and mqtt.queue_qos0).
struct Delivery {
  std::uint64_t sequence = 0;
  mqtt::QoS qos = mqtt::QoS::k0;  // as granted
  bool duplicate = false;
  bool retain = false;
  std::uint32_t expiry_s = mqtt::kNoExpiry;  // what is left of it now
  std::span<const std::uint32_t> subscription_identifiers;
  MessageRef message;
};

// Called on the loop of the connection. A handle may name a connection that has gone meanwhile.
class StoreEvents {
 public:
  virtual ~StoreEvents() = default;

  virtual void OnClaimed(net::ConnectionHandle connection, const ClaimAnswer& answer) = 0;
  // Another client claimed the same identifier: close, then send End.
  virtual void OnTakenOver(net::ConnectionHandle connection) = 0;
  // The end of the connection is recorded; a will that was not to be published will never be.
  virtual void OnEnded(net::ConnectionHandle connection) = 0;

  // One code a filter, in their order.
  virtual void OnSubscribed(net::ConnectionHandle connection,
                            std::span<const mqtt::Reason> codes) = 0;
  virtual void OnUnsubscribed(net::ConnectionHandle connection,
                              std::span<const mqtt::Reason> codes) = 0;

  // The durable subscribers of one shard have the message (Publish), or it is received
  // (ReceiveQos2).
  virtual void OnPublished(Ticket ticket, bool matched) = 0;
  virtual void OnRetainedSet(Ticket ticket, mqtt::Reason reason) = 0;
  // Replaces a successful OnRetainedSet() if the store knows the write's version.
  virtual void OnRetainedStored(Ticket ticket, const RetainedVersion& /*version*/) {
    OnRetainedSet(ticket, mqtt::Reason::kSuccess);
  }
  virtual void OnRetainedFloor(Ticket /*ticket*/, const RetainedFloor& /*floor*/) {}
  virtual void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                              mqtt::Reason reason) = 0;

  virtual void OnDelivery(net::ConnectionHandle connection, const Delivery& delivery) = 0;
  // The client's PUBREC is recorded: (again) send PUBREL for this delivery.
  virtual void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) = 0;

  // A page of a retained scan; `next` continues it, nothing ends it.
  virtual void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                              std::span<const MessageRef> messages,
                              const std::optional<std::string>& next) = 0;
  virtual void OnStreamReply(net::ConnectionHandle /*connection*/,
                             const std::shared_ptr<const streams::Reply>& /*reply*/) {}
};

class Store {
 public:
  virtual ~Store() = default;

  // Asks for the client identifier. Answered when the previous owner, if there is one, has ended.
  virtual void Claim(ClaimRequest request) = 0;
  virtual void End(const EndRequest& request) = 0;

  // Durable sessions only. The answer comes when every publish accepted from now on sees the
  // change. Retained messages that the subscription asks for come as deliveries afterwards.
  virtual void Subscribe(net::ConnectionHandle connection,
                         std::vector<Subscription> subscriptions) = 0;
  virtual void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) = 0;

  // Hands a message to the durable subscribers of `slots` in one shard. Answered with OnPublished
  // when `ticket.number` is not 0 and the message is safe. A catch-all also reaches the shared
  // groups that the match has missed, except for the `skipped` ones, each named "share/filter".
  virtual void Publish(routing::Destination shard, const mqtt::MessageView& message,
                       const SharedBytes& shared_payload, const Origin& origin,
                       std::span<const SlotPick> slots, std::span<const std::string> skipped,
                       routing::Stamp stamp, Ticket ticket) = 0;

  // QoS 2 of a durable publisher: remembers the identifier and passes the message on, once, to
  // everybody (retained store included). Answered with OnPublished.
  virtual void ReceiveQos2(const Origin& origin, std::uint16_t packet_id,
                           const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           Ticket ticket) = 0;
  virtual void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) = 0;

  // Delivery `sequence` of a durable session is finished, or (QoS 2) received.
  virtual void Finished(net::ConnectionHandle connection, std::uint64_t sequence) = 0;
  // The same. `slack`: so many acknowledgements of this client may be delayed without stalling its
  // deliveries.
  virtual void FinishedWithSlack(net::ConnectionHandle connection, std::uint64_t sequence,
                                 std::uint32_t /*slack*/) {
    Finished(connection, sequence);
  }
  virtual void Received(net::ConnectionHandle connection, std::uint64_t sequence) = 0;

  // Sets, or with an empty payload deletes, the retained message of its topic. Answered when
  // `ticket.number` is not 0. A client's write of QoS 0 is not repeated to a new leader; its answer
  // is then kServerUnavailable.
  virtual void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           Ticket ticket) = 0;
  // Asks for the next page (at most `count` messages) of the retained messages that match `filter`;
  // an empty cursor begins. The page does not wait for live copies that `floor` covers (G7).
  virtual void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                            std::string_view filter, std::string_view cursor, std::uint32_t count,
                            const RetainedFloor& floor) = 0;

  // False if no write with a version has been requested, so every floor is empty. Any thread.
  [[nodiscard]] virtual bool NeedsRetainedFloor() const { return false; }
  // Answered with a floor that covers every write which these filters match (none: any write) and
  // which was stored before the request. Shards that do not answer in time are left out.
  virtual void ReadRetainedFloor(Ticket /*ticket*/, std::span<const std::string> /*filters*/) {}

  // Null if this store counts no tenants. Any thread.
  [[nodiscard]] virtual tenancy::Ledger* GetLedger() const { return nullptr; }

  // Null if this store keeps no streams. Any thread.
  [[nodiscard]] virtual const streams::CatalogSource* GetCatalog() const { return nullptr; }
  // Appends a message to partitions of one shard. Answered like Publish().
  virtual void Append(std::uint32_t /*shard*/, std::span<const streams::PartitionKey> /*targets*/,
                      const mqtt::MessageView& /*message*/, const SharedBytes& /*shared_payload*/,
                      Ticket /*ticket*/) {}
  // See broker/streams/calls.h. The connection needs no claim, and must cancel what it leaves open.
  virtual void CallStream(net::ConnectionHandle /*connection*/, streams::Call&& /*call*/) {}
};

}  // namespace tern::session
