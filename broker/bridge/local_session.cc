#include "broker/bridge/local_session.h"

#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/session/client.h"

namespace tern::bridge {

namespace {

session::Subscription MakeLiveSubscription(const Filter& filter) {
  const auto shared = mqtt::ParseShared(filter.text);
  const session::SubscriptionOptions options{
      .qos = filter.qos,
      .no_local = !shared,
      .retain_as_published = true,
      .retain_handling = session::RetainHandling::kDoNotSend};
  if (shared) {
    return {filter.text, std::string(shared->share_name), std::string(shared->filter), options};
  }
  return {filter.text, {}, filter.text, options};
}

}  // namespace

LocalSession::LocalSession(session::Sessions& sessions, const Environment& environment,
                           session::BridgeObserver& observer, Endpoint::Delegate& delegate)
    : sessions_(sessions),
      environment_(environment),
      observer_(observer),
      endpoint_(sessions.reactor(), delegate, mqtt::kMaxPacketSize) {}

bool LocalSession::Claim(const session::BridgeLogin& login) {
  if (state_ == State::kGranted) {
    sessions_.events().SetBridgeObserver(std::exchange(client_, {}), nullptr);
    previous_ = endpoint_.Release();
  }
  if (!client_ && !Connect()) return false;
  state_ = State::kClaiming;
  if (session::Handshake* handshake = sessions_.Find(client_)->handshake())
    handshake->LogInBridge(login);
  return true;
}

bool LocalSession::Connect() {
  PipePair pipes = environment_.make_pipe_pair();
  const net::PeerAddress peer = net::PeerAddress::Unix();
  if (pipes.first == nullptr || !endpoint_.Attach(std::move(pipes.first), peer)) return false;
  const net::Connection* connection =
      sessions_.reactor().Adopt(std::move(pipes.second), peer, sessions_);
  if (connection == nullptr) return false;
  client_ = connection->handle();
  sessions_.events().SetBridgeObserver(client_, &observer_);
  return true;
}

void LocalSession::OnClaimed(const session::ClaimAnswer& answer) {
  state_ = answer.runner_definition ? State::kRefused : State::kGranted;
  ClosePrevious();
}

void LocalSession::Close() {
  ClosePrevious();
  endpoint_.Close();
  sessions_.events().SetBridgeObserver(client_, nullptr);
  // A client with a granted claim reads our last acknowledgements and then the end of its input.
  // One without does not read.
  session::Client* client = sessions_.Find(std::exchange(client_, {}));
  if (std::exchange(state_, State::kClosed) != State::kGranted && client != nullptr) {
    client->ending().Close(mqtt::Reason::kSuccess, "the bridge stopped",
                           net::CloseCause::kRequested);
  }
}

void LocalSession::ClosePrevious() {
  if (!previous_) return;
  if (net::Connection* connection = sessions_.reactor().Find(std::exchange(previous_, {}))) {
    connection->CloseAfterFlush(net::CloseCause::kRequested);
  }
}

void LocalSession::Subscribe(std::span<const Filter> filters) {
  std::vector<session::Subscription> subscriptions;
  subscriptions.reserve(filters.size());
  for (const Filter& filter : filters) subscriptions.push_back(MakeLiveSubscription(filter));
  sessions_.store().Subscribe(client_, std::move(subscriptions));
}

// A replay keeps the options that it began with, so the second subscription changes only live ones.
void LocalSession::Replay(std::span<const Filter> filters) {
  std::vector<session::Subscription> subscriptions;
  for (const Filter& filter : filters) {
    session::Subscription& replay = subscriptions.emplace_back(MakeLiveSubscription(filter));
    replay.options.retain_handling = session::RetainHandling::kSend;
    replay.options.identifier = 1;
    subscriptions.push_back(MakeLiveSubscription(filter));
  }
  sessions_.store().Subscribe(client_, std::move(subscriptions));
}

void LocalSession::Unsubscribe(std::vector<std::string> filters) {
  if (!filters.empty()) sessions_.store().Unsubscribe(client_, std::move(filters));
}

void LocalSession::ScanRetained(std::string_view filter, std::string_view cursor) {
  constexpr std::uint32_t kPageMessages = 1000;
  sessions_.store().ScanRetained(client_, 0, filter, cursor, kPageMessages, {});
}

void LocalSession::PublishRetained(const mqtt::MessageView& message) {
  sessions_.Find(client_)->inbound.PublishRetained(message);
}

}  // namespace tern::bridge
