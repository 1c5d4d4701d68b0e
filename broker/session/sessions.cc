#include "broker/session/sessions.h"

#include <utility>

#include "broker/hook/hooks.h"
#include "broker/hook/link.h"
#include "broker/session/client.h"
#include "storage/base/check.h"

namespace tern::session {
namespace {

// splitmix64
std::uint64_t NextRandom(std::uint64_t& state) noexcept {
  std::uint64_t z = state += 0x9E3779B97F4A7C15ULL;
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9ULL;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EBULL;
  return z ^ (z >> 31);
}

}  // namespace

std::span<const std::uint8_t> Buffers::EncodeForwarded(const mqtt::MessageProperties& from) {
  const std::size_t size = mqtt::ForwardedSize(from);
  if (size == 0) return {};
  if (properties.size() < size) properties.resize(size);
  mqtt::EncodeForwarded(from, properties.data());
  return {properties.data(), size};
}

Sessions::Sessions(const Environment& environment)
    : environment_(environment),
      random_state_(environment.seed),
      gate_(environment.access),
      outbox_(environment.handoff_bytes_max),
      publisher_(
          routing::Destination::Reactor(environment.reactor.id()), environment.index,
          static_cast<routing::SharedStrategy>(environment.settings.shared_subscriptions.strategy),
          environment.seed, outbox_, counters_),
      reader_(environment.epochs.Register()) {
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
  environment.reactor.AddTurnHook(*this);
}

Sessions::~Sessions() = default;

void Sessions::Wire(Store& store, std::span<Sessions* const> all) {
  store_ = &store;
  tenants_.UseLedger(store.GetLedger());
  publisher_.Wire(fanout_, store);
  publisher_.TraceWith(recorder_.tracer());
  recorder_.tracer().taps().NamePublishersWith([this](net::ConnectionHandle connection) {
    const Client* const client = Find(connection);
    return client == nullptr ? std::string_view() : client->client_id();
  });
  for (Sessions* sessions : all) outbox_.AddReactor(sessions->reactor(), sessions->fanout());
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

void Sessions::Destroy(Client& client) {
  clients_[client.handle().slot()].reset();
}

void Sessions::DropAll(std::string_view why) {
  // By index, because a bridge that is told of its end may connect again.
  for (std::size_t slot = 0; slot < clients_.size(); ++slot) {
    if (clients_[slot] != nullptr) clients_[slot]->ending().Drop(why, net::CloseCause::kNoLease);
  }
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

bool Sessions::OnTurn(std::uint64_t now_ms) {
  // The link to the store has had this turn, so what is picked now needs another one.
  const bool has_picked = fanout_.PickWaiting();
  fanout_.floors().Expire(now_ms);
  recorder_.limit_log().ReportLoopDrops(counters_, now_ms);
  outbox_.Flush();
  const bool has_more_clients = access_.OnTurn();
  const bool must_poll = backpressure_.OnTurn();
  reader_.Quiet();
  return has_picked || has_more_clients || must_poll;
}

}  // namespace tern::session
