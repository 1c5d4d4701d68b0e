#include "broker/accounts/replica.h"

#include <utility>

#include "broker/accounts/encoding.h"
#include "broker/streams/definitions/encoding.h"
#include "cluster/directory/placement.h"
#include "cluster/life/directory_machine.h"
#include "storage/base/damage.h"
#include "storage/base/fields.h"

namespace tern::accounts {
namespace {

// A checkpoint encodes the dirty rows on the thread that renews the lease. This keeps it short.
constexpr std::size_t kDirtyRowsMax = 10'000;

std::shared_ptr<const auth::Accounts> LoadAccounts(const table::Engine& engine,
                                                   table::ShardId shard,
                                                   const table::ShardState& state) {
  RowLoader loader;
  Status status;
  if (state.applied_index != 0) {
    status = engine.Scan(shard, table::Table::kShard, [&](auto key, auto value) {
      return IsAccountKey(key) ? loader.Add(key, value) : Status();
    });
  }
  std::shared_ptr<const auth::Accounts> accounts;
  if (status.ok()) status = loader.Finish(accounts);
  if (!status.ok()) {
    ExitOnError(ExitCode::kDataDirectory, "cannot load users, roles and bans; exiting", status);
  }
  return accounts;
}

streams::Definitions LoadDefinitions(const table::Engine& engine, table::ShardId shard,
                                     const table::ShardState& state) {
  if (state.applied_index == 0) return {};
  std::string value;
  Status status = engine.Get(shard, table::Table::kShard, streams::kDefinitionsRowKey, value);
  if (status.kind() == Status::Kind::kNotFound) return {};
  streams::Definitions definitions;
  if (status.ok()) status = streams::DecodeDefinitions(AsBytes(value), definitions);
  if (!status.ok()) {
    ExitOnError(ExitCode::kDataDirectory, "cannot load the definitions of streams; exiting",
                status);
  }
  return definitions;
}

}  // namespace

class Replica::Machine final : public group::Machine {
 public:
  Machine(Replica& replica, std::unique_ptr<group::Machine> directory)
      : replica_(replica), directory_(std::move(directory)) {
    if (directory_ != nullptr) return;
    directory_ = std::make_unique<life::DirectoryMachine>(empty_.state, empty_);
  }

  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override {
    LoadAside(engine, shard, state)();
  }

  std::function<void()> LoadAside(const table::Engine& engine, table::ShardId shard,
                                  const table::ShardState& state) override {
    return [this, accounts = LoadAccounts(engine, shard, state),
            definitions = LoadDefinitions(engine, shard, state),
            install_directory = directory_->LoadAside(engine, shard, state)] {
      replica_.Install(accounts);
      replica_.InstallDefinitions(definitions);
      install_directory();
    };
  }

  void Apply(const raft::Entry& command, group::Tag tag) override {
    if (IsAccountEntry(command.data.bytes())) return replica_.Apply(command, tag);
    if (streams::IsDefinitionsEntry(command.data.bytes())) {
      return replica_.ApplyDefinitions(command, tag);
    }
    directory_->Apply(command, tag);
  }

  void Dropped(group::Tag tag) override {
    replica_.Respond(tag, {Result::Code::kUnknown,
                           "the leader changed before the commit; the change may still take "
                           "effect, so check and repeat it"});
    directory_->Dropped(tag);
  }

  void Checkpoint(table::Batch& batch) override {
    replica_.WriteCheckpoint(batch);
    directory_->Checkpoint(batch);
  }

  void CheckpointDone(bool durable) override {
    replica_.FinishCheckpoint(durable);
    directory_->CheckpointDone(durable);
  }

  void Confirmed(raft::ReadId read, raft::LogIndex index) override {
    directory_->Confirmed(read, index);
  }

  [[nodiscard]] std::uint64_t YoungBytes() const override { return directory_->YoungBytes(); }

  void LeadershipGained(raft::Term term) override {
    replica_.is_leader_ = true;
    directory_->LeadershipGained(term);
  }

  void LeadershipLost() override {
    replica_.is_leader_ = false;
    directory_->LeadershipLost();
  }

 private:
  // What a standalone node checkpoints in place of a directory, so that it can later found a
  // cluster.
  struct EmptyDirectory final : life::DirectoryMachine::Owner {
    void OnApplied(const directory::Applied&, raft::LogIndex) override {}
    void OnOffice(bool, raft::Term) override {}
    void OnConfirmed(raft::ReadId, raft::LogIndex) override {}

    directory::Directory state;
  };

  Replica& replica_;
  EmptyDirectory empty_;
  std::unique_ptr<group::Machine> directory_;
};

std::unique_ptr<group::Machine> Replica::MakeMachine(group::Host& host,
                                                     std::unique_ptr<group::Machine> directory) {
  host_ = &host;
  return std::make_unique<Machine>(*this, std::move(directory));
}

void Replica::Propose(const SharedBytes& entry, Done done) {
  if (!is_leader_) return done({Result::Code::kNotProposed, "the leader is changing"});
  ++last_tag_;
  if (host_->Propose(directory::kGroup, std::span(&entry, 1), last_tag_) != raft::Refusal::kNone) {
    return done({Result::Code::kNotProposed, "the leader is changing or overloaded"});
  }
  proposals_.emplace(last_tag_, std::move(done));
}

void Replica::Install(std::shared_ptr<const auth::Accounts> accounts) {
  dirty_keys_.clear();
  checkpoint_keys_.clear();
  if (accounts->revision == source_.Get()->revision) return;
  source_.Publish(std::move(accounts));
  on_change_();
}

void Replica::Apply(const raft::Entry& entry, group::Tag tag) {
  Change change;
  if (const Status status = DecodeChange(entry.data.bytes(), change); !status.ok()) {
    ExitOnError(ExitCode::kFailure, "cannot apply a change of users, roles or bans; exiting",
                status);
  }
  auto next = std::make_shared<auth::Accounts>(*source_.Get());
  std::vector<std::string> changed_keys;
  const Result result = ApplyChange(change, *next, changed_keys);
  if (result.code == Result::Code::kOk) {
    for (std::string& key : changed_keys) dirty_keys_.insert(std::move(key));
    if (dirty_keys_.size() > kDirtyRowsMax) host_->HastenCheckpoint();
    source_.Publish(std::move(next));
    on_change_();
  }
  Respond(tag, result);
}

void Replica::InstallDefinitions(const streams::Definitions& definitions) {
  if (definitions == definitions_) return;
  definitions_ = definitions;
  publish_definitions_(definitions_);
}

void Replica::ApplyDefinitions(const raft::Entry& entry, group::Tag tag) {
  const std::uint64_t before = definitions_.revision;
  const Status status = streams::ApplyDefinitionsEntry(entry.data.bytes(), definitions_);
  if (!status.ok()) {
    ExitOnError(ExitCode::kFailure, "cannot apply a change of streams or queues; exiting", status);
  }
  if (definitions_.revision == before) {
    return Respond(tag, {Result::Code::kConflict,
                         "another change of streams or queues came first; repeat this one"});
  }
  dirty_keys_.emplace(streams::kDefinitionsRowKey);
  publish_definitions_(definitions_);
  Respond(tag, {Result::Code::kOk, {}, definitions_.revision});
}

void Replica::WriteCheckpoint(table::Batch& batch) {
  checkpoint_keys_ = std::exchange(dirty_keys_, {});
  const std::shared_ptr<const auth::Accounts> accounts = source_.Get();
  for (const std::string& key : checkpoint_keys_) {
    if (key == streams::kDefinitionsRowKey) {
      batch.Put(table::Table::kShard, key, AsText(streams::EncodeDefinitions(definitions_)));
    } else if (const std::optional<std::string> value = EncodeRow(*accounts, key)) {
      batch.Put(table::Table::kShard, key, *value);
    } else {
      batch.Delete(table::Table::kShard, key);
    }
  }
}

void Replica::FinishCheckpoint(bool durable) {
  if (!durable) dirty_keys_.merge(checkpoint_keys_);
  checkpoint_keys_.clear();
}

void Replica::Respond(group::Tag tag, const Result& result) {
  if (const auto proposal = proposals_.extract(tag)) proposal.mapped()(result);
}

}  // namespace tern::accounts
