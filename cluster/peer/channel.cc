#include "cluster/peer/channel.h"

#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "cluster/peer/board.h"
#include "cluster/peer/incoming.h"
#include "cluster/peer/outgoing.h"
#include "storage/base/check.h"

namespace tern::peer {
namespace {

std::vector<Lane> AllLanes(const Limits& limits) {
  std::vector<Lane> lanes{
      {LaneClass::kConfirm}, {LaneClass::kAppend}, {LaneClass::kSnapshot}, {LaneClass::kQuestion}};
  for (std::size_t i = 0; i < limits.message_lanes; ++i) {
    lanes.push_back({LaneClass::kMessages, static_cast<std::uint8_t>(i)});
  }
  return lanes;
}

// All lanes to one peer.
class PeerLink : public Link {
 public:
  PeerLink(const std::shared_ptr<Board>& board, std::string node) : node_(std::move(node)) {
    for (const Lane lane : AllLanes(board->options.limits)) {
      lanes_.emplace(lane, std::make_shared<Outgoing>(board, node_, lane));
    }
  }

  const std::string& node() const override { return node_; }
  SendResult Send(Lane lane, FrameKind kind, SharedBytes bytes) override {
    const auto found = lanes_.find(lane);
    TERN_CHECK(found != lanes_.end(), "frames are sent on lanes that there are");
    return found->second->Send(kind, std::move(bytes));
  }
  void Flush(Lane lane) override {
    const auto found = lanes_.find(lane);
    TERN_CHECK(found != lanes_.end(), "lanes that there are are flushed");
    found->second->Flush();
  }

  std::optional<Boot> FindPeerBoot(Lane lane) const override {
    const auto found = lanes_.find(lane);
    return found == lanes_.end() ? std::nullopt : found->second->FindPeerBoot();
  }

  // Peer thread.
  void Dial(Rpc& rpc, const std::string& address) {
    // The streams of one class share a connection, and none with those of another.
    std::map<LaneClass, std::shared_ptr<Line>> lines;
    for (const auto& [lane, outgoing] : lanes_) {
      std::shared_ptr<Line>& line = lines[lane.kind];
      if (!line) line = rpc.NewLine(address);
      outgoing->Dial(line);
    }
  }
  // Once for each process of the peer: two whose streams break at once shall not chase each other.
  void HeardOf(const Boot& boot) {
    if (std::exchange(heard_of_, boot) == boot) return;
    for (const auto& [lane, outgoing] : lanes_) outgoing->Hurry();
  }
  void SetReverseBroken(Lane lane, bool broken) { lanes_.at(lane)->SetReverseBroken(broken); }
  void Close() {
    for (const auto& [lane, outgoing] : lanes_) outgoing->Close();
  }
  void Drop() {
    for (const auto& [lane, outgoing] : lanes_) outgoing->Drop();
  }
  [[nodiscard]] bool Closed() const {
    for (const auto& [lane, outgoing] : lanes_) {
      if (!outgoing->Closed()) return false;
    }
    return true;
  }
  void Report(std::vector<LaneReport>& out) const {
    for (const auto& [lane, outgoing] : lanes_) out.push_back(outgoing->Report());
  }

 private:
  std::string node_;
  std::map<Lane, std::shared_ptr<Outgoing>> lanes_;
  std::optional<Boot> heard_of_;  // the peer thread's
};

// The channel over gRPC. Its thread runs everything but what senders and receivers do for
// themselves; see Outgoing and Incoming.
class GrpcChannel : public Channel, public Arrivals {
 public:
  explicit GrpcChannel(std::shared_ptr<Board> board) : board_(std::move(board)) {}
  ~GrpcChannel() override { Stop(); }

  void SetOwner(LaneClass kind, Owner* owner) override {
    board_->owners[static_cast<std::size_t>(kind) - 1] = owner;
  }

  void Start() override {
    const std::scoped_lock lock(mutex_);
    if (running_ || stopped_) return;
    running_ = true;
    board_->rpc->Post([this] {
      ListenForNext();
      Reconcile();
    });
    thread_ = std::thread([this] { board_->rpc->Poll(); });
  }

  void Stop() override;
  void SetPeers(std::vector<Peer> peers) override;
  std::shared_ptr<Link> Find(std::string_view node) override {
    const std::scoped_lock lock(mutex_);
    const auto found = peers_.find(node);
    return found == peers_.end() ? nullptr : found->second;
  }
  ChannelReport Report() const override;

 private:
  using Links = std::map<std::string, std::shared_ptr<PeerLink>, std::less<>>;

  bool Arrived() override;
  void Greeted() override { --greeting_; }
  void Heard() override { Reconcile(); }
  void Introduced(const std::shared_ptr<Incoming>& incoming) override;
  void Gone(const std::shared_ptr<Incoming>& incoming) override;

  void ListenForNext();
  void Reconcile();
  void CloseAll();
  void DropAll();

  const std::shared_ptr<Board> board_;

  mutable std::mutex mutex_;
  std::condition_variable closed_;
  // Under mutex_.
  Links peers_;
  std::vector<std::shared_ptr<PeerLink>> leaving_;  // removed, still ending
  std::set<std::shared_ptr<Incoming>> introduced_;
  bool running_ = false;
  bool stopped_ = false;
  bool all_closed_ = false;

  // The peer thread's.
  std::set<std::shared_ptr<Incoming>> incoming_;
  std::map<std::string, std::string, std::less<>> dialled_;  // node to address
  std::size_t greeting_ = 0;

  std::thread thread_;
};

void GrpcChannel::SetPeers(std::vector<Peer> peers) {
  const std::scoped_lock lock(mutex_, board_->mutex);
  board_->doorkeeper.SetPeers(peers);
  Links next;
  for (const Peer& peer : peers) {
    auto before = peers_.extract(peer.node);
    next[peer.node] =
        before ? std::move(before.mapped()) : std::make_shared<PeerLink>(board_, peer.node);
  }
  for (auto& [node, link] : peers_) leaving_.push_back(std::move(link));
  peers_ = std::move(next);
  if (running_ && !stopped_) {
    board_->rpc->Post([this] { Reconcile(); });
  }
}

// Peer thread: makes what is open what it should be.
void GrpcChannel::Reconcile() {
  if (board_->stopping) return;
  std::vector<std::shared_ptr<PeerLink>> leave;
  std::vector<std::pair<std::shared_ptr<PeerLink>, std::string>> dial;
  {
    const std::scoped_lock lock(mutex_, board_->mutex);
    std::erase_if(leaving_, [](const auto& link) { return link->Closed(); });
    leave = leaving_;
    for (const auto& link : leave) dialled_.erase(link->node());
    for (const auto& [node, link] : peers_) {
      const std::string address = board_->doorkeeper.AddressOf(node);
      if (std::exchange(dialled_[node], address) != address) dial.emplace_back(link, address);
    }
  }
  for (const auto& link : leave) link->Close();
  for (const auto& [link, address] : dial) link->Dial(*board_->rpc, address);
  std::vector<std::shared_ptr<Incoming>> close;
  {
    const std::scoped_lock lock(mutex_, board_->mutex);
    for (const auto& incoming : introduced_) {
      if (!board_->doorkeeper.StillWelcome(incoming->peer())) close.push_back(incoming);
    }
  }
  for (const auto& incoming : close) incoming->Close();
}

void GrpcChannel::ListenForNext() {
  if (board_->stopping) return;
  auto incoming = std::make_shared<Incoming>(board_, *this);
  incoming_.insert(incoming);
  incoming->Listen();
}

bool GrpcChannel::Arrived() {
  ListenForNext();
  if (greeting_ >= board_->options.handshakes_max) return false;
  ++greeting_;
  return true;
}

void GrpcChannel::Introduced(const std::shared_ptr<Incoming>& incoming) {
  std::vector<std::shared_ptr<Incoming>> older;
  std::shared_ptr<PeerLink> back;
  {
    const std::scoped_lock lock(mutex_);
    if (const auto found = peers_.find(incoming->peer().node); found != peers_.end()) {
      back = found->second;
    }
    for (const auto& other : introduced_) {
      if (other->peer().node != incoming->peer().node) continue;
      // All streams of an older process are over, whatever their lane.
      const bool same_process = other->peer().boot == incoming->peer().boot;
      if (!same_process || other->lane() == incoming->lane()) older.push_back(other);
    }
  }
  for (const auto& other : older) other->Close();
  if (back != nullptr) {
    back->SetReverseBroken(incoming->lane(), false);
    back->HeardOf(incoming->peer().boot);
  }
  const std::scoped_lock lock(mutex_);
  for (const auto& other : older) introduced_.erase(other);
  introduced_.insert(incoming);
}

void GrpcChannel::Gone(const std::shared_ptr<Incoming>& incoming) {
  incoming_.erase(incoming);
  const std::scoped_lock lock(mutex_);
  if (introduced_.erase(incoming) == 0) return;
  const auto back = peers_.find(incoming->peer().node);
  if (back != peers_.end()) back->second->SetReverseBroken(incoming->lane(), true);
}

void GrpcChannel::CloseAll() {
  board_->stopping = true;
  std::vector<std::shared_ptr<PeerLink>> links;
  {
    const std::scoped_lock lock(mutex_);
    links = leaving_;
    for (const auto& [node, link] : peers_) links.push_back(link);
  }
  for (const auto& link : links) link->Close();
  const std::set<std::shared_ptr<Incoming>> incoming = incoming_;
  for (const auto& stream : incoming) stream->Close();
  const std::scoped_lock lock(mutex_);
  all_closed_ = true;
  closed_.notify_all();
}

// First everything is closed, on the peer thread, so that nobody starts an operation any more; then
// the port, which waits for the streams to end; then the thread runs out of events.
void GrpcChannel::Stop() {
  {
    const std::scoped_lock lock(mutex_);
    if (stopped_) return;
    stopped_ = true;
  }
  if (running_) {
    board_->rpc->Post([this] { CloseAll(); });
    {
      std::unique_lock lock(mutex_);
      closed_.wait(lock, [this] { return all_closed_; });
    }
    board_->rpc->ClosePort();
    board_->rpc->Post([this] { board_->rpc->Quit(); });
    thread_.join();
  }
  DropAll();
}

void GrpcChannel::DropAll() {
  const std::scoped_lock lock(mutex_);
  for (const auto& [node, link] : peers_) link->Drop();
  for (const auto& link : leaving_) link->Drop();
  leaving_.clear();
  for (const auto& incoming : incoming_) incoming->Drop();
  incoming_.clear();
  introduced_.clear();
}

ChannelReport GrpcChannel::Report() const {
  ChannelReport report;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [node, link] : peers_) link->Report(report.lanes);
    for (const auto& incoming : introduced_) report.lanes.push_back(incoming->Report());
  }
  const std::scoped_lock lock(board_->mutex);
  report.handshakes = board_->rpc->GetHandshakeTotals();
  report.refused = board_->refused;
  report.refused_us = board_->refused_us;
  report.garbage = board_->garbage;
  report.broken = board_->broken;
  return report;
}

}  // namespace

LaneTotals& LaneTotals::operator+=(const LaneTotals& other) {
  frames += other.frames;
  bytes += other.bytes;
  batches += other.batches;
  dropped += other.dropped;
  full += other.full;
  ups += other.ups;
  return *this;
}

Status OpenChannel(const ChannelOptions& options, std::unique_ptr<Channel>& channel, int& port) {
  std::unique_ptr<Rpc> rpc;
  Status status = Rpc::Open(options, rpc);
  if (!status.ok()) return status;
  port = rpc->port();
  channel = std::make_unique<GrpcChannel>(std::make_shared<Board>(options, std::move(rpc)));
  return {};
}

}  // namespace tern::peer
