#include "broker/store/leader/stuck_sessions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "storage/base/log.h"

namespace tern::replica {

bool StuckSessions::NeedsProbe(const Shard& state, const LedSession& session) {
  if (session.stuck_connections < kConnectionsMin - 1) return false;
  const SessionRecord* const record = state.sessions().FindSession(session.id);
  if (record == nullptr || record->bridge != nullptr) return false;
  const auto first = record->queue.messages().LowerBound(1);
  return first && static_cast<std::uint32_t>(first->sequence) == session.stuck_at;
}

void StuckSessions::NoteConnectionEnd(const Shard& state, LedSession& session,
                                      std::int64_t now_ms) {
  constexpr std::size_t kTextBytesMax = 256;
  if (session.feed.inflight.outstanding() == 0) return;
  const std::uint64_t sequence = session.feed.inflight.oldest();
  const auto low_bits = static_cast<std::uint32_t>(sequence);
  if (std::exchange(session.stuck_at, low_bits) != low_bits) session.stuck_connections = 0;
  if (session.stuck_connections < kConnectionsMin) ++session.stuck_connections;
  if (session.stuck_connections < kConnectionsMin) return;
  // Bridges have problems of their own.
  const SessionRecord* const record = state.sessions().FindSession(session.id);
  if (record == nullptr || record->bridge != nullptr) return;
  const auto queued = record->queue.Find(sequence);
  if (!queued || queued->received) return;

  sessions_ = List(state, now_ms);
  const auto known = std::ranges::find(sessions_, session.id, &StuckSession::session);
  if (known != sessions_.end()) {
    known->until_ms = now_ms + kListedMs;
    return;
  }
  if (sessions_.size() == kSessionsMax) return;
  StuckSession stuck{session.id, sequence, now_ms + kListedMs};
  stuck.client_id = mqtt::TruncateUtf8(record->client_id, kTextBytesMax);
  if (queued->message)
    stuck.topic = mqtt::TruncateUtf8(queued->message->view().topic, kTextBytesMax);
  if (const auto admitted = lines_.Admit(std::chrono::milliseconds(now_ms))) {
    log::Warn(
        "a client keeps disconnecting without acknowledging the same message; discard it with "
        "'ternctl sessions skip'",
        {{"client", stuck.client_id},
         {"topic", stuck.topic},
         {"suppressed", admitted->suppressed}});
  }
  sessions_.push_back(std::move(stuck));
}

std::vector<StuckSession> StuckSessions::List(const Shard& state, std::int64_t now_ms) const {
  std::vector<StuckSession> list = sessions_;
  std::erase_if(list, [&](const StuckSession& each) {
    const SessionRecord* const record = state.sessions().FindSession(each.session);
    return now_ms >= each.until_ms || record == nullptr || !record->queue.Find(each.sequence);
  });
  return list;
}

}  // namespace tern::replica
