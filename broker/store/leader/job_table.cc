#include "broker/store/leader/job_table.h"

#include <algorithm>
#include <iterator>

namespace tern::replica {
namespace {

constexpr std::size_t kJobTopicBytesMax = std::size_t{16} << 20U;

}  // namespace

void JobTable::Add(const streams::Record& record, std::uint32_t failures, bool is_ordered) {
  const std::uint64_t offset = record.position.offset;
  auto topic = topics_.find(record.message.topic);
  if (topic == topics_.end()) {
    topic = topics_.emplace(record.message.topic, Topic()).first;
    topic_bytes_ += topic->first.size();
  }
  const bool is_behind = topic->second.jobs++ > 0 && is_ordered;
  if (is_behind) Get(topic->second.last_offset).successor = offset;
  topic->second.last_offset = offset;
  const auto added =
      jobs_.emplace_hint(jobs_.end(), offset,
                         Job{offset, topic, record.GetTimeUs(), record.expires_at_ms,
                             static_cast<std::uint32_t>(record.encoded.size()), failures});
  unreached_.Add(topic->first, {1, added->second.bytes});
  if (!is_behind) Move(added->second, Stage::kReady);
}

void JobTable::Erase(std::uint64_t offset) {
  const auto found = jobs_.find(offset);
  if (found == jobs_.end()) return;
  Job& job = found->second;
  Move(job, Stage::kClosing);
  if (job.successor != streams::kNever) Move(Get(job.successor), Stage::kReady);
  reached_.Add(job.topic->first, -tenancy::Amount{1, job.bytes});
  if (--job.topic->second.jobs == 0) {
    topic_bytes_ -= job.topic->first.size();
    topics_.erase(job.topic);
  }
  jobs_.erase(found);
}

void JobTable::EraseBefore(std::uint64_t offset) {
  while (!jobs_.empty() && jobs_.begin()->first < offset) Erase(jobs_.begin()->first);
}

void JobTable::Move(Job& job, Stage stage, std::int64_t due_ms, Offsets* holder) {
  if (stage != Stage::kReady && !job.is_reached && unreached_.total().messages != 0) {
    ReachUpTo(job.offset);
  }
  if (job.stage == Stage::kReady) ready_.erase(job.offset);
  if (job.stage == Stage::kHeld || job.stage == Stage::kPaused)
    due_.erase({job.due_ms, job.offset});
  if (job.stage == Stage::kPaused) --paused_;
  if (job.holder != nullptr) job.holder->erase(job.offset);
  job.stage = stage;
  job.due_ms = due_ms;
  job.holder = holder;
  if (stage == Stage::kReady) {
    ready_.insert(ready_.end(), job.offset);
    lowest_ready_ = std::min(lowest_ready_, job.offset);
  }
  if (stage == Stage::kHeld || stage == Stage::kPaused)
    due_.insert(due_.end(), {due_ms, job.offset});
  if (stage == Stage::kPaused) ++paused_;
  if (holder != nullptr) holder->insert(holder->end(), job.offset);
}

void JobTable::ReachUpTo(std::uint64_t offset) {
  const std::uint64_t before = unreached_.total().bytes;
  for (auto at = std::make_reverse_iterator(jobs_.upper_bound(offset));
       at != jobs_.rend() && !at->second.is_reached; ++at) {
    Job& job = at->second;
    job.is_reached = true;
    unreached_.Add(job.topic->first, -tenancy::Amount{1, job.bytes});
    reached_.Add(job.topic->first, {1, job.bytes});
  }
  reached_bytes_ += before - unreached_.total().bytes;
}

JobTable::Job* JobTable::Find(std::uint64_t offset) {
  const auto found = jobs_.find(offset);
  return found == jobs_.end() ? nullptr : &found->second;
}

std::size_t JobTable::GetRoom() const {
  if (topic_bytes_ >= kJobTopicBytesMax) return 0;
  return streams::kOpenJobsMax - std::min(streams::kOpenJobsMax, jobs_.size());
}

}  // namespace tern::replica
