#include "broker/session/observe/recorder.h"

#include <chrono>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"
#include "storage/base/log.h"

namespace tern::session {

Recorder::Recorder(Sessions& sessions)
    : sessions_(sessions), history_(sessions.environment().history_clients) {}

void Recorder::LogConnect(const Client& client, bool session_present) {
  if (!log::Enabled(log::Level::kInfo) || !AdmitLine(connect_lines_)) return;
  const std::optional<ClientFacts> facts = GetFacts(client);
  if (!facts) return;
  log::Info("client connected", {{"client", facts->client_id},
                                 {"peer", facts->peer},
                                 {"user", facts->user_name},
                                 {"listener", facts->listener},
                                 {"protocol", mqtt::Name(facts->version)},
                                 {"clean_start", bool{client.terms.clean_start}},
                                 {"keep_alive_s", std::uint32_t{facts->keep_alive_s}},
                                 {"session_present", session_present}});
}

void Recorder::LogEnd(const Client& client, const ConnectionEnd& end, std::string_view cause) {
  // A connection that never sent anything is a load balancer's health check.
  const log::Level level =
      client.id.empty() && end.by_client ? log::Level::kDebug : log::Level::kInfo;
  if (!log::Enabled(level) || !AdmitLine(end_lines_)) return;
  const std::string peer = end.peer.ToString();
  log::Write(level,
             client.is_accepted ? "client disconnected" : "connection ended before it was accepted",
             {{"client", client.client_id()},
              {"peer", peer},
              {"user", end.user_name},
              {"reason", mqtt::Name(end.reason)},
              {"why", end.why},
              {"rule", end.rule},
              {"by", end.by_client ? "client" : "broker"},
              {"cause", cause}});
}

bool Recorder::AdmitLine(log::LineLimit& lines) {
  const auto admitted = lines.Admit(std::chrono::milliseconds(sessions_.now_ms()));
  if (admitted) {
    LogSuppressed(lines, admitted->suppressed);
  } else {
    sessions_.Arm(suppressed_timer_, sessions_.now_ms() + 1000);
  }
  return admitted.has_value();
}

void Recorder::LogSuppressed(const log::LineLimit& lines, std::uint64_t count) {
  if (count == 0) return;
  const auto reactor = sessions_.reactor().id();
  if (&lines == &connect_lines_) {
    log::Info("connect log lines were suppressed by the rate limit",
              {{"count", count}, {"reactor", reactor}});
  } else {
    log::Warn("disconnect log lines were suppressed by the rate limit",
              {{"count", count}, {"reactor", reactor}});
  }
}

void Recorder::OnTimer(net::Timer& /*timer*/, std::uint64_t now_ms) {
  for (log::LineLimit* lines : {&connect_lines_, &end_lines_}) {
    LogSuppressed(*lines, lines->TakeSuppressed(std::chrono::milliseconds(now_ms)));
  }
}

void Recorder::CountDrop(const Client& client, Direction direction, DropReason reason,
                         std::string_view topic, std::uint64_t count) {
  sessions_.counters().Drop(reason, count);
  NoteDrop(client, direction, reason, topic, count);
}

void Recorder::NoteDrop(const Client& client, Direction direction, DropReason reason,
                        std::string_view topic, std::uint64_t count) {
  history_.RecordDrop(client.id, direction, reason, topic, sessions_.now_ms(), count);
  if (client.quota != nullptr && reason != DropReason::kNoSubscriber) {
    client.quota->meter().Count(tenancy::figure::kDropped, count);
  }
}

void Recorder::Trace(TraceStep step, const Client& client, const mqtt::MessageView& message,
                     Tracer::Details details) {
  details.connection = client.handle();
  tracer_.Tell(step, client.id, message, details);
}

void Recorder::CountPublishAck(bool is_durable, std::uint64_t since_ns) noexcept {
  if (since_ns == 0) {
    ++acks_of_turn_;
    return;
  }
  LateAcks& acks = late_acks_[is_durable ? 1 : 0];
  const std::uint64_t elapsed_ns = sessions_.reactor().now_ns() - since_ns;
  if (acks.elapsed_ns != elapsed_ns) ObserveLateAcks(is_durable);
  acks = {elapsed_ns, acks.count + 1};
}

void Recorder::ObserveLateAcks(bool is_durable) noexcept {
  LateAcks& acks = late_acks_[is_durable ? 1 : 0];
  if (acks.count == 0) return;
  Counters& counters = sessions_.counters();
  Histogram& seconds = is_durable ? counters.publish_ack_durable : counters.publish_ack_direct;
  seconds.Observe(static_cast<double>(acks.elapsed_ns) * 1e-9, std::exchange(acks.count, 0));
}

void Recorder::AfterTurn(std::uint64_t turn_ns) {
  for (const bool is_durable : {false, true}) ObserveLateAcks(is_durable);
  if (acks_of_turn_ == 0) return;
  // They were read and acknowledged in this turn, so its length bounds their times.
  sessions_.counters().publish_ack_direct.Observe(static_cast<double>(turn_ns) * 1e-9,
                                                  std::exchange(acks_of_turn_, 0));
}

}  // namespace tern::session
