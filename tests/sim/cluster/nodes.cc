#include "tests/sim/cluster/nodes.h"

#include <algorithm>
#include <utility>

#include "tests/sim/cluster/bridge_checker.h"
#include "tests/sim/cluster/tenant_checker.h"
#include "tests/sim/cluster/tenant_rig.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::cluster {
namespace {

using mqtt::Kind;

// The others hear of a node that says nothing.
constexpr Micros kSilence = 2 * kSecond;
// How often a node that does not come up asks whether it has a place still.
constexpr Micros kLookEvery = 2 * kSecond;
// So long the program tries to let its clients go and to say goodbye.
constexpr Micros kGoodbye = 4 * kSecond;
// Where steps are so long, clients have their turn in more of them.
constexpr Micros kLongStep = 10 * kMillisecond;
// For a takeover, 10 s of doubt about the remote session, and a backlog.
constexpr Micros kBridgeSettleMax = 60 * kSecond;

}  // namespace

Nodes::Nodes(const Options& options, Rng rng, bool trace)
    : Play(trace), options_(options), rng_(rng), net_(rng_.Next()) {
  mqtt::SetVirtualTime(0);
  if (const Fault fault = options_.each.fault; fault != Fault::kNone) {
    net_.SetTamper([fault, old_routes = OldRouteFilter()](const peer::Identity& from, auto,
                                                          peer::Frame& frame) mutable {
      LeaveOut(fault, frame);
      if (fault == Fault::kOldRoutesIgnored) old_routes.Apply(from.node, frame);
    });
  }
  if (options_.bridge) {
    mqtt::Stage& stage = *this;
    bridge_ = std::make_unique<BridgeRig>(stage, *options_.bridge, options_.each.fault);
  }
  for (const std::string_view tenant : kTenants) {
    if (options_.each.presence.clients.empty()) break;
    if (!tenant.empty() && !options_.each.has_tenants) break;
    mqtt::Stage& stage = *this;
    presence_.try_emplace(tenant, stage, [this, tenant] {
      Node* const node = At(rng_.Below(count()));
      return node != nullptr && node->listens() && !node->draining() ? node->Open(tenant) : -1;
    });
  }
  life::Record founding{cluster_, options_.shards, {}, options_.sections};
  founding.spreads_retained = options_.spreads_retained && options_.sections > 1;
  for (std::uint32_t place = 0; place < options_.count + options_.later; ++place) {
    const std::string name = "tern-" + std::to_string(place);
    hosts_.push_back(std::make_unique<Host>(life::Founder{name, {++disks_}, name, {}}));
    if (place < options_.count) founding.founders.push_back(hosts_.back()->self);
  }
  for (std::size_t place = 0; place < hosts_.size(); ++place) {
    hosts_[place]->outside = place >= options_.count;
    if (hosts_[place]->outside) continue;
    hosts_[place]->record = founding;
    Start(place);
  }
}

Nodes::~Nodes() {
  for (std::size_t place = 0; place < hosts_.size(); ++place) End(place);
}

// ---- Steps ------------------------------------------------------------------------------------

void Nodes::Step() {
  ++steps_;
  now_ += 1 + rng_.Below(is_emptying_queue_ ? options_.step_max / 4 : options_.step_max);
  mqtt::SetVirtualTime(now_);
  net_.SetTime(now_);
  for (std::size_t place = 0; place < hosts_.size(); ++place) Turn(place);
  std::erase_if(cuts_, [this](const CutLink& cut) {
    if (now_ < cut.until) return false;
    net_.Heal(cut.from, cut.to);
    return true;
  });
  for (std::uint64_t left = rng_.Below(options_.frames_per_step); left > 0 && net_.Step(); --left) {
  }
  const double turns = options_.step_max < kLongStep ? 0.2 : 0.6;
  for (const auto& client : clients_) {
    if (rng_.Chance(turns)) client->Turn();
  }
  if (bridge_ != nullptr) bridge_->remote.Turn();
  for (auto& [tenant, watcher] : presence_) watcher.Turn();
  Show();
}

void Nodes::SettleBridge() {
  if (bridge_ == nullptr) return;
  bridge_->remote.StopFaults();
  const Micros end = now_ + kBridgeSettleMax;
  // A runner that was paused or cut off still looks connected for a while.
  for (Micros busy_at = now_; now_ < std::min(end, busy_at + 4 * kSecond); Step()) {
    if (!bridge_->remote.idle()) busy_at = now_;
  }
}

void Nodes::SettlePresence() {
  if (presence_.empty()) return;
  for (auto& [tenant, watcher] : presence_) watcher.ReadRetained();
  for (last_news = now_; now_ < last_news + 2 * kSecond;) Step();
}

std::vector<mqtt::Verdict> Nodes::JudgeRun() const {
  if (!options_.each.has_tenants) return JudgeTenant(story, {});
  std::vector<mqtt::Verdict> verdicts = CheckIsolation(story);
  std::uint64_t misrouted = misrouted_;
  for (const auto& host : hosts_) misrouted += host->node ? host->node->CountMisrouted() : 0;
  if (misrouted != 0) {
    verdicts.push_back({"G13", "misrouted", std::to_string(misrouted) + " messages"});
  }
  for (const std::string_view tenant : kTenants) {
    for (mqtt::Verdict& verdict : JudgeTenant(SelectTenant(story, tenant), tenant)) {
      verdicts.push_back(std::move(verdict));
    }
  }
  return verdicts;
}

std::vector<mqtt::Verdict> Nodes::JudgeTenant(const mqtt::Story& own,
                                              std::string_view tenant) const {
  std::vector<mqtt::Verdict> verdicts = mqtt::Judge(own);
  if (!presence_.empty()) {
    for (mqtt::Verdict& verdict : presence_.at(tenant).Check(own, options_.each.presence.retain)) {
      verdicts.push_back(std::move(verdict));
    }
  }
  if (bridge_ == nullptr || !tenant.empty()) return verdicts;
  for (mqtt::Verdict& verdict : CheckBridge(own, bridge_->remote)) {
    verdicts.push_back(std::move(verdict));
  }
  return verdicts;
}

void Nodes::Turn(std::size_t place) {
  Host& host = *hosts_[place];
  if (!host.node) {
    if (now_ < host.start_at || host.outside) return;
    if (host.disk->left && Ask(place).loss == life::Loss::kLeft) Empty(place);
    if (!host.record) host.record = Ask(place).record;
    if (host.record && !host.disk->left) Start(place);
    return;
  }
  if (host.still_until != 0) {
    if (now_ < host.still_until) return Silent(place);
    Resume(place);
  }
  host.node->Turn();
  if (host.node->left()) host.node->BeginStop();
  if (host.node->stopped() || now_ >= host.end_by) {
    host.outside = host.node->left();
    End(place);
    host.start_at = now_ + host.away;
    if (host.outside) Empty(place);
    return;
  }
  // Clients of a frozen node hear nothing, and that is no sign that all is done.
  if (host.node->listens() && !host.node->serves()) last_news = now_;
  if (!host.node->serves() && now_ >= host.look_at) {
    host.look_at = now_ + kLookEvery;
    if (!PollSeeds(place)) {
      // The others have given its place away while it was dead.
      host.outside = true;
      End(place);
      return Empty(place);
    }
  }
  const std::uint64_t led_sets = host.node->CountLedShards();
  if (std::exchange(host.led_sets, led_sets) < led_sets) Tell(Kind::kLeads, NameOf(place));
  // Its clients' connections end without anything that they asked for being done.
  if (std::exchange(host.lives_ended, host.node->lives_ended()) != host.lives_ended) {
    Tell(Kind::kCrash, NameOf(place) + " was declared down");
  }
}

// Streams to a node that stands still end when it has said nothing for long.
void Nodes::Silent(std::size_t place) {
  Host& host = *hosts_[place];
  if (host.still_since == 0 || now_ < host.still_since + kSilence) return;
  host.still_since = 0;
  for (std::size_t other = 0; other < hosts_.size(); ++other) {
    if (other == place) continue;
    net_.Break(NameOf(place), NameOf(other));
    net_.Break(NameOf(other), NameOf(place));
  }
}

void Nodes::Start(std::size_t place) {
  Host& host = *hosts_[place];
  NodeOptions options = options_.each;
  options.bridge = bridge_.get();
  options.old_release = old_release_;
  options.on_unconfirmed = std::bind_front(&Nodes::RecordUnconfirmed, this, place);
  if (!old_release_.last_terms.empty()) options.checkpoint_ms = 3000;
  if (host.settings) options.settings = *host.settings;
  if (host.is_upgraded) options.formats = life::kUnderstood;
  if (options.replication_factor == 0) {
    options.replication_factor = static_cast<std::uint8_t>(options_.count);
  }
  const std::vector<std::string>& zones = options_.zones;
  if (!zones.empty()) options.placement.zone = zones[place % zones.size()];
  options.placement.arbiter = options_.arbiter == place;
  host.node = std::make_unique<Node>(net_, *host.disk, node::Membership{*host.record, host.self},
                                     options, rng_.Fork());
  host.look_at = now_ + kLookEvery;
  host.end_by = UINT64_MAX;
  host.lives_ended = 0;
  host.led_sets = 0;
}

void Nodes::DefineStreams(const streams::Definitions& definitions) {
  options_.each.streams = definitions;
  for (const auto& host : hosts_) {
    if (host->node) host->node->DefineStreams(definitions);
  }
}

// A deletion has no payload and is left out: the checker takes no copy of one for a proof.
void Nodes::RecordUnconfirmed(std::size_t place, const RetainedWrite& write, bool stopping) {
  const auto send = std::ranges::find_if(story.events(), [&](const mqtt::Event& event) {
    return event.kind == Kind::kSend && event.retain && homes_[event.conn] == place &&
           write.topic.ends_with(event.message->topic) &&
           write.payload == mqtt::PayloadOf(*event.message);
  });
  if (send == story.events().end()) return;
  mqtt::Event event;
  event.at = now_;
  event.kind = Kind::kUnconfirmed;
  event.client = send->client;
  event.message = send->message;
  event.filter = NameOf(place);
  // The reactor's timers count whole milliseconds.
  event.delay_s = static_cast<std::uint32_t>((now_ - write.since + kMillisecond) / kSecond);
  event.stopping = stopping;
  story.Tell(std::move(event));
}

void Nodes::End(std::size_t place) {
  Host& host = *hosts_[place];
  if (!host.node) return;
  for (const auto& client : clients_) {
    client->Cut([&](const mqtt::Wire& wire) { return homes_[wire.number()] == place; });
  }
  if (bridge_ != nullptr) bridge_->remote.CloseConnectionsOf(NameOf(place));
  last_terms_.resize(options_.shards + 1);
  for (std::size_t group = 0; group < last_terms_.size(); ++group) {
    last_terms_[group] = std::max(last_terms_[group], host.node->GetTerm(raft::GroupId(group)));
  }
  misrouted_ += host.node->CountMisrouted();
  host.node.reset();
  // Only now is the thread gone that makes segments of the journal ahead.
  host.disk->files.SetHook(nullptr);
  // What was written and not synced is there or not: a process was killed, or a machine.
  using Survivors = disk::MemoryFiles::Survivors;
  host.disk->files.Crash(rng_.Chance(0.5) ? Survivors::kAll : Survivors::kNone, 1);
  host.still_until = 0;
  net_.Resume(NameOf(place));
}

life::Admission Nodes::Ask(std::size_t place) {
  return Ask(place, rng_.Below(hosts_.size()));
}

life::Admission Nodes::Ask(std::size_t place, std::size_t asked) {
  const Host& host = *hosts_[place];
  const Host& other = *hosts_[asked];
  if (asked == place || !other.node || other.still_until != 0) return {};
  const auto shards = static_cast<std::uint16_t>(other.node->placement().GetTargetShards());
  return other.node->Receive(
      {host.self, shards, life::kUnderstood, host.record ? cluster_ : directory::ClusterId()});
}

// Like bootstrap::MembershipWatch. A node has an answer only when it is asked for the second time.
bool Nodes::PollSeeds(std::size_t place) {
  const std::size_t first = rng_.Below(hosts_.size());
  for (std::size_t offset = 0; offset < hosts_.size(); ++offset) {
    const life::Admission admission = Ask(place, (first + offset) % hosts_.size());
    if (admission.loss != life::Loss::kNone) return false;
    if (admission.record) hosts_[place]->node->HearOf(*admission.record);
  }
  return true;
}

void Nodes::Empty(std::size_t place) {
  Host& host = *hosts_[place];
  host.disk = std::make_unique<Disk>(host.self.name);
  host.self.disk = {++disks_};
  host.record.reset();
}

int Nodes::OpenAt(std::size_t place, const std::string& client) {
  Node* const node = At(place);
  if (node == nullptr || !node->listens() || node->draining()) return -1;
  const std::string_view tenant = mqtt::GetTenant(client);
  if (!presence_.empty() && !presence_.at(tenant).subscribed()) return -1;
  if (options_.each.fault == Fault::kOwnerForgotten) {
    for (const auto& host : hosts_) {
      if (host->node && host->node->leads()) host->node->ForgetOwnerOf(client);
    }
  }
  homes_[connections + 1] = place;
  return node->Open(tenant);
}

// ---- Trouble ----------------------------------------------------------------------------------

void Nodes::Kill(std::size_t place, Micros away) {
  if (!hosts_[place]->node) return;
  ++crashes_;
  Tell(Kind::kCrash, NameOf(place));
  End(place);
  hosts_[place]->start_at = now_ + away;
}

void Nodes::RestartWithOldData(std::uint32_t sets) {
  for (std::size_t place = 0; place < count(); ++place) Kill(place, rng_.Below(kSecond));
  old_release_ = {last_terms_, sets};
}

void Nodes::Stop(std::size_t place, Micros away) {
  Host& host = *hosts_[place];
  if (!host.node || host.still_until != 0) return;
  ++crashes_;
  Tell(Kind::kCrash, NameOf(place) + " is stopped");
  host.away = away;
  host.end_by = std::min(host.end_by, now_ + kGoodbye);
  host.node->BeginStop();
}

void Nodes::Pause(std::size_t place, Micros length) {
  Host& host = *hosts_[place];
  if (!host.node || host.still_until != 0) return;
  const bool until_resumed = length == kUntilResumed;
  Tell(Kind::kTrouble, NameOf(place),
       until_resumed ? "stands still"
                     : "stands still for " + std::to_string(length / kMillisecond) + " ms");
  host.still_since = now_;
  host.still_until = until_resumed ? kUntilResumed : now_ + length;
  net_.Pause(NameOf(place));
}

void Nodes::Resume(std::size_t place) {
  Host& host = *hosts_[place];
  if (host.still_until == 0) return;
  Tell(Kind::kTrouble, NameOf(place), "goes on");
  host.still_until = 0;
  net_.Resume(NameOf(place));
}

void Nodes::StallStore(std::size_t place, Micros length, std::optional<std::uint32_t> loop) {
  if (At(place) == nullptr) return;
  Tell(Kind::kTrouble, NameOf(place),
       (loop ? "shard loop " + std::to_string(*loop) : "store") + " stalls for " +
           std::to_string(length / kMillisecond) + " ms");
  At(place)->StallStore(now_ + length, loop);
}

void Nodes::SetSyncTime(std::size_t place, Micros sync_time, Micros length) {
  Tell(Kind::kTrouble, NameOf(place),
       "syncs in " + std::to_string(sync_time / kMillisecond) + " ms");
  hosts_[place]->disk->sync_time = sync_time;
  hosts_[place]->disk->slow_until = sync_time == 0 ? 0 : now_ + length;
}

void Nodes::Join(std::size_t place) {
  Tell(Kind::kTrouble, NameOf(place), "joins");
  hosts_[place]->outside = false;
}

void Nodes::Dismiss(std::size_t place, std::size_t through) {
  if (At(through) == nullptr) return;
  // Whoever leads hands over.
  Tell(Kind::kCrash, NameOf(place) + " is told to leave");
  At(through)->Dismiss(NameOf(place));
}

void Nodes::PauseInTurn(std::size_t place, std::function<void()> meanwhile) {
  At(place)->StopInTurn([this, place, meanwhile = std::move(meanwhile)] {
    Pause(place, kUntilResumed);
    meanwhile();
    Resume(place);
  });
}

void Nodes::Cut(std::size_t from, std::size_t to, bool both, Micros length) {
  Tell(Kind::kTrouble, NameOf(from),
       (both ? "is cut off from " : "is not heard by ") + NameOf(to) + " for " +
           std::to_string(length / kMillisecond) + " ms");
  net_.Cut(NameOf(from), NameOf(to));
  cuts_.push_back({NameOf(from), NameOf(to), now_ + length});
  if (!both) return;
  net_.Cut(NameOf(to), NameOf(from));
  cuts_.push_back({NameOf(to), NameOf(from), now_ + length});
}

void Nodes::Heal() {
  for (CutLink& cut : cuts_) cut.until = 0;
  for (std::size_t place = 0; place < hosts_.size(); ++place) {
    hosts_[place]->start_at = 0;
    hosts_[place]->disk->slow_until = 0;
    if (At(place) != nullptr) At(place)->StopInTurn(nullptr);  // a pause that has not begun
    if (At(place) != nullptr) At(place)->StallStore(0);
    Resume(place);
  }
}

}  // namespace tern::sim::cluster
