#include "tests/sim/mqtt/shard_log.h"

#include <algorithm>
#include <utility>

#include "broker/store/state/entry.h"
#include "storage/base/check.h"
#include "tests/sim/mqtt/tables.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::mqtt {
namespace {

constexpr Micros kLazy = kSecond;
constexpr std::uint64_t kEnough = 1000;

// Exchanges two commands if both are enqueues. The numbers of one source stay in order, or the
// shard would drop the overtaken message as a duplicate.
void SwapEnqueues(SharedBytes& first, SharedBytes& second) {
  replica::ShardEntry earlier;
  replica::ShardEntry later;
  if (!replica::DecodeEntry(first.bytes(), earlier).ok() ||
      !replica::DecodeEntry(second.bytes(), later).ok()) {
    return;
  }
  auto* const overtaken = std::get_if<replica::EnqueueEntry>(&earlier.fields);
  auto* const overtaking = std::get_if<replica::EnqueueEntry>(&later.fields);
  if (overtaken == nullptr || overtaking == nullptr) return;
  if (overtaken->source.id == overtaking->source.id) {
    std::swap(overtaken->source, overtaking->source);
  }
  const auto earlier_bytes = replica::EncodeEntry(earlier);
  const auto later_bytes = replica::EncodeEntry(later);
  first = SharedBytes::Copy(later_bytes);
  second = SharedBytes::Copy(earlier_bytes);
}

}  // namespace

ShardDisk::ShardDisk(std::uint32_t shards) : logs(shards), first_table(TakeShards(shards)) {}

ShardDisk::~ShardDisk() {
  for (std::uint32_t shard = 0; shard < logs.size(); ++shard) {
    static_cast<void>(Tables().DropShard(table::ShardId(first_table + shard)));
  }
}

ShardLogHost::ShardLogHost(ShardDisk& disk, const Options& options, std::uint64_t boot, Rng rng)
    : disk_(disk),
      options_(options),
      boot_(boot),
      rng_(rng),
      machines_(disk.logs.size()),
      applied_(disk.logs.size()),
      lazy_(disk.logs.size()),
      lazy_since_(disk.logs.size()) {}

void ShardLogHost::Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) {
  machines_[shard] = std::move(machine);
}

void ShardLogHost::Receive(std::uint64_t /*now_ms*/) {
  // Clients may come before the shards are there.
  if (!started_ && rng_.Chance(0.3)) {
    started_ = true;
    Start();
  }
  // A turn may come when any number of entries is applied: a crash finds every state in between.
  Apply(VirtualTime(), rng_.Chance(0.5) ? rng_.Below(4) : kEnough);
  GivePages(VirtualTime());
}

void ShardLogHost::Submit() {
  Submit(VirtualTime());
  Checkpoint(VirtualTime());
}

void ShardLogHost::Start() {
  const auto tables = Tables().Shards();
  for (std::uint32_t shard = 0; shard < machines_.size(); ++shard) {
    if (machines_[shard] == nullptr) continue;
    const ShardDisk::Log& log = disk_.logs[shard];
    const auto found = tables.find(TableOf(shard));
    const table::ShardState state = found == tables.end() ? table::ShardState{} : found->second;
    machines_[shard]->Load(Tables(), TableOf(shard), state);
    applied_[shard] = state.applied_index;
    for (std::uint64_t i = 0; i < log.entries.size(); ++i) {
      // A crash may have come between the tables and the end of this part of the log.
      if (log.first + i > applied_[shard]) ApplyOne({shard, log.entries[i], group::Tag(0)});
    }
  }
  for (const auto& machine : machines_) {
    if (machine != nullptr) machine->LeadershipGained(raft::Term(boot_));
  }
}

raft::Refusal ShardLogHost::Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                                    group::Tag first_tag, group::Urgency urgency) {
  if (dead_) return raft::Refusal::kNotLeader;
  if (rng_.Chance(options_.refuse)) return raft::Refusal::kQueueFull;
  std::uint64_t tag = first_tag.raw();
  for (const SharedBytes& command : commands) {
    lazy_[shard].push_back({shard, command, group::Tag(tag)});
    if (tag != 0) ++tag;
  }
  if (urgency == group::Urgency::kNow) Gather(shard);
  return raft::Refusal::kNone;
}

void ShardLogHost::Gather(std::uint32_t shard) {
  std::move(lazy_[shard].begin(), lazy_[shard].end(), std::back_inserter(gathered_));
  lazy_[shard].clear();
  lazy_since_[shard] = 0;
}

void ShardLogHost::Submit(Micros now) {
  if (dead_) return;
  for (std::uint32_t shard = 0; shard < lazy_.size(); ++shard) {
    if (lazy_[shard].empty()) continue;
    if (lazy_since_[shard] == 0) lazy_since_[shard] = now;
    if (now - lazy_since_[shard] >= kLazy) Gather(shard);
  }
  if (gathered_.empty()) return;
  if (options_.fault != Fault::kNone) Tamper(gathered_);
  // One sync after the other; what comes meanwhile is the next write.
  const Micros begins = writes_.empty() ? now : std::max(now, writes_.back().durable_at);
  const Micros durable_at = begins + rng_.Between(options_.sync_min, options_.sync_max);
  if (options_.fault == Fault::kAnswerBeforeSync) {
    to_apply_.insert(to_apply_.end(), gathered_.begin(), gathered_.end());
  }
  writes_.push_back({std::exchange(gathered_, {}), durable_at});
}

void ShardLogHost::Apply(Micros now, std::size_t entries) {
  if (dead_) return;
  while (!writes_.empty() && writes_.front().durable_at <= now) {
    MakeDurable(writes_.front());
    if (options_.fault != Fault::kAnswerBeforeSync) {
      auto& durable = writes_.front().entries;
      std::move(durable.begin(), durable.end(), std::back_inserter(to_apply_));
    }
    writes_.pop_front();
  }
  for (; entries > 0 && !to_apply_.empty(); --entries) {
    const Entry entry = std::move(to_apply_.front());
    to_apply_.pop_front();
    ApplyOne(entry);
  }
}

void ShardLogHost::ReadPage(std::uint32_t shard, const replica::PageWanted& wanted,
                            replica::PageTaker& taker) {
  if (!dead_) pages_.push_back({shard, wanted, &taker, 0, 0, std::nullopt});
}

void ShardLogHost::GivePages(Micros now) {
  if (dead_) return;
  std::vector<Page> given;
  std::erase_if(pages_, [&](Page& page) {
    if (page.read_at == 0) {
      page.read_at = now + rng_.Below(options_.sync_max);
      page.given_at = page.read_at + rng_.Below(options_.sync_max);
    }
    if (!page.read && page.read_at <= now) Read(page);
    if (page.given_at > now) return false;
    given.push_back(std::move(page));
    return true;
  });
  disk_.pages += given.size();
  for (const Page& page : given) page.taker->TakePage({}, *page.read);
}

void ShardLogHost::Read(Page& page) {
  page.read.emplace();
  const Status status =
      replica::ReadMessagePage(Tables(), TableOf(page.shard), page.wanted, *page.read);
  TERN_CHECK(status.ok(), "the tables can be read");
  if (options_.fault != Fault::kPageSwapped) return;
  std::vector<table::Row>& rows = page.read->rows;
  for (std::size_t i = 1; i < rows.size(); ++i) {
    // Of another size it would be noticed by the shard itself.
    if (rows[i - 1].value.size() == rows[i].value.size())
      std::swap(rows[i - 1].value, rows[i].value);
  }
}

void ShardLogHost::ApplyOne(const Entry& entry) {
  const raft::Entry command{raft::Term(1), raft::LogIndex(++applied_[entry.shard]),
                            raft::EntryKind::kCommand, entry.bytes};
  machines_[entry.shard]->Apply(command, entry.tag);
}

void ShardLogHost::MakeDurable(const Write& write) {
  for (const Entry& entry : write.entries) disk_.logs[entry.shard].entries.push_back(entry.bytes);
}

void ShardLogHost::Crash() {
  if (dead_) return;
  const std::size_t survive = rng_.Below(writes_.size() + 1);
  for (std::size_t i = 0; i < survive; ++i) MakeDurable(writes_[i]);
  // Nobody has heard of the checkpoint; the tables may have it all the same.
  if (checkpoint_ && rng_.Chance(0.5)) Commit(*checkpoint_);
  checkpoint_.reset();
  dead_ = true;
}

void ShardLogHost::Checkpoint(Micros now) {
  if (dead_) return;
  if (checkpoint_ && checkpoint_->done_at <= now) {
    UnderWay done = std::move(*checkpoint_);
    checkpoint_.reset();
    if (!done.fails) {
      Commit(done);
      ShardDisk::Log& log = disk_.logs[done.shard];
      for (; log.first <= done.applied && !log.entries.empty(); ++log.first) {
        log.entries.pop_front();
      }
    }
    machines_[done.shard]->CheckpointDone(!done.fails);
  }
  if (checkpoint_ || !rng_.Chance(options_.checkpoint)) return;
  const auto shard = static_cast<std::uint32_t>(rng_.Below(machines_.size()));
  if (applied_[shard] == 0) return;
  table::Batch batch = Tables().NewBatch(TableOf(shard));
  machines_[shard]->Checkpoint(batch);
  checkpoint_.emplace(UnderWay{shard, std::move(batch), applied_[shard],
                               now + rng_.Below(50 * kMillisecond), rng_.Chance(0.2)});
}

void ShardLogHost::Commit(UnderWay& checkpoint) {
  checkpoint.batch.SetState({checkpoint.applied, 1, {}});
  static_cast<void>(Tables().Commit(std::move(checkpoint.batch)));
}

bool ShardLogHost::Quiet() const {
  return writes_.empty() && to_apply_.empty() && gathered_.empty();
}

void ShardLogHost::Tamper(std::vector<Entry>& entries) {
  std::vector<Entry> tampered;
  for (Entry& entry : entries) {
    replica::ShardEntry decoded;
    if (!replica::DecodeEntry(entry.bytes.bytes(), decoded).ok()) continue;
    auto* enqueue = std::get_if<replica::EnqueueEntry>(&decoded.fields);
    const auto* take = std::get_if<replica::TakeQos2Entry>(&decoded.fields);
    const auto again = [&] {
      const auto bytes = replica::EncodeEntry(decoded);
      entry.bytes = SharedBytes::Copy(bytes);
    };
    if (options_.fault == Fault::kWillTwice && enqueue != nullptr && enqueue->source.number != 0) {
      enqueue->source = {};
      again();
    }
    const bool swaps = options_.fault == Fault::kQueueSwapped && enqueue != nullptr &&
                       !tampered.empty() && tampered.back().shard == entry.shard &&
                       rng_.Chance(0.2);
    tampered.push_back(entry);
    if (swaps) SwapEnqueues(tampered[tampered.size() - 2].bytes, tampered.back().bytes);
    if (options_.fault == Fault::kQos2FreedEarly && take != nullptr) {
      const replica::ShardEntry release{decoded.time_ms,
                                        replica::ReleaseQos2Entry{take->session, take->packet_id}};
      const auto bytes = replica::EncodeEntry(release);
      tampered.push_back({entry.shard, SharedBytes::Copy(bytes), group::Tag(0)});
    }
  }
  entries = std::move(tampered);
}

}  // namespace tern::sim::mqtt
