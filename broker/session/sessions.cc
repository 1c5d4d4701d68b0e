#include "broker/session/sessions.h"

#include <algorithm>
#include <chrono>

#include "broker/hook/hooks.h"
#include "broker/hook/link.h"
#include "broker/session/client.h"
#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::session {

namespace {

// Disconnect lines of one reactor in a second; the rest is counted and told in one line.
constexpr std::uint32_t kLinesPerSecond = 200;

// Clients that are looked up in new files in one turn.
constexpr std::size_t kStillKnownPerTurn = 1000;
// Short of memory, each publisher is read one message at a time, and after it waits so long. Not
// for ever: what it acknowledges on the same connection may be what frees memory.
constexpr std::uint64_t kPauseHighMs = 50;
constexpr std::uint64_t kPauseFullMs = 1000;
// How often a reactor that has seen a token looks for a step of the wall clock, and the smallest
// step that counts.
constexpr std::int64_t kWallClockCheckMs = 1000;

std::int64_t MeasureWallOffsetMs(std::uint64_t loop_ms) {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1) -
         static_cast<std::int64_t>(loop_ms);
}

std::uint64_t NextRandom(std::uint64_t& state) noexcept {
  // splitmix64
  std::uint64_t z = state += 0x9E3779B97F4A7C15ULL;
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9ULL;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EBULL;
  return z ^ (z >> 31);
}

}  // namespace

Sessions::Sessions(const Environment& environment)
    : environment_(environment),
      rates_(environment.rates),
      gate_(environment.access),
      nobody_(gate_.Enter(std::make_shared<auth::Identity>())),
      outbox_(environment.handoff_bytes_max),
      publisher_(
          routing::Destination::Reactor(environment.reactor.id()), environment.index,
          static_cast<routing::SharedStrategy>(environment.settings.shared_subscriptions.strategy),
          environment.seed, outbox_, counters_),
      fanout_(*this),
      reader_(environment.epochs.Register()),
      random_state_(environment.seed),
      connect_lines_(kLinesPerSecond),
      end_lines_(kLinesPerSecond),
      suppressed_timer_(*this),
      pressure_timer_(*this) {
  static_assert(static_cast<int>(routing::SharedStrategy::kLocalFirst) ==
                    static_cast<int>(config::SharedStrategy::kLocalFirst) &&
                static_cast<int>(routing::SharedStrategy::kHashClient) ==
                    static_cast<int>(config::SharedStrategy::kHashClient));
  if (environment.hooks != nullptr && environment.hooks->size() > 0) {
    hooks_ = std::make_unique<hook::Link>(*environment.hooks, environment.reactor);
    for (std::size_t i = 0; i < kDropReasons; ++i) {
      environment.hooks->WatchDrops(ToString(static_cast<DropReason>(i)), counters_.dropped[i]);
    }
  }
  environment_.reactor.AddTurnHook(*this);
}

Sessions::~Sessions() = default;

void Sessions::Wire(Store& store, std::span<Sessions* const> all) {
  store_ = &store;
  ledger_ = store.GetLedger();
  publisher_.Wire(fanout_, store);
  publisher_.TraceWith(tracer_);
  tracer_.taps().NamePublishersWith([this](net::ConnectionHandle connection) {
    const Client* const client = Find(connection);
    return client == nullptr ? std::string_view() : client->client_id();
  });
  for (Sessions* sessions : all) outbox_.AddReactor(sessions->reactor(), sessions->fanout());
}

void Sessions::TellTrace(TraceStep step, net::ConnectionHandle client,
                         const mqtt::MessageView& message, Tracer::Details details) {
  details.connection = client;
  const Client* at = Find(client);
  tracer_.Tell(step, at != nullptr ? at->client_id() : std::string_view(), message, details);
}

void Sessions::RecordDrop(net::ConnectionHandle connection, Direction direction, DropReason reason,
                          std::string_view topic, std::uint64_t count) {
  if (const Client* client = Find(connection)) {
    history_.RecordDrop(client->client_id(), direction, reason, topic, now_ms(), count);
    if (client->meter() != nullptr && reason != DropReason::kNoSubscriber) {
      client->meter()->Count(tenancy::figure::kDropped, count);
    }
  }
}

std::uint16_t Sessions::AddListener(ListenerOptions options) {
  TERN_CHECK(listeners_.size() <= UINT16_MAX, "a listener's index has 16 bits");
  listeners_.push_back(std::move(options));
  return static_cast<std::uint16_t>(listeners_.size() - 1);
}

net::Handler* Sessions::MakeClient(net::Connection& connection, std::uint16_t listener) {
  const std::uint32_t slot = connection.handle().slot();
  if (slot >= clients_.size()) clients_.resize(slot + 1);
  TERN_CHECK(clients_[slot] == nullptr, "a slot has one connection at a time");
  clients_[slot] = std::make_unique<Client>(*this, connection, listener);
  return clients_[slot].get();
}

Client* Sessions::Find(net::ConnectionHandle handle) noexcept {
  if (handle.slot() >= clients_.size()) return nullptr;
  Client* client = clients_[handle.slot()].get();
  return client != nullptr && client->handle() == handle ? client : nullptr;
}

void Sessions::SetBridgeObserver(net::ConnectionHandle handle, BridgeObserver* observer) {
  if (observer == nullptr) {
    bridge_observers_.erase(handle.raw());
  } else {
    bridge_observers_[handle.raw()] = observer;
  }
}

BridgeObserver* Sessions::FindBridgeObserver(net::ConnectionHandle handle) const {
  const auto found = bridge_observers_.find(handle.raw());
  return found == bridge_observers_.end() ? nullptr : found->second;
}

void Sessions::Forget(Client& client) {
  clients_[client.handle().slot()].reset();
}

void Sessions::UseAccess(std::shared_ptr<const auth::AccessSet> access) {
  gate_.Use(std::move(access));
  StopBlockedBridges();
  for (const auto& client : clients_) {
    if (client != nullptr) client->AccessChanged();
  }
  RecheckCredentials();
}

void Sessions::RecheckCredentials() {
  still_known_ = 0;
  environment_.reactor.TurnAgain();
}

std::uint64_t Sessions::WatchExpiry(const auth::Subject& subject) {
  const std::int64_t expires_at_s = std::min(subject.identity().expires_at_s, INT64_MAX / 2000);
  if (expires_at_s == 0) return subject.expires_at_ms();
  const std::int64_t offset_ms = MeasureWallOffsetMs(now_ms());
  wall_offset_ms_ = std::min(wall_offset_ms_, offset_ms);
  if (!wall_clock_timer_.armed()) Arm(wall_clock_timer_, now_ms() + kWallClockCheckMs);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(expires_at_s * 1000 - offset_ms, 0));
}

void Sessions::CheckWallClock() {
  Arm(wall_clock_timer_, now_ms() + kWallClockCheckMs);
  if (MeasureWallOffsetMs(now_ms()) - kWallClockCheckMs < wall_offset_ms_) return;
  wall_offset_ms_ = INT64_MAX;
  RecheckCredentials();
}

void Sessions::UseRates(const PublishRates& rates) {
  rates_ = rates;
  for (const auto& client : clients_) {
    if (client != nullptr) client->RatesChanged();
  }
}

bool Sessions::CheckSomeStillKnown() {
  const std::size_t end = std::min(still_known_ + kStillKnownPerTurn, clients_.size());
  for (; still_known_ < end; ++still_known_) {
    if (clients_[still_known_] != nullptr) clients_[still_known_]->CheckStillKnown();
  }
  if (still_known_ < clients_.size()) return true;
  still_known_ = SIZE_MAX;
  return false;
}

void Sessions::DropAll(std::string_view why) {
  for (std::size_t slot = 0; slot < clients_.size(); ++slot) {
    if (clients_[slot] != nullptr) clients_[slot]->Drop(why);
  }
}

void Sessions::OnRoutesKnown(net::ConnectionHandle connection) {
  if (Client* client = Find(connection)) client->OnRoutesKnown();
}

void Sessions::OnClaimed(net::ConnectionHandle connection, const ClaimAnswer& answer) {
  if (Client* client = Find(connection)) client->OnClaimed(answer);
}

void Sessions::OnTakenOver(net::ConnectionHandle connection) {
  Client* client = Find(connection);
  if (client == nullptr) return;
  if (!client->is_own_bridge()) counters_.taken_over.Add();
  client->Close(mqtt::Reason::kSessionTakenOver,
                "another client connected with the same client identifier [MQTT-3.1.4-3]",
                net::CloseCause::kTakenOver);
}

void Sessions::OnEnded(net::ConnectionHandle connection) {
  if (Client* client = Find(connection)) client->OnEnded();
}

void Sessions::OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) {
  if (BridgeObserver* bridge = FindBridgeObserver(connection)) return bridge->OnSubscribed(codes);
  if (Client* client = Find(connection)) client->OnSubscribed(codes);
}

void Sessions::OnUnsubscribed(net::ConnectionHandle connection,
                              std::span<const mqtt::Reason> codes) {
  if (Client* client = Find(connection)) client->OnUnsubscribed(codes);
}

void Sessions::OnPublished(Ticket ticket, bool matched) {
  if (Client* client = Find(ticket.connection)) client->OnPublished(ticket.number, matched);
}

void Sessions::OnRetainedSet(Ticket ticket, mqtt::Reason reason) {
  if (Client* client = Find(ticket.connection)) client->OnRetainedSet(ticket.number, reason);
}

void Sessions::OnRetainedStored(Ticket ticket, const RetainedVersion& version) {
  if (Client* client = Find(ticket.connection)) {
    client->OnRetainedSet(ticket.number, mqtt::Reason::kSuccess, version);
  }
}

void Sessions::OnRetainedFloor(Ticket ticket, const RetainedFloor& floor) {
  if (Client* client = Find(ticket.connection)) client->OnRetainedFloor(floor);
}

void Sessions::OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                              mqtt::Reason reason) {
  if (Client* client = Find(connection)) client->inbound().OnReleased(packet_id, reason);
}

void Sessions::OnDelivery(net::ConnectionHandle connection, const Delivery& delivery) {
  if (Client* client = Find(connection)) client->OnDelivery(delivery);
}

void Sessions::OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) {
  if (Client* client = Find(connection)) client->OnRelease(sequence);
}

void Sessions::OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                              std::span<const MessageRef> messages,
                              const std::optional<std::string>& next) {
  if (BridgeObserver* bridge = FindBridgeObserver(connection))
    return bridge->OnRetainedPage(messages, next);
  if (Client* client = Find(connection)) client->OnRetainedPage(scan, messages, next);
}

void Sessions::OnStreamReply(net::ConnectionHandle connection,
                             const std::shared_ptr<const streams::Reply>& reply) {
  if (Client* client = Find(connection)) client->OnStreamReply(reply);
}

bool Sessions::ContinueRefreshingStreams() {
  if (catalog_ != publisher_.GetCatalog()) {
    catalog_ = publisher_.GetCatalog();
    unrefreshed_ = clients_.size();
  }
  for (std::size_t left = kStillKnownPerTurn; left > 0 && unrefreshed_ > 0; --left) {
    if (const auto& client = clients_[--unrefreshed_]) client->RefreshStreams();
  }
  return unrefreshed_ > 0;
}

std::span<const std::uint8_t> Sessions::EncodeForwarded(const mqtt::MessageProperties& properties) {
  const std::size_t size = mqtt::ForwardedSize(properties);
  if (size == 0) return {};
  if (forwarded_.size() < size) forwarded_.resize(size);
  mqtt::EncodeForwarded(properties, forwarded_.data());
  return {forwarded_.data(), size};
}

std::string Sessions::MakeClientId(std::string_view prefix) {
  constexpr std::string_view kLetters = "0123456789abcdefghijkmnpqrstuvwxyz";
  std::string id(prefix);
  for (int word = 0; word < 2; ++word) {
    std::uint64_t random = NextRandom(random_state_);
    for (int i = 0; i < 11; ++i, random /= kLetters.size()) {
      id += kLetters[random % kLetters.size()];
    }
  }
  return id;
}

std::uint32_t Sessions::HashClientId(std::string_view client_id) noexcept {
  return static_cast<std::uint32_t>(std::hash<std::string_view>{}(client_id));
}

void Sessions::LogConnect(const Client& client, bool clean_start, bool session_present) {
  if (!log::Enabled(log::Level::kInfo)) return;
  const auto admitted = connect_lines_.Admit(std::chrono::milliseconds(now_ms()));
  if (!admitted) {
    Arm(suppressed_timer_, now_ms() + 1000);
    return;
  }
  LogSuppressedConnects(admitted->suppressed);
  const std::optional<ClientFacts> facts = client.Facts();
  if (!facts) return;
  log::Info("client connected", {{"client", facts->client_id},
                                 {"peer", facts->peer},
                                 {"user", facts->user_name},
                                 {"listener", facts->listener},
                                 {"protocol", mqtt::Name(facts->version)},
                                 {"clean_start", clean_start},
                                 {"keep_alive_s", std::uint32_t{facts->keep_alive_s}},
                                 {"session_present", session_present}});
}

void Sessions::LogSuppressedConnects(std::uint64_t lines) const {
  if (lines == 0) return;
  log::Info("connect log lines were suppressed by the rate limit",
            {{"count", lines}, {"reactor", environment_.reactor.id()}});
}

void Sessions::LogEnd(const End& end) {
  // A connection that never said anything is a balancer's health check: counted, not logged.
  const bool silent = end.client_id.empty() && end.by_client;
  const log::Level level = silent ? log::Level::kDebug : log::Level::kInfo;
  if (!log::Enabled(level)) return;
  const auto admitted = end_lines_.Admit(std::chrono::milliseconds(now_ms()));
  if (!admitted) {
    Arm(suppressed_timer_, now_ms() + 1000);
    return;
  }
  TellSuppressed(admitted->suppressed);
  const std::string peer = end.peer.ToString();
  log::Write(level,
             end.accepted ? "client disconnected" : "connection ended before it was accepted",
             {{"client", end.client_id},
              {"peer", peer},
              {"user", end.user_name},
              {"reason", mqtt::Name(end.reason)},
              {"why", end.why},
              {"rule", end.rule},
              {"by", end.by_client ? "client" : "broker"},
              {"cause", end.cause}});
}

void Sessions::OnTimer(net::Timer& timer, std::uint64_t now) {
  if (&timer == &pressure_timer_) return ResumeOverloaded();
  if (&timer == &wall_clock_timer_) return CheckWallClock();
  if (&timer == &retained_timer_) return ResumeRetainedPublishers();
  LogSuppressedConnects(connect_lines_.TakeSuppressed(std::chrono::milliseconds(now)));
  TellSuppressed(end_lines_.TakeSuppressed(std::chrono::milliseconds(now)));
}

void Sessions::FeelPressure() {
  if (environment_.pressure == nullptr) return;
  const admission::Pressure level = environment_.pressure->level();
  if (level != admission::Pressure::kFull) resumed_clients_.clear();
  pressed_ = level != admission::Pressure::kNone;
  if (!pressed_ || overload_paused_.empty() || pressure_timer_.armed()) return;
  Arm(pressure_timer_,
      now_ms() + (level == admission::Pressure::kFull ? kPauseFullMs : kPauseHighMs));
}

void Sessions::TellSuppressed(std::uint64_t lines) const {
  if (lines == 0) return;
  log::Warn("disconnect log lines were suppressed by the rate limit",
            {{"count", lines}, {"reactor", environment_.reactor.id()}});
}

void Sessions::PauseForOverload(net::Connection& connection) {
  connection.PauseReading(net::PauseCause::kOverload);
  overload_paused_.push_back(connection.handle());
}

bool Sessions::OnTurn(std::uint64_t now) {
  // The link to the store has had this turn, so what is picked now needs another one.
  const bool picks_again = !pick_again_.empty();
  if (picks_again) PickAgainNow();
  fanout_.floors().Expire(now);
  limit_log_.ReportLoopDrops(counters_, now);
  outbox_.Flush();
  const bool more_to_check = still_known_ != SIZE_MAX && CheckSomeStillKnown();
  const bool more_to_enforce = on_enforced_ != nullptr && ContinueEnforcingAccounts();
  const bool more_to_refresh = ContinueRefreshingStreams();
  overloaded_ = outbox_.over_limit();
  FeelPressure();
  if (!overloaded() && !overload_paused_.empty()) ResumeOverloaded();
  reader_.Quiet();
  // While another loop is behind, nobody wakes this one when it has caught up.
  return overloaded_ || more_to_check || more_to_enforce || more_to_refresh || picks_again;
}

bool Sessions::DiskRejects(std::string_view topic, std::uint64_t bytes, bool retain) {
  if (bytes != 0 && MayOverrunDisk(bytes + unanswered_.payload_bytes)) {
    bytes += environment_.disk->WeighUnanswered(unanswered_.payload_bytes);
    bytes *= std::max<std::size_t>(publisher().CountShards(topic), 1);
  }
  return environment_.disk->Rejects(bytes, retain);
}

void Sessions::ObserveLateAcks(bool durable) noexcept {
  LateAcks& acks = late_acks_[durable ? 1 : 0];
  if (acks.count == 0) return;
  Histogram& seconds = durable ? counters_.publish_ack_durable : counters_.publish_ack_direct;
  seconds.Observe(static_cast<double>(acks.elapsed_ns) * 1e-9, std::exchange(acks.count, 0));
}

void Sessions::AfterTurn(std::uint64_t turn_ns) {
  for (const bool durable : {false, true}) ObserveLateAcks(durable);
  if (acks_of_turn_ == 0) return;
  // Read, answered and written in one turn: its length is the upper bound of all their times.
  counters_.publish_ack_direct.Observe(static_cast<double>(turn_ns) * 1e-9,
                                       std::exchange(acks_of_turn_, 0));
}

void Sessions::BeforeSleep() {
  reader_.Offline();
}

void Sessions::AfterSleep() {
  reader_.Online();
}

void Sessions::PickAgainNow() {
  const auto again = std::exchange(pick_again_, {});
  for (const auto& [message, group] : again) {
    Publication publication(message->view(), message->shared_payload(), {}, frames_);
    publisher_.PublishToGroup(publication, group);
  }
}

void Sessions::ResumeOverloaded() {
  for (const net::ConnectionHandle handle : std::exchange(overload_paused_, {})) {
    if (net::Connection* connection = environment_.reactor.Find(handle)) {
      connection->ResumeReading(net::PauseCause::kOverload);
    }
  }
}

}  // namespace tern::session
