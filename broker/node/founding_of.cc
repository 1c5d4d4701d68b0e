#include "broker/node/founding_of.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "broker/config/check.h"
#include "broker/config/field.h"
#include "broker/node/card_file.h"
#include "broker/node/coming_back.h"
#include "broker/node/joining_of.h"
#include "cluster/life/founding.h"
#include "cluster/peer/meeting.h"
#include "storage/base/log.h"
#include "storage/home/identity.h"

namespace tern::node {
namespace {

using peer::Meeting;

template <typename Id>
Id DrawId() {
  std::random_device device;
  Id id{};
  for (std::uint8_t& byte : id) byte = static_cast<std::uint8_t>(device());
  return id;
}

// One founding from this node's side. The port's threads and this one meet under the mutex.
class Assembly {
 public:
  Assembly(disk::Files& files, life::Card card)
      : files_(files),
        founding_(std::move(card), DrawId<directory::ClusterId>()),
        kept_(founding_.card()) {}

  [[nodiscard]] life::Card Show() {
    const std::scoped_lock lock(mutex_);
    return kept_;
  }
  Meeting::Bytes Answer(const Meeting::Bytes& question) {
    const auto other = life::DecodeCard(question);
    if (other) Hear(*other);
    life::Card answer = Show();
    if (other && !other->vote) answer.vote.reset();  // An older release reads only version 1.
    return life::EncodeCard(answer);
  }
  void Hear(const life::Card& other) {
    const std::scoped_lock lock(mutex_);
    if (too_late_) return;
    const std::string clash = founding_.Heard(other);
    if (!clash.empty()) {
      complaints_.Tell(PlaceAt(other.self.address), "cannot bootstrap the cluster: " + clash);
    }
    KeepWhatIsNew();
  }
  void RecordAnswer(const Meeting::Place& place, const life::Card& other, const life::Card& shown) {
    const std::scoped_lock lock(mutex_);
    founding_.RecordAnswer(place.address, other.self.name, shown);
  }
  void Advance(std::vector<life::Seed> seeds) {
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::steady_clock::now().time_since_epoch());
    const std::scoped_lock lock(mutex_);
    if (too_late_) return;
    founding_.Advance(std::move(seeds), static_cast<std::uint64_t>(now.count()));
    KeepWhatIsNew();
  }
  void Complain(const Meeting::Place& place, const std::string& sentence) {
    const std::scoped_lock lock(mutex_);
    complaints_.Tell(place, sentence);
  }
  // A node that is just closing its port looks for a moment like one with a wrong certificate.
  void CountHandshake(const Meeting::Place& place, const Meeting::Reply& reply) {
    constexpr std::uint64_t kFailuresTold = 5;
    const std::scoped_lock lock(mutex_);
    std::uint64_t& failures = failed_handshakes_[place.address];
    failures = reply.outcome == Meeting::Outcome::kNoHandshake ? failures + 1 : 0;
    if (failures != kFailuresTold) return;
    complaints_.Tell(place, Text(founding_.card().self) +
                                " cannot complete a handshake with the node at " + place.address +
                                "; check cluster.tls, the certificates' names and validity dates, "
                                "and the clocks of both nodes: " +
                                reply.error);
  }
  // Somebody at `address` is a node of a cluster already. False: not of the one that this node has
  // agreed to found.
  [[nodiscard]] bool Over(const std::string& address) {
    const std::scoped_lock lock(mutex_);
    const auto& record = founding_.card().record;
    if (!record) return false;
    for (const life::Founder& founder : record->founders) {
      if (founder.address == address) founding_.Gone(founder.name);
    }
    KeepWhatIsNew();
    return true;
  }
  // While there is a cluster this node founds no other one.
  void SetTooLate(bool too_late) {
    const std::scoped_lock lock(mutex_);
    too_late_ = too_late;
  }
  [[nodiscard]] std::vector<Meeting::Place> Founders() {
    const std::scoped_lock lock(mutex_);
    std::vector<Meeting::Place> places;
    for (const std::string& address : founding_.ListFounderAddresses()) {
      places.push_back(PlaceAt(address));
    }
    return places;
  }
  [[nodiscard]] bool Done() {
    const std::scoped_lock lock(mutex_);
    return founding_.Done();
  }
  [[nodiscard]] std::string Missing() {
    const std::scoped_lock lock(mutex_);
    return founding_.Missing();
  }
  [[nodiscard]] life::Record record() { return *founding_.card().record; }

 private:
  // Nobody sees a vote or a consent that a crash could take back.
  void KeepWhatIsNew() {
    if (kept_ == founding_.card()) return;
    KeepCard(files_, founding_.card());
    kept_ = founding_.card();
  }

  disk::Files& files_;
  std::mutex mutex_;
  life::Founding founding_;
  life::Card kept_;  // durable, or as at the start
  Complaints complaints_;
  std::map<std::string, std::uint64_t> failed_handshakes_;  // in a row, by address
  bool too_late_ = false;
};

// Returns the seeds as they resolve now, and appends their addresses to `places`.
std::vector<life::Seed> ResolveSeeds(const config::Cluster& cluster,
                                     std::vector<Meeting::Place>& places) {
  std::vector<life::Seed> seeds;
  for (const config::HostPort& configured : cluster.seeds) {
    life::Seed seed{FormatHostPort(configured), {}};
    // A repeated seed counts again, but is contacted once.
    if (const auto first = std::ranges::find(seeds, seed.name, &life::Seed::name);
        first != seeds.end()) {
      seed.addresses = first->addresses;
      seeds.push_back(std::move(seed));
      continue;
    }
    for (Meeting::Place& place : Resolve({configured})) {
      if (std::ranges::count(seed.addresses, place.address) != 0) continue;
      seed.addresses.push_back(place.address);
      places.push_back(std::move(place));
    }
    seeds.push_back(std::move(seed));
  }
  return seeds;
}

// Returns where nodes of another cluster are.
std::vector<Meeting::Place> AskAll(Meeting& meeting, Assembly& assembly,
                                   const std::vector<Meeting::Place>& places) {
  std::vector<Meeting::Place> members;
  for (const Meeting::Place& place : places) {
    const life::Card shown = assembly.Show();
    const Meeting::Reply reply =
        meeting.Ask(place, Meeting::Subject::kFound, life::EncodeCard(shown), kMeetingPatience);
    assembly.CountHandshake(place, reply);
    switch (reply.outcome) {
      case Meeting::Outcome::kAnswered:
        if (const auto card = life::DecodeCard(reply.answer)) {
          assembly.Hear(*card);
          assembly.RecordAnswer(place, *card, shown);
        }
        break;
      case Meeting::Outcome::kOver:
        if (!assembly.Over(place.address)) members.push_back(place);
        break;
      case Meeting::Outcome::kNobody:
      case Meeting::Outcome::kNoHandshake:
        break;
    }
  }
  return members;
}

// Asks those who belong to a cluster already for a place in it. What is kept then is a card like
// those of founders, with the nodes that are there now.
std::optional<Membership> ComeLater(disk::Files& files, Meeting& meeting, Assembly& assembly,
                                    const std::vector<Meeting::Place>& members, life::Card card,
                                    directory::FormatVersion formats, std::string& refusal) {
  for (const Meeting::Place& place : members) {
    const auto admission = AskToJoin(meeting, place, {card.self, card.shards, formats, {}});
    if (!admission) continue;
    assembly.Complain(place, admission->refusal);
    if (!admission->refusal.empty()) refusal = admission->refusal;
    if (!admission->record) continue;
    card.record = admission->record;
    card.complete = true;
    KeepCard(files, card);
    log::Info("joined the cluster", {{"nodes", card.record->founders.size()}});
    return Membership{*card.record, card.self};
  }
  return std::nullopt;
}

// A node that can ask the others and cannot be dialled by them would get a place and never serve.
// So it dials its own port first, by the name that they will use.
void AwaitOwnCertificate(Meeting& meeting, const config::Cluster& cluster,
                         const life::Founder& self, const std::function<bool()>& stopped) {
  if (cluster.tls.ca.empty()) return;
  constexpr auto kPatience = std::chrono::seconds(2);
  const Meeting::Place own{FormatHostPort(cluster.listen), cluster.advertise.host};
  for (bool told = false;; std::this_thread::sleep_for(kMeetingPause)) {
    const Meeting::Reply reply = meeting.Ask(own, Meeting::Subject::kFound, {}, kPatience);
    if (reply.outcome != Meeting::Outcome::kNoHandshake) return;
    if (stopped()) throw Stopped();
    if (std::exchange(told, true)) continue;
    log::Error(
        Text(self) +
        " is waiting for a valid certificate: cluster.tls.cert must be signed by cluster.tls.ca, "
        "match the host of cluster.advertise, and be valid by this machine's clock: " +
        reply.error);
  }
}

// A node that was alone founds a cluster with what it has; the others come to it.
life::Card FoundWithData(const config::Cluster& cluster, disk::Files& files) {
  home::Identity identity;
  const Status status = home::ReadIdentity(files, identity);
  if (!status.ok()) RefuseDirectory(status.sentence());
  life::Card card;
  card.self = {identity.node, identity.directory, FormatHostPort(cluster.advertise), {}};
  card.expect = 1;
  card.shards = static_cast<std::uint16_t>(identity.shards);
  std::unique_ptr<Meeting> meeting;
  if (const Status open = Meeting::OpenToAsk(TlsFilesOf(cluster), meeting); !open.ok()) {
    throw std::runtime_error(open.sentence());
  }
  for (const Meeting::Place& place : Resolve(cluster.seeds)) {
    // No card is shown: those who still meet must not count on this node.
    const Meeting::Reply reply =
        meeting->Ask(place, Meeting::Subject::kFound, {}, kMeetingPatience);
    if (reply.outcome != Meeting::Outcome::kOver) continue;
    RefuseDirectory(files.Describe("journal") + ": node " + identity.node +
                    " has standalone data, but the node at " + place.address +
                    " belongs to a cluster with different data; start with an empty node.data_dir, "
                    "or without cluster.seeds");
  }
  card.record = life::Record{identity.cluster, card.shards, {card.self}};
  card.complete = true;
  KeepCard(files, card);
  log::Info("converting this standalone node and its data into the first node of a cluster",
            {{"node", identity.node}});
  return card;
}

std::optional<Membership> FindCluster(const config::Settings& settings, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const ReportPhase& report);

}  // namespace

peer::Identity IdentityOf(const Membership& membership, peer::Boot boot) {
  const life::Record& record = membership.record;
  const directory::NodeId id = record.IdAt(*record.PlaceOf(membership.self.name));
  return {home::ToText(record.cluster), membership.self.name,
          peer::Incarnation(record.OfFounders() ? 1 : id.raw()), boot};
}

bool WantsLeaderPerShard(const config::Cluster& cluster) {
  return cluster.store_leaders == cluster.shards && cluster.shards > 1;
}

peer::TlsFiles TlsFilesOf(const config::Cluster& cluster) {
  return {cluster.tls.ca, cluster.tls.cert, cluster.tls.key};
}

std::optional<Membership> JoinCluster(const config::Settings& settings, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const ReportPhase& report) {
  std::optional<Membership> membership = FindCluster(settings, files, stopped, report);
  if (!membership) return std::nullopt;
  // The data directory has the address of its first start.
  life::Record& record = membership->record;
  membership->self.address = FormatHostPort(settings.cluster.advertise);
  record.founders[*record.PlaceOf(membership->self.name)].address = membership->self.address;
  if (record.sections != settings.cluster.store_leaders && !WantsLeaderPerShard(settings.cluster)) {
    log::Warn("ignoring cluster.store_leaders: it differs from the value fixed at bootstrap",
              {{"here", settings.cluster.store_leaders}, {"founded", record.sections}});
  }
  return membership;
}

namespace {

std::optional<Membership> FindCluster(const config::Settings& settings, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const ReportPhase& report) {
  std::optional<life::Card> card = RecallCard(files);
  if (settings.cluster.seeds.empty()) {
    if (!card || !card->record) return std::nullopt;
    RefuseDirectory(files.Describe(kCardFile) +
                    ": the data directory belongs to a cluster node, but cluster.seeds is empty; "
                    "set cluster.seeds, or use a different node.data_dir");
  }
  if (card && card->left) {
    report("waiting to rejoin: this node has left its cluster");
    BeginAnew(settings, files, *card, stopped);
    card.reset();
  }
  if (!peer::IsName(settings.node.name)) {
    throw std::runtime_error("node.name: \"" + settings.node.name +
                             "\" is not a valid name for a cluster node; use up to 64 letters, "
                             "digits, '.', '-' and '_'");
  }
  std::vector<std::string> names;
  if ((!card || !card->record) && files.List("journal", names).ok() && !names.empty()) {
    card = FoundWithData(settings.cluster, files);
  }
  if (card && card->complete) return Membership{*card->record, card->self};
  if (!card) card.emplace().self.disk = DrawId<directory::DiskId>();
  // Until it has consented, a node keeps only its disk identity and its vote across restarts.
  if (!card->record) {
    card->self.name = settings.node.name;
    card->self.address = FormatHostPort(settings.cluster.advertise);
    card->expect = settings.cluster.expect;
    card->shards = settings.cluster.shards;
    // More leaders than that are one per shard, to which the cluster changes after its bootstrap.
    const std::uint16_t leaders = settings.cluster.store_leaders;
    card->sections = leaders <= config::kFoundingSetsMax ? leaders : std::uint16_t{1};
    card->spreads_retained =
        card->sections > 1 && FormatsOf(settings.cluster) >= life::kSpreadsRetained;
  }
  const life::Card before = *card;
  const life::Founder self = card->self;
  Assembly assembly(files, *std::move(card));
  std::unique_ptr<Meeting> meeting;
  const Status status = Meeting::Open(
      FormatHostPort(settings.cluster.listen), TlsFilesOf(settings.cluster),
      [&assembly](const Meeting::Bytes& question) { return assembly.Answer(question); }, meeting);
  if (!status.ok()) throw std::runtime_error("cluster.listen: " + status.sentence());
  report("checking this node's cluster port and certificate");
  AwaitOwnCertificate(*meeting, settings.cluster, self, stopped);
  report("waiting for seeds");
  log::Info("bootstrapping the cluster",
            {{"node", self.name}, {"address", self.address}, {"expect", settings.cluster.expect}});
  auto tell_at = std::chrono::steady_clock::now() + kMeetingTellEvery;
  while (!assembly.Done()) {
    if (stopped()) throw Stopped();
    const life::Card at_start = assembly.Show();
    std::vector<Meeting::Place> places;
    assembly.Advance(ResolveSeeds(settings.cluster, places));
    for (Meeting::Place& place : assembly.Founders()) places.push_back(std::move(place));
    const auto members = AskAll(*meeting, assembly, places);
    assembly.SetTooLate(!members.empty());
    std::string refusal;
    if (auto joined = ComeLater(files, *meeting, assembly, members, before,
                                FormatsOf(settings.cluster), refusal)) {
      return joined;
    }
    if (assembly.Done()) break;
    const std::string missing = members.empty() ? assembly.Missing() : "admission to the cluster";
    report("waiting for seeds: " + (refusal.empty() ? "missing: " + missing : refusal));
    if (std::chrono::steady_clock::now() >= tell_at) {
      tell_at += kMeetingTellEvery;
      log::Info("waiting for other nodes", {{"missing", missing}});
    }
    if (assembly.Show() == at_start) std::this_thread::sleep_for(kMeetingPause);
  }
  log::Info("cluster bootstrap complete", {{"nodes", assembly.record().founders.size()}});
  return Membership{assembly.record(), self};
}

}  // namespace
}  // namespace tern::node
