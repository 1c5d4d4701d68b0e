// How a WorkQueue gives jobs to its members.
//
// A member has one window for all partitions, so it cannot leave room with each. It asks for jobs
// and is answered at once. If it got fewer than it asked for, it waits until it is woken.

#include <algorithm>
#include <numeric>

#include "broker/session/subscribe/member_scopes.h"
#include "broker/store/leader/work_queue.h"

namespace tern::replica {
namespace {

// After this, another member is woken in place of one that has not answered.
constexpr std::int64_t kWakeupTimeoutMs = 50;
// Of one reply; its last record may exceed it.
constexpr std::uint32_t kJobBytesMax = 256U << 10U;

}  // namespace

void WorkQueue::Work(CallKey call, const streams::call::Work& work) {
  if (progress_.phase != Phase::kServing) {
    early_calls_.emplace_back(call, work);
    return;
  }
  deadline_ms_ = 0;
  const auto [known, is_new] = by_call_.try_emplace(call);
  if (is_new) known->second = members_.insert(members_.begin(), {call, work.client_id});
  Member& member = *known->second;
  if (member.scope != work.scope) {
    member.scope = work.scope;
    member.denied_before = 0;
  }
  for (const streams::Job& held : work.held) {
    Job* const job = jobs_.Find(held.offset);
    if (job != nullptr && job->stage == Stage::kReady && job->failures == held.failures) {
      Hold(member, *job);
    }
  }
  for (const auto& [attempt, outcome] : work.results) {
    if (outcome == streams::Outcome::kTimedOut) {
      copies_.emplace(call.connection, attempt.offset);
    } else {
      copies_.erase({call.connection, attempt.offset});
    }
    Job* const job = jobs_.Find(attempt.offset);
    if (job == nullptr || job->stage == Stage::kBehind || job->stage == Stage::kClosing) continue;
    // An attempt that has timed out can still finish the job, but not fail a second time.
    const bool is_current = job->holder == &member.held && job->failures == attempt.failures;
    if (!is_current && outcome == streams::Outcome::kConnectionLost) job->runs_alone = true;
    if (outcome == streams::Outcome::kConnectionLost && attempt.failures != 0) {
      job->yields_before = log().end().offset;
    }
    if (is_current || outcome == streams::Outcome::kFinished) Settle(*job, outcome);
  }
  if (work.room != 0) {
    member.state = Member::State::kAsking;
    member.room = work.room;
  } else if (member.state == Member::State::kWoken) {
    member.state = Member::State::kBusy;
    member.is_busy_elsewhere = member.held.empty();
  }
}

void WorkQueue::RemoveMember(CallKey call) {
  if (progress_.phase != Phase::kServing) {
    early_calls_.emplace_back(call, std::nullopt);
    return;
  }
  const auto known = by_call_.extract(call);
  if (!known) return;
  deadline_ms_ = 0;
  const JobTable::Offsets& held = known.mapped()->held;
  while (!held.empty()) jobs_.Move(jobs_.Get(*held.begin()), Stage::kReady);
  members_.erase(known.mapped());
  copies_.erase(copies_.lower_bound({call.connection, 0}),
                copies_.upper_bound({call.connection, streams::kNever}));
}

void WorkQueue::ServeMembers() {
  const std::uint64_t lowest_ready = jobs_.TakeLowestReady();
  for (Member& member : members_) {
    member.denied_before = std::min(member.denied_before, lowest_ready);
    if (jobs_.ready().empty() || !member.held.empty()) member.is_busy_elsewhere = false;
    const auto copy = copies_.lower_bound({member.call.connection, 0});
    if (copy != copies_.end() && copy->first == member.call.connection) {
      member.is_busy_elsewhere = true;  // It may hang.
    }
    if (member.state == Member::State::kWoken && member.woken_until_ms <= context_.now_ms) {
      member.state = Member::State::kBusy;
    }
  }
  std::optional<std::size_t> share;
  for (auto next = members_.begin(); next != members_.end();) {
    const auto member = next++;
    if (member->state != Member::State::kAsking) continue;
    // The first one to ask leaves the others their part of a burst.
    if (!share) share = ComputeShare();
    const std::size_t held = member->held.size();
    Give(*member, std::min<std::size_t>(member->room, *share - std::min(*share, member->load())));
    if (member->held.size() > held) members_.splice(members_.end(), members_, member);
  }
  WakeMembers();
}

// The share exceeds the load of a member that can take a ready job, so some member always gets one.
std::size_t WorkQueue::ComputeShare() {
  if (jobs_.ready().empty()) return 0;
  loads_.clear();
  for (Member& member : members_) {
    if (member.state == Member::State::kBusy || FindJobFor(member, 0) == nullptr) continue;
    loads_.push_back(member.load());
  }
  if (loads_.empty()) return 0;
  const std::size_t backlog = jobs_.ready().size() + log().end().offset - progress_.next_offset;
  for (;;) {
    const std::size_t mean = std::accumulate(loads_.begin(), loads_.end(), backlog) / loads_.size();
    if (std::erase_if(loads_, [mean](std::size_t load) { return load > mean; }) == 0) {
      return std::max(mean, std::ranges::min(loads_) + 1);
    }
  }
}

// As many as there are jobs.
void WorkQueue::WakeMembers() {
  const std::size_t share = ComputeShare();
  auto woken =
      static_cast<std::size_t>(std::ranges::count(members_, Member::State::kWoken, &Member::state));
  for (Member& member : members_) {
    if (member.state == Member::State::kWaiting && woken < jobs_.ready().size() &&
        member.load() < share && FindJobFor(member, 0) != nullptr) {
      ++woken;
      member.state = Member::State::kWoken;
      member.woken_until_ms = context_.now_ms + kWakeupTimeoutMs;
      SendStreamReply(context_, member.call, {.is_wakeup = true});
    }
    if (member.state == Member::State::kWoken) {
      deadline_ms_ = std::min(deadline_ms_, member.woken_until_ms);
    }
  }
}

void WorkQueue::Give(Member& member, std::size_t count) {
  std::vector<std::uint64_t> offsets;
  std::uint64_t bytes = 0;
  bool runs_alone = false;
  for (std::uint64_t from = 0; offsets.size() < count && bytes < kJobBytesMax && !runs_alone;) {
    Job* const job = FindJobFor(member, from);
    if (job == nullptr || (job->runs_alone && !offsets.empty())) break;
    from = job->offset + 1;
    if (job->expires_at_ms <= context_.message_ms) {
      Bury(*job, "expired");
      continue;
    }
    Hold(member, *job);
    offsets.push_back(job->offset);
    bytes += job->bytes;
    runs_alone = job->runs_alone;
  }
  member.state = offsets.empty() ? Member::State::kWaiting : Member::State::kBusy;
  if (offsets.empty()) return SendStreamReply(context_, member.call);

  const bool has_more = offsets.size() == member.room || bytes >= kJobBytesMax;
  const auto send = [this, &member, has_more, runs_alone](const StreamScan& scan) {
    streams::Reply reply{.has_more = has_more, .count = runs_alone ? 1U : 0U};
    std::string records;
    records.reserve(scan.records().size());
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
      // It may have timed out or been purged during the read.
      const Job* const job = jobs_.Find(record.position.offset);
      if (job == nullptr || job->holder != &member.held) continue;
      records += AsText(record.encoded);
      reply.jobs.push_back({job->offset, job->failures});
    }
    reply.records = SharedBytes::Copy(AsBytes(records));
    if (!has_more) member.state = Member::State::kWaiting;
    SendStreamReply(context_, member.call, std::move(reply));
  };
  pager_.Read({.key = log_key(), .bytes_max = kJobBytesMax, .includes_hidden = true},
              Guard(member.alive, send), std::move(offsets));
}

void WorkQueue::Hold(Member& member, Job& job) {
  job.last_connection = member.call.connection;
  const std::int64_t due_ms =
      context_.node.format >= life::kMembersTimeJobs
          ? INT64_MAX
          : context_.now_ms + static_cast<std::int64_t>(definition_.ack_timeout_ms);
  jobs_.Move(job, Stage::kHeld, due_ms, &member.held);
}

WorkQueue::Job* WorkQueue::FindJobFor(Member& member, std::uint64_t offset) {
  const JobTable::Offsets& ready = jobs_.ready();
  bool is_all_denied = offset <= member.denied_before;
  for (auto at = ready.lower_bound(std::max(offset, member.denied_before)); at != ready.end();
       ++at) {
    Job& job = jobs_.Get(*at);
    if (!MayRead(member, job)) {
      if (is_all_denied) member.denied_before = job.offset + 1;
      continue;
    }
    is_all_denied = false;
    if (copies_.contains({member.call.connection, job.offset})) continue;
    // A retry goes elsewhere if it can.
    const auto could_take = [this, &job](const Member& other) {
      return other.call.connection != job.last_connection && other.state != Member::State::kBusy &&
             MayRead(other, job) && !copies_.contains({other.call.connection, job.offset});
    };
    if (member.call.connection != job.last_connection ||
        std::ranges::none_of(members_, could_take)) {
      return &job;
    }
  }
  return nullptr;
}

bool WorkQueue::MayRead(const Member& member, const Job& job) {
  return member.scope.empty() || session::ScopeAllows(member.scope, job.topic->first);
}

}  // namespace tern::replica
