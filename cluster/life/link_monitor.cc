#include "cluster/life/link_monitor.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::life {
namespace {

// The data lanes are probed in every other round.
constexpr std::uint64_t kProbeRoundMs = 500;
// So an idle link with a wrong MTU shows too. The probe exceeds a jumbo frame.
constexpr std::uint64_t kRoundsPerMtuProbe = 20;
constexpr std::size_t kMtuProbeBytes = 9216;
constexpr std::uint64_t kMonitorTurnGapMaxMs = 200;
// A serving set that has kept its leases for this long is not given up for an unsteady link.
constexpr std::uint64_t kServingSetProvenMs = 15'000;

}  // namespace

LinkMonitor::LinkMonitor(const MemberOptions& options, peer::Channel& channel, Post post)
    : self_(options.GetSelf()),
      channel_(channel),
      post_(std::move(post)),
      disk_alarm_(options.disk_alarm) {
  states_[self_] = {self_, options.boot.number << 32U};
  for (const peer::Lane lane : kProbedLanes) channel_.SetOwner(lane.kind, this);
}

void LinkMonitor::OnFrames(peer::Batch batch) {
  post_([this, shared = std::make_shared<peer::Batch>(std::move(batch))] {
    received_.push_back(std::move(*shared));
  });
}

void LinkMonitor::OnUp(const peer::Identity& peer, peer::Lane /*lane*/,
                       peer::Direction /*direction*/) {
  post_([this, peer] {
    if (PeerState* const state = FindPeer(peer)) state->is_round_urgent = true;
  });
}

void LinkMonitor::OnDown(const peer::Identity& peer, peer::Lane /*lane*/,
                         peer::Direction /*direction*/) {
  post_([this, peer] {
    if (PeerState* const state = FindPeer(peer)) state->health.RecordBreak(now_ms_);
  });
}

LinkMonitor::PeerState* LinkMonitor::FindPeer(const peer::Identity& identity) {
  const auto found = peers_.find(identity.node);
  if (found == peers_.end()) return nullptr;
  PeerState& peer = found->second;
  if (peer.boot != identity.boot) peer = {peer.id, identity.boot};
  return &peer;
}

void LinkMonitor::Turn(const DirectoryView& view, const NodeCondition& condition,
                       std::uint64_t clock_ms) {
  const std::uint64_t gap_ms = clock_ms - std::exchange(clock_ms_, clock_ms);
  if (is_active_) now_ms_ += std::min(gap_ms, kMonitorTurnGapMaxMs);
  if (directory_ != view.directory) {
    directory_ = view.directory;
    UpdatePeers();
  }
  for (const peer::Batch& batch : received_) ReadProbes(batch);
  received_.clear();
  if (!is_active_) return;
  ReadTraffic();
  LinkState& own = states_[self_];
  LinkState current{.node = self_, .version = own.version, .condition = condition};
  JudgeLinks(current);
  const bool has_news = std::exchange(own, current) != current;
  if (has_news) ++own.version;
  if (has_news || has_changed_ || leader_ != view.leader || voters_ != view.voters)
    UpdateServingSet(view);
  const std::optional<directory::NodeSet>& serving = connectivity_.serving_set;
  if (serving) had_serving_set_ms_ = now_ms_;
  if (!serving || (*serving & ~connectivity_.leased).any()) disturbed_ms_ = now_ms_;
  UpdateQuarantine();
  const bool has_alarm_changed = UpdateDiskAlarms();
  for (auto& [name, peer] : peers_) SendProbes(name, peer, has_news || has_alarm_changed);
}

bool LinkMonitor::UpdateDiskAlarms() {
  const auto full = std::ranges::find_if(peers_, [](const auto& peer) {
    return peer.second.last.has_disk_alarm && peer.second.health.is_good();
  });
  if (has_full_peer_ != (full != peers_.end())) {
    has_full_peer_ = !has_full_peer_;
    disk_alarm_.on_peers_changed(has_full_peer_);
    if (has_full_peer_) {
      log::Warn(
          "the disk of a peer is full: rejecting QoS 1 and 2 publishes until stored messages are "
          "consumed or deleted, or its volume is enlarged",
          {{"peer", full->first}});
    } else {
      log::Info("no peer reports a full disk any more");
    }
  }
  const bool is_raised = disk_alarm_.is_raised_here();
  return std::exchange(has_disk_alarm_, is_raised) != is_raised;
}

void LinkMonitor::UpdatePeers() {
  has_changed_ = true;
  is_active_ = is_active_ || directory_->GetFormat() >= kProbesLinks;
  for (const auto& [id, node] : directory_->nodes().all()) {
    if (id == self_) continue;
    if (node.Gone()) {
      states_.erase(id);
    } else if (states_.try_emplace(id, LinkState{id}).second) {
      peers_[node.name] = {id};
    }
  }
  std::erase_if(peers_, [this](const auto& peer) { return !states_.contains(peer.second.id); });
}

void LinkMonitor::ReadProbes(const peer::Batch& batch) {
  PeerState* const peer = FindPeer(batch.from());
  if (peer == nullptr) return;
  // The sender knows of the format, even if this node's directory does not yet.
  is_active_ = true;
  for (const peer::Frame& frame : batch.frames()) {
    std::optional<LinkProbe> probe = DecodeLinkProbe(frame.bytes.bytes());
    if (!probe) {
      log::Error("cannot decode a link probe from a peer", {{"node", batch.from().node}});
      continue;
    }
    peer->health.RecordProbe(batch.lane().kind, *probe, now_ms_);
    if (batch.lane().kind != peer::LaneClass::kConfirm) continue;
    for (const LinkState& state : probe->states) {
      const auto known = states_.find(state.node);
      if (state.node == self_ || known == states_.end() || state.version <= known->second.version)
        continue;
      known->second = state;
      has_changed_ = true;
    }
    connectivity_.ended = std::max(connectivity_.ended, probe->ended);
    const bool was_silent = peer->last_ms == 0 || now_ms_ >= peer->last_ms + 3 * kProbeRoundMs;
    if (was_silent || (probe->wants_padding && !peer->last.wants_padding))
      peer->is_round_urgent = true;
    peer->last = *std::move(probe);
    peer->last_ms = now_ms_;
  }
}

void LinkMonitor::ReadTraffic() {
  const auto needs_traffic = [this](const auto& peer) {
    return peer.second.health.NeedsTraffic(now_ms_);
  };
  if (now_ms_ < next_traffic_ms_ || std::ranges::none_of(peers_, needs_traffic)) return;
  next_traffic_ms_ = now_ms_ + kProbeRoundMs;
  for (const peer::LaneReport& lane : channel_.Report().lanes) {
    const auto peer = peers_.find(lane.node);
    if (lane.direction == peer::Direction::kFrom && lane.up && peer != peers_.end())
      peer->second.health.RecordTraffic(lane, now_ms_);
  }
}

void LinkMonitor::JudgeLinks(LinkState& own) {
  const bool is_needed = now_ms_ >= had_serving_set_ms_ + kProbeRoundMs;
  for (auto& [name, peer] : peers_) {
    peer.health.Update(is_needed, now_ms_);
    const std::uint32_t place = directory::PlaceOf(peer.id);
    own.good_links[place] = peer.health.is_good();
    own.unsteady_links[place] =
        peer.health.IsUnsteady(now_ms_) &&
        (now_ms_ < disturbed_ms_ + kServingSetProvenMs || states_[self_].unsteady_links[place]);
    const std::string_view reason = peer.health.Diagnose(now_ms_);
    if (!reason.empty() && !std::exchange(peer.has_warned, true)) {
      log::Warn(
          "the link to a peer is bad; check the network, its MTU, and the CPU load of both nodes",
          {{"peer", name}, {"reason", reason}});
    } else if (peer.health.is_good() && std::exchange(peer.has_warned, false)) {
      log::Info("the link to a peer is good again", {{"peer", name}});
    }
  }
}

// The state of a node that has fallen silent stays, because a link needs the word of both ends.
void LinkMonitor::UpdateServingSet(const DirectoryView& view) {
  has_changed_ = false;
  leader_ = view.leader;
  voters_ = view.voters;
  directory::LinkGraph graph;
  directory::NodeSet leased;
  for (const auto& [id, state] : states_) {
    const std::uint32_t place = directory::PlaceOf(id);
    graph.running[place] = !state.condition.has_hung_thread;
    graph.hung_disks[place] = state.condition.has_hung_disk;
    graph.unsteady_links[place] = state.unsteady_links;
    leased[place] = state.condition.has_lease;
    for (const auto& [other_id, other] : states_) {
      const std::uint32_t to = directory::PlaceOf(other_id);
      graph.links[place][to] = to != place && state.good_links[to] && other.good_links[place];
    }
  }
  const auto chosen = directory::ChooseServingSet(graph, *directory_, voters_, leader_);
  if (std::exchange(connectivity_.serving_set, chosen) != chosen) disturbed_ms_ = now_ms_;
  connectivity_.hung_disks = graph.hung_disks;
  connectivity_.usable_peers = graph.links[directory::PlaceOf(self_)] & ~graph.hung_disks;
  connectivity_.successors = connectivity_.usable_peers & chosen.value_or(graph.running);
  connectivity_.leased = leased;
}

void LinkMonitor::UpdateQuarantine() {
  connectivity_.bad_links.reset();
  connectivity_.quarantined.clear();
  for (const auto& [name, peer] : peers_) {
    if (!peer.health.is_bad() && !peer.last.is_link_bad) continue;
    connectivity_.bad_links.set(directory::PlaceOf(peer.id));
    if (connectivity_.serving_set) connectivity_.quarantined.push_back(name);
  }
}

void LinkMonitor::SendProbes(const std::string& name, PeerState& peer, bool has_news) {
  const bool is_urgent = std::exchange(peer.is_round_urgent, false);
  const bool is_due = now_ms_ >= peer.next_round_ms;
  if (!is_due && !is_urgent && !has_news) return;
  if (is_due) {
    peer.next_round_ms = (now_ms_ / kProbeRoundMs + 1) * kProbeRoundMs;
    ++peer.rounds;
  }
  const std::shared_ptr<peer::Link> link = channel_.Find(name);
  if (link == nullptr) return;
  LinkProbe probe;
  probe.sent_ms = now_ms_;
  probe.echo_ms = peer.last_ms == 0 ? 0 : peer.last.sent_ms + (now_ms_ - peer.last_ms);
  const auto send = [&](peer::LaneClass kind, std::size_t padding_bytes) {
    if (!link->Up({kind})) return;
    probe.padding_bytes = padding_bytes;
    link->Send({kind}, kProbeFrame, EncodeLinkProbe(probe));
    link->Flush({kind});
  };
  if (is_urgent || (is_due && peer.rounds % 2 == 0)) {
    const std::size_t trial_bytes = peer.last.wants_padding ? LinkHealth::kTrialBytes : 0;
    const std::size_t mtu_bytes = peer.rounds % kRoundsPerMtuProbe == 0 ? kMtuProbeBytes : 0;
    send(peer::LaneClass::kAppend, std::max(trial_bytes, mtu_bytes));
    send(peer::LaneClass::kMessages, trial_bytes);
  }
  probe.wants_padding = peer.health.wants_padding();
  probe.has_disk_alarm = has_disk_alarm_;
  probe.is_link_bad = peer.health.is_bad();
  const directory::Node& node = *directory_->nodes().Find(peer.id);
  if (!node.Alive() && node.boot == directory::BootId{peer.boot.number, peer.boot.nonce})
    probe.ended = node.incarnation;
  for (const auto& [id, state] : states_) probe.states.push_back(state);
  send(peer::LaneClass::kConfirm, 0);
}

}  // namespace tern::life
