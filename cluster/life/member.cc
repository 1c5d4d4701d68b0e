#include "cluster/life/member.h"

#include <algorithm>
#include <iterator>

#include "cluster/directory/placement.h"
#include "cluster/life/duties.h"
#include "cluster/life/words.h"
#include "storage/base/check.h"
#include "storage/base/log.h"

namespace tern::life {
namespace {

// How often a node asks to be registered, and one that is proposed waits for its entry.
constexpr std::uint64_t kRegisterMs = 200;
constexpr std::uint64_t kLeadMs = 50;

// Whether the cluster is so small that the node has to host every shard, and it lacks one.
bool AwaitsReplicas(const directory::Directory& directory, NodeId node) {
  const auto& nodes = directory.nodes().all();
  const auto staying =
      std::ranges::count_if(nodes, [](const auto& entry) { return entry.second.Stays(); });
  return std::cmp_less_equal(staying, directory.replicas()) && nodes.contains(node) &&
         nodes.at(node).Stays() && !directory.placement().Keeps(node, {0, 1});
}

}  // namespace

Member::Member(Options options, Send send, Listener& listener)
    : options_(std::move(options)),
      send_(std::move(send)),
      listener_(listener),
      self_(options_.record.IdAt(*options_.record.PlaceOf(options_.name))),
      seating_(directory_, options_.record.sections,
               [this](const directory::PlaceChange& news) { Tell(EncodeWord(news), now_ms_); }),
      own_seats_(directory_, self_, options_.record.sections),
      disks_(directory_, self_, options_.record.sections, send_),
      lease_(options_.lease) {}

Member::~Member() = default;

std::unique_ptr<group::Machine> Member::MakeMachine() {
  DirectoryMachine::Owner& owner = *this;
  return std::make_unique<DirectoryMachine>(directory_, owner);
}

void Member::Attach(group::Host& host) {
  host_ = &host;
  seating_.Attach(host);
  own_seats_.Attach(host);
}

bool Member::IsAlive(NodeId node) const {
  const directory::Node* const found = directory_.nodes().Find(node);
  return found != nullptr && found->Alive();
}

const Founder& Member::Self() const {
  return options_.record.founders[*options_.record.PlaceOf(options_.name)];
}

std::string Member::NameOf(NodeId node) const {
  if (const directory::Node* const known = directory_.nodes().Find(node)) return known->name;
  for (std::size_t place = 0; place < options_.record.founders.size(); ++place) {
    if (options_.record.IdAt(place) == node) return options_.record.founders[place].name;
  }
  return {};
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
  if (placement.Keeps(node, OfVoters())) {
    const auto meta = host_->Find(directory::kGroup)->AppliedMeta();
    return meta && meta->membership.IsVoter(raft::ReplicaId(node.raw()));
  }
  const std::uint16_t sets = OfVoters().count;
  for (std::uint16_t set = 1; set < sets; ++set) {
    if (placement.Keeps(node, {set, sets})) return true;
  }
  return false;
}

bool Member::MayLead(const directory::Node& node) const {
  return node.duty == directory::Node::Duty::kFull && !node.profile.arbiter &&
         directory_.placement().Keeps(node.id, OfVoters());
}

// ---- Turns ------------------------------------------------------------------------------------

void Member::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  const raft::Status status = host_->Find(directory::kGroup)->core().GetStatus();
  office_ = {status.role, status.term, status.leader};
  applied_ = status.applied;
  gauges_.reads.Set(std::ssize(questions_));
  if (in_office_ != (leader_ != nullptr)) {
    leader_.reset();
    layout_coordinator_.reset();
    if (in_office_) {
      directory::Leader::Options options;
      options.lease = options_.lease;
      options.sections = options_.record.sections;
      options.replace_after_ms = options_.placement.replace_after_ms;
      directory::Leader::Duties& duties = *this;
      leader_ = std::make_unique<directory::Leader>(options, directory_, self_, duties, now_ms);
      layout_coordinator_.emplace(directory_, options_.record.sections,
                                  [this](const directory::Entry& entry) { return Propose(entry); });
    }
    registering_.clear();
    gauges_.leads.Set(in_office_ ? 1 : 0);
  }
  if (std::exchange(changed_, false)) {
    Reconcile();
    placement_.Update(incarnation_ != Incarnation(0), now_ms);
  }
  disks_.Turn(host_->write_timer(), now_ms);
  if (leader_) Lead(now_ms);
  if (now_ms >= seated_ms_ + kLeadMs && (options_.record.sections > 1 || KeptApart())) {
    seated_ms_ = now_ms;
    if (!leader_) seating_.Turn();
    own_seats_.Turn(incarnation_ != Incarnation(0));
  }
  ReceiveNewcomers(now_ms);
  TellConfirmed();
  Register(now_ms);
  ReportProfile(now_ms);
  AskForLease(now_ms);
  if (until_ms_ != 0 && now_ms >= until_ms_) {
    gauges_.leases_lost.Add();
    log::Warn("serving lease expired; clients are paused until it is renewed");
    SetLease(0);
  }
}

void Member::Lead(std::uint64_t now_ms) {
  if (!directory_.founded()) return Found();
  const raft::Status status = host_->Find(directory::kGroup)->core().GetStatus();
  leader_->OnApplied(applied_, status.committed, now_ms);
  layout_coordinator_->Turn(applied_, now_ms);
  if (now_ms < led_ms_ + kLeadMs) return;
  led_ms_ = now_ms;
  leader_->Tick(now_ms);
  seating_.Turn();
  if (!MayLead(*directory_.nodes().Find(self_))) {
    static_cast<void>(HandOver());
  } else if (disks_.IsDemoted(self_)) {
    static_cast<void>(TransferDirectory(false));
  }
}

bool Member::TransferDirectory(bool to_demoted) {
  const raft::Membership& members = host_->Find(directory::kGroup)->core().LatestMembership();
  for (const NodeId id : directory_.nodes().Up()) {
    const raft::ReplicaId replica(id.raw());
    if (id == self_ || !members.IsVoter(replica)) continue;
    if (!MayLead(*directory_.nodes().Find(id)) || disks_.IsDemoted(id) != to_demoted) continue;
    // A transfer to a node that has just crashed would block the entry that declares it down.
    if (!farewell_ && incarnation_ != Incarnation(0) && !listener_.IsLinked(id)) continue;
    static_cast<void>(host_->Core(directory::kGroup)->Transfer(replica));
    return true;
  }
  return false;
}

void Member::Found() {
  const raft::Status status = host_->Find(directory::kGroup)->core().GetStatus();
  if (status.applied < status.last) return;  // It is on its way.
  directory::FoundEntry found;
  found.cluster = options_.record.cluster;
  found.shards = options_.record.shards;
  const auto founders = static_cast<std::uint8_t>(options_.record.founders.size());
  const bool spreads = options_.record.sections > 1 ||
                       (options_.placement.is_factor_exact && options_.formats >= kLeadsByShard);
  found.replicas = spreads ? options_.keepers : std::max(options_.keepers, founders);
  for (const Founder& founder : options_.record.founders) {
    // What each understands it says itself when it registers.
    found.founders.push_back(
        {founder.name, founder.disk, founder.address, directory::FormatVersion(1)});
  }
  Propose(found);
}

// Tells the listener what is not as it was told before, in the order end, begin, up.
void Member::Reconcile() {
  const auto& nodes = directory_.nodes().all();
  gauges_.up.Set(static_cast<std::int64_t>(directory_.nodes().Up().size()));
  gauges_.down.Set(std::ranges::count_if(
      nodes, [](const auto& entry) { return !entry.second.Alive() && !entry.second.Gone(); }));
  gauges_.formats.Set(directory_.nodes().CommonVersion().raw());
  listener_.OnNodes();
  for (const auto& [id, node] : nodes) {
    const auto before = known_.find(id);
    const bool lives_on =
        before != known_.end() && node.Alive() && before->second.first == node.incarnation;
    if (before != known_.end() && !lives_on) {
      const Incarnation ended = before->second.first;
      known_.erase(before);
      if (id == self_) {
        incarnation_ = Incarnation(0);
        lease_.Forget();
        SetLease(0);
        if (!farewell_) {
          gauges_.lives_ended.Add();
          log::Warn("this node was declared down; disconnecting its clients and registering again");
        }
      }
      listener_.OnEnded(id, ended);
    }
  }
  for (const auto& [id, node] : nodes) {
    if (!node.Alive()) continue;
    // An earlier process of this node is no life of this one.
    if (id == self_ && node.boot != options_.boot) continue;
    const auto [known, begins] = known_.try_emplace(id, node.incarnation, false);
    if (begins) {
      if (id == self_) incarnation_ = node.incarnation;
      listener_.OnAlive(id, node.name, node.incarnation);
    }
    const bool up = node.life == directory::Node::Life::kUp;
    if (up && !std::exchange(known->second.second, true)) {
      log::Info("node up", {{"node", node.name}, {"incarnation", node.incarnation.raw()}});
      listener_.OnUp(id);
      if (id == self_) SetLease(lease_.UntilMs());
    }
  }
}

// ---- This node's own life ---------------------------------------------------------------------

void Member::Tell(const SharedBytes& bytes, std::uint64_t now_ms) {
  if (office_.leader == raft::kNoReplica) return;
  if (leader() == self_) return Receive(options_.name, bytes, now_ms);
  send_(NameOf(leader()), bytes);
}

void Member::Register(std::uint64_t now_ms) {
  if (farewell_ || !directory_.founded() || incarnation_ != Incarnation(0)) return;
  if (now_ms < registered_ms_ + kRegisterMs) return;
  registered_ms_ = now_ms;
  const Founder& founder = Self();
  Tell(EncodeWord(
           Wish{founder.name, founder.disk, founder.address, options_.boot, options_.formats}),
       now_ms);
}

void Member::ReportProfile(std::uint64_t now_ms) {
  if (incarnation_ == Incarnation(0) || now_ms < next_profile_ms_) return;
  next_profile_ms_ = now_ms + kRegisterMs;
  const directory::Profile profile{options_.placement.zone, options_.placement.arbiter,
                                   options_.keepers};
  if (!directory_.RepairsPlacement() || directory_.nodes().Find(self_)->profile == profile) return;
  Tell(EncodeWord(directory::ProfileEntry{self_, incarnation_, profile}), now_ms);
}

void Member::AskForLease(std::uint64_t now_ms) {
  if (farewell_ || incarnation_ == Incarnation(0) || office_.leader == raft::kNoReplica) return;
  const std::optional<std::uint64_t> number = lease_.Ask(now_ms);
  if (!number) return;
  directory::LeaseQuestion question{self_, incarnation_, *number, applied_, {}};
  for (const auto& [id, known] : known_) {
    if (id != self_ && known.second && !listener_.IsLinked(id)) question.unreachable.push_back(id);
  }
  Tell(EncodeWord(question), now_ms);
}

void Member::TakeAnswer(const directory::LeaseAnswer& answer) {
  const bool told = std::exchange(refusal_, answer.refusal) == answer.refusal;
  if (answer.refusal != directory::LeaseRefusal::kNone) {
    if (!told) log::Warn("serving lease denied", {{"why", directory::Sentence(answer.refusal)}});
    return;
  }
  lease_.Granted(answer.number);
  // Who is joining has a lease, and serves nobody before it is up.
  const auto known = known_.find(self_);
  if (known != known_.end() && known->second.second) SetLease(lease_.UntilMs());
}

void Member::SetLease(std::uint64_t until_ms) {
  if (farewell_) until_ms = 0;
  if (std::exchange(until_ms_, until_ms) != until_ms) listener_.OnLease(until_ms);
}

void Member::Ask(NodeId node, directory::Node::Duty duty) {
  Tell(EncodeWord(Order{node, duty}), now_ms_);
}

void Member::ReportLayout(const LayoutReport& report) {
  Tell(EncodeWord(report), now_ms_);
}

bool Member::MayGo() const {
  const raft::Membership& members = host_->Find(directory::kGroup)->core().LatestMembership();
  return life::MayGo(directory_, self_, members.IsVoter(raft::ReplicaId(self_.raw())));
}

void Member::Farewell() {
  farewell_ = true;
  SetLease(0);
  if (incarnation_ != Incarnation(0)) Tell(EncodeWord(Goodbye{self_, incarnation_}), now_ms_);
}

// ---- What others say --------------------------------------------------------------------------

void Member::Receive(const std::string& node, const SharedBytes& bytes, std::uint64_t now_ms) {
  const std::optional<Word> word = DecodeWord(bytes);
  if (!word) return log::Error("cannot decode a membership message from a peer", {{"node", node}});
  if (const auto* answer = std::get_if<directory::LeaseAnswer>(&*word)) return TakeAnswer(*answer);
  if (const auto* denial = std::get_if<Denial>(&*word)) {
    return Deny(options_.name, denial->refusal);
  }
  if (const auto* report = std::get_if<DiskReport>(&*word)) return disks_.Receive(*report, now_ms);
  if (!leader_) return;
  if (const auto* question = std::get_if<directory::LeaseQuestion>(&*word)) {
    return leader_->OnQuestion(*question, now_ms);
  }
  if (const auto* layout = std::get_if<LayoutReport>(&*word)) {
    return layout_coordinator_->Receive(*layout);
  }
  if (const auto* goodbye = std::get_if<Goodbye>(&*word)) {
    return leader_->OnFarewell(goodbye->node, goodbye->incarnation);
  }
  if (const auto* news = std::get_if<directory::PlaceChange>(&*word)) {
    return leader_->OnSeated(*news);
  }
  if (const auto* profile = std::get_if<directory::ProfileEntry>(&*word)) {
    Propose(*profile);
    return;
  }
  if (const auto* order = std::get_if<Order>(&*word)) {
    const std::uint16_t sections = options_.record.sections;
    if (!WhyNot(directory_, order->node, order->duty, sections).empty()) return;
    Propose(directory::DrainEntry{order->node, order->duty});
    return;
  }
  const Wish& wish = std::get<Wish>(*word);
  TakeRegistration({wish.name, wish.disk, wish.address, wish.boot, wish.version}, now_ms);
}

void Member::TakeRegistration(const directory::Registration& registration, std::uint64_t now_ms) {
  std::erase_if(registering_, [now_ms](const auto& proposed) {
    return now_ms >= proposed.second + 5 * kRegisterMs;
  });
  if (!registering_.emplace(registration.disk, now_ms).second) return;
  const bool known = directory_.nodes().FindDisk(registration.disk) != nullptr;
  // Applying decides. This is to tell whoever would wait for nothing.
  directory::Nodes tried = directory_.nodes();
  const directory::FormatVersion common = tried.CommonVersion();
  const directory::NodeRefusal refusal =
      (known ? tried.Register(registration, common) : tried.Admit(registration, common)).refusal;
  if (refusal != directory::NodeRefusal::kNone) {
    return Deny(std::string(registration.name), refusal);
  }
  if (known) {
    Propose(directory::RegisterEntry{registration});
  } else {
    Propose(directory::AdmitEntry{registration});
  }
}

void Member::Deny(const std::string& name, directory::NodeRefusal refusal) {
  if (name != options_.name) return send_(name, EncodeWord(Denial{refusal}));
  // Denials go by name: this one answers a late wish of the process before.
  if (incarnation_ != Incarnation(0)) return;
  log::Error("node registration rejected", {{"why", directory::Sentence(refusal)}});
}

// Any node answers; what its directory does not have yet the leader puts there.
void Member::ReceiveNewcomers(std::uint64_t now_ms) {
  if (options_.desk == nullptr) return;
  for (const Newcomer& newcomer : options_.desk->TakeAsked()) {
    const Admission admission = life::Receive(directory_, options_.record.sections, newcomer,
                                              options_.record.spreads_retained);
    if (admission.refusal.empty() && !admission.record && directory_.founded()) {
      const Founder& self = newcomer.self;
      Tell(EncodeWord(Wish{self.name, self.disk, self.address, {}, newcomer.version}), now_ms);
    }
    options_.desk->Tell(newcomer, admission);
  }
}

// ---- Leading the directory --------------------------------------------------------------------

std::optional<raft::LogIndex> Member::Propose(const directory::Entry& entry) {
  // A node that cannot read it would have to stop.
  if (directory_.founded() &&
      directory::FormatVersion(directory::VersionOf(entry)) > directory_.nodes().CommonVersion()) {
    return std::nullopt;
  }
  const std::vector<std::uint8_t> bytes = directory::EncodeEntry(entry);
  const SharedBytes command[] = {SharedBytes::Copy(bytes)};
  if (host_->Propose(directory::kGroup, command, group::Tag(1)) != raft::Refusal::kNone)
    return std::nullopt;
  return host_->Find(directory::kGroup)->core().GetStatus().last;
}

void Member::Confirm(std::uint64_t round) {
  questions_.push_back({++last_read_, round, std::nullopt});
  static_cast<void>(host_->Read(directory::kGroup, raft::ReadId(last_read_)));
}

void Member::Answer(NodeId node, const directory::LeaseAnswer& answer) {
  if (node == self_) return TakeAnswer(answer);
  send_(NameOf(node), EncodeWord(answer));
}

void Member::OnApplied(const directory::Applied& applied, raft::LogIndex) {
  changed_ = true;
  if (!leader_ || applied.refusal == directory::NodeRefusal::kNone) return;
  log::Warn("the cluster directory rejected a change",
            {{"why", directory::Sentence(applied.refusal)}});
}

void Member::OnOffice(bool leads, raft::Term term) {
  in_office_ = leads;
  if (leads) log::Info("became leader of the cluster directory", {{"term", term.raw()}});
  if (!leads) questions_.clear();
}

// It holds for all that were asked before, too, of which the core may have refused some.
void Member::OnConfirmed(raft::ReadId read, raft::LogIndex index) {
  auto at = std::ranges::upper_bound(questions_, read.raw(), {}, &Question::number);
  while (at != questions_.begin() && !(--at)->index) at->index = index;
}

// Questions are answered in their order, and when what was committed then is applied.
void Member::TellConfirmed() {
  const auto open = std::ranges::find_if(questions_, [this](const Question& question) {
    return !question.index || *question.index > applied_;
  });
  const std::vector<Question> due(std::make_move_iterator(questions_.begin()),
                                  std::make_move_iterator(open));
  questions_.erase(questions_.begin(), open);
  for (const Question& question : due) {
    if (leader_) leader_->Confirmed(question.round, *question.index, now_ms_);
  }
}

}  // namespace tern::life
