// The codec of the stream that carries routes and messages between two nodes (FORMAT.md).
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/session/store.h"
#include "broker/store/body/body_receiver.h"
#include "broker/store/protocol/route_key.h"
#include "broker/store/state/entry.h"
#include "storage/base/fields.h"

namespace tern::replica {

// Whose subscriptions a route stands for: a node's ephemeral clients, or a shard's sessions.
class RouteOwner {
 public:
  static constexpr RouteOwner Node() { return RouteOwner(0); }
  static constexpr RouteOwner Shard(std::uint32_t shard) { return RouteOwner(shard + 1); }

  [[nodiscard]] constexpr bool is_shard() const { return number_ != 0; }
  [[nodiscard]] constexpr std::uint32_t shard() const { return number_ - 1; }
  auto operator<=>(const RouteOwner&) const = default;  // NOLINT(modernize-use-nullptr): no pointer

 private:
  explicit constexpr RouteOwner(std::uint32_t number) : number_(number) {}

  std::uint32_t number_;
};

struct Route {
  std::string_view share;  // empty: not a shared group
  std::string_view filter;
  std::uint32_t connected = 0;  // members of the group
  std::uint32_t total = 0;      // likewise, or 1 for a filter; 0 withdraws the route
  std::string scopes = {};      // see routing::SharedDestination; from cluster format 12 on
  std::uint8_t id_level = 0;    // see RouteKey; from cluster format 13 on
};

// What precedes a message for another node's ephemeral clients.
struct Envelope {
  Source item;  // the outbox item that the message is, unless `oldest` is 0
  session::Origin origin;
  bool plain = false;               // also for subscriptions that are not shared
  std::vector<std::string> groups;  // "share/filter": for one member of each
  bool is_logged_pick = false;      // of an item: `groups` get it once, whichever leader sends it
};

// A full set of routes stands between a begin and an end. `term`: of a shard's leader, else 0.
void EncodeRoutesBegin(FieldWriter& out, RouteOwner owner, std::uint64_t term);
void EncodeRoute(FieldWriter& out, RouteOwner owner, const Route& route);
void EncodeRoutesEnd(FieldWriter& out, RouteOwner owner);
// The message has to follow.
void EncodeEnvelope(FieldWriter& out, const Envelope& envelope);

// Receives the operations of a record. Views are valid during the call.
class PeerRecordHandler {
 public:
  virtual void OnRoutesBegin(RouteOwner owner, std::uint64_t term) = 0;
  virtual void OnRoute(RouteOwner owner, const Route& route) = 0;
  virtual void OnRoutesEnd(RouteOwner owner) = 0;
  virtual void OnMessage(const Envelope& envelope, const mqtt::MessageView& message,
                         const SharedBytes& shared_payload) = 0;

 protected:
  ~PeerRecordHandler() = default;
};

enum class PeerRecordContent : std::uint8_t {
  kInvalid,   // the operations before the invalid one have been handled
  kOnlyQos0,  // its acknowledgement may be delayed
  kAwaited,
};

[[nodiscard]] PeerRecordContent DecodePeerRecord(std::span<const std::uint8_t> bytes,
                                                 BodyReceiver& bodies, PeerRecordHandler& handler);

}  // namespace tern::replica
