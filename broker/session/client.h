// One client on one network connection. It splits the input into packets, and hands each to the
// part that handles it. README.md follows a connection through the parts.
//
// The parts share its public fields, and keep everything else private. A part that waits for
// a reply pauses reading, so the packets of a connection take effect in their order.
// A Client lives on its reactor, from the accept until OnClosed().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "broker/auth/gate.h"
#include "broker/net/connection.h"
#include "broker/net/handler.h"
#include "broker/session/deliver/outbound.h"
#include "broker/session/end/deadlines.h"
#include "broker/session/end/ending.h"
#include "broker/session/handshake/auth_exchange.h"
#include "broker/session/handshake/handshake.h"
#include "broker/session/handshake/listener_options.h"
#include "broker/session/handshake/negotiation.h"
#include "broker/session/optional_parts.h"
#include "broker/session/publish/inbound.h"
#include "broker/session/subscribe/ephemeral_subscriptions.h"
#include "broker/session/subscribe/filter_request.h"
#include "broker/session/subscribe/retained_replay.h"
#include "broker/session/tenant/client_quota.h"
#include "broker/session/tenant/mount.h"
#include "storage/base/shared_text.h"

namespace tern::session {

// A client only moves forward, and may skip phases.
enum class Phase : std::uint8_t {
  kNew,
  kExchanging,  // AUTH packets, before CONNACK
  kAuthenticating,
  kClaiming,
  kConnected,
  kEnding,  // DISCONNECT was read; its publishes finish, and then the store records the end
  kClosed,  // further input has no effect
};

class Client final : public net::Handler {
 public:
  Client(Sessions& owner, net::Connection& accepted, std::uint16_t listener_number);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  net::InputResult OnBytes(net::Connection& /*connection*/,
                           std::span<const std::uint8_t> bytes) override;
  void OnDrained(net::Connection& /*connection*/) override;
  bool OnStop(net::Connection& /*connection*/) override;
  bool DelaysClose(net::Connection& /*connection*/) override;
  void OnClosed(net::Connection& /*connection*/, net::CloseCause cause) override;

  // The claim is granted, and CONNACK is written.
  void BeginServing(const ClaimAnswer& answer);
  // A message for an ephemeral session.
  void Deliver(Publication& publication, const Grant& grant) {
    if (phase != Phase::kConnected) return;
    if (is_replaying) [[unlikely]]
      return replay()->DeliverLive(publication, grant);
    outbound.Deliver(publication, grant);
  }
  // There may be room for more retained messages, or for more records of streams.
  void ContinueReplay() const;
  void PumpStreams();
  // A publish has finished, for which the end of the connection may have waited.
  void ContinueEnding();
  void PauseForReply() { connection.PauseReading(net::PauseCause::kAnswer); }
  void ResumeAfterReply() { connection.ResumeReading(net::PauseCause::kAnswer); }

  [[nodiscard]] net::ConnectionHandle handle() const noexcept { return connection.handle(); }
  [[nodiscard]] std::string_view client_id() const noexcept { return id; }
  [[nodiscard]] std::string_view tenant() const noexcept { return mount.tenant(); }
  [[nodiscard]] auth::Names GetNames() const {
    return {subject != nullptr ? subject->identity().names().user_name : "", id};
  }
  [[nodiscard]] const ListenerOptions& listener() const noexcept;
  [[nodiscard]] std::uint8_t max_qos() const noexcept;
  // In the loop's time. From CONNACK on, the time of that.
  [[nodiscard]] std::uint64_t opened_ms() const noexcept;
  // It has sent DISCONNECT or was sent away, and its end needs no further call.
  [[nodiscard]] bool is_ending() const noexcept {
    return phase == Phase::kEnding || connection.output_ended();
  }

  // These are null outside the times that README.md lists.
  [[nodiscard]] Handshake* handshake() const noexcept { return parts.Find<Handshake>(); }
  [[nodiscard]] FilterRequest* request() const noexcept { return parts.Find<FilterRequest>(); }
  [[nodiscard]] RetainedReplay* replay() const noexcept { return parts.Find<RetainedReplay>(); }
  // Creates that part at the first call.
  [[nodiscard]] Ending& ending();

  Sessions& sessions;
  net::Connection& connection;

  // The handshake sets these.
  SharedText id;                           // qualified with the tenant, once that is known
  std::unique_ptr<auth::Subject> subject;  // null: anonymous, and nothing is restricted
  Mount mount;
  std::unique_ptr<ClientQuota> quota;  // null without a tenant
  Terms terms;
  std::uint32_t id_hash = 0;

  std::uint32_t merge_place = 0;  // for Fanout
  const std::uint16_t listener_index;
  Phase phase : 3 = Phase::kNew;
  bool is_claimed : 1 = false;   // The store knows the connection, and must be told of its end.
  bool is_accepted : 1 = false;  // It has reached kConnected.
  bool is_durable : 1 = false;
  bool is_own_bridge : 1 = false;
  bool has_will : 1 = false;
  bool is_watched : 1 = false;       // Its deliveries are authorized one by one.
  bool is_replaying : 1 = false;     // It has a RetainedReplay.
  std::uint64_t opened_low_ms : 38;  // The low bits suffice for a connection of eight years.

  Outbound outbound;
  Inbound inbound;
  Deadlines deadlines;
  std::unique_ptr<EphemeralSubscriptions> subscriptions;  // The store has a durable session's.
  OptionalParts<Handshake, AuthExchange, FilterRequest, RetainedReplay, Ending> parts;

 private:
  [[nodiscard]] bool ReadFrame(std::span<const std::uint8_t> bytes, mqtt::Frame& frame,
                               net::InputResult& result);
  // Pauses reading if the packet may not take effect yet.
  [[nodiscard]] bool MustWait(const mqtt::Frame& frame);
  void Dispatch(const mqtt::Frame& frame, std::span<const std::uint8_t> rest);
};
// Every idle connection pays for this, and the allocator's next size class is 224 bytes.
static_assert(sizeof(Client) == 192);

// The parts that every client has find it by their offsets, which saves three pointers.
[[nodiscard]] inline Client& FindOwner(const void* part, std::size_t offset) noexcept {
  return *reinterpret_cast<Client*>(const_cast<char*>(static_cast<const char*>(part)) - offset);
}
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"  // supported without virtual base classes
inline Client& Outbound::owner() const noexcept {
  return FindOwner(this, offsetof(Client, outbound));
}
inline Client& Inbound::owner() const noexcept {
  return FindOwner(this, offsetof(Client, inbound));
}
inline Client& Deadlines::owner() const noexcept {
  return FindOwner(this, offsetof(Client, deadlines));
}
#pragma GCC diagnostic pop

}  // namespace tern::session
