// The login of a bridge that this node runs (bridge_login.h).

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

void Client::LogInBridge(const BridgeLogin& login) {
  if (state_ != State::kNew && state_ != State::kClaiming) return;
  const auto session = tenancy::SplitName(login.identity->client_id);
  client_id_ = SharedText(session.local);
  if (!session.tenant.empty()) outbound_.SetMount(std::make_unique<Mount>(session.tenant, ""));
  subject_ = sessions_.gate().Enter(login.identity);
  AccessChanged();
  terms_.version = mqtt::Version::k5;
  terms_.clean_start = false;
  terms_.session_expiry_s = mqtt::kSessionNeverExpires;
  terms_.max_packet_size =
      std::min(sessions_.settings().max_packet_size + kBridgePacketSlack, mqtt::kMaxPacketSize);
  terms_.send_window = login.send_window;
  inbound_.ServeBridge(login.receive_maximum);
  connection_.KeepReadingWhileCongested();
  has_will_ = static_cast<bool>(login.will);
  state_ = State::kClaiming;
  claimed_ = true;
  WaitForAnswer();

  // No user name: a change of local_user must not begin a new session.
  ClaimRequest request;
  request.connection = handle();
  request.client_id = client_id_;
  request.clean_start = !login.claim.queue.keep_offline;
  request.expiry_s = terms_.session_expiry_s;
  if (has_will_) request.will = Will{login.will.Clone(), 0, nullptr};
  request.window = login.send_window;
  request.bridge = login.claim;
  sessions_.store().Claim(std::move(request));
}

void Client::OnBridgeClaimed(const ClaimAnswer& answer) {
  if (!answer.runner_definition) {
    durable_ = answer.durable;
    AttachMeter();
    BeginServing(answer);
  }
  if (BridgeObserver* observer = sessions_.FindBridgeObserver(handle())) {
    observer->OnClaimed(answer);
  }
}

const char* Client::ExplainBlockedBridge() const {
  if (!is_own_bridge()) return nullptr;
  const auth::Gate& gate = sessions_.gate();
  return auth::ExplainBlockedBridge(*gate.access(), gate.accounts(), subject_->identity());
}

// In the same step in which the gate changes: a delivery that it denies is dropped from the queue.
void Sessions::StopBlockedBridges() {
  const bool any = std::ranges::any_of(bridge_observers_, [this](const auto& entry) {
    const Client* client = Find(net::ConnectionHandle::FromRaw(entry.first));
    return client != nullptr && client->ExplainBlockedBridge() != nullptr;
  });
  if (!any) return;
  // A bridge that is claiming its session again has a second client, without an observer.
  for (const auto& client : clients_) {
    if (client == nullptr) continue;
    if (const char* why = client->ExplainBlockedBridge()) client->Drop(why);
  }
}

}  // namespace tern::session
