// The session store in memory: who is connected, durable sessions, retained messages, wills.
//
// One object, one thread, no I/O: requests in, answers out through StoreEvents, time as a
// parameter. What it holds is gone with the process. It is also one shard of the routing index:
// durable subscribers are its own, and whatever it publishes itself (wills, QoS 2 of durable
// publishers) goes through the Publisher of its loop. Requests are taken in the order in which they
// come.
//
//   claim: nobody owns the identifier -> granted
//          somebody does -> the owner is told (OnTakenOver), granted when its End has come (G5)
//   end:   will published, scheduled or dropped; then the session waits for its expiry or goes
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/routing/index.h"
#include "broker/routing/keyed_hash.h"
#include "broker/routing/local_members.h"
#include "broker/routing/local_subscribers.h"
#include "broker/session/observe/counters.h"
#include "broker/session/route/publisher.h"
#include "broker/session/store.h"
#include "broker/store/leader/store_counters.h"
#include "broker/store/retained/retained_view.h"
#include "storage/base/shared_text.h"
#include "tests/model/durable_session.h"

namespace tern::replica {

class MemoryStore final : public session::Store, public session::Subscribers {
 public:
  struct Environment {
    session::StoreEvents& events;
    routing::Index& index;
    const config::Mqtt& settings;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
  };

  explicit MemoryStore(const Environment& environment);
  ~MemoryStore() override;

  static constexpr routing::Destination kSelf = routing::Destination::Shard(0);

  // Asked before a will is published in somebody's name; set before the first request.
  void Guard(const auth::Gate& gate) { gate_ = &gate; }

  // Time goes on: wills and expiries that are due happen. `now_ms` never goes back.
  void Advance(std::int64_t now_ms);
  // When Advance() has something to do next; nothing if never.
  [[nodiscard]] std::optional<std::int64_t> NextDeadline() const;
  [[nodiscard]] const StoreCounters& store_counters() const { return store_counters_; }

  // session::Store
  void Claim(session::ClaimRequest request) override;
  void End(const session::EndRequest& request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
  void Publish(routing::Destination shard, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, std::span<const std::string> skipped,
               routing::Stamp stamp, session::Ticket ticket) override;
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count,
                    const session::RetainedFloor& floor) override;

  // session::Subscribers: a message for durable subscribers.
  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp) override;

 private:
  struct ScheduledWill {
    session::Will will;
    std::int64_t at_ms = INT64_MAX;  // after the connection has ended
  };
  // A client identifier that is connected, has a session, or owes a will.
  // Most are connected and nothing else, so that they are small.
  struct Client {
    explicit Client(const SharedText& client_id) : id(client_id) {}

    const SharedText id;
    net::ConnectionHandle owner;
    std::unique_ptr<DurableSession> session;  // null: ephemeral
    std::unique_ptr<ScheduledWill> will;      // null: none
  };
  // Keyed, because clients choose their identifiers.
  struct HashOfId {
    using is_transparent = void;
    HashOfId() : key(routing::HashKey::Random()) {}
    std::size_t operator()(std::string_view id) const noexcept { return routing::SipHash(key, id); }
    std::size_t operator()(const Client& client) const noexcept {
      return (*this)(client.id.view());
    }
    routing::HashKey key;
  };
  struct SameId {
    using is_transparent = void;
    bool operator()(const Client& a, const Client& b) const noexcept { return a.id == b.id; }
    bool operator()(const Client& a, std::string_view b) const noexcept { return a.id == b; }
    bool operator()(std::string_view a, const Client& b) const noexcept { return b.id == a; }
  };
  struct Subscriber {
    Client* client;
    StoredSubscription* subscription;
  };
  struct Copy {  // of one message for one client that several filters matched
    Client* client;
    mqtt::QoS qos;
    bool retain_as_published;
    std::vector<std::uint32_t> identifiers;
  };

  struct CopyOrigin {
    std::optional<routing::Slot> group;  // picked from this shared group
    bool replay = false;                 // a retained message for a new subscription
  };

  Client& FindOrMake(const SharedText& id);
  void Grant(Client& client, session::ClaimRequest request);
  void EndSession(Client& client);
  void EndOwner(Client& client, const session::EndRequest& request);
  void EraseIfIdle(Client& client);
  [[nodiscard]] Client* OwnerOf(net::ConnectionHandle connection);
  [[nodiscard]] Client* DurableOwnerOf(net::ConnectionHandle connection);

  void PublishWill(Client& client);
  [[nodiscard]] bool MayPublish(const session::Will& will) const;
  void PublishMessage(const Client& publisher, const mqtt::MessageView& message,
                      const SharedBytes& shared_payload, const session::Origin& origin);
  void SetDeadline(Client& client);
  void ClearDeadline(Client& client);
  [[nodiscard]] static std::int64_t DeadlineOf(const Client& client);

  [[nodiscard]] mqtt::Reason AddSubscription(Client& client, session::Subscription&& asked);
  void RemoveSubscription(StoredSubscription& subscription);
  void SetMembersConnected(Client& client, bool connected);

  void Collect(const session::Publication& publication, const Subscriber& subscriber);
  void DeliverToMember(session::Publication& publication, session::SlotPick pick,
                       routing::Stamp stamp);
  void DeliverCopy(session::Publication& publication, Copy copy, const CopyOrigin& from);
  void Feed(Client& client);
  void FillFromReplay(Client& client);
  void ReleaseHeld(Client& client);
  [[nodiscard]] QueueLimits Limits() const;

  const Environment environment_;
  const auth::Gate* gate_ = nullptr;
  StoreCounters store_counters_;
  std::unordered_set<Client, HashOfId, SameId> clients_;
  // Claims that wait until the owner has ended.
  std::unordered_map<Client*, session::ClaimRequest> waiting_;
  std::unordered_map<net::ConnectionHandle, Client*> owners_;  // waiting claims included
  std::set<std::pair<std::int64_t, Client*>> deadlines_;
  routing::LocalSubscribers<Subscriber> subscribers_;
  routing::LocalMembers<Subscriber> members_;
  RetainedView retained_;
  std::vector<Copy> copies_;
  const Client* publisher_ = nullptr;  // of what the store publishes itself, while it does
  std::int64_t now_ms_ = 0;
  std::int64_t retained_sweep_ms_ = 0;
  std::uint32_t mark_ = 0;
  bool filling_ = false;  // FillFromReplay is at work
};

}  // namespace tern::replica
