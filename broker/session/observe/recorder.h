// Records what happens to the clients of a reactor: in the log, the history, traces and metrics.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "broker/net/timer_wheel.h"
#include "broker/session/observe/client_history.h"
#include "broker/session/observe/limit_log.h"
#include "broker/session/observe/trace.h"
#include "storage/base/line_limit.h"

namespace tern::session {

class Client;
class Sessions;

class Recorder final : private net::TimerOwner {
 public:
  explicit Recorder(Sessions& sessions);

  void LogConnect(const Client& client, bool session_present);
  void LogEnd(const Client& client, const ConnectionEnd& end, std::string_view cause);

  // Counts dropped messages, and notes them for their client and its tenant.
  void CountDrop(const Client& client, Direction direction, DropReason reason,
                 std::string_view topic, std::uint64_t count = 1);
  // The same for messages that the reactor's counters already have.
  void NoteDrop(const Client& client, Direction direction, DropReason reason,
                std::string_view topic, std::uint64_t count = 1);
  // Only while tracer().on().
  void Trace(TraceStep step, const Client& client, const mqtt::MessageView& message,
             Tracer::Details details);

  // A PUBLISH that was read in the turn of `since_ns` (0: this one) is being acknowledged.
  void CountPublishAck(bool is_durable, std::uint64_t since_ns) noexcept;
  void AfterTurn(std::uint64_t turn_ns);

  [[nodiscard]] Tracer& tracer() noexcept { return tracer_; }
  [[nodiscard]] LimitLog& limit_log() noexcept { return limit_log_; }
  [[nodiscard]] ClientHistory& history() noexcept { return history_; }

 private:
  static constexpr std::uint32_t kLinesPerSecond = 200;

  // Publishes that arrived together are mostly acknowledged together, and are observed as one.
  struct LateAcks {
    std::uint64_t elapsed_ns = 0;
    std::uint64_t count = 0;
  };

  [[nodiscard]] bool AdmitLine(log::LineLimit& lines);
  void LogSuppressed(const log::LineLimit& lines, std::uint64_t count);
  void ObserveLateAcks(bool is_durable) noexcept;
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Sessions& sessions_;
  Tracer tracer_;
  LimitLog limit_log_;
  ClientHistory history_;
  log::LineLimit connect_lines_{kLinesPerSecond};
  log::LineLimit end_lines_{kLinesPerSecond};
  net::Timer suppressed_timer_{*this};
  std::array<LateAcks, 2> late_acks_;  // by is_durable
  std::uint32_t acks_of_turn_ = 0;
};

}  // namespace tern::session
