#include "tests/store/instant_hosting.h"

#include <utility>

#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::replica {

namespace {

void ApplyTo(group::Machine& machine, const SharedBytes& command, group::Tag tag) {
  raft::Entry entry;
  entry.kind = raft::EntryKind::kCommand;
  entry.data = command;
  machine.Apply(entry, tag);
}

void Must(const Status& status) {
  if (!status.ok()) log::Error("the tables", {{"error", status.sentence()}});
  TERN_CHECK(status.ok(), "the tables of a test do what they are asked");
}

}  // namespace

void InstantHosting::Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) {
  machines_[shard] = std::move(machine);
  table::ShardState state;
  if (tables_ != nullptr) {
    const auto shards = tables_->Shards();
    if (const auto found = shards.find(table::ShardId(shard)); found != shards.end()) {
      state = found->second;
    }
    machines_[shard]->Load(*tables_, table::ShardId(shard), state);
  }
  for (std::size_t i = state.applied_index; i < logs_[shard].size(); ++i) {
    ApplyTo(*machines_[shard], logs_[shard][i], group::Tag(0));
  }
}

raft::Refusal InstantHosting::Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                                      group::Tag first_tag, group::Urgency urgency) {
  (void)urgency;
  if (refuse_) return raft::Refusal::kQueueFull;
  for (const SharedBytes& command : commands) {
    proposed_.push_back({shard, first_tag, command});
    ++first_tag;
  }
  return raft::Refusal::kNone;
}

void InstantHosting::Receive(std::uint64_t now_ms) {
  (void)now_ms;
  if (!std::exchange(in_office_, true)) {
    for (const auto& machine : machines_) {
      if (machine != nullptr) machine->LeadershipGained(raft::Term(boot_));
    }
  }
  // Applying may propose; that is for the next turn.
  for (std::size_t left = proposed_.size(); left > 0; --left) ApplyOne();
}

void InstantHosting::Submit() {
  if (loop_ != nullptr && !proposed_.empty()) loop_->PostCall([] {});
}

bool InstantHosting::ApplyOne() {
  if (proposed_.empty()) return false;
  const Proposed proposed = std::move(proposed_.front());
  proposed_.pop_front();
  logs_[proposed.shard].push_back(proposed.command);
  ApplyTo(*machines_[proposed.shard], proposed.command, proposed.tag);
  return true;
}

void InstantHosting::Checkpoint() {
  for (std::uint32_t shard = 0; shard < machines_.size(); ++shard) {
    table::Batch batch = tables_->NewBatch(table::ShardId(shard));
    machines_[shard]->Checkpoint(batch);
    batch.SetState({logs_[shard].size(), 1, {}});
    Must(tables_->Commit(std::move(batch)));
    machines_[shard]->CheckpointDone(true);
  }
}

void InstantHosting::ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) {
  TERN_CHECK(tables_ != nullptr, "what no table has is in memory");
  pages_.push_back({shard, wanted, &taker, std::nullopt});
}

void InstantHosting::ReadPages() {
  for (Page& page : pages_) {
    if (page.read) continue;
    page.read.emplace();
    Must(ReadMessagePage(*tables_, table::ShardId(page.shard), page.wanted, *page.read));
  }
}

bool InstantHosting::GivePage() {
  if (pages_.empty()) return false;
  ReadPages();
  const Page page = std::move(pages_.front());
  pages_.pop_front();
  page.taker->TakePage({}, *page.read);
  return true;
}

void InstantHosting::Die() {
  proposed_.clear();
  pages_.clear();
  for (auto& machine : machines_) machine.reset();
  in_office_ = false;
  ++boot_;
}

std::size_t InstantHosting::entries() const {
  std::size_t entries = 0;
  for (const auto& log : logs_) entries += log.size();
  return entries;
}

}  // namespace tern::replica
