// All clients of one reactor, and what they share: the store's door, the publisher, the subscriber
// lists, the frame builder, the counters.
//
// It makes a Client for each accepted connection, passes the store's answers on to the client they
// are for, and does once per turn what is done per turn. Life: made by the composition root after
// its reactor, destroyed after the reactor has ended. Home: the reactor's thread, except
// counters().
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/admission/disk_gauge.h"
#include "broker/admission/guard.h"
#include "broker/admission/pressure.h"
#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/net/address.h"
#include "broker/net/door.h"
#include "broker/net/handler.h"
#include "broker/net/reactor.h"
#include "broker/net/timer_wheel.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/bridge_login.h"
#include "broker/session/client_history.h"
#include "broker/session/counters.h"
#include "broker/session/fanout.h"
#include "broker/session/global_backlog.h"
#include "broker/session/limit_log.h"
#include "broker/session/listener_options.h"
#include "broker/session/outbox.h"
#include "broker/session/page_budget.h"
#include "broker/session/publisher.h"
#include "broker/session/rate_limit.h"
#include "broker/session/route_feed.h"
#include "broker/session/store.h"
#include "broker/session/tenant_meter.h"
#include "broker/session/trace.h"
#include "broker/session/unanswered.h"
#include "storage/base/line_limit.h"

namespace tern::hook {
class Hooks;
class Link;
}  // namespace tern::hook

namespace tern::session {

class Client;

// How a connection ended, for the log.
struct End {
  std::string_view client_id;
  std::string_view user_name;
  const net::PeerAddress& peer;
  mqtt::Reason reason;
  std::string_view why;
  std::string_view rule;  // what refused the client, if something did
  bool by_client;
  bool accepted;  // it had its CONNACK
  std::string_view cause;
};

class Sessions final : public net::HandlerFactory,
                       public StoreEvents,
                       private net::TurnHook,
                       private net::TimerOwner {
 public:
  struct Environment {
    net::Reactor& reactor;
    const config::Mqtt& settings;
    routing::EpochDomain& epochs;
    routing::Index& index;
    auth::Gate::Environment access;
    std::uint64_t seed;
    // Of listeners that do not say otherwise.
    auth::ListenerPolicy policy = {};
    // A denied publish of a client before 5.0 ends its connection.
    bool close_denied = false;
    std::uint64_t handoff_bytes_max = Outbox::kBytesMax;  // to one other reactor, see Outbox
    admission::Guard* guard = nullptr;                    // null: everybody may stay
    const admission::PressureGauge* pressure = nullptr;   // null: memory has no budget
    PublishRates rates = {};                              // of each client
    const admission::DiskGauge* disk = nullptr;           // null: there is always room
    const config::Presence* presence = nullptr;           // null: off
    RouteFeed* routes = nullptr;                          // null: there is no other node
    hook::Hooks* hooks = nullptr;                         // null: none
    bool drop_denied_wills = false;                       // instead of refusing the connection
    net::Door* door = nullptr;  // counts and logs clients that are rejected for memory
    std::uint64_t publish_bytes_max = UINT64_MAX;  // of publishes that wait for the store
    std::size_t resumed_clients_max = 16;          // admitted while memory is full
    bool protect_sessions = false;                 // auth.protect_sessions
    std::function<bool()> is_drained = nullptr;    // null on a single node
    std::size_t history_clients = 2048;
    std::uint64_t stream_page_bytes = std::uint64_t{64} << 20U;  // see PageBudget
    std::size_t reactors = 1;                                    // of the node
    bool requires_tenant = false;                                // tenancy.required
    bool expects_tenants = false;  // the configuration mentions them, though none may exist yet
    // Null without tenancy.auto_create. Does not block. Calls `done` once, on any thread, when the
    // tenant is in force on all nodes or could not be created.
    std::function<void(std::string tenant, std::function<void(mqtt::Reason)> done)> create_tenant =
        nullptr;
  };

  explicit Sessions(const Environment& environment);
  ~Sessions() override;
  Sessions(const Sessions&) = delete;
  Sessions& operator=(const Sessions&) = delete;

  // Wired once, before the reactor starts: the door to the store, and every reactor's fan-out in
  // the order of their numbers.
  void Wire(Store& store, std::span<Sessions* const> all);

  // net::HandlerFactory
  net::Handler* MakeHandler(net::Connection& connection) override {
    return MakeClient(connection, 0);
  }
  net::Handler* MakeClient(net::Connection& connection, std::uint16_t listener);

  // Before the reactor starts. Returns the listener's index; 0 has Environment::policy.
  std::uint16_t AddListener(ListenerOptions options);
  [[nodiscard]] const ListenerOptions& listener(std::uint16_t index) const noexcept {
    return listeners_[index];
  }
  [[nodiscard]] bool drops_denied_wills() const noexcept { return environment_.drop_denied_wills; }

  [[nodiscard]] bool is_drained() const {
    return environment_.is_drained && environment_.is_drained();
  }
  [[nodiscard]] bool protects_sessions() const noexcept { return environment_.protect_sessions; }
  [[nodiscard]] bool requires_tenant() const noexcept { return environment_.requires_tenant; }
  [[nodiscard]] bool uses_tenants() const noexcept {
    return environment_.expects_tenants || gate_.has_tenants();
  }
  [[nodiscard]] const auto& tenant_creator() const noexcept { return environment_.create_tenant; }

  // StoreEvents: each goes to the client of the connection, if it is still there.
  void OnClaimed(net::ConnectionHandle connection, const ClaimAnswer& answer) override;
  void OnTakenOver(net::ConnectionHandle connection) override;
  void OnEnded(net::ConnectionHandle connection) override;
  void OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnUnsubscribed(net::ConnectionHandle connection,
                      std::span<const mqtt::Reason> codes) override;
  void OnPublished(Ticket ticket, bool matched) override;
  void OnRetainedSet(Ticket ticket, mqtt::Reason reason) override;
  void OnRetainedStored(Ticket ticket, const RetainedVersion& version) override;
  void OnRetainedFloor(Ticket ticket, const RetainedFloor& floor) override;
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) override;
  void OnDelivery(net::ConnectionHandle connection, const Delivery& delivery) override;
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const MessageRef> messages,
                      const std::optional<std::string>& next) override;
  void OnStreamReply(net::ConnectionHandle connection,
                     const std::shared_ptr<const streams::Reply>& reply) override;

  // The other nodes know what this connection has subscribed (RouteFeed::Await).
  void OnRoutesKnown(net::ConnectionHandle connection);

  // The client of a connection, or null when it has gone.
  [[nodiscard]] Client* Find(net::ConnectionHandle handle) noexcept;
  // Who hears about the client of a bridge's connection; null ends that.
  void SetBridgeObserver(net::ConnectionHandle handle, BridgeObserver* observer);
  [[nodiscard]] BridgeObserver* FindBridgeObserver(net::ConnectionHandle handle) const;
  // Destroys the client.
  void Forget(Client& client);
  // New files that say who may do what: in force for everybody from now on; clients whom they do
  // not know any more are let go in the turns that follow.
  void UseAccess(std::shared_ptr<const auth::AccessSet> access);
  // Closes, over the next turns, the clients whose credentials or certificates were revoked.
  void RecheckCredentials();
  // The loop time at which the subject's credentials expire; UINT64_MAX: never. If a step of the
  // wall clock brings that time forward, Client::CheckStillKnown() is called for every client.
  [[nodiscard]] std::uint64_t WatchExpiry(const auth::Subject& subject);
  // Switches the gate to the newest run-time users, roles and bans, which may stop bridges.
  void RefreshAccounts();
  // Applies the newest run-time users, roles and bans to all clients, incrementally, and then calls
  // `done`. Must not be called again before that.
  void EnforceAccounts(std::function<void()> done);
  // How much each client may publish from now on.
  void UseRates(const PublishRates& rates);
  // By the slot of their connections; null where there is none.
  [[nodiscard]] std::span<const std::unique_ptr<Client>> clients() const noexcept {
    return clients_;
  }
  // Ends every client's connection at once: nothing more is written, not even what waits.
  void DropAll(std::string_view why);

  // A message for one member of a shared group whose last choice has gone; picked again at the end
  // of the turn.
  void PickAgain(Publication& publication, routing::Slot group) {
    PickAgain(publication.stored(), group);
  }
  void PickAgain(const MessageRef& message, routing::Slot group) {
    pick_again_.emplace_back(message, group);
  }

  // Messages are told to it while it is on().
  [[nodiscard]] Tracer& tracer() noexcept { return tracer_; }
  // The same of what happens at one client, whose identifier is looked up.
  void TellTrace(TraceStep step, net::ConnectionHandle client, const mqtt::MessageView& message,
                 Tracer::Details details);

  // Properties of a message in their forwarded form; good until the next call.
  [[nodiscard]] std::span<const std::uint8_t> EncodeForwarded(
      const mqtt::MessageProperties& properties);
  // For Client::QualifyTopic().
  [[nodiscard]] std::string& topic_buffer() noexcept { return topic_buffer_; }
  // An identifier that no client of the cluster has [MQTT-3.1.3-6].
  [[nodiscard]] std::string MakeClientId(std::string_view prefix);
  [[nodiscard]] static std::uint32_t HashClientId(std::string_view client_id) noexcept;
  void LogConnect(const Client& client, bool clean_start, bool session_present);
  void LogEnd(const End& end);
  [[nodiscard]] LimitLog& limit_log() noexcept { return limit_log_; }
  [[nodiscard]] ClientHistory& history() noexcept { return history_; }
  // Notes dropped messages in the history of the connection's client, if it is still there.
  void RecordDrop(net::ConnectionHandle connection, Direction direction, DropReason reason,
                  std::string_view topic, std::uint64_t count = 1);
  // A PUBLISH that came in the turn of `since_ns` (0: this one) is being answered.
  void CountPublishAck(bool durable, std::uint64_t since_ns) noexcept {
    if (since_ns == 0) {
      ++acks_of_turn_;
      return;
    }
    // Publishes that arrived together are mostly answered together.
    LateAcks& acks = late_acks_[durable ? 1 : 0];
    const std::uint64_t elapsed_ns = now_ns() - since_ns;
    if (acks.elapsed_ns != elapsed_ns) ObserveLateAcks(durable);
    acks = {elapsed_ns, acks.count + 1};
  }

  void Arm(net::Timer& timer, std::uint64_t due_ms) noexcept {
    environment_.reactor.timers().Arm(timer, due_ms);
  }
  [[nodiscard]] std::uint64_t now_ms() const noexcept { return environment_.reactor.now_ms(); }
  [[nodiscard]] std::uint64_t now_ns() const noexcept { return environment_.reactor.now_ns(); }
  [[nodiscard]] const config::Mqtt& settings() const noexcept { return environment_.settings; }
  // Null: off.
  [[nodiscard]] const config::Presence* presence() const noexcept { return environment_.presence; }
  [[nodiscard]] Counters& counters() noexcept { return counters_; }
  [[nodiscard]] mqtt::FrameBuilder& frames() noexcept { return frames_; }
  // For queued messages, which may be sent in the middle of another message's fan-out.
  [[nodiscard]] mqtt::FrameBuilder& queue_frames() noexcept { return queue_frames_; }
  [[nodiscard]] Publisher& publisher() noexcept { return publisher_; }
  [[nodiscard]] Store& store() noexcept { return *store_; }
  [[nodiscard]] auth::Gate& gate() noexcept { return gate_; }
  [[nodiscard]] const auth::GateCounters& gate_counters() const noexcept {
    return gate_.counters();
  }
  // Null: no hook is configured.
  [[nodiscard]] hook::Link* hooks() const noexcept { return hooks_.get(); }
  [[nodiscard]] Fanout& fanout() noexcept { return fanout_; }
  [[nodiscard]] Outbox& outbox() noexcept { return outbox_; }
  [[nodiscard]] routing::Index& index() noexcept { return environment_.index; }
  // Null: there is no other node.
  [[nodiscard]] RouteFeed* routes() const noexcept { return environment_.routes; }
  void RouteChanged(std::string_view share, std::string_view filter) {
    if (environment_.routes != nullptr) environment_.routes->Changed(share, filter);
  }
  // This reactor, as the index knows it.
  [[nodiscard]] routing::Destination self() const noexcept {
    return routing::Destination::Reactor(environment_.reactor.id());
  }
  [[nodiscard]] const auth::Subject& nobody() const noexcept { return *nobody_; }
  [[nodiscard]] bool closes_denied() const noexcept { return environment_.close_denied; }
  [[nodiscard]] const Counters& counters() const noexcept { return counters_; }
  [[nodiscard]] net::Reactor& reactor() noexcept { return environment_.reactor; }
  // Nothing may be taken that has to be stored.
  [[nodiscard]] bool disk_full() const noexcept {
    return environment_.disk != nullptr && environment_.disk->any_full();
  }
  [[nodiscard]] bool LacksDiskSpace(std::string_view topic, std::uint64_t bytes, bool retain) {
    const admission::DiskGauge* const disk = environment_.disk;
    if (disk == nullptr) return false;
    if (!disk->any_full() && !disk->MayOverrun(bytes + unanswered_.payload_bytes)) [[likely]]
      return false;
    return DiskRejects(topic, bytes, retain);
  }
  [[nodiscard]] bool MayOverrunDisk(std::uint64_t payload_bytes) const noexcept {
    return environment_.disk != nullptr && environment_.disk->MayOverrun(payload_bytes);
  }
  // Whether the topic's tenant has reached max_stored_bytes.
  [[nodiscard]] bool IsTenantFull(std::string_view topic) {
    if (!topic.starts_with('$') || ledger_ == nullptr) return false;
    ledger_->Refresh(full_tenants_);
    return full_tenants_.Contains(topic);
  }
  // Of the node; UINT64_MAX: none.
  [[nodiscard]] std::uint64_t GetMemoryBudget() const noexcept;
  // Whether more QoS 0 messages may wait for a slow subscriber. If it is global, it has
  // `tenant_bytes` of the next message's tenant, which must stay within its share.
  [[nodiscard]] bool HasMemoryForBursts(std::uint64_t tenant_bytes) const noexcept;
  // What the clients of all tenants may hold on this reactor, and what they do; see TenantMemory.
  [[nodiscard]] std::uint64_t GetTenantMemoryLimit() const noexcept;
  [[nodiscard]] std::uint64_t& tenant_memory_bytes() noexcept { return tenant_memory_bytes_; }
  [[nodiscard]] GlobalBacklog& global_backlog() noexcept { return global_backlog_; }
  // Null if there is no such tenant. The caller must count something in it, or retain it.
  [[nodiscard]] TenantMeter* FindMeter(std::string_view tenant);
  // Another loop is behind with what this one gave it: publishers should wait.
  [[nodiscard]] bool overloaded() const noexcept { return overloaded_ || pressed_; }
  // Null: everybody may stay.
  [[nodiscard]] admission::Guard* guard() noexcept { return environment_.guard; }
  [[nodiscard]] const PublishRates& rates() const noexcept { return rates_; }
  // The connection pauses (kOverload) until the loop is not overloaded any more.
  void PauseForOverload(net::Connection& connection);

  // Memory (sessions_memory.cc).
  [[nodiscard]] Unanswered::Totals& unanswered() noexcept { return unanswered_; }
  [[nodiscard]] PageBudget& page_budget() noexcept { return page_budget_; }
  [[nodiscard]] bool ExceedsPublishBytes() const noexcept {
    return unanswered_.payload_bytes > environment_.publish_bytes_max ||
           MayOverrunDisk(unanswered_.payload_bytes);
  }
  // Applies backpressure after a PUBLISH with RETAIN, in place of overloaded().
  void ThrottleRetained(net::Connection& connection, mqtt::QoS qos, bool deletes);
  [[nodiscard]] bool IsMemoryFull() const noexcept;
  // Takes one of the places for clients that connect while memory is full. If none is free, a
  // client that has no delivery in flight loses its own.
  [[nodiscard]] bool AdmitResumingClient(net::ConnectionHandle handle);
  void RecordMemoryRejection(const net::PeerAddress& peer);
  // For a page of a retained scan: from 1 to 2^31 - 1. A cancelled page may arrive after its replay
  // has gone, so replays cannot count for themselves.
  [[nodiscard]] std::uint32_t NextScanNumber() {
    return last_scan_ = last_scan_ % 0x7FFF'FFFFU + 1;
  }

 private:
  [[gnu::cold, nodiscard]] bool DiskRejects(std::string_view topic, std::uint64_t bytes,
                                            bool retain);
  void ObserveLateAcks(bool durable) noexcept;
  bool OnTurn(std::uint64_t now_ms) override;
  void AfterTurn(std::uint64_t turn_ns) override;
  void BeforeSleep() override;
  void AfterSleep() override;
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void CheckWallClock();
  void FeelPressure();
  [[nodiscard]] bool IsStoreBacklogged() const noexcept;
  void ResumeRetainedPublishers();
  void TellSuppressed(std::uint64_t lines) const;
  void LogSuppressedConnects(std::uint64_t lines) const;
  void PickAgainNow();
  void ResumeOverloaded();
  [[nodiscard]] bool CheckSomeStillKnown();
  // Shows some clients a new catalog. Returns whether clients are left.
  [[nodiscard]] bool ContinueRefreshingStreams();
  void StopBlockedBridges();
  // Returns whether clients are left.
  [[nodiscard]] bool ContinueEnforcingAccounts();

  const Environment environment_;
  std::vector<ListenerOptions> listeners_{ListenerOptions{environment_.policy}};
  PublishRates rates_;
  Counters counters_;
  mqtt::FrameBuilder frames_;
  mqtt::FrameBuilder queue_frames_;
  auth::Gate gate_;
  const std::unique_ptr<auth::Subject> nobody_;  // an anonymous client where nothing is restricted
  Outbox outbox_;
  Publisher publisher_;
  Fanout fanout_;
  Store* store_ = nullptr;
  tenancy::Ledger* ledger_ = nullptr;
  tenancy::FullTenants full_tenants_;
  std::uint64_t tenant_memory_bytes_ = 0;
  TenantMeter::Table meters_;
  GlobalBacklog global_backlog_{*this};  // outlives the clients
  Unanswered::Totals unanswered_;        // outlives the clients
  PageBudget page_budget_{environment_.stream_page_bytes, environment_.pressure};  // likewise
  routing::EpochDomain::Reader reader_;
  std::unique_ptr<hook::Link> hooks_;                          // outlives the clients
  std::vector<std::unique_ptr<Client>> clients_;               // by the slot of their handle
  std::map<std::uint64_t, BridgeObserver*> bridge_observers_;  // by raw handle
  std::vector<std::uint8_t> forwarded_;
  std::string topic_buffer_;
  std::vector<std::pair<MessageRef, routing::Slot>> pick_again_;
  std::vector<net::ConnectionHandle> overload_paused_;
  std::uint64_t random_state_;
  LimitLog limit_log_;
  ClientHistory history_{environment_.history_clients};
  log::LineLimit connect_lines_;
  log::LineLimit end_lines_;
  net::Timer suppressed_timer_;  // tells what a flood of ends has left untold
  struct LateAcks {
    std::uint64_t elapsed_ns = 0;
    std::uint64_t count = 0;
  };
  std::array<LateAcks, 2> late_acks_;   // not yet in the histograms; the second is for durable ones
  std::uint32_t acks_of_turn_ = 0;      // of publishes that came in the same turn
  std::size_t still_known_ = SIZE_MAX;  // clients from here on are to be asked about after a reload
  std::size_t next_to_enforce_ = 0;     // slot of the next client; see EnforceAccounts()
  std::function<void()> on_enforced_;   // null: no client is left
  std::shared_ptr<const streams::Catalog> catalog_;
  std::size_t unrefreshed_ = 0;  // The clients in lower slots have not seen `catalog_`.
  Tracer tracer_;
  bool overloaded_ = false;
  bool pressed_ = false;       // the node is short of memory
  net::Timer pressure_timer_;  // lets each paused publisher send one message more
  std::vector<net::ConnectionHandle> resumed_clients_;  // while memory is full, oldest first
  std::vector<net::ConnectionHandle> retained_paused_;  // until the store has caught up
  std::uint64_t retained_paused_ms_ = 0;                // since when
  net::Timer retained_timer_{*this};
  net::Timer wall_clock_timer_{*this};
  std::int64_t wall_offset_ms_ = INT64_MAX;  // the lowest that a client's timer may rest on
  std::uint32_t last_scan_ = 0;
};

}  // namespace tern::session
