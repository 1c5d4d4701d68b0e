// How long a start takes, and how much memory: durable sessions with queued messages in a data
// directory, written through journal and checkpoints as a broker does.
//
//   shard_start_bench fill FOLDER [SESSIONS [MESSAGES-EACH [SHARDS]]]     1,000,000, 5 and 16
//   shard_start_bench load FOLDER
//
// `load` is what the state machines take of a start. The whole of it: tools/bench-start FOLDER.
// Memory is the process's resident set with the tables' cache.
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/worker_loop.h"
#include "broker/node/storage.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/state/shard.h"

namespace {

using namespace tern;           // NOLINT
using namespace tern::replica;  // NOLINT
using Clock = std::chrono::steady_clock;

// Waiting for the log of one shard; then filling pauses.
constexpr std::size_t kWaitingMax = 4096;
constexpr std::size_t kAtOnce = 512;
constexpr std::size_t kPayloadBytes = 200;

void Must(const Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "%s\n", status.sentence().c_str());
  std::exit(1);
}

double CpuSeconds() {
  rusage use{};
  getrusage(RUSAGE_SELF, &use);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(use.ru_utime) + seconds(use.ru_stime);
}

double Seconds(Clock::time_point since) {
  return std::chrono::duration<double>(Clock::now() - since).count();
}

std::uint64_t ResidentMiB() {
  std::ifstream in("/proc/self/statm");
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  in >> total >> resident;
  return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE)) >> 20U;
}

config::Settings SettingsFor(const char* folder, std::uint16_t shards) {
  config::Settings settings;
  settings.node.name = "tern-0";
  settings.node.data_dir = folder;
  settings.cluster.shards = shards;
  settings.storage.sync.interval = std::chrono::seconds(1);
  return settings;
}

// A shard without a leader: nobody is served here.
class Filled final : public group::Machine {
 public:
  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override {
    if (state.applied_index != 0) Must(shard_.Load(engine, shard, false));
  }
  void Apply(const raft::Entry& command, group::Tag) override {
    Must(shard_.Apply(command.data, applied_));
  }
  void Dropped(group::Tag) override {}
  void Checkpoint(table::Batch& batch) override { shard_.Checkpoint(batch); }
  void CheckpointDone(bool durable) override {
    shard_.CheckpointDone(durable);
    shard_.LetGo(0);
  }
  [[nodiscard]] std::uint64_t YoungBytes() const override { return shard_.YoungBytes(); }
  void LeadershipGained(raft::Term) override { leads_ = true; }
  void LeadershipLost() override { leads_ = false; }

  [[nodiscard]] bool leads() const { return leads_; }
  [[nodiscard]] const ShardTotals& totals() const { return shard_.totals(); }

 private:
  Shard shard_{ShardLimits{}};
  Applied applied_;
  bool leads_ = false;
};

// Proposes what makes the sessions, as fast as it is taken.
class Filling final : private net::TurnHook {
 public:
  Filling(const config::Settings& settings, std::uint64_t sessions, std::uint64_t messages)
      : sessions_(sessions),
        messages_(messages),
        storage_(settings, node::Chosen()),
        loop_(0, "fill"),
        groups_(loop_, storage_.backing()),
        waiting_(groups_.shards()),
        last_session_(groups_.shards()) {
    for (std::uint32_t shard = 0; shard < groups_.shards(); ++shard) {
      auto machine = std::make_unique<Filled>();
      machines_.push_back(machine.get());
      groups_.Add(shard, std::move(machine));
    }
    loop_.AddTurnHook(*this);
  }

  void Run() {
    while (next_ < sessions_ || Waits()) loop_.RunTurn(20);
    groups_.BeginStop();
    while (!groups_.Stopped()) loop_.RunTurn(20);
    std::uint64_t sessions = 0;
    std::uint64_t queued = 0;
    for (const Filled* machine : machines_) {
      sessions += machine->totals().sessions;
      queued += machine->totals().queued;
    }
    std::printf("%llu sessions, %llu messages\n", static_cast<unsigned long long>(sessions),
                static_cast<unsigned long long>(queued));
    storage_.Close();
  }

 private:
  bool OnTurn(std::uint64_t now_ms) override {
    groups_.Receive(now_ms);
    bool full = false;
    while (next_ < sessions_ && !full) {
      std::vector<SharedBytes>& waiting = waiting_[Add(next_++)];
      full = waiting.size() >= kWaitingMax;
    }
    for (std::uint32_t shard = 0; shard < waiting_.size(); ++shard) Propose(shard);
    groups_.Submit();
    return false;
  }

  void Propose(std::uint32_t shard) {
    std::vector<SharedBytes>& waiting = waiting_[shard];
    if (!machines_[shard]->leads()) return;
    std::size_t done = 0;
    while (done < waiting.size()) {
      const std::size_t count = std::min(kAtOnce, waiting.size() - done);
      if (groups_.Propose(shard, std::span(waiting).subspan(done, count), group::Tag(0),
                          group::Urgency::kNow) != raft::Refusal::kNone) {
        break;
      }
      done += count;
    }
    waiting.erase(waiting.begin(), waiting.begin() + static_cast<std::ptrdiff_t>(done));
  }

  [[nodiscard]] bool Waits() const {
    for (const auto& waiting : waiting_) {
      if (!waiting.empty()) return true;
    }
    return false;
  }

  // The entries of one client; its shard.
  std::uint32_t Add(std::uint64_t number) {
    const std::string client = "device-" + std::to_string(number);
    const std::string filter = "devices/" + client + "/commands/#";
    const std::string topic = "devices/" + client + "/commands/go";
    const std::uint32_t shard = ShardOf(client, groups_.shards());
    const SessionId session(++last_session_[shard]);
    const ConnectionId connection(number + 1);
    const auto add = [&](EntryFields fields) {
      waiting_[shard].push_back(SharedBytes::Copy(EncodeEntry({1, std::move(fields)})));
    };
    OpenEntry open;
    open.client_id = client;
    open.connection = connection;
    open.expiry_s = 7 * 86'400;
    open.window = 20;
    add(open);
    session::SubscriptionOptions options;
    options.qos = mqtt::QoS::k1;
    add(SubscribeEntry{session, {{filter, options, false}}});
    add(CloseEntry{client, connection, true, {}, 0, {}, false});
    for (std::uint64_t n = 0; n < messages_; ++n) {
      // Nothing that could be compressed.
      std::string payload = std::to_string(n) + " ";
      while (payload.size() < kPayloadBytes) payload += static_cast<char>(random_());
      EnqueueEntry enqueue;
      enqueue.message.topic = topic;
      enqueue.message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                                 payload.size()};
      enqueue.message.qos = mqtt::QoS::k1;
      enqueue.targets.push_back({session, mqtt::QoS::k1, false, {}, {}});
      add(enqueue);
    }
    return shard;
  }

  const std::uint64_t sessions_;
  const std::uint64_t messages_;
  node::Storage storage_;
  net::WorkerLoop loop_;
  ShardGroups groups_;
  std::vector<Filled*> machines_;
  std::vector<std::vector<SharedBytes>> waiting_;  // of each shard
  std::vector<std::uint64_t> last_session_;
  std::uint64_t next_ = 0;
  std::mt19937 random_;
};

void LoadAll(const char* folder) {
  const auto opening = Clock::now();
  node::Storage storage(SettingsFor(folder, 16), node::Chosen{false, false});
  const double opened = Seconds(opening);
  const auto loading = Clock::now();
  std::vector<std::unique_ptr<Shard>> all;
  std::uint64_t sessions = 0;
  std::uint64_t queued = 0;
  for (const auto& [shard, state] : storage.data().tables().Shards()) {
    all.push_back(std::make_unique<Shard>(ShardLimits{}));
    Must(all.back()->Load(storage.data().tables(), shard, false));
    sessions += all.back()->totals().sessions;
    queued += all.back()->totals().queued;
  }
  std::printf(
      "opened in %.2f s, loaded in %.2f s (%.2f s of CPU in all): %llu sessions, %llu messages; "
      "%llu MiB\n",
      opened, Seconds(loading), CpuSeconds(), static_cast<unsigned long long>(sessions),
      static_cast<unsigned long long>(queued), static_cast<unsigned long long>(ResidentMiB()));
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view command = argc > 2 ? argv[1] : "";
  const auto number = [&](int at, std::uint64_t otherwise) {
    return argc > at ? std::strtoull(argv[at], nullptr, 10) : otherwise;
  };
  if (command == "load") {
    LoadAll(argv[2]);
    return 0;
  }
  if (command != "fill") {
    std::fprintf(stderr,
                 "shard_start_bench fill FOLDER [SESSIONS [MESSAGES-EACH [SHARDS]]]\n"
                 "shard_start_bench load FOLDER\n");
    return 2;
  }
  const auto filling = Clock::now();
  const auto shards = static_cast<std::uint16_t>(number(5, 16));
  Filling(SettingsFor(argv[2], shards), number(3, 1'000'000), number(4, 5)).Run();
  std::printf("written in %.1f s\n", Seconds(filling));
  return 0;
}
