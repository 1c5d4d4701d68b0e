#include "cluster/life/member.h"

#include <algorithm>
#include <utility>

#include "cluster/life/duties.h"
#include "storage/base/log.h"

namespace tern::life {
namespace {

constexpr std::uint64_t kReconcileMs = 50;

// Whether the cluster is so small that the node has to host every shard, and it lacks one.
bool AwaitsReplicas(const directory::Directory& directory, NodeId node) {
  const auto& nodes = directory.nodes().all();
  const auto staying =
      std::ranges::count_if(nodes, [](const auto& entry) { return entry.second.Stays(); });
  return std::cmp_less_equal(staying, directory.replicas()) && nodes.contains(node) &&
         nodes.at(node).Stays() && !directory.placement().Keeps(node, {0, 1});
}

}  // namespace

Member::Member(Controller& controller, const ShardRange& range, Post post, SendToNode send,
               Listener& listener)
    : controller_(controller),
      options_(controller.options()),
      range_(range),
      post_(std::move(post)),
      listener_(listener),
      self_(options_.GetSelf()),
      seating_(directory_, view_,
               [this](const directory::PlaceChange& change) { SendToLeader(change); }),
      own_seats_(directory_, view_, self_),
      disks_(directory_, self_, std::move(send)) {}

void Member::Attach(group::Host& host) {
  host_ = &host;
  seating_.Attach(host);
  own_seats_.Attach(host);
}

void Member::TakeSeats() {
  TakeView();
  own_seats_.Turn(range_, false);
}

bool Member::Keeps(NodeId node) const {
  const directory::Placement& placement = directory_.placement();
  // A replica that is being removed still counts towards its group's quorum.
  for (const directory::ShardPlace& place : placement.shards()) {
    const directory::Seat* const seat = place.On(node);
    if (seat != nullptr && seat->voter && seat->leaving) return true;
  }
  // Operators wait for this before they stop the next node, and shards arrive one at a time.
  if (AwaitsReplicas(directory_, node)) return false;
  if (HostsFirstShard(directory_, node)) {
    return std::ranges::count(view_.committed_voters, raft::ReplicaId(node.raw())) != 0;
  }
  for (std::size_t shard = 1; shard < placement.shards().size(); ++shard) {
    if (placement.Keeps(node, placement.GetSection(shard))) return true;
  }
  return false;
}

bool Member::MayGo() const {
  return life::MayGo(directory_, self_,
                     std::ranges::count(view_.voters, raft::ReplicaId(self_.raw())) != 0);
}

bool Member::over() const {
  if (!is_deregistering_) return false;
  const directory::Node* const node = directory_.nodes().Find(self_);
  return node == nullptr || !node->Alive();
}

void Member::Turn(std::uint64_t now_ms) {
  missed_step_down_ = false;
  const bool was_reported_down = is_reported_down();
  const bool has_taken_view = TakeView();
  const bool has_changed = std::exchange(has_changed_, false);
  if (has_changed) NotifyListener();
  if (is_reported_down() && !was_reported_down && !is_deregistering_) listener_.OnReportedDown();
  if (range_.is_first()) disks_.Turn(host_->write_timer(), view_.slow_write_ms, now_ms);
  if (now_ms >= next_reconcile_ms_) {
    next_reconcile_ms_ = now_ms + kReconcileMs;
    ReconcileReplicas();
    if (options_.desk != nullptr) {
      options_.desk->surveys().Evaluate(
          [this](const SurveyRequest& request) { return MakeSurveyReport(request); }, range_.loop,
          range_.loops);
    }
  } else if (!has_taken_view) {
    return;
  }
  SendReport();
  if (has_changed) post_([] {});  // The lease may be waiting for this report.
}

bool Member::TakeView() {
  std::optional<DirectoryView> view = controller_.views().Take(range_.loop);
  if (!view) return false;
  if (view->directory != view_.directory) {
    directory_ = *view->directory;
    has_changed_ = true;
  }
  missed_step_down_ = view_.leads && view->term != view_.term;
  view_ = *std::move(view);
  return true;
}

// In the order ended, alive, up.
void Member::NotifyListener() {
  const auto& nodes = directory_.nodes().all();
  gauges_.up.Set(std::ssize(directory_.nodes().Up()));
  gauges_.down.Set(std::ranges::count_if(
      nodes, [](const auto& entry) { return !entry.second.Alive() && !entry.second.Gone(); }));
  const std::int64_t format = directory_.GetFormat().raw();
  if (range_.is_first() && format != gauges_.formats.Value() &&
      directory_.GetFormat() > directory::kOldestWrittenFormat)
    log::Info("cluster format in use", {{"format", format}});
  gauges_.formats.Set(format);
  listener_.OnNodes();
  for (const auto& [id, node] : nodes) {
    const auto known = known_.find(id);
    if (known == known_.end() || (node.Alive() && known->second.incarnation == node.incarnation))
      continue;
    NotifyEnded(id, known_.extract(known).mapped().incarnation);
  }
  if (std::exchange(generation_, view_.generation) != view_.generation) {
    listener_.OnGeneration(generation_);
  }
  for (const auto& [id, node] : nodes) {
    // The directory may still show an earlier process of this node.
    if (!node.Alive() || (id == self_ && node.boot != options_.boot)) continue;
    const auto [known, is_new] = known_.try_emplace(id, KnownNode{node.incarnation});
    if (id == self_) incarnation_ = node.incarnation;
    if (is_new) listener_.OnAlive(id, node.name, node.incarnation);
    if (node.life != directory::Node::Life::kUp || std::exchange(known->second.is_up, true))
      continue;
    if (range_.is_first())
      log::Info("node up", {{"node", node.name}, {"incarnation", node.incarnation.raw()}});
    listener_.OnUp(id);
  }
}

void Member::NotifyEnded(NodeId id, Incarnation ended) {
  if (id == self_) incarnation_ = Incarnation(0);
  if (id == self_ && !is_deregistering_ && range_.is_first()) {
    gauges_.lives_ended.Add();
    log::Warn("this node was declared down; disconnecting its clients and registering again");
  }
  listener_.OnEnded(id, ended);
}

void Member::ReconcileReplicas() {
  seating_.Turn(range_);
  own_seats_.Turn(range_, incarnation_ != Incarnation(0));
}

bool Member::IsDemoted(NodeId node) const {
  const Connectivity& links = view_.connectivity;
  if (links.serving_set && links.hung_disks[directory::PlaceOf(node)]) return true;
  return range_.is_first() ? disks_.IsDemoted(node) : std::ranges::count(view_.demoted, node) != 0;
}

void Member::SendReport() {
  StoreReport report;
  report.applied = view_.applied;
  report.incarnation = incarnation_;
  report.is_up = known_.contains(self_) && known_.at(self_).is_up;
  report.checkpoints = host_->checkpoint_counters().rounds.Value();
  report.wants_checkpoint = own_seats_.wants_checkpoint();
  report.slow_write_ms = group::GetSlowPendingMs(host_->write_timer().sample());
  if (range_.is_first()) AddNodesTo(report);
  controller_.reports(range_.loop).Put(std::move(report));
}

void Member::AddNodesTo(StoreReport& report) const {
  if (disks_.IsDemoted(self_)) report.demoted.push_back(self_);
  // Without an incarnation this node has no links, and may still have to transfer the directory.
  const bool has_links = incarnation_ != Incarnation(0) && !is_deregistering_;
  for (const auto& [id, node] : known_) {
    if (id == self_) continue;
    // Joining nodes too: only this node knows whether they have all of its routes.
    if (has_links && !listener_.IsLinked(id)) report.unreachable.push_back(id);
    if (node.is_up && disks_.IsDemoted(id)) report.demoted.push_back(id);
  }
  if (leads()) report.first_shard_voters = seating_.ListFirstShardVoters();
}

std::optional<SurveyReport> Member::MakeSurveyReport(const SurveyRequest& request) const {
  const directory::Nodes& nodes = directory_.nodes();
  const directory::Node* const asker = nodes.FindDisk(request.disk);
  if (asker == nullptr || asker->Gone() || request.cluster != directory_.cluster()) {
    return std::nullopt;
  }
  SurveyReport report{asker->boot, !asker->Alive(), {}};
  const auto placed = static_cast<std::uint16_t>(directory_.placement().shards().size());
  if (placed != directory_.placement().bootstrap_shards()) report.shards = placed;
  if (view_.has_live_quorum && range_.is_first()) report.groups.push_back(0);
  std::uint16_t group = 0;
  for (const directory::ShardPlace& place : directory_.placement().shards()) {
    if (!range_.Contains(group++)) continue;
    const auto is_live = [&](std::uint64_t replica) {
      const directory::Seat* const seat = place.Find(raft::ReplicaId(replica));
      const directory::Node* const node = seat == nullptr ? nullptr : nodes.Find(seat->node);
      return node != nullptr && node->life == directory::Node::Life::kUp &&
             (node->id == self_ || listener_.IsLinked(node->id));
    };
    if (HasLiveQuorum(host_->Find(raft::GroupId(group))->core(), is_live)) {
      report.groups.push_back(group);
    }
  }
  return report;
}

void Member::SendToLeader(Word message) {
  post_([this, message = std::move(message)] { controller_.SendToLeader(message); });
}

void Member::TransferLeadership() {
  post_([this] { controller_.TransferLeadership(); });
}

void Member::Deregister() {
  is_deregistering_ = true;
  if (range_.is_first()) post_([this] { controller_.Deregister(); });
}

void Member::SuspectNode(NodeId node, bool campaigns) {
  SendReport();
  post_([this, node, campaigns] { controller_.SuspectNode(node, campaigns); });
}

}  // namespace tern::life
