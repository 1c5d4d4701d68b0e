#include "broker/session/tenant/client_quota.h"

#include <utility>

#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr const char* kNoMemoryForText =
    "the tenant's long filters, wills and client identifiers have used up its share of memory";

}  // namespace

void ClientQuota::Attach(Client& client) {
  if (client.tenant().empty()) return;
  if (TenantMeter* meter = client.sessions.tenants().FindMeter(client.tenant())) {
    client.quota = std::make_unique<ClientQuota>(client, *meter);
  }
}

ClientQuota::ClientQuota(Client& client, TenantMeter& meter) : client_(client), meter_(meter) {
  use_.has_rates = !client.is_own_bridge;
  meter.Retain();
}

void ClientQuota::Reserve(tenancy::Quota quota, std::size_t count,
                          const std::function<void()>& then) {
  if (count == 0) return then();
  const auto take = [&sessions = client_.sessions, handle = client_.handle(), phase = client_.phase,
                     quota, then](tenancy::Reservation room) {
    Client* const client = sessions.Find(handle);
    if (client == nullptr || client->phase != phase) return false;
    client->quota->use_.room[quota] = room;
    then();
    return true;
  };
  const auto room = meter_.Reserve(quota, static_cast<std::uint32_t>(count), take);
  if (!room) return client_.PauseForReply();
  use_.room[quota] = *room;
  then();
}

void ClientQuota::ReleaseAll() {
  meter_.Settle(tenancy::kConnections, use_.room[tenancy::kConnections],
                std::exchange(use_.is_counted, false) ? -1 : 0, false);
  meter_.Settle(tenancy::kSessions, use_.room[tenancy::kSessions], 0, client_.is_claimed);
  use_.text_bytes = 0;
  SettleSubscriptions();
}

std::optional<Refusal> ClientQuota::ReserveConnectTexts(const mqtt::MessageView* will) {
  // A will cannot be rejected when it fires. Small ones pass, or devices could not come to consume.
  const std::uint64_t will_bytes = will == nullptr ? 0 : tenancy::WeighWill(*will);
  if (will_bytes != 0 && client_.sessions.tenants().IsFull(will->topic) &&
      tenancy::NeedsStorage(*will)) {
    meter_.Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
    return Refusal{mqtt::Reason::kQuotaExceeded, tenancy::kTenantIsFull,
                   "tenants.max_stored_bytes"};
  }
  // After the claim, the will counts in its shard.
  use_.text_bytes = tenancy::WeighText(client_.client_id().size());
  if (meter_.ReserveText(use_, use_.text_bytes + will_bytes)) return std::nullopt;
  return Refusal{mqtt::Reason::kQuotaExceeded, kNoMemoryForText, "node.memory"};
}

std::optional<Refusal> ClientQuota::SettleClaim(const ClaimAnswer& answer) {
  use_.is_counted = !answer.is_refused();
  meter_.SettleText(use_);
  meter_.Settle(tenancy::kConnections, use_.room[tenancy::kConnections], use_.is_counted ? 1 : 0,
                false);
  meter_.Settle(tenancy::kSessions, use_.room[tenancy::kSessions], 0,
                answer.durable && !answer.session_present);
  if (answer.needs_connection) {
    meter_.Count(tenancy::figure::kRejected + tenancy::kConnections);
    return Refusal{mqtt::Reason::kQuotaExceeded, "the tenant has reached its quota of connections",
                   "tenants.max_connections"};
  }
  if (!answer.needs_session) return std::nullopt;
  meter_.Count(tenancy::figure::kRejected + tenancy::kSessions);
  return Refusal{mqtt::Reason::kQuotaExceeded, "the tenant has reached its quota of sessions",
                 "tenants.max_sessions"};
}

const char* ClientQuota::ReserveFilter(std::string_view text) {
  const std::uint64_t bytes = tenancy::WeighFilter(text);
  if (bytes == 0) return nullptr;
  if (client_.sessions.tenants().IsFull(tenancy::QualifyTopic(client_.tenant(), "#"))) {
    meter_.Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
    return "cannot store a long filter: the tenant has reached max_stored_bytes";
  }
  return meter_.ReserveText(use_, bytes) ? nullptr : kNoMemoryForText;
}

void ClientQuota::CountFilter(std::string_view text, int change) {
  use_.text_bytes += static_cast<std::uint64_t>(change) * tenancy::WeighFilter(text);
}

bool ClientQuota::LacksRoomFor(const Subscription& subscription) const {
  return subscription.room != Subscription::kAnyRoom &&
         !client_.subscriptions->Has(subscription.text) &&
         client_.subscriptions->size() >= std::size_t{use_.subscriptions} + subscription.room;
}

void ClientQuota::SettleSubscriptions() {
  meter_.SettleText(use_);
  const auto count = static_cast<std::uint32_t>(
      client_.subscriptions == nullptr ? 0 : client_.subscriptions->size());
  meter_.Settle(tenancy::kSubscriptions, use_.room[tenancy::kSubscriptions],
                std::int64_t{count} - std::exchange(use_.subscriptions, count), client_.is_durable);
}

bool ClientQuota::WaitsForRate(const mqtt::Frame& frame) {
  if (meter_.PayForPublish(use_, client_.handle(), frame.size)) {
    meter_.CountMessage(tenancy::figure::kReceived, frame.size);
    return false;
  }
  // kRate ends with the connection, which would let a client escape by reconnecting.
  client_.connection.PauseReading(client_.connection.closing() ? net::PauseCause::kAnswer
                                                               : net::PauseCause::kRate);
  return true;
}

void ClientQuota::OnRateTurn(const tenancy::Tokens& allowance) {
  use_.allowance = allowance;
  use_.is_paused = false;
  client_.deadlines.ForgetPartialPacket();  // The pause does not count against the keep alive.
  client_.connection.ResumeReading(net::PauseCause::kRate);
  if (!client_.connection.closing()) return;
  const char* const why =
      auth::ExplainClosedTenant(client_.sessions.gate().accounts(), client_.tenant());
  if (why != nullptr) return client_.ending().Drop(why);
  client_.ResumeAfterReply();
}

void ClientQuota::WatchMemory() {
  if (!std::exchange(use_.is_watched, true)) meter_.memory().Watch(client_.handle());
}

ClientMemory ClientQuota::MeasureMemory() {
  ClientMemory memory = client_.outbound.MeasureMemory();
  const net::Connection& connection = client_.connection;
  const std::size_t input =
      connection.undelivered_input().size() + client_.inbound.CountAliasBytes();
  memory.bytes += input;
  memory.is_idle =
      memory.is_idle && input + connection.awaited_unit_bytes() < TenantMemory::kWatchedBytesMin;
  use_.is_watched = !memory.is_idle;
  return memory;
}

void ClientQuota::Evict() {
  client_.ending().Close(
      mqtt::Reason::kQuotaExceeded,
      "the tenant has used up its share of memory, and this client held the most",
      net::CloseCause::kSlowConsumer, "node.memory");
  // It would keep its output while it lingers.
  if (client_.connection.congested()) client_.connection.CloseNow(net::CloseCause::kSlowConsumer);
}

}  // namespace tern::session
