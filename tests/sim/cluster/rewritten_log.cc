#include "tests/sim/cluster/rewritten_log.h"

#include <functional>
#include <utility>

#include "broker/store/shard_machine.h"
#include "broker/store/state/batch.h"
#include "cluster/directory/entry.h"
#include "tests/sim/cluster/unrepaired.h"

namespace tern::sim::cluster {
namespace {

class RewritingMachine final : public group::Machine {
 public:
  using Rewrite = std::function<SharedBytes(const raft::Entry& command, group::Tag tag)>;
  using Applied = std::function<void(const raft::Entry& command)>;

  RewritingMachine(std::unique_ptr<group::Machine> machine, Rewrite rewrite, Applied applied = {})
      : machine_(std::move(machine)), rewrite_(std::move(rewrite)), applied_(std::move(applied)) {}

  void Apply(const raft::Entry& command, group::Tag tag) override {
    raft::Entry changed = command;
    if (rewrite_) changed.data = rewrite_(command, tag);
    machine_->Apply(changed, tag);
    if (applied_) applied_(changed);
  }

  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override {
    machine_->Load(engine, shard, state);
  }
  std::function<void()> LoadAside(const table::Engine& engine, table::ShardId shard,
                                  const table::ShardState& state) override {
    return machine_->LoadAside(engine, shard, state);
  }
  void Dropped(group::Tag tag) override { machine_->Dropped(tag); }
  void Checkpoint(table::Batch& batch) override { machine_->Checkpoint(batch); }
  void CheckpointDone(bool durable) override { machine_->CheckpointDone(durable); }
  void Confirmed(raft::ReadId read, raft::LogIndex index) override {
    machine_->Confirmed(read, index);
  }
  [[nodiscard]] std::uint64_t YoungBytes() const override { return machine_->YoungBytes(); }
  void LeadershipGained(raft::Term term) override { machine_->LeadershipGained(term); }
  void LeadershipLost() override { machine_->LeadershipLost(); }

 private:
  const std::unique_ptr<group::Machine> machine_;
  const Rewrite rewrite_;
  const Applied applied_;
};

void NameSets(replica::PickEntry& pick, std::uint32_t shard, std::uint32_t sets) {
  std::erase_if(pick.items, [&](const replica::PickEntry::Item& item) {
    return item.node.raw() == 0 && item.section % sets == shard % sets;
  });
  for (replica::PickEntry::Item& item : pick.items) {
    if (item.node.raw() == 0) item.section %= sets;
  }
}

}  // namespace

void RewritingGroups::Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) {
  const auto* const real = static_cast<const replica::ShardMachine*>(machine.get());
  if (observer_) {
    machine = std::make_unique<RewritingMachine>(std::move(machine), nullptr,
                                                 [this, shard, real](const raft::Entry& command) {
                                                   observer_(shard, command, real->shard());
                                                 });
  }
  const bool has_old = shard + 1 < old_.last_terms.size();
  if (!has_old && fault_ != Fault::kPicksUnlogged)
    return ShardGroups::Add(shard, std::move(machine));
  const auto rewrite = [this, shard, has_old, real](const raft::Entry& command, group::Tag tag) {
    const bool is_old = has_old && command.term <= old_.last_terms[shard + 1];
    const bool is_converting = has_old && !is_old && real->shard().sealed_attempt() < 2;
    return RewriteEntries(command.data, [&](replica::ShardEntry& entry) {
      auto* const pick = std::get_if<replica::PickEntry>(&entry.fields);
      if (pick != nullptr && is_old) NameSets(*pick, shard, old_.sets);
      const bool is_lost = pick == nullptr
                               ? is_old && std::holds_alternative<replica::SealEntry>(entry.fields)
                               : pick->items.empty() ||
                                     (fault_ == Fault::kUpgradePicksUnread && is_converting) ||
                                     (fault_ == Fault::kPicksUnlogged && tag.raw() == 0);
      if (is_lost) entry.fields = replica::AcknowledgeEntry{};  // which changes nothing
    });
  };
  ShardGroups::Add(shard, std::make_unique<RewritingMachine>(std::move(machine), rewrite));
}

void RewritingGroups::AddDirectory(std::unique_ptr<group::Machine> machine) {
  if (old_.last_terms.empty()) return ShardGroups::AddDirectory(std::move(machine));
  const auto rewrite = [this](const raft::Entry& command, group::Tag /*tag*/) {
    directory::Entry entry;
    const bool is_lost = command.term <= old_.last_terms.front() &&
                         directory::DecodeEntry(command.data.bytes(), entry).ok() &&
                         std::holds_alternative<directory::SettingEntry>(entry);
    if (!is_lost) return command.data;
    return SharedBytes::Copy(directory::EncodeEntry(directory::SettingEntry{"layout", ""}));
  };
  ShardGroups::AddDirectory(std::make_unique<RewritingMachine>(std::move(machine), rewrite));
}

std::unique_ptr<replica::ShardHosting> RewritingGroups::MakeDirectoryHosting(
    net::Loop& loop, group::Transport& transport) const {
  if (old_.last_terms.empty() && !keeps_log())
    return ShardGroups::MakeDirectoryHosting(loop, transport);
  return std::make_unique<RewritingGroups>(
      loop, backing_, replica::GroupPeers{transport, seats_.record, seats_.self}, old_, fault_);
}

}  // namespace tern::sim::cluster
