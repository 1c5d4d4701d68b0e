// The directory as cluster/group replicates it: group 0 of every node.
//
// Life: made for its group by the member, which hears of what is applied and outlives it. Home: the
// host's thread.
#pragma once

#include <string_view>

#include "cluster/directory/directory.h"
#include "cluster/group/machine.h"

namespace tern::life {

// One row has all of it: nodes and places are few.
inline constexpr std::string_view kDirectoryRowKey = "directory";

class DirectoryMachine final : public group::Machine {
 public:
  class Owner {
   public:
    // `directory` has applied everything up to `index`.
    virtual void OnApplied(const directory::Applied& applied, raft::LogIndex index) = 0;
    virtual void OnOffice(bool leads, raft::Term term) = 0;
    virtual void OnConfirmed(raft::ReadId read, raft::LogIndex index) = 0;

   protected:
    ~Owner() = default;
  };

  DirectoryMachine(directory::Directory& directory, Owner& owner)
      : directory_(directory), owner_(owner) {}

  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override;
  void Apply(const raft::Entry& command, group::Tag tag) override;
  // Who proposed looks at the directory, not at what became of the proposal.
  void Dropped(group::Tag) override {}
  void Checkpoint(table::Batch& batch) override;
  void CheckpointDone(bool) override {}
  [[nodiscard]] std::uint64_t YoungBytes() const override { return 0; }
  void LeadershipGained(raft::Term term) override { owner_.OnOffice(true, term); }
  void LeadershipLost() override { owner_.OnOffice(false, raft::Term(0)); }
  void Confirmed(raft::ReadId read, raft::LogIndex index) override {
    owner_.OnConfirmed(read, index);
  }

 private:
  directory::Directory& directory_;
  Owner& owner_;
};

}  // namespace tern::life
