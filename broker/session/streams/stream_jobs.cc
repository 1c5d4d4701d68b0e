// How StreamSubscriptions times the jobs that its client holds, and finds one that crashes it.
//
// A worker does not say when it begins a job. One counts as begun once every earlier job of the
// connection is acknowledged, or any later one. Only such a job can time out, and no job is revoked
// until ack_timeout after its delivery (G11).

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/sessions.h"
#include "broker/session/streams/stream_subscriptions.h"

namespace tern::session {

bool StreamSubscriptions::MayWriteJob(const StreamFeed& feed) const {
  return !feed.is_member() || held_jobs_ == 0 || (!holds_lone_job_ && !feed.next_runs_alone());
}

bool StreamSubscriptions::DeclineCopy(StreamFeed& feed, const StreamFeed::Item& item) {
  if (!revoked_.contains({feed.id(), item.partition, item.job.offset})) return false;
  feed.Report(item.partition, item.job, streams::Outcome::kDenied);
  feed.Settle(item.partition, item.job, streams::Outcome::kTimedOut);
  return true;
}

void StreamSubscriptions::BeginJob(const Active& active, Sent& sent, bool runs_alone) {
  sent.sequence = ++last_sequence_;
  sent.sent_ms = sent.started_ms = client_.sessions.now_ms();
  sent.depth = active.in_flight;
  ++held_jobs_;
  holds_lone_job_ = runs_alone;
}

void StreamSubscriptions::FinishJob(Active& active, const Sent& sent, mqtt::Reason reason) {
  if (sent.is_revoked) {
    revoked_.erase({active.feed.id(), sent.partition, sent.job.offset});
    active.feed.window().CountRevoked(-1);
  } else {
    --held_jobs_;
    holds_lone_job_ = false;
  }
  if (sent.sequence != acked_sequence_ + 1) active.feed.window().RecordParallelism();
  acked_sequence_ = std::max(acked_sequence_, sent.sequence);
  acked_ms_ = client_.sessions.now_ms();
  active.feed.RecordAck(sent.sent_ms, sent.depth, acked_ms_);
  streams::Outcome outcome = streams::Outcome::kFinished;
  if (mqtt::IsError(reason)) {
    // A shared subscription must not pass a refused message to another member [MQTT-4.8.2-6].
    const bool is_final = active.is_shared || reason == mqtt::Reason::kPayloadFormatInvalid;
    outcome = is_final ? streams::Outcome::kRejected : streams::Outcome::kFailed;
  }
  active.feed.Settle(sent.partition, sent.job, outcome);
}

void StreamSubscriptions::RevokeJob(StreamFeed& feed, Sent& sent) {
  sent.is_revoked = true;
  feed.window().CountRevoked(1);
  revoked_.emplace(feed.id(), sent.partition, sent.job.offset);
  --held_jobs_;
  holds_lone_job_ = false;
  feed.Report(sent.partition, sent.job, streams::Outcome::kTimedOut);
}

void StreamSubscriptions::CheckJobTimeouts(std::uint64_t now_ms) {
  if (client_.phase != Phase::kConnected) return;
  const auto progress_ms =
      static_cast<std::uint64_t>(client_.sessions.settings().progress_timeout.count());
  const std::uint64_t current = acked_sequence_ + 1;  // The jobs after it wait.
  bool is_stalled = false;
  bool is_hung = false;
  for (auto& [packet_id, sent] : in_flight_) {
    if (sent.sequence == 0 || sent.sequence > current) continue;
    StreamFeed& feed = feeds_.at(sent.feed).feed;
    if (sent.sequence == current) sent.started_ms = std::max(sent.started_ms, acked_ms_);
    if (now_ms < sent.started_ms + feed.window().timeout_ms()) continue;
    if (!sent.is_revoked) RevokeJob(feed, sent);
    is_stalled = is_stalled || sent.sequence == current;
    is_hung = is_hung ||
              (progress_ms != 0 && now_ms >= std::max(sent.started_ms, acked_ms_) + progress_ms);
  }
  for (auto& [packet_id, sent] : in_flight_) {
    if (sent.sequence <= current) continue;
    sent.started_ms = now_ms;
    if (!is_stalled || sent.is_revoked) continue;
    StreamFeed& feed = feeds_.at(sent.feed).feed;
    if (now_ms < sent.sent_ms + feed.window().timeout_ms()) continue;
    feed.Report(sent.partition, sent.job, streams::Outcome::kDenied);
    RevokeJob(feed, sent);
  }
  for (auto& [number, active] : feeds_) {
    StreamFeed& feed = active.feed;
    if (is_stalled) feed.window().RecordStall();
    if (now_ms >= std::max(feed.received_ms(), acked_ms_) + feed.window().timeout_ms()) {
      feed.ReturnUnwritten();
    }
  }
  if (!is_hung || client_.connection.closing() || client_.connection.reactor().input_suspended()) {
    return Pump();
  }
  client_.sessions.counters().progress_timeouts.Add();
  client_.ending().Close(mqtt::Reason::kImplementationSpecificError,
                         "the client did not acknowledge a job within the progress timeout",
                         net::CloseCause::kTimeout);
}

// Any of several jobs may have crashed the worker. Each loses only its first attempt to that, and
// never its last. One that is spared runs alone next, so that only the culprit loses more.
void StreamSubscriptions::ReportLostJobs() {
  const bool is_alone = held_jobs_ == 1 && revoked_.empty();
  const auto catalog = client_.sessions.publisher().GetCatalog();
  for (const auto& [packet_id, sent] : in_flight_) {
    if (sent.sequence == 0 || sent.is_revoked) continue;
    StreamFeed& feed = feeds_.at(sent.feed).feed;
    const streams::Queue* const queue = catalog->FindQueue(feed.id());
    if (!is_alone && (sent.job.failures != 0 || queue == nullptr || queue->attempts == 1)) {
      feed.Report(sent.partition, sent.job, streams::Outcome::kDenied);
    }
    feed.Settle(sent.partition, sent.job, streams::Outcome::kConnectionLost);
  }
}

}  // namespace tern::session
