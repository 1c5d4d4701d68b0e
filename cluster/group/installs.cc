#include "cluster/group/installs.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::group {
namespace {

table::ShardState StateOf(const raft::SnapshotMeta& meta) {
  const SharedBytes members = raft::EncodeMembership(meta.membership);
  return {meta.index.raw(), meta.term.raw(), {members.bytes().begin(), members.bytes().end()}};
}

}  // namespace

void Installs::Add(HostedGroup& group, std::unique_ptr<table::Import> rows) {
  TERN_CHECK(!Has(group), "one state at a time takes a group's place");
  installs_.push_back({&group, std::move(rows)});
}

bool Installs::Has(const HostedGroup& group) const {
  return std::any_of(installs_.begin(), installs_.end(),
                     [&](const Install& install) { return install.group == &group; });
}

const HostedGroup* Installs::Waiting() const {
  return installs_.empty() || Running() ? nullptr : installs_.front().group;
}

std::optional<std::uint64_t> Installs::NextLook(std::uint64_t now_ms) const {
  if (task_.Waits()) return now_ms + kOfferAgainMs;
  if (stage_ == Stage::kWithoutRoom) return again_ms_;
  return std::nullopt;
}

void Installs::Begin() {
  TERN_CHECK(Waiting() != nullptr, "one install at a time");
  Switch();
}

void Installs::GiveUp() {
  TERN_CHECK(!Busy(), "what is being put in its place stays");
  installs_.clear();
  stage_ = Stage::kIdle;
}

void Installs::Switch() {
  stage_ = Stage::kSwitching;
  const Install& next = installs_.front();
  task_.Begin([rows = next.rows, state = StateOf(*next.group->Restoring())] {
    return rows->Finish(state);
  });
}

void Installs::Load() {
  stage_ = Stage::kLoading;
  HostedGroup& group = *installs_.front().group;
  task_.Begin([this, machine = &group.machine(), shard = ShardOf(group.id()),
               state = StateOf(*group.Restoring())] {
    put_in_place_ = machine->LoadAside(engine_, shard, state);
    return Status();
  });
}

Status Installs::Continue(std::uint64_t now_ms, HostedGroup*& moved) {
  if (stage_ == Stage::kWithoutRoom && now_ms >= again_ms_) Switch();
  const std::optional<Status> status = task_.Take();
  if (!status) return {};
  HostedGroup& group = *installs_.front().group;
  if (status->kind() == Status::Kind::kFull) {
    log::Error("snapshot install blocked: not enough disk space",
               {{"group", group.id().raw()}, {"error", status->sentence()}});
    stage_ = Stage::kWithoutRoom;
    again_ms_ = now_ms + kFullRetryMs;
    return {};
  }
  if (!status->ok()) return *status;
  moved = &group;
  if (stage_ == Stage::kSwitching) {
    group.TablesRestored();
    Load();
    return {};
  }
  std::exchange(put_in_place_, nullptr)();
  group.MachineRestored();
  installs_.pop_front();
  stage_ = Stage::kIdle;
  done_.Add();
  return {};
}

}  // namespace tern::group
