// Holds a client to its tenant's quotas (broker/tenancy/usage/README.md).
//
// Room is reserved before the request. A request without room is still made: only the shard's
// leader knows whether it takes over, resumes or repeats something, and so needs none.

#include <algorithm>
#include <utility>

#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr const char* kNoMemoryForText =
    "the tenant's long filters, wills and client identifiers have used up its share of memory";

}  // namespace

void Client::AttachMeter() {
  if (tenant().empty() || meter() != nullptr) return;
  QuotaUse& use = mount()->quotas();
  use.meter = sessions_.FindMeter(tenant());
  use.has_rates = !is_own_bridge();
  if (use.meter != nullptr) use.meter->Retain();
}

void Client::ReleaseRoom() {
  if (meter() == nullptr) return;
  QuotaUse& use = mount()->quotas();
  meter()->Settle(tenancy::kConnections, use.room[tenancy::kConnections],
                  std::exchange(use.is_counted, false) ? -1 : 0, false);
  meter()->Settle(tenancy::kSessions, use.room[tenancy::kSessions], 0, claimed_);
  use.text_bytes = 0;
  SettleSubscriptions();
}

void Client::ReserveRoom(tenancy::Quota quota, std::size_t count,
                         const std::function<void()>& then) {
  if (count == 0) return then();
  const auto take = [&sessions = sessions_, handle = handle(), state = state_, quota,
                     then](tenancy::Reservation room) {
    Client* const client = sessions.Find(handle);
    if (client == nullptr || client->state_ != state) return false;
    client->mount()->quotas().room[quota] = room;
    then();
    if (state == State::kConnected && client->pending_ack_ == nullptr) client->AnswerCame();
    return true;
  };
  const auto result = meter()->Reserve(quota, static_cast<std::uint32_t>(count), take);
  if (!result) return WaitForAnswer();
  mount()->quotas().room[quota] = *result;
  then();
}

// ---- Connections and sessions -----------------------------------------------------------------

void Client::ReserveThenClaim() {
  AttachMeter();
  if (meter() == nullptr) return Claim();
  // A will cannot be rejected when it fires. Small ones pass, or devices could not come to consume.
  const std::uint64_t will_bytes =
      has_will_ ? tenancy::WeighWill(connecting_->will->message->view()) : 0;
  if (will_bytes != 0) {
    const mqtt::MessageView& will = connecting_->will->message->view();
    if (sessions_.IsTenantFull(will.topic) && tenancy::NeedsStorage(will)) {
      meter()->Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
      return Refuse(mqtt::Reason::kQuotaExceeded, tenancy::kTenantIsFull,
                    "tenants.max_stored_bytes");
    }
  }
  // After the claim, the will counts in its shard.
  QuotaUse& use = mount()->quotas();
  use.text_bytes = tenancy::WeighText(client_id().size());
  if (!meter()->ReserveText(use, use.text_bytes + will_bytes)) {
    return Refuse(mqtt::Reason::kQuotaExceeded, kNoMemoryForText, "node.memory");
  }
  ReserveRoom(tenancy::kConnections, 1, [this] {
    ReserveRoom(tenancy::kSessions, terms_.session_expiry_s > 0 ? 1 : 0, [this] { Claim(); });
  });
}

void Client::LimitClaim(ClaimRequest& request) const {
  const auto& room = mount()->quotas().room;
  request.must_take_over = room[tenancy::kConnections].granted == 0;
  request.must_find_session = request.expiry_s > 0 && room[tenancy::kSessions].granted == 0;
}

void Client::SettleClaim(const ClaimAnswer& answer) {
  QuotaUse& use = mount()->quotas();
  use.is_counted = !answer.is_refused();
  meter()->SettleText(use);
  meter()->Settle(tenancy::kConnections, use.room[tenancy::kConnections], use.is_counted ? 1 : 0,
                  false);
  meter()->Settle(tenancy::kSessions, use.room[tenancy::kSessions], 0,
                  answer.durable && !answer.session_present);
  if (answer.needs_connection) {
    meter()->Count(tenancy::figure::kRejected + tenancy::kConnections);
    Refuse(mqtt::Reason::kQuotaExceeded, "the tenant has reached its quota of connections",
           "tenants.max_connections");
  } else if (answer.needs_session) {
    meter()->Count(tenancy::figure::kRejected + tenancy::kSessions);
    Refuse(mqtt::Reason::kQuotaExceeded, "the tenant has reached its quota of sessions",
           "tenants.max_sessions");
  }
}

// ---- Subscriptions ----------------------------------------------------------------------------

bool Client::ReserveFilter(std::string_view text) {
  const std::uint64_t bytes = meter() == nullptr ? 0 : tenancy::WeighFilter(text);
  if (bytes == 0) return true;
  if (sessions_.IsTenantFull(tenancy::QualifyTopic(tenant(), "#"))) {
    meter()->Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
    pending_ack_->why = "cannot store a long filter: the tenant has reached max_stored_bytes";
    return false;
  }
  if (meter()->ReserveText(mount()->quotas(), bytes)) return true;
  pending_ack_->why = kNoMemoryForText;
  return false;
}

void Client::ReserveThenSubscribe(std::vector<Subscription> accepted) {
  const auto wanted =
      static_cast<std::size_t>(std::ranges::count_if(accepted, [this](const Subscription& each) {
        return subscriptions_ == nullptr || !subscriptions_->Has(each.text);
      }));
  pending_ack_->unreserved = std::move(accepted);
  ReserveRoom(tenancy::kSubscriptions, wanted, [this, wanted] {
    const std::uint32_t room = mount()->quotas().room[tenancy::kSubscriptions].granted;
    if (room < wanted) {
      pending_ack_->lacks_room = true;
      for (Subscription& each : pending_ack_->unreserved) each.room = room;
    }
    AddSubscriptions(std::move(pending_ack_->unreserved));
  });
}

bool Client::LacksRoomFor(const Subscription& subscription) const {
  return subscription.room != Subscription::kAnyRoom && !subscriptions_->Has(subscription.text) &&
         subscriptions_->size() >= std::size_t{mount()->quotas().subscriptions} + subscription.room;
}

void Client::SettleSubscriptions(std::span<const mqtt::Reason> codes) {
  if (meter() == nullptr) return;
  QuotaUse& use = mount()->quotas();
  meter()->SettleText(use);
  const auto count =
      static_cast<std::uint32_t>(subscriptions_ == nullptr ? 0 : subscriptions_->size());
  meter()->Settle(tenancy::kSubscriptions, use.room[tenancy::kSubscriptions],
                  std::int64_t{count} - std::exchange(use.subscriptions, count), durable_);
  const auto refused = std::ranges::count(codes, mqtt::Reason::kQuotaExceeded);
  if (refused == 0 || !pending_ack_->lacks_room) return;
  pending_ack_->why = "the tenant has reached its quota of subscriptions";
  meter()->Count(tenancy::figure::kRejected + tenancy::kSubscriptions,
                 static_cast<std::uint64_t>(refused));
}

// ---- Memory -----------------------------------------------------------------------------------

ClientMemory Client::MeasureMemory() {
  ClientMemory memory = outbound_.MeasureMemory();
  const std::size_t input = connection_.undelivered_input().size() + inbound_.CountAliasBytes();
  memory.bytes += input;
  memory.is_idle =
      memory.is_idle && input + connection_.awaited_unit_bytes() < TenantMemory::kWatchedBytesMin;
  return memory;
}

void Client::Evict() {
  Close(mqtt::Reason::kQuotaExceeded,
        "the tenant has used up its share of memory, and this client held the most",
        net::CloseCause::kSlowConsumer, "node.memory");
  // It would keep its output while it lingers.
  if (connection_.congested()) connection_.CloseNow(net::CloseCause::kSlowConsumer);
}

// ---- Rates ------------------------------------------------------------------------------------

bool Client::WaitsForRate(const mqtt::Frame& frame) {
  if (frame.type() != mqtt::PacketType::kPublish) return false;
  if (meter()->PayForPublish(mount()->quotas(), handle(), frame.size)) {
    meter()->CountMessage(tenancy::figure::kReceived, frame.size);
    return false;
  }
  // kRate ends with the connection, which would let a client escape by reconnecting.
  connection_.PauseReading(connection_.closing() ? net::PauseCause::kAnswer
                                                 : net::PauseCause::kRate);
  return true;
}

void Client::OnRateTurn(const tenancy::Tokens& allowance) {
  QuotaUse& use = mount()->quotas();
  use.allowance = allowance;
  use.is_paused = false;
  has_unfinished_ = false;  // The pause does not count against the keep alive.
  connection_.ResumeReading(net::PauseCause::kRate);
  if (!connection_.closing()) return;
  const char* const why = auth::ExplainClosedTenant(sessions_.gate().accounts(), tenant());
  if (why != nullptr) return Drop(why);
  AnswerCame();
}

}  // namespace tern::session
