// Why a connection ended and why its reading is paused, as counted in metrics.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tern::net {

enum class CloseCause : std::uint8_t {
  kPeerClosed,    // The peer ended its direction in good order.
  kPeerReset,     // Reset by the peer, or the network gave the connection up.
  kIoError,       // Any other error of the socket or the layer above it.
  kSlowConsumer,  // The peer did not read and the output passed its hard limit.
  kUnitTooLarge,  // The handler named a unit larger than max_unit_bytes, or never ended one.
  kShutdown,      // The reactor stops.
  kProtocol,      // From here on: given by the handler.
  kTimeout,       // Connect timeout, keep alive, no progress.
  kTakenOver,     // Another connection took the client's place.
  kRequested,     // The peer said goodbye, or an operator asked.
  kNoLease,       // The node had no lease for too long, or was declared down.
};
inline constexpr std::size_t kCloseCauses = 11;
[[nodiscard]] std::string_view ToString(CloseCause cause) noexcept;

// Reading goes on when every cause that paused it has resumed it.
enum class PauseCause : std::uint8_t {
  kOutput,      // Output above the high-water mark: set and lifted by the connection itself.
  kUnanswered,  // Too much of what the peer sent waits for an answer.
  kAnswer,      // The handler waits for the answer to one question before it goes on.
  kOverload,    // The node is short of something (memory, queue room).
  kRate,        // The client has sent more than its rate and waits until that is made up for.
};
inline constexpr std::size_t kPauseCauses = 5;
// These pauses keep a peer's packets in order, so they outlast the connection. The others only slow
// the peer down.
[[nodiscard]] constexpr bool AwaitsAnswer(PauseCause cause) noexcept {
  return cause == PauseCause::kUnanswered || cause == PauseCause::kAnswer;
}
[[nodiscard]] std::string_view ToString(PauseCause cause) noexcept;

}  // namespace tern::net
