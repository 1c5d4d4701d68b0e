// How a reactor keeps to the memory budget. See broker/admission/README.md.

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

constexpr std::uint64_t kRetainedPollMs = 5;
// Reading never stops completely: acknowledgements and PINGREQ share the connection.
constexpr std::uint64_t kRetainedPauseMsMax = 1000;

}  // namespace

bool Sessions::IsMemoryFull() const noexcept {
  return environment_.pressure != nullptr &&
         environment_.pressure->level() == admission::Pressure::kFull;
}

std::uint64_t Sessions::GetMemoryBudget() const noexcept {
  const admission::PressureGauge* const pressure = environment_.pressure;
  const std::int64_t bytes = pressure == nullptr ? 0 : pressure->budget_bytes.Value();
  return bytes <= 0 ? UINT64_MAX : static_cast<std::uint64_t>(bytes);
}

bool Sessions::HasMemoryForBursts(std::uint64_t tenant_bytes) const noexcept {
  const auto queued_bytes = static_cast<std::uint64_t>(counters().queued_bytes.Value());
  const std::uint64_t limit = GetMemoryBudget() / 8 / environment_.reactors;
  return !pressed_ && !page_budget_.is_memory_short() && queued_bytes < limit &&
         !tenancy::ExceedsShare(tenant_bytes, queued_bytes, limit);
}

std::uint64_t Sessions::GetTenantMemoryLimit() const noexcept {
  const std::uint64_t budget = GetMemoryBudget() / environment_.reactors;
  if (page_budget_.is_memory_short()) return budget / 8;
  return std::max(budget / 3, std::uint64_t{2} * environment_.settings.max_packet_size);
}

bool Sessions::IsStoreBacklogged() const noexcept {
  const admission::PressureGauge* pressure = environment_.pressure;
  return pressure != nullptr && (pressure->log_backlogged.Value() != 0 ||
                                 static_cast<std::uint64_t>(pressure->retained_in_transit()) >
                                     environment_.publish_bytes_max);
}

void Sessions::ThrottleRetained(net::Connection& connection, mqtt::QoS qos, bool deletes) {
  if (overloaded_ || (pressed_ && !deletes)) return PauseForOverload(connection);
  // QoS 0 does not wait for the log, nor long for the store, so no window bounds it.
  if (qos != mqtt::QoS::k0 || !IsStoreBacklogged()) return;
  connection.PauseReading(net::PauseCause::kOverload);
  if (retained_paused_.empty()) {
    retained_paused_ms_ = now_ms();
    Arm(retained_timer_, now_ms() + kRetainedPollMs);
  }
  retained_paused_.push_back(connection.handle());
}

void Sessions::ResumeRetainedPublishers() {
  if (IsStoreBacklogged() && now_ms() - retained_paused_ms_ < kRetainedPauseMsMax) {
    return Arm(retained_timer_, now_ms() + kRetainedPollMs);
  }
  for (const net::ConnectionHandle handle : std::exchange(retained_paused_, {})) {
    if (net::Connection* connection = environment_.reactor.Find(handle)) {
      connection->ResumeReading(net::PauseCause::kOverload);
    }
  }
}

bool Sessions::AdmitResumingClient(net::ConnectionHandle handle) {
  std::erase_if(resumed_clients_,
                [this](net::ConnectionHandle other) { return Find(other) == nullptr; });
  if (resumed_clients_.size() >= environment_.resumed_clients_max) {
    const auto idle = std::ranges::find_if(
        resumed_clients_, [this](net::ConnectionHandle other) { return Find(other)->IsDrained(); });
    if (idle == resumed_clients_.end()) return false;
    Client& drained = *Find(*idle);
    resumed_clients_.erase(idle);
    drained.SendAway(mqtt::Reason::kServerBusy,
                     "the node's memory budget is exhausted, and the client's queue is drained");
  }
  resumed_clients_.push_back(handle);
  return true;
}

void Sessions::RecordMemoryRejection(const net::PeerAddress& peer) {
  if (environment_.door == nullptr) return;
  static_cast<void>(environment_.door->Refused(net::Entry::kMemory, peer, now_ms()));
}

}  // namespace tern::session
