#include "broker/node/client_drain.h"

#include <algorithm>

#include "broker/session/client.h"

namespace tern::node {
namespace {

constexpr std::uint64_t kStepMs = 250;

}  // namespace

void ClientDrain::Begin() {
  left_.Set(1);  // Until they are counted.
  sessions_.reactor().PostCall([this] {
    if (on_) return;
    on_ = true;
    end_ms_ = sessions_.now_ms() + kTimeMs;
    OnTimer(timer_, sessions_.now_ms());
  });
}

void ClientDrain::BeginShutdown(std::uint64_t time_ms) {
  left_.Set(1);
  sessions_.reactor().PostCall([this, time_ms] {
    end_ms_ = std::min(on_ ? end_ms_ : UINT64_MAX, sessions_.now_ms() + time_ms);
    on_ = is_shutdown_ = true;
    OnTimer(timer_, sessions_.now_ms());
  });
}

void ClientDrain::End() {
  sessions_.reactor().PostCall([this] { on_ = is_shutdown_; });
}

// So many that the rest goes equally in the steps that are left. Who comes after the end is sent
// away in the next step.
void ClientDrain::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  if (!on_) return;
  const auto clients = sessions_.clients();
  const auto connected = static_cast<std::size_t>(
      std::ranges::count_if(clients, [](const auto& client) { return client != nullptr; }));
  const std::uint64_t steps = end_ms_ > now_ms ? (end_ms_ - now_ms) / kStepMs + 1 : 1;
  // Frozen, it could not tell them why, and would miss a DISCONNECT that waits to be read (G6).
  std::size_t go = sessions_.reactor().frozen() ? 0 : (connected + steps - 1) / steps;
  left_.Set(static_cast<std::int64_t>(connected));
  for (std::size_t slot = 0; slot < clients.size() && go > 0; ++slot) {
    session::Client* const client = sessions_.clients()[slot].get();
    if (client == nullptr || client->is_ending()) continue;
    --go;
    if (is_shutdown_) {
      client->ending().SendAway(mqtt::Reason::kServerShuttingDown, "the broker is shutting down");
    } else {
      client->ending().SendAway(mqtt::Reason::kUseAnotherServer,
                                "this node is draining; connect to another node");
    }
  }
  sessions_.Arm(timer, now_ms + kStepMs);
}

}  // namespace tern::node
