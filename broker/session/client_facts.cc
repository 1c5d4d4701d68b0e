#include "broker/session/client_facts.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

std::optional<ClientFacts> Client::Facts() const {
  if (state_ != State::kConnected || connection_.closing()) return std::nullopt;
  ClientFacts facts;
  facts.client_id = client_id_.view();
  if (subject_ != nullptr) facts.user_name = subject_->identity().names().user_name;
  facts.peer = connection_.peer().ToString();
  if (connection_.listener() != nullptr) facts.listener = connection_.listener()->options().type;
  if (connection_.facts() != nullptr) facts.tls = connection_.facts()->tls_version;
  facts.version = terms_.version;
  const std::uint64_t now_ms = sessions_.now_ms();
  facts.connected_ms = now_ms - std::min(now_ms, std::uint64_t{made_s_} * 1000);
  facts.idle_ms = now_ms - std::min(now_ms, connection_.last_read_ms());
  facts.session_expiry_s = terms_.session_expiry_s;
  facts.keep_alive_s = terms_.keep_alive_s;
  facts.durable = durable_;
  if (subscriptions_ != nullptr) {
    facts.subscriptions = static_cast<std::uint32_t>(subscriptions_->size());
  }
  facts.listener_index = listener_;
  facts.queued = static_cast<std::uint32_t>(outbound_.queued());
  facts.dropped = outbound_.dropped();
  facts.inflight = outbound_.outstanding();
  facts.dropped_slow = outbound_.dropped_slow();
  facts.received = inbound_.traffic();
  facts.sent = outbound_.traffic();
  return facts;
}

std::shared_ptr<const auth::Identity> Client::GetIdentity() const {
  if (subject_ != nullptr) return subject_->shared_identity();
  auto identity = std::make_shared<auth::Identity>();
  identity->client_id = client_id_;
  identity->files = listener().policy.files;
  identity->provider = "anonymous";
  return identity;
}

std::optional<ClientView> Client::GetView() const {
  if (state_ != State::kConnected || connection_.closing()) return std::nullopt;
  ClientView view;
  view.client_id = client_id();
  if (subject_ != nullptr) view.user_name = subject_->identity().names().user_name;
  view.peer = &connection_.peer();
  view.durable = durable_;
  view.queued = static_cast<std::uint32_t>(outbound_.queued()) + outbound_.outstanding();
  view.dropped = outbound_.dropped();
  view.dropped_slow = outbound_.dropped_slow();
  return view;
}

}  // namespace tern::session
