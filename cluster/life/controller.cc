#include "cluster/life/controller.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::life {
namespace {

constexpr std::uint64_t kRegistrationRetryMs = 200;
// A journal write that takes this long no longer counts towards a quorum.
constexpr std::uint64_t kHungDiskMs = 4000;
// The states of the links reach a node one by one.
constexpr std::uint64_t kLinkStatesSettleMs = 500;

}  // namespace

Controller::Controller(MemberOptions options, Environment environment)
    : options_(std::move(options)),
      environment_(std::move(environment)),
      self_(options_.GetSelf()),
      loops_(environment_.loops),
      lease_(options_.lease) {}

std::unique_ptr<group::Machine> Controller::MakeMachine() {
  DirectoryMachine::Owner& owner = *this;
  return std::make_unique<DirectoryMachine>(directory_, owner);
}

void Controller::Attach(group::Host& host) {
  host_ = &host;
  status_ = host.Find(directory::kGroup)->core().GetStatus();
  PublishView();
}

void Controller::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  status_ = host_->Find(directory::kGroup)->core().GetStatus();
  TakeReports();
  if (has_changed_) {
    UpdateIncarnation();
    placement_.Update(is_registered(), now_ms);
  }
  if (is_elected_ && !leadership_) {
    leadership_.emplace(
        DirectoryLeadership::Environment{options_, directory_, *host_, placement_, store_,
                                         connectivity_, std::bind_front(&Controller::Send, this)},
        now_ms);
  }
  if (leadership_) leadership_->Turn(now_ms);
  metrics_.pending_reads.Set(leadership_ ? static_cast<std::int64_t>(leadership_->pending_reads())
                                         : 0);
  MaybeTransferToServingSet();
  AnswerJoinRequests();
  if (!is_deregistering_ && !stalls_.is_hung()) {
    MaybeRegister();
    MaybeRequestLease();
  }
  UpdateLease();
  PublishView();
  has_changed_ = false;
}

bool Controller::IsSteady() const {
  return !leadership_ && lease_until_ms_ > now_ms_ + options_.lease.lease_ms / 2 &&
         stalls_.silent_ms() < StallDetector::kStalledMs / 2;
}

NodeCondition Controller::GetCondition() const {
  const std::uint64_t write_ms = std::max(view_.slow_write_ms, loops_.front().last.slow_write_ms);
  // A store that replays its journal counts too: no node may be excluded in its favour.
  const bool is_hung = std::ranges::any_of(loops_, &StallDetector::is_hung, &LoopState::stalls);
  return {lease_until_ms_ != 0, write_ms >= kHungDiskMs, is_hung};
}

// A leader has a quorum, so it reaches a voter of the serving set. This goes by the Raft role,
// because a leader whose quorum includes a hung disk never applies its first entry.
void Controller::MaybeTransferToServingSet() {
  const std::optional<directory::NodeSet>& serving = connectivity_.serving_set;
  if (!serving || (*serving & ~connectivity_.hung_disks)[directory::PlaceOf(self_)])
    was_fit_to_lead_ms_ = now_ms_;
  if (status_.role != raft::Role::kLeader || now_ms_ < was_fit_to_lead_ms_ + kLinkStatesSettleMs)
    return;
  for (const raft::ReplicaId voter : view_.voters) {
    if (connectivity_.successors[directory::PlaceOf(NodeId(voter.raw()))])
      return static_cast<void>(host_->Core(directory::kGroup)->Transfer(voter));
  }
}

void Controller::MergeReports() {
  store_ = loops_.front().last;
  store_.slow_write_ms = 0;
  stalls_ = {};
  for (const LoopState& loop : loops_) {
    store_.applied = std::min(store_.applied, loop.last.applied);
    if (loop.last.incarnation != store_.incarnation) store_.incarnation = Incarnation(0);
    store_.is_up = store_.is_up && loop.last.is_up;
    // The result goes to the first loop, which must not count its own write twice.
    if (&loop != &loops_.front())
      store_.slow_write_ms = std::max(store_.slow_write_ms, loop.last.slow_write_ms);
    // A store that is not registered yet may be replaying its journal.
    if (loop.last.incarnation != Incarnation(0) && loop.stalls.silent_ms() > stalls_.silent_ms())
      stalls_ = loop.stalls;
  }
  if (stalls_.is_stalled()) store_.demoted.push_back(self_);
}

void Controller::TakeReports() {
  for (LoopState& loop : loops_) {
    std::optional<StoreReport> report = loop.reports.Take();
    loop.stalls.Update(report.has_value(), now_ms_);
    if (!report) continue;
    // An old entry of the directory would keep all later segments of the journal.
    if (report->checkpoints != loop.last.checkpoints) host_->ReleaseJournal();
    if (report->wants_checkpoint) host_->HastenCheckpoint();
    loop.last = *std::move(report);
  }
  const StallDetector before = stalls_;
  MergeReports();
  if (before.is_stalled() && !stalls_.is_stalled()) {
    log::Info("the store thread is running again");
  } else if (stalls_.is_stalled() && !before.is_stalled()) {
    metrics_.store_stalls.Add();
    log::Warn(
        "the store thread is stalled; other nodes take over its shards. Check for CPU throttling "
        "or swapping");
  } else if (stalls_.is_hung() && !before.is_hung()) {
    log::Warn(
        "the store thread is still stalled; the serving lease is not renewed until it runs again");
  } else {
    return;
  }
  AnnounceDemotion();
}

// Peers treat a stalled store like a slow disk. Otherwise they would return its shards to it.
void Controller::AnnounceDemotion() const {
  const bool is_demoted = std::ranges::count(store_.demoted, self_) != 0;
  const SharedBytes report = EncodeWord(DiskReport{self_, UINT32_MAX, is_demoted, false});
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (id != self_ && node.Alive()) environment_.send(node.name, report);
  }
}

void Controller::UpdateIncarnation() {
  const directory::Node* const self = directory_.nodes().Find(self_);
  // The directory may still show an earlier process of this node.
  const bool is_alive = self != nullptr && self->Alive() && self->boot == options_.boot;
  const Incarnation current = is_alive ? self->incarnation : Incarnation(0);
  if (current == incarnation_) return;
  if (is_registered()) {
    store_applied_min_ = status_.applied;
    ++generation_;
  }
  incarnation_ = current;
  next_registration_ms_ = 0;
  lease_.Forget();
}

// Any node responds, and has the leader admit the node if the directory lacks it.
void Controller::AnswerJoinRequests() {
  if (options_.desk == nullptr) return;
  for (const Newcomer& joiner : options_.desk->TakeAsked()) {
    const Admission admission = life::Receive(directory_, options_.record.sections, joiner,
                                              options_.record.spreads_retained);
    if (admission.refusal.empty() && !admission.record && directory_.founded()) {
      SendToLeader(
          Wish{joiner.self.name, joiner.self.disk, joiner.self.address, {}, joiner.version});
    }
    options_.desk->Tell(joiner, admission);
  }
}

void Controller::MaybeRegister() {
  if (!directory_.founded() || now_ms_ < next_registration_ms_ ||
      store_.applied < store_applied_min_ || options_.get_upgrade_step(directory_))
    return;
  next_registration_ms_ = now_ms_ + kRegistrationRetryMs;
  if (!is_registered()) {
    const Founder& self = options_.record.founders[*options_.record.PlaceOf(options_.name)];
    return SendToLeader(Wish{self.name, self.disk, self.address, options_.boot, options_.formats});
  }
  const directory::Profile profile{options_.placement.zone, options_.placement.arbiter,
                                   options_.replication_factor};
  if (directory_.nodes().Find(self_)->profile == profile) return;
  SendToLeader(directory::ProfileEntry{self_, incarnation_, profile});
}

void Controller::MaybeRequestLease() {
  if (!is_registered() || store_.incarnation != incarnation_ || status_.leader == raft::kNoReplica)
    return;
  // Peers wait for this node to apply what they have, and it cannot.
  if (GetCondition().has_hung_disk && status_.applied < status_.committed) return;
  if (const std::optional<std::uint64_t> number = lease_.Ask(now_ms_)) {
    SendToLeader(
        directory::LeaseQuestion{self_, incarnation_, *number, store_.applied, store_.unreachable});
  }
}

void Controller::UpdateLease() {
  // A joining node has a lease too, but serves nobody yet.
  const bool may_serve = store_.is_up && store_.incarnation == incarnation_ && !is_deregistering_;
  const std::uint64_t until_ms = may_serve && lease_.ValidAt(now_ms_) ? lease_.UntilMs() : 0;
  const std::uint64_t previous_ms = std::exchange(lease_until_ms_, until_ms);
  if (previous_ms == until_ms) return;
  environment_.on_lease(until_ms);
  if (until_ms != 0 && previous_ms <= now_ms_) {
    // Failovers wait for the lease.
    for (std::uint32_t loop = 0; loop < loops_.size(); ++loop) environment_.wake_store(loop);
  }
  if (until_ms != 0 || !may_serve) return;
  metrics_.leases_lost.Add();
  log::Warn("serving lease expired; clients are paused until it is renewed");
}

void Controller::PublishView() {
  const group::HostedGroup& hosted = *host_->Find(directory::kGroup);
  DirectoryView view;
  view.directory =
      has_changed_ ? std::make_shared<const directory::Directory>(directory_) : view_.directory;
  view.applied = status_.applied;
  view.checkpointed = hosted.Checkpointed();
  view.voters = hosted.core().LatestMembership().voters;
  if (auto meta = hosted.AppliedMeta()) view.committed_voters = std::move(meta->membership.voters);
  view.leader = NodeId(status_.leader.raw());
  view.term = status_.term;
  if (leadership_) {
    view.leads = true;
    view.has_successor = leadership_->HasSuccessor();
    view.has_live_quorum = HasLiveQuorum(hosted.core(), [this](std::uint64_t replica) {
      const directory::Node* const node = directory_.nodes().Find(NodeId(replica));
      return node != nullptr && node->life == directory::Node::Life::kUp &&
             std::ranges::count(store_.unreachable, node->id) == 0;
    });
  }
  view.slow_write_ms =
      std::max(store_.slow_write_ms, group::GetSlowPendingMs(host_->write_timer().sample()));
  view.generation = generation_;
  view.demoted = loops_.front().last.demoted;
  view.connectivity = connectivity_;
  if (view == view_) return;
  view_ = view;
  const std::uint64_t waiting = views_.Put(std::move(view));
  for (std::uint32_t loop = 0; loop < loops_.size(); ++loop) {
    if ((waiting >> loop & 1U) != 0) environment_.wake_store(loop);
  }
}

void Controller::SendToLeader(const Word& message) {
  const NodeId leader(status_.leader.raw());
  if (leader.raw() != 0) Send(options_.FindName(directory_, leader), message);
}

void Controller::Send(const std::string& node, const Word& message) {
  if (node == options_.name) return HandleMessage(message);
  environment_.send(node, EncodeWord(message));
}

void Controller::Receive(const std::string& node, const SharedBytes& bytes, std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (const std::optional<Word> message = DecodeWord(bytes)) return HandleMessage(*message);
  log::Error("cannot decode a membership message from a peer", {{"node", node}});
}

void Controller::HandleMessage(const Word& message) {
  if (const auto* answer = std::get_if<directory::LeaseAnswer>(&message)) {
    const bool is_new = std::exchange(last_refusal_, answer->refusal) != answer->refusal;
    if (answer->refusal == directory::LeaseRefusal::kNone) return lease_.Granted(answer->number);
    if (is_new) log::Warn("serving lease denied", {{"why", directory::Sentence(answer->refusal)}});
  } else if (const auto* denial = std::get_if<Denial>(&message)) {
    // Rejections go by name, so this one may be for the previous process.
    if (is_registered()) return;
    log::Error("node registration rejected", {{"why", directory::Sentence(denial->refusal)}});
  } else if (leadership_) {
    leadership_->HandleRequest(message, now_ms_);
  }
}

void Controller::TransferLeadership() {
  if (leadership_) leadership_->Transfer();
}

void Controller::Deregister() {
  is_deregistering_ = true;
  UpdateLease();
  if (is_registered()) SendToLeader(Goodbye{self_, incarnation_});
}

void Controller::SuspectNode(NodeId node, bool campaigns) {
  host_->PeerDown(raft::ReplicaId(node.raw()), directory::kGroup);
  if (campaigns) host_->Core(directory::kGroup)->Campaign();
}

void Controller::OnApplied(const directory::Applied& applied, raft::LogIndex /*index*/) {
  has_changed_ = true;
  if (!leadership_ || applied.refusal == directory::NodeRefusal::kNone) return;
  log::Warn("the cluster directory rejected a change",
            {{"why", directory::Sentence(applied.refusal)}});
}

void Controller::OnOffice(bool leads, raft::Term term) {
  is_elected_ = leads;
  leadership_.reset();
  if (leads) log::Info("became leader of the cluster directory", {{"term", term.raw()}});
}

void Controller::OnConfirmed(raft::ReadId read, raft::LogIndex index) {
  if (leadership_) leadership_->ConfirmReads(read, index);
}

}  // namespace tern::life
