#include "tests/sim/cluster/scene.h"

#include <algorithm>
#include <utility>

#include "broker/store/protocol/shard_map.h"
#include "cluster/directory/leaders.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/raft_message.h"

namespace tern::sim::cluster {
namespace {

// Longer than a lease and an election together.
constexpr Micros kQuietAfterScene = 5 * kSecond;

}  // namespace

Scene::Scene(const Options& options, std::uint64_t seed, bool trace)
    : Nodes(options, Rng(seed), trace), chance_(seed + 1), seed_(seed), shards_(options.shards) {
  for (Place node = 0; options.bridge && node < count(); ++node) {
    bridge().blocked.insert(NameOf(node));
  }
  Until("all nodes serve", [this] { return AllServe(); });
  std::vector<Place> order;
  if (!life::ShardFollowsDirectory(options.shards, options.each.formats)) {
    Run(kSecond);  // Leaderships spread.
    order = ChooseSubject(options.bridge.has_value());
    Until("the preferred leader leads", [&] { return LeadsSubject(order.front()); });
  } else {
    AwaitSubjectLeader();
  }
  for (Place node = 0; node < count(); ++node) {
    if (std::ranges::count(order, node) == 0) order.push_back(node);
  }
  leader_ = *std::ranges::find_if(order, [this](Place node) { return LeadsSubject(node); });
  std::erase(order, leader_);
  others_ = std::move(order);
}

std::vector<Scene::Place> Scene::ChooseSubject(bool has_bridge) {
  const directory::Directory& directory = GetDirectory();
  std::vector<std::vector<Place>> orders;
  for (const auto& ids : directory::ListPreferredLeaders(directory)) {
    orders.emplace_back();
    for (const directory::NodeId id : ids) {
      orders.back().push_back(FindPlace(directory.nodes().Find(id)->name));
    }
    Expect(!ids.empty(), "every shard has replicas");
  }
  const auto led = std::ranges::find_if(
      orders, [this](const std::vector<Place>& order) { return LeadsDirectory(order.front()); });
  if (has_bridge) {
    subject_ = replica::ShardOf("$bridge/" + bridge().definition.name, shards_);
  } else if (led != orders.end()) {
    subject_ = static_cast<std::uint32_t>(led - orders.begin());
  }
  return orders[subject_];
}

std::string Scene::NameInShard(std::uint32_t shard, const std::string& prefix) const {
  std::string name = prefix;
  for (int number = 0; replica::ShardOf(name, shards_) != shard; ++number) {
    name = prefix + std::to_string(number);
  }
  return name;
}

Scene::Place Scene::FindLeaderOf(const std::string& client_id) const {
  Place node = 0;
  while (node < count() && !LeadsSessionOf(node, client_id)) ++node;
  Expect(node < count(), "the shard of " + client_id + " has a leader");
  return node;
}

void Scene::AwaitSubjectLeader() {
  Until("the shard has a leader", [this] {
    for (Place node = 0; node < count(); ++node) {
      if (LeadsSubject(node)) return true;
    }
    return false;
  });
}

void Scene::KillSubjectLeader(Micros away) {
  for (Place node = 0; node < count(); ++node) {
    if (LeadsSubject(node)) Kill(node, away);
  }
}

void Scene::LoseRaftMessages(std::function<bool(Place from, const raft::Message&)> is_lost) {
  net().SetTamper([this, is_lost = std::move(is_lost)](const peer::Identity& from, peer::Lane,
                                                       peer::Frame& frame) {
    if (frame.kind != wire::kRaftFrame) return;
    if (is_lost(FindPlace(from.node), *wire::DecodeMessage(frame.bytes))) frame.bytes = {};
  });
}

bool Scene::AllServe() const {
  bool led = false;
  std::size_t members = 0;
  for (Place node = 0; node < count(); ++node) members += IsOutside(node) ? 0 : 1;
  for (Place node = 0; node < count(); ++node) {
    if (IsOutside(node)) continue;
    if (At(node) == nullptr || !At(node)->listens() || At(node)->nodes_up() != members) {
      return false;
    }
    led = led || Leads(node);
  }
  return led;
}

const directory::Directory& Scene::GetDirectory() const {
  const Node* best = nullptr;
  for (Place node = 0; node < count(); ++node) {
    if (At(node) != nullptr && (best == nullptr || At(node)->member().leads())) best = At(node);
  }
  if (best == nullptr) throw Unreached("a node runs");
  return best->member().directory();
}

std::string Scene::FindNameLedBy(Place node, const std::string& prefix) const {
  for (int number = 0; number < 100; ++number) {
    std::string name = prefix + std::to_string(number);
    if (LeadsSessionOf(node, name)) return name;
  }
  throw Unreached(NameOf(node) + " leads a shard");
}

Scene::Place Scene::FindPlace(const std::string& name) const {
  Place node = 0;
  while (node < count() && NameOf(node) != name) ++node;
  Expect(node < count(), name + " is a node");
  return node;
}

std::ptrdiff_t Scene::CountGot(const Actor& actor) const {
  return std::ranges::count_if(story.events(), [&](const mqtt::Event& event) {
    return event.kind == mqtt::Kind::kGot && event.client == actor.name();
  });
}

std::vector<std::string> Scene::ListTopicsGot(const Actor& actor) const {
  std::vector<std::string> topics;
  for (const mqtt::Event& event : story.events()) {
    if (event.kind == mqtt::Kind::kGot && event.client == actor.name() && event.message) {
      topics.push_back(event.message->topic);
    }
  }
  return topics;
}

bool Scene::HasGot(const Actor& actor, const mqtt::Message& message) const {
  return std::ranges::any_of(story.events(), [&](const mqtt::Event& event) {
    return event.kind == mqtt::Kind::kGot && event.client == actor.name() &&
           event.message == message;
  });
}

mqtt::Message Scene::LastGot(const Actor& actor) const {
  std::optional<mqtt::Message> last;
  for (const mqtt::Event& event : story.events()) {
    if (event.kind == mqtt::Kind::kGot && event.client == actor.name()) last = event.message;
  }
  Expect(last.has_value(), actor.name() + " has got a message");
  return *last;
}

bool Scene::Happened(mqtt::Kind kind, mqtt::Place before) const {
  for (mqtt::Place place = before; place < story.size(); ++place) {
    if (story[place].kind == kind) return true;
  }
  return false;
}

int Scene::Open(const std::string& client) {
  const auto next = next_.find(client);
  if (next == next_.end()) return OpenAt(chance_.Below(count()), client);
  const int fd = OpenAt(next->second, client);
  if (fd >= 0) next_.erase(next);
  return fd;
}

Actor& Scene::Enter(const std::string& name, Place at, Session session) {
  mqtt::Stage& stage = *this;
  auto actor = std::make_unique<Actor>(stage, chance_.Fork(), name, session == Session::kDurable);
  Actor& entered = *actor;
  clients_.push_back(std::move(actor));
  Lead(entered, at);
  return entered;
}

void Scene::Run(Micros duration) {
  const Micros until = now_ + duration;
  while (now_ < until) Step();
}

bool Scene::Comes(const std::function<bool()>& holds, Micros within) {
  const Micros until = now_ + within;
  while (!holds()) {
    if (now_ >= until) return false;
    Step();
  }
  return true;
}

void Scene::Until(const std::string& what, const std::function<bool()>& holds) {
  Expect(Comes(holds), what);
}

void Scene::Expect(bool holds, const std::string& what) const {
  if (!holds) throw Unreached(what);
}

void Scene::Promise(const std::string& promise, const std::string& what,
                    const std::function<bool()>& holds, Micros within) {
  if (!Comes(holds, within)) broken_.push_back({promise, "waits in vain", what});
}

void Scene::PauseInTurn(Place node, const std::function<void()>& meanwhile) {
  bool over = false;
  Nodes::PauseInTurn(node, [&] {
    meanwhile();
    over = true;
  });
  Until(NameOf(node) + " goes on", [&over] { return over; });
}

void Scene::StartBridgeOn(Place node) {
  bridge().blocked.erase(NameOf(node));
  Until("the bridge connects", [this] { return bridge().remote.bridge_ready(); });
  bridge().blocked.clear();
}

Scene::Place Scene::runner() const {
  Place node = 0;
  while (node < count() && NameOf(node) != bridge().remote.runner()) ++node;
  Expect(node < count(), "a node has run the bridge");
  return node;
}

void Scene::Hold(Place from, Place to, peer::LaneClass kind) {
  Tell(mqtt::Kind::kTrouble, NameOf(from),
       "has a slow connection to " + NameOf(to) + ": " + std::string(peer::Name(kind)));
  net().Hold(NameOf(from), NameOf(to), kind);
  held_.push_back({NameOf(from), NameOf(to), kind});
}

void Scene::Release() {
  for (const Held& held : std::exchange(held_, {})) net().Release(held.from, held.to, held.kind);
}

std::vector<mqtt::Verdict> Scene::Finish() {
  Release();
  Heal();
  SettleBridge();
  Drain(kQuietAfterScene);
  SettlePresence();
  std::vector<mqtt::Verdict> verdicts = std::move(broken_);
  for (mqtt::Verdict& verdict : JudgeRun()) verdicts.push_back(std::move(verdict));
  return verdicts;
}

}  // namespace tern::sim::cluster
