#include "cluster/life/directory_leadership.h"

#include <algorithm>
#include <utility>

#include "cluster/life/duties.h"
#include "cluster/life/seating.h"

namespace tern::life {
namespace {

constexpr std::uint64_t kLeadershipTickMs = 50;
// A node's further requests are ignored for this long, while its entry is being committed.
constexpr std::uint64_t kRegistrationHoldMs = 1000;

}  // namespace

DirectoryLeadership::DirectoryLeadership(Environment environment, std::uint64_t now_ms)
    : environment_(std::move(environment)),
      directory_(environment_.directory),
      self_(environment_.options.GetSelf()),
      leader_({environment_.options.lease, environment_.options.placement.replace_after_ms},
              directory_, self_, *this, now_ms) {}

void DirectoryLeadership::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  const raft::Status status = core().GetStatus();
  if (!directory_.founded()) {
    if (status.applied == status.last) ProposeBootstrap();
    return;
  }
  if (!Upgrade(status)) return;
  leader_.SetServingSet(environment_.connectivity.serving_set);
  leader_.OnApplied(status.applied, status.committed, now_ms);
  for (; !reads_.empty(); reads_.pop_front()) {
    const Read& read = reads_.front();
    if (!read.index || *read.index > status.applied) break;
    leader_.Confirmed(read.round, *read.index, now_ms);
  }
  if (now_ms < next_tick_ms_) return;
  next_tick_ms_ = now_ms + kLeadershipTickMs;
  leader_.Tick(now_ms);
  ReconcileVoters();
  if (!MayLead(self_)) {
    Transfer();
  } else if (IsDemoted(self_)) {
    TransferTo(FindSuccessor(/*is_demoted=*/false));
  }
}

void DirectoryLeadership::ProposeBootstrap() {
  const MemberOptions& options = environment_.options;
  directory::FoundEntry entry;
  entry.cluster = options.record.cluster;
  entry.shards = options.record.shards;
  const auto founders = static_cast<std::uint8_t>(options.record.founders.size());
  entry.replicas = options.placement.is_factor_exact
                       ? options.replication_factor
                       : std::max(options.replication_factor, founders);
  for (const Founder& founder : options.record.founders) {
    // Each node reports its real format when it registers.
    entry.founders.push_back(
        {founder.name, founder.disk, founder.address, directory::FormatVersion(1)});
  }
  Propose(entry);
}

bool DirectoryLeadership::Upgrade(const raft::Status& status) {
  const std::optional<DirectorySetting> step = environment_.options.get_upgrade_step(directory_);
  if (step && status.applied == status.last)
    Propose(directory::SettingEntry{step->key, step->value});
  if (step || !LacksStoredSplit()) return !step;
  const directory::Placement& placement = directory_.placement();
  const directory::ShardNumber child(static_cast<std::uint16_t>(placement.CountServingShards()));
  if (status.applied == status.last) Append(directory::SplitStep{child, placement.is_splitting()});
  return false;
}

// A standalone node that becomes a cluster, and a recovered one, bring shards that have split
// under no directory or an earlier one. The new directory learns of them before the node registers.
bool DirectoryLeadership::LacksStoredSplit() const {
  const auto& nodes = directory_.nodes().all();
  return nodes.size() == 1 && nodes.begin()->second.incarnation.raw() == 0 &&
         directory_.placement().CountServingShards() < environment_.options.stored_shards;
}

void DirectoryLeadership::HandleRequest(const Word& request, std::uint64_t now_ms) {
  if (!directory_.founded() || environment_.options.get_upgrade_step(directory_)) return;
  if (LacksStoredSplit()) return;
  if (const auto* question = std::get_if<directory::LeaseQuestion>(&request)) {
    leader_.OnQuestion(*question, now_ms);
  } else if (const auto* goodbye = std::get_if<Goodbye>(&request)) {
    leader_.OnFarewell(goodbye->node, goodbye->incarnation);
  } else if (const auto* change = std::get_if<directory::PlaceChange>(&request)) {
    leader_.OnSeated(*change);
  } else if (const auto* step = std::get_if<directory::SplitStep>(&request)) {
    leader_.OnSplitStep(*step);
  } else if (const auto* profile = std::get_if<directory::ProfileEntry>(&request)) {
    Propose(*profile);
  } else if (const auto* order = std::get_if<Order>(&request)) {
    // Each is judged with the effect of the one before, or two could remove the last two servers.
    if (core().GetStatus().applied < last_order_) return;
    if (!WhyNot(directory_, order->node, order->duty).empty()) return;
    last_order_ = Propose(directory::DrainEntry{order->node, order->duty}).value_or(last_order_);
  } else if (const auto* wish = std::get_if<Wish>(&request)) {
    RegisterNode({wish->name, wish->disk, wish->address, wish->boot, wish->version}, now_ms);
  }
}

void DirectoryLeadership::RegisterNode(const directory::Registration& registration,
                                       std::uint64_t now_ms) {
  if (leader_.DefersRegistration(registration)) return;
  std::erase_if(registering_since_ms_, [now_ms](const auto& since) {
    return now_ms >= since.second + kRegistrationHoldMs;
  });
  if (!registering_since_ms_.emplace(registration.disk, now_ms).second) return;
  const bool is_known = directory_.nodes().FindDisk(registration.disk) != nullptr;
  // Applying the entry decides. This dry run only lets the node know why it waits.
  directory::Nodes copy = directory_.nodes();
  const directory::FormatVersion common = copy.CommonVersion();
  const directory::NodeRefusal refusal =
      (is_known ? copy.Register(registration, common) : copy.Admit(registration, common)).refusal;
  if (refusal != directory::NodeRefusal::kNone) {
    environment_.send(std::string(registration.name), Denial{refusal});
  } else if (is_known) {
    Propose(directory::RegisterEntry{registration});
  } else {
    Propose(directory::AdmitEntry{registration});
  }
}

std::optional<raft::LogIndex> DirectoryLeadership::Propose(const directory::Entry& entry) {
  // A node that cannot read it would have to stop.
  if (directory::FormatVersion(directory::VersionOf(entry)) > directory_.GetFormat())
    return std::nullopt;
  return Append(entry);
}

std::optional<raft::LogIndex> DirectoryLeadership::Append(const directory::Entry& entry) {
  const SharedBytes command = SharedBytes::Copy(directory::EncodeEntry(entry));
  const raft::Refusal refusal =
      environment_.host.Propose(directory::kGroup, {&command, 1}, group::Tag(1));
  if (refusal != raft::Refusal::kNone) return std::nullopt;
  return core().GetStatus().last;
}

void DirectoryLeadership::Confirm(std::uint64_t round) {
  // There is one round per tick, so the time is an ID that rises across terms too.
  reads_.push_back({raft::ReadId(now_ms_), round, std::nullopt});
  static_cast<void>(environment_.host.Read(directory::kGroup, reads_.back().id));
}

// It also covers earlier reads that Raft has refused.
void DirectoryLeadership::ConfirmReads(raft::ReadId read, raft::LogIndex index) {
  for (Read& each : reads_) {
    if (each.id <= read && !each.index) each.index = index;
  }
}

void DirectoryLeadership::Answer(NodeId node, const directory::LeaseAnswer& answer) {
  const std::string name = environment_.options.FindName(directory_, node);
  // A node that this one has replaced had the same name.
  if (node == self_ || name != environment_.options.name) environment_.send(name, answer);
}

void DirectoryLeadership::ReconcileVoters() {
  Seated wanted;
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (node.Gone()) continue;
    const raft::ReplicaId replica(id.raw());
    const bool votes = HostsFirstShard(directory_, id) &&
                       (core().LatestMembership().IsVoter(replica) || VotesInFirstShard(id));
    (votes ? wanted.voters : wanted.learners).push_back(replica);
  }
  ChangeMembers(environment_.host, directory::kGroup, wanted, /*may_remove=*/true);
}

bool DirectoryLeadership::VotesInFirstShard(NodeId node) const {
  const raft::ReplicaId replica = directory_.placement().shards().front().On(node)->replica;
  return std::ranges::count(environment_.store.first_shard_voters, replica) != 0;
}

bool DirectoryLeadership::MayLead(NodeId id) const {
  const directory::Node& node = *directory_.nodes().Find(id);
  return node.duty == directory::Node::Duty::kFull && !node.profile.arbiter &&
         HostsFirstShard(directory_, id);
}

bool DirectoryLeadership::IsDemoted(NodeId node) const {
  return std::ranges::count(environment_.store.demoted, node) != 0;
}

std::optional<NodeId> DirectoryLeadership::FindSuccessor(bool is_demoted) const {
  for (const NodeId id : directory_.nodes().Up()) {
    if (id == self_ || !core().LatestMembership().IsVoter(raft::ReplicaId(id.raw()))) continue;
    if (!MayLead(id) || IsDemoted(id) != is_demoted) continue;
    const Connectivity& links = environment_.connectivity;
    if (links.serving_set && !links.successors[directory::PlaceOf(id)]) continue;
    // A transfer to a node that has just crashed would block the entry that declares it down.
    if (std::ranges::count(environment_.store.unreachable, id) == 0) return id;
  }
  return std::nullopt;
}

std::optional<NodeId> DirectoryLeadership::FindAnySuccessor() const {
  const std::optional<NodeId> healthy = FindSuccessor(/*is_demoted=*/false);
  return healthy ? healthy : FindSuccessor(/*is_demoted=*/true);
}

void DirectoryLeadership::TransferTo(std::optional<NodeId> successor) const {
  if (!successor) return;
  static_cast<void>(
      environment_.host.Core(directory::kGroup)->Transfer(raft::ReplicaId(successor->raw())));
}

}  // namespace tern::life
