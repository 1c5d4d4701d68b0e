// Keeps the clients of a reactor within the node's memory and disk, and slows its publishers down
// while another thread is behind. See broker/admission/README.md.
//
// A pause for memory or for the store ends after a second, even if its cause does not: a client's
// acknowledgements and PINGREQs share its connection, and may be what frees the memory.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/mqtt/packets.h"
#include "broker/session/reactor/environment.h"
#include "broker/session/streams/page_budget.h"

namespace tern::session {

class Sessions;

class Backpressure final : private net::TimerOwner {
 public:
  // The publishes of all clients that wait for the store.
  struct Unanswered {
    std::uint64_t publishes = 0;
    std::uint64_t payload_bytes = 0;
  };

  explicit Backpressure(Sessions& sessions);

  // After each PUBLISH. May pause the connection.
  void Throttle(net::Connection& connection, const mqtt::Publish& publish) {
    if (publish.retain || is_peer_behind_ || is_memory_high_) [[unlikely]]
      PauseIfNeeded(connection, publish);
  }
  // Returns true while another thread is behind, because that will not wake this one.
  [[nodiscard]] bool OnTurn();

  // How much each client may publish.
  [[nodiscard]] const PublishRates& rates() const noexcept { return rates_; }
  void UseRates(const PublishRates& rates);

  [[nodiscard]] bool is_disk_full() const noexcept { return disk_ != nullptr && disk_->any_full(); }
  [[nodiscard]] bool LacksDiskSpace(std::string_view topic, std::uint64_t bytes, bool retain) {
    return (is_disk_full() || MayOverrunDisk(bytes)) && DiskRejects(topic, bytes, retain);
  }
  [[nodiscard]] Unanswered& unanswered() noexcept { return unanswered_; }
  [[nodiscard]] bool ExceedsPublishBytes() const noexcept {
    return unanswered_.payload_bytes > publish_bytes_max_ || MayOverrunDisk(0);
  }

  // Of the node; UINT64_MAX: none.
  [[nodiscard]] std::uint64_t GetMemoryBudget() const noexcept;
  [[nodiscard]] bool IsMemoryFull() const noexcept;
  [[nodiscard]] bool is_memory_high() const noexcept { return is_memory_high_; }
  [[nodiscard]] PageBudget& page_budget() noexcept { return page_budget_; }
  // Takes one of the places for clients that connect while memory is full. If none is free, a
  // client that has no delivery in flight loses its own.
  [[nodiscard]] bool AdmitResumingClient(net::ConnectionHandle handle);

 private:
  [[nodiscard]] bool MayOverrunDisk(std::uint64_t more_bytes) const noexcept {
    return disk_ != nullptr && disk_->MayOverrun(more_bytes + unanswered_.payload_bytes);
  }
  [[gnu::cold, nodiscard]] bool DiskRejects(std::string_view topic, std::uint64_t bytes,
                                            bool retain);
  [[nodiscard]] bool IsStoreBacklogged() const noexcept;
  void PauseIfNeeded(net::Connection& connection, const mqtt::Publish& publish);
  void Resume(std::vector<net::ConnectionHandle>& paused);
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Sessions& sessions_;
  const admission::DiskGauge* const disk_;
  const admission::PressureGauge* const pressure_;
  const std::uint64_t publish_bytes_max_;
  PublishRates rates_;
  Unanswered unanswered_;
  PageBudget page_budget_;
  bool is_peer_behind_ = false;
  bool is_memory_high_ = false;
  std::vector<net::ConnectionHandle> paused_;
  net::Timer memory_timer_{*this};                      // lets each of them send one more message
  std::vector<net::ConnectionHandle> retained_paused_;  // until the store has caught up
  std::uint64_t retained_paused_ms_ = 0;
  net::Timer retained_timer_{*this};
  std::vector<net::ConnectionHandle> resumed_clients_;  // while memory is full, oldest first
};

}  // namespace tern::session
