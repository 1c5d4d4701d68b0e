#include "broker/session/reactor/backpressure.h"

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

// The pause after each message of a publisher while memory is short.
constexpr std::uint64_t kPauseHighMs = 50;
constexpr std::uint64_t kPauseFullMs = 1000;
constexpr std::uint64_t kRetainedPollMs = 5;
constexpr std::uint64_t kRetainedPauseMsMax = 1000;

}  // namespace

Backpressure::Backpressure(Sessions& sessions)
    : sessions_(sessions),
      disk_(sessions.environment().disk),
      pressure_(sessions.environment().pressure),
      publish_bytes_max_(sessions.environment().publish_bytes_max),
      rates_(sessions.environment().rates),
      page_budget_(sessions.environment().stream_page_bytes, pressure_) {}

void Backpressure::PauseIfNeeded(net::Connection& connection, const mqtt::Publish& publish) {
  const bool frees_memory = publish.retain && publish.payload.empty();
  if (is_peer_behind_ || (is_memory_high_ && !frees_memory)) {
    paused_.push_back(connection.handle());
  } else if (publish.qos == mqtt::QoS::k0 && IsStoreBacklogged()) {
    // A retained QoS 0 message does not wait for the log, so no window bounds it.
    if (retained_paused_.empty()) {
      retained_paused_ms_ = sessions_.now_ms();
      sessions_.Arm(retained_timer_, retained_paused_ms_ + kRetainedPollMs);
    }
    retained_paused_.push_back(connection.handle());
  } else {
    return;
  }
  connection.PauseReading(net::PauseCause::kOverload);
}

bool Backpressure::OnTurn() {
  using admission::Pressure;
  const Pressure level = pressure_ == nullptr ? Pressure::kNone : pressure_->level();
  is_peer_behind_ = sessions_.outbox().over_limit();
  is_memory_high_ = level != Pressure::kNone;
  if (level != Pressure::kFull) resumed_clients_.clear();
  if (paused_.empty()) return is_peer_behind_;
  if (is_memory_high_ && !memory_timer_.armed()) {
    sessions_.Arm(memory_timer_,
                  sessions_.now_ms() + (level == Pressure::kFull ? kPauseFullMs : kPauseHighMs));
  }
  if (!is_peer_behind_ && !is_memory_high_) Resume(paused_);
  return is_peer_behind_;
}

void Backpressure::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (&timer == &memory_timer_) return Resume(paused_);
  if (IsStoreBacklogged() && now_ms - retained_paused_ms_ < kRetainedPauseMsMax) {
    return sessions_.Arm(timer, now_ms + kRetainedPollMs);
  }
  Resume(retained_paused_);
}

void Backpressure::Resume(std::vector<net::ConnectionHandle>& paused) {
  for (const net::ConnectionHandle handle : std::exchange(paused, {})) {
    if (net::Connection* connection = sessions_.reactor().Find(handle)) {
      connection->ResumeReading(net::PauseCause::kOverload);
    }
  }
}

void Backpressure::UseRates(const PublishRates& rates) {
  rates_ = rates;
  for (const auto& client : sessions_.clients()) {
    if (client != nullptr) client->inbound.OnRatesChanged();
  }
}

bool Backpressure::DiskRejects(std::string_view topic, std::uint64_t bytes, bool retain) {
  if (bytes != 0 && MayOverrunDisk(bytes)) {
    bytes += disk_->WeighUnanswered(unanswered_.payload_bytes);
    bytes *= std::max<std::size_t>(sessions_.publisher().CountShards(topic), 1);
  }
  return disk_->Rejects(bytes, retain);
}

bool Backpressure::IsStoreBacklogged() const noexcept {
  return pressure_ != nullptr &&
         (pressure_->log_backlogged.Value() != 0 ||
          static_cast<std::uint64_t>(pressure_->retained_in_transit()) > publish_bytes_max_);
}

std::uint64_t Backpressure::GetMemoryBudget() const noexcept {
  const std::int64_t bytes = pressure_ == nullptr ? 0 : pressure_->budget_bytes.Value();
  return bytes <= 0 ? UINT64_MAX : static_cast<std::uint64_t>(bytes);
}

bool Backpressure::IsMemoryFull() const noexcept {
  return pressure_ != nullptr && pressure_->level() == admission::Pressure::kFull;
}

bool Backpressure::AdmitResumingClient(net::ConnectionHandle handle) {
  std::erase_if(resumed_clients_,
                [this](net::ConnectionHandle other) { return sessions_.Find(other) == nullptr; });
  if (resumed_clients_.size() >= sessions_.environment().resumed_clients_max) {
    const auto idle = std::ranges::find_if(resumed_clients_, [this](net::ConnectionHandle other) {
      const Client& client = *sessions_.Find(other);
      return client.phase == Phase::kConnected && client.outbound.outstanding() == 0;
    });
    if (idle == resumed_clients_.end()) return false;
    sessions_.Find(*idle)->ending().SendAway(
        mqtt::Reason::kServerBusy,
        "the node's memory budget is exhausted, and the client's queue is drained");
    resumed_clients_.erase(idle);
  }
  resumed_clients_.push_back(handle);
  return true;
}

}  // namespace tern::session
