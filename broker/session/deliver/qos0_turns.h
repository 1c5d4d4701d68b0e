// Decides when QoS 0 waits, so that QoS 1 and 2 get their turn at a global client (G13). Pure.
//
// QoS 0 needs no place in the window, so it can fill the socket buffers of a client that lags. Each
// window of deliveries then waits behind all of it, and the other tenants' messages back up without
// end. So when a busy window takes much longer than it does alone, and output backs up, QoS 0 is
// held: until the client has read what was written, and then for as long again. That ends sooner if
// the window falls idle. Each side thus gets about half of the client's time, or what it needs.
//
// A client that reads everything and acknowledges at intervals gets no turns. One that is as slow
// without QoS 0 gets none for some minutes.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>

namespace tern::session {

class Qos0Turns {
 public:
  // `is_busy`: a delivery waits to be written, or at least half a window is in flight.
  // `has_unsent` is asked at most ten times a second.
  void Update(std::uint32_t in_flight, bool is_busy, absl::FunctionRef<bool()> has_unsent,
              std::uint64_t now_ms);
  void OnAcknowledged(std::uint64_t now_ms) noexcept;
  void EndTurn() noexcept;

  [[nodiscard]] bool holds_qos0() const noexcept { return phase_ != Phase::kFree; }
  // When Update() may next begin or end a turn. UINT64_MAX: not by time alone.
  [[nodiscard]] std::uint64_t GetDeadlineMs() const noexcept;

 private:
  // kClearing: QoS 0 may still be ahead of the deliveries.
  enum class Phase : std::uint8_t { kFree, kClearing, kAlone };

  void BeginRound(std::uint32_t in_flight, std::uint64_t now_ms) noexcept;
  void RecordUsualRound(std::uint64_t now_ms) noexcept;

  Phase phase_ = Phase::kFree;
  bool is_busy_ = false;
  bool had_unsent_ = false;  // at the last check of this round
  bool is_silent_ = false;   // it has acknowledged nothing for a whole turn, and gets no other
  // A round lasts until as many deliveries are acknowledged as were in flight. 0: none has begun.
  std::uint32_t acks_left_ = 0;
  std::uint64_t round_began_ms_ = 0;
  std::uint64_t next_check_ms_ = 0;
  std::uint64_t usual_round_ms_ = 0;
  std::uint64_t usual_until_ms_ = 0;
  std::uint64_t turn_began_ms_ = 0;
  std::uint64_t turn_ends_ms_ = 0;
  std::uint64_t busy_ms_ = 0;
};

}  // namespace tern::session
