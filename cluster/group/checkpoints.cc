#include "cluster/group/checkpoints.h"

#include <memory>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::group {

Checkpoints::Checkpoints(table::Engine& engine, const CheckpointOptions& options,
                         IoTask::RunIo run_io, std::function<void()> wake)
    : engine_(engine), options_(options), task_(std::move(run_io), std::move(wake)) {}

bool Checkpoints::Due(std::uint64_t now_ms, std::uint64_t log_bytes,
                      std::uint64_t young_bytes) const {
  if (Running() || now_ms < not_before_ms_) return false;
  const bool by_time = options_.interval_ms != 0 && now_ms >= begun_ms_ + options_.interval_ms;
  return wanted_ || by_time || log_bytes >= options_.log_bytes_max ||
         young_bytes >= options_.young_bytes_max;
}

std::optional<std::uint64_t> Checkpoints::NextLook(std::uint64_t now_ms) const {
  if (task_.Waits()) return now_ms + kOfferAgainMs;
  if (stage_ == Stage::kEnding) return now_ms;
  if (Running()) return std::nullopt;
  std::optional<std::uint64_t> next;
  if (options_.interval_ms != 0) next = std::max(begun_ms_ + options_.interval_ms, not_before_ms_);
  if (not_before_ms_ > now_ms) next = std::min(next.value_or(UINT64_MAX), not_before_ms_);
  return next;
}

void Checkpoints::Begin(std::uint64_t now_ms, const std::vector<HostedGroup*>& groups) {
  TERN_CHECK(!Running(), "one round at a time");
  begun_ms_ = now_ms;
  wanted_ = false;
  parts_.clear();
  next_ = 0;
  for (HostedGroup* const group : groups) {
    if (group->HasNews()) parts_.push_back({group, std::nullopt});
  }
  if (!parts_.empty()) stage_ = Stage::kNext;
}

Status Checkpoints::Continue(std::uint64_t now_ms, std::optional<Done>& done) {
  if (const std::optional<Status> status = task_.Take()) {
    if (!status->ok()) {
      GiveUp(now_ms, *status);
      return *status;
    }
    stage_ = stage_ == Stage::kFlushing ? Stage::kEnding : Stage::kNext;
  }
  if (stage_ == Stage::kNext) StartNext();
  if (stage_ != Stage::kEnding) return {};
  done = EndPart();
  if (parts_.empty()) EndRound(now_ms);
  return {};
}

void Checkpoints::StartNext() {
  while (next_ < parts_.size()) {
    Part& part = parts_[next_++];
    part.meta = part.group->AppliedMeta();
    if (!part.meta) continue;  // a snapshot is about to take its place
    auto batch = std::make_shared<table::Batch>(engine_.NewBatch(ShardOf(part.group->id())));
    part.group->Checkpoint(*batch, *part.meta);
    counters_.bytes.Add(batch->Bytes());
    stage_ = Stage::kCommitting;
    return task_.Begin([this, batch] { return engine_.Commit(std::move(*batch)); });
  }
  stage_ = Stage::kFlushing;
  task_.Begin([this] {
    Status status = engine_.Flush();
    counters_.table_bytes.Set(static_cast<std::int64_t>(engine_.GetFileBytes()));
    return status;
  });
}

std::optional<Checkpoints::Done> Checkpoints::EndPart() {
  Part part = std::move(parts_.back());
  parts_.pop_back();
  if (!part.meta) return std::nullopt;
  part.group->CheckpointDone(true);
  counters_.groups.Add();
  return Done{part.group, *std::move(part.meta)};
}

void Checkpoints::EndRound(std::uint64_t now_ms) {
  stage_ = Stage::kIdle;
  not_before_ms_ = 0;
  counters_.rounds.Add();
  counters_.seconds.Observe(static_cast<double>(now_ms - begun_ms_) * 1e-3);
  if (counters_.blocked.Value() != 0)
    log::Info("disk space is available again; checkpoints resumed");
  counters_.blocked.Set(0);
}

void Checkpoints::GiveUp(std::uint64_t now_ms, const Status& status) {
  stage_ = Stage::kIdle;
  not_before_ms_ = now_ms + options_.retry_ms;
  for (const Part& part : parts_) {
    if (part.meta) part.group->CheckpointDone(false);
  }
  parts_.clear();
  if (status.kind() != Status::Kind::kFull) return;
  counters_.without_room.Add();
  if (counters_.blocked.Value() == 0) {
    log::Error("checkpoint blocked: not enough disk space", {{"error", status.sentence()}});
  }
  counters_.blocked.Set(1);
}

}  // namespace tern::group
