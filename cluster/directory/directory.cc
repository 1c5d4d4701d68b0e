#include "cluster/directory/directory.h"

#include <algorithm>

namespace tern::directory {

Status Directory::Apply(std::span<const std::uint8_t> bytes, Applied& applied) {
  Entry entry;
  if (Status status = DecodeEntry(bytes, entry); !status.ok()) return status;
  applied_ = {};
  if (founded() != std::holds_alternative<FoundEntry>(entry)) {
    std::visit([&](const auto& fields) { Do(fields); }, entry);
    AdoptAgreedFactor();
  }
  applied = std::move(applied_);
  return {};
}

void Directory::Judge(NodeRefusal refusal) {
  applied_.refusal = refusal;
  applied_.changed = refusal == NodeRefusal::kNone;
}

void Directory::Do(const FoundEntry& found) {
  std::vector<NodeId> ids;
  for (const FoundEntry::Founder& founder : found.founders) {
    Node node;
    node.id = NodeId(ids.size() + 1);
    node.name = founder.name;
    node.disk = founder.disk;
    node.address = founder.address;
    node.version = founder.version;
    ids.push_back(node.id);
    nodes_.Restore(std::move(node));
  }
  cluster_ = found.cluster;
  replicas_ = found.replicas;
  placement_.Found(found.shards, ids);
  applied_.changed = true;
}

void Directory::Do(const RegisterEntry& entry) {
  const Nodes::Registered registered = nodes_.Register(entry.registration, nodes_.CommonVersion());
  Judge(registered.refusal);
  applied_.node = registered.node;
  applied_.incarnation = registered.incarnation;
  if (registered.ended) applied_.ended.emplace_back(registered.node, *registered.ended);
}

void Directory::Do(const UpEntry& up) {
  Judge(nodes_.SetUp(up.node, up.incarnation));
}

void Directory::Do(const DownEntry& down) {
  Judge(nodes_.SetDown(down.node, down.incarnation));
  applied_.node = down.node;
  applied_.incarnation = down.incarnation;
  if (applied_.changed) applied_.ended.emplace_back(down.node, down.incarnation);
}

void Directory::Do(const DrainEntry& drain) {
  Judge(nodes_.SetDuty(drain.node, drain.duty));
}

void Directory::Do(const LeaveEntry& leave) {
  const Node* const node = nodes_.Find(leave.node);
  // What it still holds has to be moved first; its incarnation ends by its own farewell.
  if (node != nullptr && (node->Alive() || placement_.SeatsOn(leave.node) > 0)) {
    return Judge(NodeRefusal::kStale);
  }
  Judge(nodes_.SetLeft(leave.node));
}

void Directory::Do(const PlaceEntry& place) {
  PlaceChange change = place.change;
  const Node* const node = nodes_.Find(change.node);
  if (change.kind == PlaceChange::Kind::kAssign && (node == nullptr || node->Gone())) return;
  applied_.changed = placement_.Apply(change);
  if (applied_.changed) applied_.placed = change;
}

void Directory::Do(const SectionEntry& section) {
  const Node* const node = nodes_.Find(section.change.node);
  if (section.change.keeps && (node == nullptr || node->Gone())) return;
  applied_.changed = placement_.Apply(section.change);
}

void Directory::Do(const ProfileEntry& entry) {
  applied_.changed = nodes_.SetProfile(entry.node, entry.incarnation, entry.profile);
}

// The first agreement can only raise the factor: a cluster that was bootstrapped with more nodes
// than cluster.replication_factor has a replica on each, and must not lose any unasked.
void Directory::AdoptAgreedFactor() {
  const std::uint8_t agreed = nodes_.GetAgreedFactor();
  if (agreed == 0 || agreed == agreed_factor_) return;
  replicas_ = agreed_factor_ == 0 ? std::max(replicas_, agreed) : agreed;
  agreed_factor_ = agreed;
}

void Directory::Do(const AdmitEntry& admit) {
  const Nodes::Registered admitted = nodes_.Admit(admit.newcomer, nodes_.CommonVersion());
  Judge(admitted.refusal);
  applied_.node = admitted.node;
}

void Directory::Do(const SettingEntry& setting) {
  if (setting.value.empty()) {
    const auto found = settings_.find(setting.key);
    if (found == settings_.end()) return;
    settings_.erase(found);
  } else {
    if (settings_.size() >= kSettingsMax && !settings_.contains(setting.key)) return;
    settings_.insert_or_assign(std::string(setting.key), std::string(setting.value));
  }
  applied_.changed = true;
}

}  // namespace tern::directory
