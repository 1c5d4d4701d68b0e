#include "broker/admin/streams/stream_problems.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr double kUnattendedSeconds = 60;
// These two are also in deploy/prometheus/alerts.rules.yml.
constexpr double kLaggingSeconds = 900;
constexpr std::uint64_t kRecentEventUs = 900'000'000;

}  // namespace

bool StreamProblems::TrackLosses(const StreamStatus& status, const streams::Queue& queue,
                                 const Losses& before) {
  bool is_recent = false;
  for (auto at = status.queues.lower_bound({queue.id, 0});
       at != status.queues.end() && at->first.id == queue.id; ++at) {
    const auto& [key, part] = *at;
    // The count is replicated, so what a new leader finds there is no news, except in a new queue.
    Loss loss{queue.id > last_id_ ? 0 : part.lost - part.newly_lost};
    if (const auto known = before.find(key); known != before.end()) loss = known->second;
    if (part.lost > loss.count) loss = {part.lost, status.now_us + kRecentEventUs};
    losses_[key] = loss;
    is_recent = is_recent || status.now_us < loss.listed_until_us;
  }
  return is_recent;
}

double StreamProblems::TrackProgress(const StreamStatus& status, streams::Id id,
                                     const v1::QueueInfo& info) {
  Progress& progress = progress_[id];
  if (info.lag_messages() == 0 || info.finished() != progress.finished || progress.since_us == 0 ||
      progress.since_us > status.now_us) {
    progress = {info.finished(), status.now_us};
  }
  return static_cast<double>(status.now_us - progress.since_us) / 1e6;
}

void StreamProblems::Check(const StreamStatus& status, v1::NodeFindings& findings) {
  const streams::Definitions& definitions = status.catalog->definitions();
  const auto add = [&](ProblemKind kind, const std::string& name, const char* text) {
    if (kind.subject_type == "queue")
      kind.subject_type = ShowConsumerKind(*status.catalog->FindQueue(name));
    *findings.add_items() =
        MakeProblem(kind, name, std::string(kind.subject_type) + " " + name + text);
  };
  std::set<streams::Id> full;
  std::set<streams::Id> recently_appended;
  for (const auto& [key, part] : status.partitions) {
    if (part.is_full) full.insert(key.id);
    const std::uint64_t newest_us = part.GetNewestTimeUs();
    if (part.CountRecords() != 0 &&
        std::max(newest_us, status.now_us) - std::min(newest_us, status.now_us) < kRecentEventUs) {
      recently_appended.insert(key.id);
    }
  }
  for (const auto& [id, stream] : definitions.streams) {
    if (full.contains(id))
      add(problem::kStreamFull, stream.name, " is full, and refuses publishes");
  }
  const Losses before = std::exchange(losses_, {});
  for (const auto& [id, queue] : definitions.queues) {
    const v1::QueueInfo info = ShowQueue(status, queue);
    if (info.blocked()) {
      add(problem::kConsumerBlocked, queue.name,
          " is blocked by too many messages that are in flight, retrying or waiting for their "
          "topic");
    }
    if (!queue.is_sink && info.member_count() == 0 && info.lag_s() > kUnattendedSeconds) {
      add(problem::kConsumerWithoutMembers, queue.name, " has a backlog and no connected member");
    } else if (!queue.is_paused && info.lag_s() > kLaggingSeconds) {
      add(problem::kConsumerLagging, queue.name,
          " has an unfinished message older than 15 minutes");
    }
    // A job may take as long as its timeout, counted from the check before it began.
    const double patience_s = std::max(30.0, static_cast<double>(queue.ack_timeout_ms) / 1000) + 10;
    if (TrackProgress(status, id, info) > patience_s && info.member_count() != 0) {
      add(problem::kConsumerStalled, queue.name,
          " has a backlog that its members do not finish; a job may hang or crash them");
    }
    if (TrackLosses(status, queue, before)) {
      add(problem::kConsumerLosing, queue.name,
          queue.is_sink ? " has lost messages: its stream or dead letters were full, or they are "
                          "missing after a restore"
                        : " has lost messages: its stream deleted them before they were finished");
    }
    if (recently_appended.contains(queue.dead_letters())) {
      add(problem::kDeadLetters, queue.name, " has new dead letters");
    }
  }
  std::erase_if(progress_,
                [&](const auto& each) { return !definitions.queues.contains(each.first); });
  last_id_ = definitions.last_id;
}

}  // namespace tern::admin
