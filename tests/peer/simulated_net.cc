#include "tests/peer/simulated_net.h"

#include <algorithm>
#include <deque>
#include <mutex>
#include <utility>

#include "cluster/peer/doorkeeper.h"
#include "cluster/peer/lane_queue.h"

namespace tern::peer {
namespace {

// A refused lane tries again after this many looks at it.
constexpr int kLooksAfterRefusal = 16;

// As ChannelOptions::silence_end.
constexpr std::uint64_t kKeepaliveUs = 2'000'000;

// Between two steps of the net, several threads of a node may use its channel.
std::recursive_mutex sender_mutex;

SharedBytes Joined(const std::vector<SharedBytes>& pieces) {
  if (pieces.size() == 1) return pieces.front();
  std::vector<std::uint8_t> all;
  for (const SharedBytes& piece : pieces) {
    all.insert(all.end(), piece.bytes().begin(), piece.bytes().end());
  }
  return SharedBytes::Copy(all);
}

}  // namespace

class SimulatedLane;

// What the receiver of one stream holds. Outlives the stream if batches do.
class SimulatedWindow : public CreditHome {
 public:
  SimulatedWindow(std::shared_ptr<const Identity> sender, const LaneLimits& limits)
      : from(std::move(sender)), window(limits) {}
  void Return(std::size_t frames, std::size_t bytes) override;

  std::shared_ptr<const Identity> from;
  LaneWindow window;
  LaneTotals totals;
  std::weak_ptr<SimulatedLane> lane;
};

class SimulatedLink : public Link {
 public:
  explicit SimulatedLink(std::string node) : node_(std::move(node)) {}
  const std::string& node() const override { return node_; }
  SendResult Send(Lane lane, FrameKind kind, SharedBytes bytes) override;
  void Flush(Lane) override {}
  std::optional<Boot> FindPeerBoot(Lane lane) const override;

  std::map<Lane, std::shared_ptr<SimulatedLane>> lanes;

 private:
  std::string node_;
};

class SimulatedChannel : public Channel {
 public:
  SimulatedChannel(SimulatedNet& net, const ChannelOptions& channel_options)
      : options(channel_options),
        doorkeeper(options.self, options.limits, options.advertise),
        net_(net) {}
  ~SimulatedChannel() override { Stop(); }

  void SetOwner(LaneClass kind, Owner* owner) override {
    owners[static_cast<std::size_t>(kind) - 1] = owner;
  }
  void Start() override {
    running = true;
    net_.listening_[options.listen] = this;
    net_.StirAll();
  }
  void Stop() override;
  void SetPeers(std::vector<Peer> peers) override;
  std::shared_ptr<Link> Find(std::string_view node) override {
    const std::scoped_lock lock(sender_mutex);
    const auto found = links.find(node);
    return found == links.end() ? nullptr : found->second;
  }
  ChannelReport Report() const override;

  Owner* OwnerOf(Lane lane) const { return owners[static_cast<std::size_t>(lane.kind) - 1]; }
  // Dials a peer anew if the doorkeeper knows it elsewhere.
  void Follow(const std::string& node);

  const ChannelOptions options;
  Doorkeeper doorkeeper;
  std::array<Owner*, kLaneClasses> owners{};
  bool running = false;
  std::map<std::string, std::shared_ptr<SimulatedLink>, std::less<>> links;
  std::map<std::string, std::string> addresses;
  ChannelReport report;

 private:
  void AddLink(const std::string& node);

  SimulatedNet& net_;
};

class SimulatedLane : public std::enable_shared_from_this<SimulatedLane> {
 public:
  SimulatedLane(SimulatedNet& net, SimulatedChannel& sender, std::string to, Lane lane)
      : net_(net),
        from_(&sender),
        from_node_(sender.options.self.node),
        to_node_(std::move(to)),
        lane_(lane),
        queue(sender.options.limits.Of(lane.kind), sender.options.limits.batch_bytes) {}

  [[nodiscard]] const std::string& from_node() const { return from_node_; }
  [[nodiscard]] const std::string& to_node() const { return to_node_; }
  [[nodiscard]] Lane lane() const { return lane_; }
  [[nodiscard]] Boot peer_boot() const { return to_->options.self.boot; }
  [[nodiscard]] bool Touches(const SimulatedChannel* channel) const {
    return from_ == channel || to_ == channel;
  }
  [[nodiscard]] const std::shared_ptr<SimulatedWindow>& window() const { return window_; }

  // Something may be able to happen on it now.
  void Stir() {
    if (!std::exchange(stirred_, true)) net_.stirred_.push_back(shared_from_this());
  }
  void Rest() { stirred_ = false; }

  bool Step() {
    if (from_ == nullptr || !from_->running) return false;
    if (net_.paused_.contains(from_node_) || net_.paused_.contains(to_node_)) return false;
    if (!net_.held_.empty() && net_.held_.contains({from_node_, to_node_, lane_.kind}))
      return false;
    if (to_ == nullptr) return Dial();
    switch (net_.random_() % 4) {
      case 0:
        return Write() || Deliver() || Grant() || TakeGrant();
      case 1:
        return Deliver() || Grant() || TakeGrant() || Write();
      case 2:
        return Grant() || TakeGrant() || Write() || Deliver();
      default:
        return TakeGrant() || Write() || Deliver() || Grant();
    }
  }

  // The stream ends: both sides hear of it.
  void End() {
    if (to_ == nullptr) return;
    SimulatedChannel* const to = std::exchange(to_, nullptr);
    Stir();
    totals.dropped += queue.Close();
    written_.clear();
    grants_.clear();
    const std::shared_ptr<SimulatedWindow> window = std::move(window_);
    if (Owner* owner = from_->OwnerOf(lane_)) {
      owner->OnDown(to->options.self, lane_, Direction::kTo);
    }
    if (Owner* owner = to->OwnerOf(lane_)) owner->OnDown(*window->from, lane_, Direction::kFrom);
  }

  // The sender is gone, or the receiver is no peer of it any more.
  void Leave() {
    End();
    from_ = nullptr;
  }

  // What is under way arrives now.
  void Hurry() {
    for (Written& each : written_) each = {each.bytes};
    Stir();
  }

 private:
  struct Written {
    SharedBytes bytes;
    std::uint64_t due_us = 0;
    bool is_lost = false;
  };

  void Delay(Written& written) {
    const auto found = net_.impaired_.find({from_node_, to_node_});
    if (found == net_.impaired_.end()) return;
    auto& path = found->second;
    path.busy_until_us = std::max(path.busy_until_us, net_.now_us_) +
                         written.bytes.size() * 1'000'000 / path.bytes_per_s;
    written.is_lost = written.bytes.size() > path.write_bytes_max;
    written.due_us = path.busy_until_us + (written.is_lost ? kKeepaliveUs : path.delay_us);
    net_.arrivals_.emplace(written.due_us, shared_from_this());
  }

  bool Dial() {
    const auto address = from_->addresses.find(to_node_);
    if (address == from_->addresses.end()) return false;
    const auto found = net_.listening_.find(address->second);
    if (found == net_.listening_.end() ||
        net_.IsCut(from_node_, found->second->options.self.node)) {
      return false;
    }
    if (looks_ > 0) {
      --looks_;
      return true;
    }
    SimulatedChannel* const to = found->second;
    const Answer answer = to->doorkeeper.Judge(from_->doorkeeper.Introduce(to_node_, lane_));
    if (const auto* refusal = std::get_if<Refusal>(&answer)) {
      ++to->report.refused[static_cast<std::size_t>(refusal->reason)];
      ++from_->report.refused_us[static_cast<std::size_t>(refusal->reason)];
      looks_ = kLooksAfterRefusal;
      return true;
    }
    const Welcome& welcome = std::get<Welcome>(answer);
    EndOlder(to);
    to->Follow(from_node_);
    if (const auto ours = from_->doorkeeper.JudgeWelcome(to_node_, welcome)) {
      ++from_->report.refused[static_cast<std::size_t>(ours->reason)];
      looks_ = kLooksAfterRefusal;
      return true;
    }
    to_ = to;
    window_ = std::make_shared<SimulatedWindow>(
        std::make_shared<const Identity>(from_->options.self), to->options.limits.Of(lane_.kind));
    window_->lane = weak_from_this();
    queue.Open(welcome.credit,
               std::min(welcome.frame_bytes_max, from_->options.limits.frame_bytes));
    ++totals.ups;
    if (Owner* owner = to->OwnerOf(lane_)) owner->OnUp(*window_->from, lane_, Direction::kFrom);
    if (Owner* owner = from_->OwnerOf(lane_)) owner->OnUp(welcome.from, lane_, Direction::kTo);
    return true;
  }

  // A newer process, or a newer stream, of the same node.
  void EndOlder(SimulatedChannel* to) {
    const std::vector<std::shared_ptr<SimulatedLane>> lanes = net_.lanes_;
    for (const auto& other : lanes) {
      if (other.get() == this || other->to_ != to || other->from_node_ != from_node_) continue;
      if (other->lane_ == lane_ || other->from_ != from_) other->End();
    }
  }

  bool Write() {
    std::vector<SharedBytes> pieces = queue.TakeBatch(totals);
    if (pieces.empty()) return false;
    written_.push_back({Joined(pieces)});
    if (!net_.impaired_.empty()) Delay(written_.back());
    if (queue.TakeRoom()) {
      if (Owner* owner = from_->OwnerOf(lane_)) owner->OnRoom(to_->options.self, lane_);
    }
    return true;
  }

  bool Deliver() {
    if (written_.empty() || to_ == nullptr || written_.front().due_us > net_.now_us_) return false;
    if (written_.front().is_lost) {
      End();
      return true;
    }
    const SharedBytes bytes = std::move(written_.front().bytes);
    written_.pop_front();
    auto frames = CutFrames(bytes, to_->options.limits.frame_bytes);
    if (!frames || !window_->window.Take(*frames)) {
      ++to_->report.broken;
      End();
      return true;
    }
    if (net_.tamper_) {
      for (Frame& frame : *frames) net_.tamper_(*window_->from, lane_, frame);
    }
    if (net_.observer_) {
      for (const Frame& frame : *frames) net_.observer_(from_node_, to_node_, frame);
    }
    Batch batch(window_->from, lane_, *std::move(frames), window_);
    window_->totals.bytes += batch.Bytes();
    if (Owner* owner = to_->OwnerOf(lane_)) owner->OnFrames(std::move(batch));
    return true;
  }

  bool Grant() {
    if (!window_) return false;
    const auto grant = window_->window.TakeGrant();
    if (!grant) return false;
    grants_.push_back(*grant);
    return true;
  }

  bool TakeGrant() {
    if (grants_.empty()) return false;
    const bool fine = queue.Granted(grants_.front());
    grants_.pop_front();
    if (!fine) End();
    return true;
  }

  SimulatedNet& net_;
  SimulatedChannel* from_;
  SimulatedChannel* to_ = nullptr;  // while the stream is open
  const std::string from_node_;
  const std::string to_node_;
  const Lane lane_;
  std::shared_ptr<SimulatedWindow> window_;
  std::deque<Written> written_;
  std::deque<peer::Grant> grants_;
  int looks_ = 0;
  bool stirred_ = false;

 public:
  LaneQueue queue;
  LaneTotals totals;
};

void SimulatedWindow::Return(std::size_t frames, std::size_t bytes) {
  const std::scoped_lock lock(sender_mutex);
  window.Return(frames, bytes);
  if (const auto alive = lane.lock()) alive->Stir();
}

SendResult SimulatedLink::Send(Lane lane, FrameKind kind, SharedBytes bytes) {
  const std::scoped_lock lock(sender_mutex);
  const std::shared_ptr<SimulatedLane>& found = lanes.at(lane);
  const SendResult result = found->queue.Add(kind, std::move(bytes));
  if (result == SendResult::kFull) ++found->totals.full;
  found->Stir();
  return result;
}

std::optional<Boot> SimulatedLink::FindPeerBoot(Lane lane) const {
  const std::scoped_lock lock(sender_mutex);
  const auto found = lanes.find(lane);
  if (found == lanes.end() || !found->second->queue.open()) return std::nullopt;
  return found->second->peer_boot();
}

void SimulatedChannel::SetPeers(std::vector<Peer> peers) {
  const std::scoped_lock lock(sender_mutex);
  doorkeeper.SetPeers(peers);
  std::map<std::string, std::string> next;
  for (const Peer& peer : peers) next[peer.node] = doorkeeper.AddressOf(peer.node);
  const std::vector<std::shared_ptr<SimulatedLane>> lanes = net_.lanes_;
  for (const auto& lane : lanes) {
    if (lane->Touches(this) && lane->to_node() == options.self.node && lane->window() != nullptr &&
        !doorkeeper.StillWelcome(*lane->window()->from)) {
      lane->End();
    }
  }
  for (const auto& [node, address] : addresses) {
    const auto found = next.find(node);
    const auto link = links.find(node);
    if (found == next.end()) {
      for (const auto& [lane, simulated] : link->second->lanes) simulated->Leave();
      links.erase(link);
    } else if (found->second != address) {
      for (const auto& [lane, simulated] : link->second->lanes) simulated->End();
    }
  }
  addresses = std::move(next);
  for (const auto& [node, address] : addresses) {
    if (!links.contains(node)) AddLink(node);
  }
  net_.StirAll();
}

void SimulatedChannel::Follow(const std::string& node) {
  const std::string address = doorkeeper.AddressOf(node);
  if (std::exchange(addresses.at(node), address) == address) return;
  for (const auto& [lane, simulated] : links.at(node)->lanes) simulated->End();
  net_.StirAll();
}

void SimulatedChannel::AddLink(const std::string& node) {
  auto link = std::make_shared<SimulatedLink>(node);
  const auto add = [&](Lane lane) {
    auto simulated = std::make_shared<SimulatedLane>(net_, *this, node, lane);
    link->lanes[lane] = simulated;
    net_.lanes_.push_back(std::move(simulated));
  };
  add({LaneClass::kConfirm});
  add({LaneClass::kAppend});
  add({LaneClass::kSnapshot});
  add({LaneClass::kQuestion});
  for (std::size_t i = 0; i < options.limits.message_lanes; ++i) {
    add({LaneClass::kMessages, static_cast<std::uint8_t>(i)});
  }
  links.emplace(node, std::move(link));
}

// The owner hears nothing of it.
void SimulatedChannel::Stop() {
  if (!running && links.empty()) return;
  running = false;
  owners = {};
  const auto listens = net_.listening_.find(options.listen);
  if (listens != net_.listening_.end() && listens->second == this) net_.listening_.erase(listens);
  const std::vector<std::shared_ptr<SimulatedLane>> lanes = net_.lanes_;
  for (const auto& lane : lanes) {
    if (lane->Touches(this)) lane->End();
  }
  for (const auto& [node, link] : links) {
    for (const auto& [lane, simulated] : link->lanes) {
      simulated->Leave();
      std::erase(net_.lanes_, simulated);
    }
  }
  links.clear();
  addresses.clear();
}

ChannelReport SimulatedChannel::Report() const {
  ChannelReport all = report;
  for (const auto& [node, link] : links) {
    for (const auto& [lane, simulated] : link->lanes) {
      all.lanes.push_back({node, lane, Direction::kTo, simulated->queue.open(),
                           simulated->queue.Frames(), simulated->queue.Bytes(), simulated->totals});
    }
  }
  for (const auto& lane : net_.lanes_) {
    const SimulatedWindow* const held = lane->window().get();
    if (held == nullptr || !lane->Touches(this) || lane->to_node() != options.self.node) continue;
    all.lanes.push_back({lane->from_node(), lane->lane(), Direction::kFrom, true,
                         held->window.HeldFrames(), held->window.HeldBytes(), held->totals});
  }
  return all;
}

SimulatedNet::~SimulatedNet() = default;

std::unique_ptr<Channel> SimulatedNet::NewChannel(const ChannelOptions& options) {
  return std::make_unique<SimulatedChannel>(*this, options);
}

bool SimulatedNet::Step() {
  while (!stirred_.empty()) {
    std::swap(stirred_[random_() % stirred_.size()], stirred_.back());
    const std::shared_ptr<SimulatedLane> lane = stirred_.back();
    if (lane->Step()) return true;
    lane->Rest();
    stirred_.pop_back();
  }
  return false;
}

void SimulatedNet::StirAll() {
  for (const auto& lane : lanes_) lane->Stir();
}

void SimulatedNet::Resume(const std::string& node) {
  paused_.erase(node);
  StirAll();
}

void SimulatedNet::Release(const std::string& from, const std::string& to, LaneClass kind) {
  held_.erase({from, to, kind});
  StirAll();
}

void SimulatedNet::Cut(const std::string& from, const std::string& to) {
  cut_.emplace(from, to);
  Break(from, to);
}

void SimulatedNet::Heal(const std::string& from, const std::string& to) {
  cut_.erase({from, to});
  StirAll();
}

void SimulatedNet::Impair(const std::string& from, const std::string& to,
                          const Impairment& impairment) {
  impaired_[{from, to}] = {impairment};
}

void SimulatedNet::Repair(const std::string& from, const std::string& to) {
  impaired_.erase({from, to});
  for (const auto& lane : lanes_) {
    if (lane->from_node() == from && lane->to_node() == to) lane->Hurry();
  }
}

void SimulatedNet::SetTime(std::uint64_t now_us) {
  now_us_ = now_us;
  while (!arrivals_.empty() && arrivals_.begin()->first <= now_us) {
    arrivals_.extract(arrivals_.begin()).mapped()->Stir();
  }
}

void SimulatedNet::Break(const std::string& from, const std::string& to) {
  const std::vector<std::shared_ptr<SimulatedLane>> lanes = lanes_;
  for (const auto& lane : lanes) {
    if (lane->from_node() == from && lane->to_node() == to) lane->End();
  }
}

}  // namespace tern::peer
