#include "broker/store/leader/work_queue.h"

#include <algorithm>

#include "storage/base/log.h"

namespace tern::replica {
namespace {

// More are opened only for a member that gets none of them.
constexpr std::size_t kReadyJobsMin = 256;
constexpr std::size_t kJobsPerPageMax = 512;
// Keeps a member from getting a job straight back, as while its new scope is in flight.
constexpr std::int64_t kDeniedPauseMs = 50;
constexpr std::int64_t kYieldPauseMs = 250;
constexpr std::int64_t kQueueWarningIntervalMs = 60'000;

// For the user property ternmq-reason.
std::string_view NameFailure(streams::Outcome outcome) {
  switch (outcome) {
    case streams::Outcome::kRejected:
      return "rejected";
    case streams::Outcome::kTooLarge:
      return "too_large";
    case streams::Outcome::kTimedOut:
      return "ack_timeout";
    case streams::Outcome::kConnectionLost:
      return "connection_lost";
    default:
      return "failed";
  }
}

std::int64_t GetRetryPauseMs(const streams::Queue& queue, std::uint32_t failures) {
  std::uint64_t pause_ms = queue.retry_min_ms;
  for (; failures > 1 && pause_ms != 0 && pause_ms < queue.retry_max_ms; --failures) pause_ms *= 2;
  return static_cast<std::int64_t>(std::min(pause_ms, queue.retry_max_ms));
}

// The first keys of a map.
std::vector<std::uint64_t> ListPageOfOffsets(auto first, auto end) {
  std::vector<std::uint64_t> offsets;
  for (; first != end && offsets.size() < kJobsPerPageMax; ++first) offsets.push_back(first->first);
  return offsets;
}

}  // namespace

void WorkQueue::Define(const streams::Queue& definition) {
  const bool is_new = !is_defined() && context_.state->streams().FindQueue(key_) == nullptr;
  if (definition.retry_min_ms != definition_.retry_min_ms ||
      definition.retry_max_ms != definition_.retry_max_ms) {
    for (const auto& [offset, job] : jobs_.all()) {
      const bool waits = job.stage == Stage::kPaused || job.stage == Stage::kFailing;
      if (!waits || job.failures == 0) continue;
      jobs_.Move(jobs_.Get(offset), job.stage,
                 job.due_ms - GetRetryPauseMs(definition_, job.failures) +
                     GetRetryPauseMs(definition, job.failures));
    }
    deadline_ms_ = 0;
  }
  definition_ = definition;
  if (is_new) Restart(definition.starts_at_latest ? streams::kNever : 0, {}, [] {});
}

void WorkQueue::Restart(std::uint64_t next_offset, std::vector<streams::Job> jobs,
                        std::function<void()> done) {
  jobs_.EraseBefore(streams::kNever);
  progress_ = Progress();
  progress_.phase = Phase::kRestarting;
  auto resume = Guard(progress_.alive, [this] { progress_.phase = Phase::kRecovering; });
  proposals_.Add(StartQueueEntry{key_, definition_.stream, next_offset, std::move(jobs),
                                 definition_.is_sink ? MakeSinkGeneration(context_) : 0},
                 BarrierProposal{[resume, done = std::move(done)] {
                   resume();
                   done();
                 }});
}

std::int64_t WorkQueue::Run(bool has_all_members) {
  const QueuePosition* const position = context_.state->streams().FindQueue(key_);
  if (!is_defined() || position == nullptr || progress_.phase == Phase::kRestarting)
    return INT64_MAX;
  if (definition_.is_sink) {
    FindSinkRecord(position->next_offset);
    return INT64_MAX;
  }
  if (progress_.phase != Phase::kServing) {
    if (!Recover(*position) || !has_all_members) return INT64_MAX;
    progress_.phase = Phase::kServing;
    for (const auto& [call, work] : std::exchange(early_calls_, {})) {
      work ? Work(call, *work) : RemoveMember(call);
    }
  }
  const std::pair range(log().GetOldestOffset(), log().end().offset);
  if (std::exchange(seen_range_, range) == range && context_.now_ms < deadline_ms_) {
    return deadline_ms_;
  }
  deadline_ms_ = INT64_MAX;
  jobs_.EraseBefore(range.first);
  HandleDueJobs();
  ServeMembers();
  const bool has_idle_member =
      std::ranges::count(members_, Member::State::kWaiting, &Member::state) != 0;
  if (jobs_.ready().size() < kReadyJobsMin || has_idle_member) OpenJobs();
  ProposeSettled();
  ProposeDeadLetters();
  if (const Job* const due = jobs_.FindFirstDue())
    deadline_ms_ = std::min(deadline_ms_, due->due_ms);
  return deadline_ms_;
}

// ---- Reading ----------------------------------------------------------------------------------

bool WorkQueue::Recover(const QueuePosition& position) {
  if (progress_.opening != Step::kIdle) return false;
  std::vector<std::uint64_t> offsets =
      ListPageOfOffsets(position.jobs.lower_bound(progress_.next_offset), position.jobs.end());
  if (!offsets.empty()) {
    const auto add_jobs = [this](const StreamScan& scan) {
      const auto& logged = context_.state->streams().FindQueue(key_)->jobs;
      streams::Record record;
      for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
        const auto job = logged.find(record.position.offset);
        if (job != logged.end()) jobs_.Add(record, job->second, definition_.orders_by_topic);
      }
      progress_.next_offset = scan.next().offset;
      progress_.opening = Step::kIdle;
    };
    progress_.opening = Step::kReading;
    pager_.Read({.key = log_key(), .includes_hidden = true}, Guard(progress_.alive, add_jobs),
                std::move(offsets));
    return false;
  }
  // The previous leader gave jobs out before their opening was committed.
  progress_.next_offset = std::max(progress_.next_offset, position.next_offset);
  for (const auto& [call, work] : early_calls_) {
    if (work && !work->held.empty() && work->held.back().offset >= progress_.next_offset)
      OpenJobs();
  }
  return progress_.opening == Step::kIdle;
}

void WorkQueue::FindSinkRecord(std::uint64_t offset) {
  std::optional<streams::Position>& known = progress_.sink_record;
  if (offset == log().end().offset) return known.reset();
  if ((known && known->offset == offset) || progress_.opening != Step::kIdle) return;
  progress_.opening = Step::kReading;
  pager_.Read({.key = log_key(), .from = {offset}, .records_max = 0},
              Guard(progress_.alive, [this](const StreamScan& scan) {
                progress_.sink_record = scan.next();
                progress_.opening = Step::kIdle;
              }));
}

void WorkQueue::OpenJobs() {
  if (progress_.opening != Step::kIdle || progress_.next_offset >= log().end().offset) return;
  const auto room = static_cast<std::uint32_t>(std::min(jobs_.GetRoom(), kJobsPerPageMax));
  if (room == 0) {
    if (context_.now_ms < next_warning_ms_) return;
    next_warning_ms_ = context_.now_ms + kQueueWarningIntervalMs;
    return log::Warn(
        "a queue is blocked: too many messages are in flight, retrying, or waiting for their topic "
        "or for a member that may read them; see 'ternctl queue show'",
        {{"queue", definition_.name}, {"partition", key_.partition}});
  }
  const auto add_jobs = [this](const StreamScan& scan) {
    SettleEntry entry{key_, scan.next().offset};
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
      if (record.only_for != 0 && record.only_for != key_.id) continue;
      jobs_.Add(record, 0, definition_.orders_by_topic);
      entry.opened.push_back(record.position.offset);
    }
    // A full stream may be waiting for the queue to pass the records of others.
    const bool is_awaited = entry.opened.empty() && context_.node.catalog->IsFull(log_key());
    proposals_.Add(entry, OtherProposal{},
                   is_awaited ? Proposals::Urgency::kNow : Proposals::Urgency::kLazy);
    progress_.next_offset = entry.next_offset;
    progress_.opening = Step::kIdle;
  };
  progress_.opening = Step::kReading;
  pager_.Read({.key = log_key(),
               .from = {progress_.next_offset},
               .filter = definition_.filter,
               .records_max = room,
               .includes_hidden = true},
              Guard(progress_.alive, add_jobs));
}

// ---- Ends of jobs -----------------------------------------------------------------------------

void WorkQueue::HandleDueJobs() {
  for (Job* job; (job = jobs_.FindFirstDue()) != nullptr && job->due_ms <= context_.now_ms;) {
    if (job->stage == Stage::kHeld) {
      Settle(*job, streams::Outcome::kTimedOut);
    } else if (MustYield(*job)) {
      jobs_.Move(*job, Stage::kPaused, context_.now_ms + kYieldPauseMs);
    } else {
      jobs_.Move(*job, Stage::kReady);
    }
  }
  // Also without members, or expired messages would keep the queue full.
  while (!jobs_.ready().empty()) {
    Job& first = jobs_.Get(*jobs_.ready().begin());
    if (first.expires_at_ms == streams::kNever) return;
    if (first.expires_at_ms > context_.message_ms) {
      deadline_ms_ =
          context_.now_ms + static_cast<std::int64_t>(first.expires_at_ms - context_.message_ms);
      return;
    }
    Bury(first, "expired");
  }
}

// A job that has timed out, or lost its worker at a retry, may cost the next worker too. So it goes
// behind the backlog of that moment. It does not wait while a member has nothing to do.
bool WorkQueue::MustYield(const Job& job) const {
  if (jobs_.ready().empty() || *jobs_.ready().begin() >= job.yields_before) return false;
  return std::ranges::none_of(members_, [](const Member& member) {
    return member.state == Member::State::kWaiting && member.load() == 0;
  });
}

void WorkQueue::Settle(Job& job, streams::Outcome outcome) {
  using streams::Outcome;
  if (outcome == Outcome::kFinished) {
    progress_.settled.finished.push_back(job.offset);
    return jobs_.Move(job, Stage::kClosing);
  }
  if (outcome == Outcome::kDenied) {
    return jobs_.Move(job, Stage::kPaused, context_.now_ms + kDeniedPauseMs);
  }
  if (outcome == Outcome::kTimedOut && context_.now_ms >= next_warning_ms_) {
    next_warning_ms_ = context_.now_ms + kQueueWarningIntervalMs;
    log::Warn(
        "a worker did not acknowledge in time; limit jobs that hang in the worker, or raise the "
        "queue's ack_timeout for slow ones",
        {{"queue", definition_.name}, {"topic", job.topic->first}});
  }
  if (++job.failures >= definition_.attempts || outcome == Outcome::kRejected) {
    return Bury(job, NameFailure(outcome));
  }
  if (outcome == Outcome::kTimedOut) job.yields_before = log().end().offset;
  progress_.settled.failed.push_back({job.offset, job.failures});
  const bool pauses = outcome != Outcome::kConnectionLost;
  jobs_.Move(job, Stage::kFailing,
             context_.now_ms + (pauses ? GetRetryPauseMs(definition_, job.failures) : 0));
}

void WorkQueue::Bury(Job& job, std::string_view reason) {
  progress_.buried[job.offset] = reason;
  jobs_.Move(job, Stage::kClosing);
}

// One entry at a time, so that a busy queue settles many jobs with each.
void WorkQueue::ProposeSettled() {
  SettleEntry& entry = progress_.settled;
  if (progress_.settling != Step::kIdle || (entry.finished.empty() && entry.failed.empty())) return;
  progress_.settling = Step::kCommitting;
  entry.key = key_;
  proposals_.Add(entry, BarrierProposal{Guard(progress_.alive, [this, entry] {
                   progress_.settling = Step::kIdle;
                   for (const std::uint64_t offset : entry.finished) jobs_.Erase(offset);
                   for (const streams::Job& failed : entry.failed) {
                     Job* const job = jobs_.Find(failed.offset);
                     if (job == nullptr || job->stage != Stage::kFailing) continue;
                     jobs_.Move(*job, Stage::kPaused, job->due_ms);
                   }
                 })});
  entry.finished.clear();
  entry.failed.clear();
}

void WorkQueue::ProposeDeadLetters() {
  if (progress_.burying != Step::kIdle || progress_.buried.empty()) return;
  const auto move_records = [this](const StreamScan& scan) {
    auto& buried = progress_.buried;
    std::vector<std::uint64_t> moved;
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
      const std::string_view reason = buried.extract(record.position.offset).mapped();
      const Job* const job = jobs_.Find(record.position.offset);
      appender_.Move(record, {.targets = {{definition_.dead_letters(), key_.partition}},
                              .cause = AppendEntry::Cause::kDeadLetter,
                              .moved_from = key_.id,
                              .reason = reason,
                              .details = {.original_expires_at_ms = record.expires_at_ms,
                                          .attempts = job != nullptr ? job->failures : 0}});
      moved.push_back(record.position.offset);
      if (context_.now_ms < next_warning_ms_) continue;
      next_warning_ms_ = context_.now_ms + kQueueWarningIntervalMs;
      log::Warn("a message became a dead letter; see 'ternctl queue show'",
                {{"queue", definition_.name}, {"topic", record.message.topic}, {"reason", reason}});
    }
    buried.erase(buried.begin(), buried.lower_bound(log().GetOldestOffset()));
    progress_.burying = Step::kCommitting;
    appender_.Await(Guard(progress_.alive, [this, moved] {
      progress_.burying = Step::kIdle;
      for (const std::uint64_t offset : moved) jobs_.Erase(offset);
    }));
  };
  progress_.burying = Step::kReading;
  pager_.ReadToCopy({.key = log_key(), .includes_hidden = true},
                    Guard(progress_.alive, move_records),
                    ListPageOfOffsets(progress_.buried.begin(), progress_.buried.end()));
}

std::uint64_t WorkQueue::GetNextOffset() const {
  const QueuePosition* const position = context_.state->streams().FindQueue(key_);
  return position == nullptr ? log().end().offset
                             : std::max(progress_.next_offset, position->next_offset);
}

std::uint64_t WorkQueue::GetServedBytes() const {
  if (!definition_.is_sink) return jobs_.reached_bytes();
  return progress_.sink_record.value_or(log().end()).bytes;
}

std::uint64_t WorkQueue::CountLost() const {
  const QueuePosition* const position = context_.state->streams().FindQueue(key_);
  return position == nullptr ? 0 : position->lost;
}

streams::QueueStatus WorkQueue::Describe() const {
  const QueuePosition& position = *context_.state->streams().FindQueue(key_);
  const std::uint64_t end = log().end().offset;
  streams::QueueStatus status{.key = key_,
                              .next_offset = position.next_offset,
                              .lag = position.jobs.size() + end - position.next_offset,
                              .retrying = jobs_.paused(),
                              .is_blocked = jobs_.GetRoom() == 0,
                              .finished = position.finished,
                              .lost = position.lost,
                              .dead_letters = position.dead_letters,
                              .sink = position.sink,
                              .newly_lost = position.lost - inherited_lost_};
  if (progress_.sink_record) {
    status.oldest_time_us = EstimateTimeUs(context_, *progress_.sink_record);
  }
  if (progress_.phase == Phase::kServing) {
    status.lag = jobs_.all().size() + end - GetNextOffset();
  }
  if (!jobs_.all().empty()) status.oldest_time_us = jobs_.all().begin()->second.time_us;
  for (const Member& member : members_) {
    const auto copies =
        std::distance(copies_.lower_bound({member.call.connection, 0}),
                      copies_.upper_bound({member.call.connection, streams::kNever}));
    status.members.push_back(
        {member.client_id, static_cast<std::uint32_t>(std::ssize(member.held) + copies)});
  }
  return status;
}

}  // namespace tern::replica
