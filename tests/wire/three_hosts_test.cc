// Three hosts in one process, each with its journal, tables and port: they elect, replicate, lose
// their connections and find together again. Over gRPC on the loopback device.
#include <gtest/gtest.h>
#include <stdlib.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "cluster/group/host.h"
#include "cluster/wire/group_transport.h"
#include "tests/base/text.h"
#include "tests/disk/memory_files.h"

namespace tern::wire {
namespace {

using group::Host;
using group::Tag;
using raft::GroupId;
using raft::ReplicaId;

constexpr std::size_t kNodes = 3;
constexpr std::uint32_t kGroups = 2;
constexpr std::size_t kSegmentBytes = 1U << 20U;

template <typename Condition>
bool Eventually(Condition condition) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

// What a group's machine on one node tells the test.
class Board {
 public:
  void Apply(const std::string& text, Tag tag) {
    const std::scoped_lock lock(mutex_);
    applied_.push_back(text);
    if (tag != Tag(0)) answered_.insert(text);
  }
  void Lead(bool leads) {
    const std::scoped_lock lock(mutex_);
    leads_ = leads;
  }
  bool Leads() const {
    const std::scoped_lock lock(mutex_);
    return leads_;
  }
  bool Answered(const std::string& text) const {
    const std::scoped_lock lock(mutex_);
    return answered_.contains(text);
  }
  std::vector<std::string> Applied() const {
    const std::scoped_lock lock(mutex_);
    return applied_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> applied_;
  std::set<std::string> answered_;
  bool leads_ = false;
};

// A list of texts that is never put into the tables.
class ListMachine : public group::Machine {
 public:
  explicit ListMachine(Board& board) : board_(board) {}
  void Load(const table::Engine&, table::ShardId, const table::ShardState&) override {}
  void Apply(const raft::Entry& command, Tag tag) override {
    const auto bytes = command.data.bytes();
    board_.Apply({bytes.begin(), bytes.end()}, tag);
  }
  void Dropped(Tag) override {}
  void Checkpoint(table::Batch&) override {}
  void CheckpointDone(bool) override {}
  std::uint64_t YoungBytes() const override { return 0; }
  void LeadershipGained(raft::Term) override { board_.Lead(true); }
  void LeadershipLost() override { board_.Lead(false); }

 private:
  Board& board_;
};

// A node: host, transport and the thread that turns them.
class Node {
 public:
  Node(std::size_t number, std::filesystem::path folder)
      : number_(number), name_("tern-" + std::to_string(number)), folder_(std::move(folder)) {
    peer::ChannelOptions options;
    options.self = {"a", name_, peer::Incarnation(1), {1, number}};
    options.redial_first = std::chrono::milliseconds(10);
    options.redial_last = std::chrono::milliseconds(100);
    int port = 0;
    const Status status = peer::OpenChannel(options, channel_, port);
    EXPECT_TRUE(status.ok()) << status.sentence();
    address_ = "127.0.0.1:" + std::to_string(port);
  }
  ~Node() { Stop(); }

  const std::string& name() const { return name_; }
  const std::string& address() const { return address_; }
  Board& board(std::uint32_t group) { return boards_[group]; }
  peer::Channel& channel() { return *channel_; }
  const GroupTransport& transport() const { return *transport_; }

  void Start() {
    OpenStorage();
    GroupTransport::Options transport;
    transport.post = [this](peer::Batch batch) {
      auto shared = std::make_shared<peer::Batch>(std::move(batch));
      Post([this, shared](Host& host) {
        transport_->Receive(*shared, [&](raft::Message message) { host.Step(std::move(message)); });
      });
    };
    transport_ = std::make_unique<GroupTransport>(*channel_, std::move(transport));
    group::HostOptions options;
    options.tick_ms = 20;
    options.checkpoints.log_bytes_max = options.checkpoints.young_bytes_max = UINT64_MAX;
    options.checkpoints.interval_ms = 0;
    options.wake = [this] { Post(nullptr); };
    options.run_io = [](std::function<void()> task) {
      task();
      return true;
    };
    options.on_fatal = [](const Status& status) { ADD_FAILURE() << status.sentence(); };
    host_ = std::make_unique<Host>(*journal_, *engine_, *transport_, options);
    for (std::uint32_t id = 1; id <= kGroups; ++id) AddGroup(id);
    thread_ = std::thread([this] { Run(); });
    channel_->Start();
  }

  void Stop() {
    channel_->Stop();
    if (!thread_.joinable()) return;
    Post([this](Host&) { stop_ = true; });
    thread_.join();
    journal_->Stop();
    tasks_.clear();
    host_.reset();
  }

  void Post(std::function<void(Host&)> task) {
    {
      const std::scoped_lock lock(mutex_);
      woken_ = true;
      if (task) tasks_.push_back(std::move(task));
    }
    changed_.notify_one();
  }

  void Propose(std::uint32_t group, const std::string& text) {
    Post([=](Host& host) {
      const SharedBytes command[] = {Text(text)};
      static_cast<void>(host.Propose(GroupId(group), command, Tag(1)));
    });
  }

 private:
  void OpenStorage() {
    table::Options tables;
    tables.folder = folder_ / name_;
    tables.memory_bytes = 8ULL << 20U;
    tables.free_bytes_min = 0;
    Status status = table::Engine::Open(tables, engine_);
    ASSERT_TRUE(status.ok()) << status.sentence();
    journal::Options journal;
    journal.segment_bytes = kSegmentBytes;
    journal.inbox_bytes_max = 64 * 1024;
    journal.on_fatal = [](const Status& error) { ADD_FAILURE() << error.sentence(); };
    status = journal::Journal::Open(files_, journal, recovery_, journal_);
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void AddGroup(std::uint32_t id) {
    group::GroupSetup setup;
    setup.config.group = GroupId(id);
    setup.config.self = ReplicaId(number_);
    setup.config.boot = {raft::BootNumber(journal_->boot().number), journal_->boot().nonce};
    setup.config.jitter_seed = number_ * 100 + id;
    setup.config.limits.proposed_bytes = kSegmentBytes / 6;
    setup.config.limits.unstored_bytes = kSegmentBytes / 6;
    std::vector<ReplicaId> members;
    for (std::size_t i = 1; i <= kNodes; ++i) {
      members.emplace_back(i);
      if (i != number_) {
        transport_->SetReplica(GroupId(id), ReplicaId(i), "tern-" + std::to_string(i));
      }
    }
    setup.founding = raft::FoundingMembership(members);
    setup.machine = std::make_unique<ListMachine>(boards_[id]);
    const Status status = host_->Add(std::move(setup));
    ASSERT_TRUE(status.ok()) << status.sentence();
  }

  void Run() {
    while (!stop_) {
      std::vector<std::function<void(Host&)>> tasks = Wait();
      host_->Receive(NowMs());
      for (const auto& task : tasks) task(*host_);
      host_->Submit();
      transport_->Flush();
    }
  }

  std::vector<std::function<void(Host&)>> Wait() {
    const std::optional<std::uint64_t> next = host_->NextTurn();
    std::unique_lock lock(mutex_);
    const std::uint64_t now = NowMs();
    const std::uint64_t wait = next && *next > now ? std::min<std::uint64_t>(*next - now, 20)
                               : next              ? 0
                                                   : 20;
    changed_.wait_for(lock, std::chrono::milliseconds(wait), [this] { return woken_; });
    woken_ = false;
    return std::exchange(tasks_, {});
  }

  static std::uint64_t NowMs() {
    return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                          std::chrono::steady_clock::now().time_since_epoch())
                                          .count());
  }

  const std::size_t number_;
  const std::string name_;
  const std::filesystem::path folder_;
  std::string address_;
  std::map<std::uint32_t, Board> boards_{};
  disk::MemoryFiles files_;
  std::unique_ptr<table::Engine> engine_;
  journal::Recovery recovery_;
  std::unique_ptr<journal::Journal> journal_;
  std::unique_ptr<peer::Channel> channel_;
  std::unique_ptr<GroupTransport> transport_;
  std::unique_ptr<Host> host_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::function<void(Host&)>> tasks_;  // under mutex_
  bool woken_ = true;                              // under mutex_
  bool stop_ = false;                              // the thread's own
  std::thread thread_;
};

class ThreeHosts : public testing::Test {
 protected:
  ThreeHosts() {
    std::string name = (std::filesystem::temp_directory_path() / "ternmq-wire-XXXXXX").string();
    folder_ = mkdtemp(name.data());
    for (std::size_t i = 1; i <= kNodes; ++i) {
      nodes_.push_back(std::make_unique<Node>(i, folder_));
      // Boards are made before threads look for them.
      for (std::uint32_t id = 1; id <= kGroups; ++id) nodes_.back()->board(id);
    }
    for (const auto& node : nodes_) Connect(*node);
    for (const auto& node : nodes_) node->Start();
  }
  ~ThreeHosts() override {
    nodes_.clear();
    std::filesystem::remove_all(folder_);
  }

  void Connect(Node& node) {
    std::vector<peer::Peer> peers;
    for (const auto& other : nodes_) {
      if (other.get() != &node) peers.push_back({other->name(), other->address(), {}});
    }
    node.channel().SetPeers(std::move(peers));
  }

  // The node that leads, and that a majority follows: a proposal of its is committed.
  Node* Commit(std::uint32_t group, const std::string& text, const Node* except = nullptr) {
    Node* leader = nullptr;
    int attempt = 0;
    const bool done = Eventually([&] {
      for (const auto& node : nodes_) {
        if (node.get() == except || !node->board(group).Leads()) continue;
        const std::string unique = text + "." + std::to_string(attempt++);
        node->Propose(group, unique);
        const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(2);
        while (std::chrono::steady_clock::now() < until && node->board(group).Leads()) {
          if (node->board(group).Answered(unique)) {
            leader = node.get();
            committed_[group].push_back(unique);
            return true;
          }
          std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
      }
      return false;
    });
    EXPECT_TRUE(done) << "nobody could commit " << text.substr(0, 40);
    return leader;
  }

  // All nodes apply the same texts in the same order, and nothing that was answered is missing.
  bool Agree(std::uint32_t group) {
    return Eventually([&] {
      const std::vector<std::string> first = nodes_[0]->board(group).Applied();
      for (const auto& node : nodes_) {
        if (node->board(group).Applied() != first) return false;
      }
      std::size_t found = 0;
      for (const std::string& text : first) {
        if (found < committed_[group].size() && committed_[group][found] == text) ++found;
      }
      return found == committed_[group].size();
    });
  }

  std::filesystem::path folder_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<std::uint32_t, std::vector<std::string>> committed_;  // answered, in order
};

TEST_F(ThreeHosts, ElectAndReplicate) {
  for (int i = 0; i < 12; ++i) {
    for (std::uint32_t group = 1; group <= kGroups; ++group) {
      ASSERT_NE(Commit(group, std::to_string(i)), nullptr);
    }
  }
  EXPECT_TRUE(Agree(1));
  EXPECT_TRUE(Agree(2));
  for (const auto& node : nodes_) {
    EXPECT_EQ(node->transport().counters().unreadable.Value(), 0u);
  }
}

TEST_F(ThreeHosts, LargeEntriesGoThrough) {
  // Above what is copied into a write, and together more than the journal takes at once.
  const std::string large(20'000, 'x');
  for (int i = 0; i < 10; ++i) ASSERT_NE(Commit(1, large + std::to_string(i)), nullptr);
  EXPECT_TRUE(Agree(1));
}

// [G1] What was acknowledged outlives the loss of any one node's connections.
TEST_F(ThreeHosts, ALeaderThatIsCutOffIsReplacedAndCatchesUp) {
  Node* leader = Commit(1, "before");
  ASSERT_NE(leader, nullptr);
  leader->channel().SetPeers({});
  for (int i = 0; i < 10; ++i) {
    ASSERT_NE(Commit(1, "without" + std::to_string(i), leader), nullptr);
  }
  EXPECT_TRUE(Eventually([&] { return !leader->board(1).Leads(); }));
  Connect(*leader);
  ASSERT_NE(Commit(1, "after"), nullptr);
  EXPECT_TRUE(Agree(1));
}

TEST_F(ThreeHosts, ConnectionsThatBreakAllTheTimeLoseNothing) {
  ASSERT_NE(Commit(1, "before"), nullptr);
  for (std::size_t round = 0; round < 4; ++round) {
    Node& broken = *nodes_[round % kNodes];
    broken.channel().SetPeers({});
    Connect(broken);
    ASSERT_NE(Commit(1, "round" + std::to_string(round)), nullptr);
  }
  EXPECT_TRUE(Agree(1));
}

TEST_F(ThreeHosts, WithoutAMajorityNothingIsAnswered) {
  Node* leader = Commit(1, "before");
  ASSERT_NE(leader, nullptr);
  std::vector<std::shared_ptr<peer::Link>> links;
  for (const auto& node : nodes_) {
    for (const auto& other : nodes_) {
      if (other != node) links.push_back(node->channel().Find(other->name()));
    }
  }
  for (const auto& node : nodes_) node->channel().SetPeers({});
  ASSERT_TRUE(Eventually([&] {
    return std::none_of(links.begin(), links.end(), [](const auto& link) {
      return link->Up({peer::LaneClass::kAppend}) || link->Up({peer::LaneClass::kConfirm});
    });
  }));
  leader->Propose(1, "alone");
  // It gives up its office within two election timeouts; an answer could only have come before.
  EXPECT_TRUE(Eventually([&] { return !leader->board(1).Leads(); }));
  EXPECT_FALSE(leader->board(1).Answered("alone"));
  for (const auto& node : nodes_) Connect(*node);
  ASSERT_NE(Commit(1, "after"), nullptr);
  EXPECT_TRUE(Agree(1));
}

}  // namespace
}  // namespace tern::wire
