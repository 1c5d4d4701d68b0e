#include "tests/group/nodes.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include "tests/base/text.h"

namespace tern::group {
namespace {

namespace fs = std::filesystem;
using raft::GroupId;
using raft::ReplicaId;

std::map<std::string, std::uintmax_t> Listing(const fs::path& folder) {
  std::map<std::string, std::uintmax_t> files;
  std::error_code error;
  for (const auto& item : fs::directory_iterator(folder, error)) {
    files[item.path().filename()] = item.file_size(error);
  }
  return files;
}

// The tables as a process leaves them that ends now: without what is in its memory. RocksDB may be
// writing, so it is tried until nothing has changed meanwhile.
void CopyAsTheyAre(const fs::path& from, const fs::path& to) {
  while (true) {
    const auto before = Listing(from);
    std::error_code error;
    fs::remove_all(to);
    fs::copy(from, to, error);
    if (!error && Listing(from) == before && Listing(to) == before) return;
  }
}

}  // namespace

Node::~Node() {
  if (Up()) Crash(disk::MemoryFiles::Survivors::kAll, 1);
}

fs::path Node::Folder() const {
  return cluster_.folder() / name();
}

void Node::Start(const std::vector<ReplicaId>& members) {
  gone_ = false;
  io_done_ = 0;
  io_gate_ = nullptr;
  OpenStorage();
  OpenChannel();
  HostOptions options = cluster_.options().host;
  options.wake = [] {};
  options.run_io = [this](std::function<void()> task) { return RunIo(std::move(task)); };
  options.on_fatal = [this](const Status& status) {
    ADD_FAILURE() << name() << ": " << status.sentence();
  };
  host_ = std::make_unique<Host>(*journal_, *engine_, *transport_, options);
  transfers_ = std::make_unique<snapshot::Transfers>(
      *channel_, *transport_, *host_, [this](std::function<void()> task) { Post(std::move(task)); },
      snapshot::Transfers::Options{cluster_.options().sender, cluster_.options().receiver,
                                   cluster_.options().comparison});
  for (std::uint32_t id = 1; id <= cluster_.options().groups; ++id) AddGroup(id, members);
  channel_->Start();
  for (const auto& node : cluster_.nodes()) {
    if (node->Up()) node->SetPeers();
  }
}

void Node::Post(std::function<void()> task) {
  const std::scoped_lock lock(mutex_);
  posted_.push_back(std::move(task));
}

bool Node::RunIo(std::function<void()> task) {
  if (pool_) return pool_->TryRun(task);
  io_.push_back(std::move(task));
  return true;
}

void Node::OpenStorage() {
  if (cluster_.options().real) pool_ = std::make_unique<disk::IoPool>();
  table::Options tables;
  tables.folder = Folder();
  tables.memory_bytes = 8ULL << 20U;
  tables.free_bytes_min = 1;
  tables.free_bytes = [this] { return room_ ? UINT64_MAX : 0; };
  Status status = table::Engine::Open(tables, engine_);
  ASSERT_TRUE(status.ok()) << status.sentence();
  journal::Options journal;
  journal.segment_bytes = cluster_.options().segment_bytes;
  if (!cluster_.options().sync) {
    journal.sync = journal::SyncMode::kInterval;
    journal.interval = std::chrono::hours(1);
  }
  journal.on_fatal = [this](const Status& error) {
    if (!gone_) ADD_FAILURE() << error.sentence();
  };
  recovery_ = {};
  status = journal::Journal::Open(files_, journal, recovery_, journal_);
  ASSERT_TRUE(status.ok()) << status.sentence();
}

void Node::OpenChannel() {
  peer::ChannelOptions options;
  const journal::Boot& boot = journal_->boot();
  options.self = {"a", name(), peer::Incarnation(1), {boot.number, boot.nonce}};
  options.limits = cluster_.options().lanes;
  channel_ = cluster_.NewChannel(std::move(options), address_);
  wire::GroupTransport::Options transport;
  transport.post = [this](peer::Batch batch) {
    auto shared = std::make_shared<peer::Batch>(std::move(batch));
    Post([this, shared] {
      transport_->Receive(*shared, [this](raft::Message m) { host_->Step(std::move(m)); });
    });
  };
  transport.on_snapshot = [this](raft::Message m) { transfers_->Send(std::move(m)); };
  transport_ = std::make_unique<wire::GroupTransport>(*channel_, std::move(transport));
}

void Node::SetPeers() {
  std::vector<peer::Peer> peers;
  for (const auto& other : cluster_.nodes()) {
    if (other.get() == this) continue;
    for (const auto& [id, board] : boards_) {
      transport_->SetReplica(GroupId(id), ReplicaId(other->number()), other->name());
    }
    if (!other->address().empty()) peers.push_back({other->name(), other->address(), {}});
  }
  channel_->SetPeers(std::move(peers));
}

void Node::AddGroup(std::uint32_t id, const std::vector<ReplicaId>& members) {
  GroupSetup setup;
  setup.config.group = GroupId(id);
  setup.config.self = ReplicaId(number_);
  setup.config.boot = {raft::BootNumber(journal_->boot().number), journal_->boot().nonce};
  setup.config.jitter_seed = cluster_.options().seed;
  setup.config.piggybacks_commit = cluster_.options().piggybacks_commit;
  raft::Limits& limits = setup.config.limits;
  limits.proposed_bytes = limits.unstored_bytes = limits.append_bytes =
      cluster_.options().segment_bytes / 6;
  if (!members.empty()) setup.founding = raft::FoundingMembership(members);
  const auto known = recovery_.groups.find(journal::GroupId(id));
  if (known != recovery_.groups.end()) setup.recovered = &known->second;
  setup.machine = std::make_unique<RowsMachine>(boards_[id]);
  setup.may_stall = true;
  const Status status = host_->Add(std::move(setup));
  ASSERT_TRUE(status.ok()) << status.sentence();
}

void Node::Turn(std::uint64_t now_ms) {
  host_->Receive(now_ms);
  std::vector<std::function<void()>> posted;
  {
    const std::scoped_lock lock(mutex_);
    posted.swap(posted_);
  }
  for (const auto& task : posted) task();
  transfers_->Turn(now_ms);
  host_->Submit();
  transport_->Flush();
  if (io_.empty() || (io_gate_ && !io_gate_())) return;
  const std::function<void()> task = std::move(io_.front());
  io_.pop_front();
  task();
  ++io_done_;
}

bool Node::AwaitsDisk() {
  for (const auto& [id, board] : boards_) {
    if (host_->Find(GroupId(id))->AwaitsDisk()) return true;
  }
  return false;
}

void Node::Stop() {
  host_->BeginStop();
  EXPECT_TRUE(cluster_.Until([this] { return host_->Stopped(); }));
  Close();
}

void Node::Close() {
  channel_->Stop();
  if (pool_) pool_->Stop();
  journal_->Stop();
  posted_.clear();
  io_.clear();
  transfers_.reset();
  host_.reset();
  transport_.reset();
  channel_.reset();
  journal_.reset();
  engine_.reset();
  pool_.reset();
}

void Node::Crash(disk::MemoryFiles::Survivors survivors, std::uint64_t seed, bool flushed) {
  if (flushed) {
    EXPECT_TRUE(engine_->Flush().ok());
  }
  gone_ = true;
  files_.SetHook([](disk::MemoryFiles::Step, const std::string&) -> Status {
    return {Status::Kind::kIo, "the process is gone"};
  });
  const fs::path left = Folder().string() + ".left";
  CopyAsTheyAre(Folder(), left);
  Close();
  fs::remove_all(Folder());
  fs::rename(left, Folder());
  files_.SetHook(nullptr);
  files_.Crash(survivors, seed);
}

void Node::LoseDisk() {
  ASSERT_FALSE(Up());
  fs::remove_all(Folder());
  for (const std::string& file : files_.Names()) ASSERT_TRUE(files_.Remove(file).ok());
}

Cluster::Cluster(ClusterOptions options) : options_(std::move(options)), net_(options_.seed) {
  std::string name = (fs::temp_directory_path() / "ternmq-nodes-XXXXXX").string();
  folder_ = mkdtemp(name.data());
  for (std::uint64_t number = 1; number <= options_.voters; ++number) {
    nodes_.push_back(std::make_unique<Node>(*this, number));
  }
}

Cluster::~Cluster() {
  nodes_.clear();
  fs::remove_all(folder_);
}

std::vector<ReplicaId> Cluster::Founders() const {
  std::vector<ReplicaId> founders;
  for (std::uint64_t number = 1; number <= options_.voters; ++number) founders.emplace_back(number);
  return founders;
}

void Cluster::StartAll() {
  for (const auto& node : nodes_) node->Start(Founders());
}

void Cluster::StartMissing() {
  for (const auto& node : nodes_) {
    if (!node->Up()) node->Start(Founders());
  }
}

Node& Cluster::Join() {
  nodes_.push_back(std::make_unique<Node>(*this, nodes_.size() + 1));
  Node& joined = *nodes_.back();
  joined.Start({});
  return joined;
}

std::unique_ptr<peer::Channel> Cluster::NewChannel(peer::ChannelOptions options,
                                                   std::string& address) {
  if (!options_.real) {
    address = options.listen = options.self.node;
    return net_.NewChannel(options);
  }
  options.redial_first = std::chrono::milliseconds(10);
  options.redial_last = std::chrono::milliseconds(100);
  std::unique_ptr<peer::Channel> channel;
  int port = 0;
  const Status status = peer::OpenChannel(options, channel, port);
  EXPECT_TRUE(status.ok()) << status.sentence();
  address = "127.0.0.1:" + std::to_string(port);
  return channel;
}

void Cluster::Turn() {
  bool busy = false;
  for (const auto& node : nodes_) {
    if (!node->Up()) continue;
    node->Turn(now_ms_);
    busy = busy || node->AwaitsDisk();
  }
  if (options_.real) {
    std::this_thread::sleep_for(std::chrono::microseconds(100));
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    now_ms_ = static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
    return;
  }
  for (int i = 0; i < 20 && net_.Step(); ++i) {
  }
  if (busy) {
    std::this_thread::yield();
  } else {
    ++now_ms_;
  }
}

bool Cluster::Until(const std::function<bool()>& condition) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until) return false;
    Turn();
  }
  return true;
}

void Cluster::Pass(std::uint64_t ms) {
  const std::uint64_t until = now_ms_ + ms;
  EXPECT_TRUE(Until([&] { return now_ms_ >= until; }));
}

Node* Cluster::Leader(std::uint32_t group) {
  for (const auto& node : nodes_) {
    if (node->Up() && node->board(group).leads && node->host().Find(GroupId(group))->Leads()) {
      return node.get();
    }
  }
  return nullptr;
}

bool Cluster::Commit(std::uint32_t group, const std::string& command) {
  return CommitBatch(group, {Text(command)});
}

bool Cluster::CommitBatch(std::uint32_t group, const std::vector<SharedBytes>& commands) {
  return Until([&] {
    Node* const leader = Leader(group);
    if (leader == nullptr) return false;
    const Tag first(last_tag_ + 1);
    const std::uint64_t tag = last_tag_ += commands.size();
    if (leader->host().Propose(GroupId(group), commands, first) != raft::Refusal::kNone) {
      return false;
    }
    RowsMachine::Board& board = leader->board(group);
    const auto over = [&] { return !leader->Up() || board.dropped.contains(tag); };
    return Until([&] { return board.answered.contains(tag) || over(); }) && !over();
  });
}

bool Cluster::CommitMany(std::uint32_t group, const std::string& prefix, int from, int to,
                         std::size_t value_bytes) {
  constexpr int kAtOnce = 100;
  for (int next = from; next < to;) {
    std::vector<SharedBytes> commands;
    std::size_t bytes = 0;
    for (; next < to && commands.size() < kAtOnce && bytes < options_.segment_bytes / 8; ++next) {
      const std::string value(value_bytes, static_cast<char>('a' + next % 26));
      commands.push_back(Text(prefix + std::to_string(next) + "=" + value));
      bytes += commands.back().size() + raft::Entry::kOverheadBytes;
    }
    if (!CommitBatch(group, commands)) return false;
  }
  return true;
}

bool Cluster::Agree(std::uint32_t group) {
  return Until([&] {
    Node* const leader = Leader(group);
    if (leader == nullptr) return false;
    const raft::Status status = leader->host().Find(GroupId(group))->core().GetStatus();
    return status.applied == status.last &&
           std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
             return !node->Up() || node->board(group).rows == leader->board(group).rows;
           });
  });
}

}  // namespace tern::group
