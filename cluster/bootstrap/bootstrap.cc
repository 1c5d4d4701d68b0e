#include "cluster/bootstrap/bootstrap.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "cluster/bootstrap/cluster_file.h"
#include "cluster/bootstrap/discovery.h"
#include "cluster/bootstrap/rejoin.h"
#include "cluster/life/founding.h"
#include "cluster/peer/meeting.h"
#include "storage/base/log.h"
#include "storage/home/identity.h"

namespace tern::bootstrap {
namespace {

using peer::Meeting;

template <typename Id>
Id DrawId() {
  std::random_device device;
  Id id{};
  for (std::uint8_t& byte : id) byte = static_cast<std::uint8_t>(device());
  return id;
}

// This node's side of a bootstrap vote. Thread-safe: gRPC's threads answer while the main one asks.
class Voter {
 public:
  Voter(disk::Files& files, life::Card card)
      : files_(files),
        founding_(std::move(card), DrawId<directory::ClusterId>()),
        persisted_(founding_.card()) {}

  [[nodiscard]] life::Card GetCard() {
    const std::scoped_lock lock(mutex_);
    return persisted_;
  }
  Meeting::Bytes Answer(const Meeting::Bytes& question) {
    if (const auto other = life::DecodeCard(question)) ReceiveCard(*other);
    return life::EncodeCard(GetCard());
  }
  void ReceiveCard(const life::Card& other) {
    const std::scoped_lock lock(mutex_);
    if (cluster_exists_) return;
    const std::string clash = founding_.Heard(other);
    if (!clash.empty()) {
      errors_.Log(MakePlace(other.self.address), "cannot bootstrap the cluster: " + clash);
    }
    PersistChanges();
  }
  void RecordAnswer(const Meeting::Place& place, const life::Card& other, const life::Card& shown) {
    const std::scoped_lock lock(mutex_);
    founding_.RecordAnswer(place.address, other.self.name, shown);
  }
  void Advance(std::vector<life::Seed> seeds) {
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::steady_clock::now().time_since_epoch());
    const std::scoped_lock lock(mutex_);
    if (cluster_exists_) return;
    founding_.Advance(std::move(seeds), static_cast<std::uint64_t>(now.count()));
    PersistChanges();
  }
  void LogError(const Meeting::Place& place, const std::string& error) {
    const std::scoped_lock lock(mutex_);
    errors_.Log(place, error);
  }
  // A node that is just closing its port looks for a moment like one with a wrong certificate.
  void CountHandshake(const Meeting::Place& place, const Meeting::Reply& reply) {
    constexpr std::uint64_t kFailuresTold = 5;
    const std::scoped_lock lock(mutex_);
    std::uint64_t& failures = failed_handshakes_[place.address];
    failures = reply.outcome == Meeting::Outcome::kNoHandshake ? failures + 1 : 0;
    if (failures != kFailuresTold) return;
    errors_.Log(place, Text(founding_.card().self) +
                           " cannot complete a handshake with the node at " + place.address +
                           "; check cluster.tls, the certificates' names and validity dates, "
                           "and the clocks of both nodes: " +
                           reply.error);
  }
  // The node at `address` already belongs to a cluster. False if this node has agreed to none, so
  // that it must be another one.
  [[nodiscard]] bool RecordBootstrapped(const std::string& address) {
    const std::scoped_lock lock(mutex_);
    const auto& record = founding_.card().record;
    if (!record) return false;
    for (const life::Founder& founder : record->founders) {
      if (founder.address == address) founding_.Gone(founder.name);
    }
    PersistChanges();
    return true;
  }
  // While a cluster exists, this node bootstraps no other.
  void SetClusterExists(bool exists) {
    const std::scoped_lock lock(mutex_);
    cluster_exists_ = exists;
  }
  [[nodiscard]] std::vector<Meeting::Place> ListFounders() {
    const std::scoped_lock lock(mutex_);
    std::vector<Meeting::Place> places;
    for (const std::string& address : founding_.ListFounderAddresses()) {
      places.push_back(MakePlace(address));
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
  // No peer may see a vote that a crash could take back.
  void PersistChanges() {
    if (persisted_ == founding_.card()) return;
    WriteClusterFile(files_, founding_.card());
    persisted_ = founding_.card();
  }

  disk::Files& files_;
  std::mutex mutex_;
  life::Founding founding_;
  life::Card persisted_;  // durable, or as at the start
  PeerErrorLog errors_;
  std::map<std::string, std::uint64_t> failed_handshakes_;  // in a row, by address
  bool cluster_exists_ = false;
};

// Returns the seeds as they resolve now, and appends their addresses to `places`.
std::vector<life::Seed> ListSeeds(const Options& options, std::vector<Meeting::Place>& places) {
  std::vector<life::Seed> seeds;
  for (const SeedAddress& configured : options.seeds) {
    life::Seed seed{configured.text, {}};
    // A repeated seed counts again, but is contacted once.
    if (const auto first = std::ranges::find(seeds, seed.name, &life::Seed::name);
        first != seeds.end()) {
      seed.addresses = first->addresses;
      seeds.push_back(std::move(seed));
      continue;
    }
    for (Meeting::Place& place : ResolveSeeds({configured})) {
      if (std::ranges::count(seed.addresses, place.address) != 0) continue;
      seed.addresses.push_back(place.address);
      places.push_back(std::move(place));
    }
    seeds.push_back(std::move(seed));
  }
  return seeds;
}

// Returns the nodes that already belong to another cluster.
std::vector<Meeting::Place> ExchangeCards(Meeting& meeting, Voter& voter,
                                          const std::vector<Meeting::Place>& places) {
  std::vector<Meeting::Place> members;
  for (const Meeting::Place& place : places) {
    const life::Card shown = voter.GetCard();
    const Meeting::Reply reply =
        meeting.Ask(place, Meeting::Subject::kFound, life::EncodeCard(shown), kRequestTimeout);
    voter.CountHandshake(place, reply);
    switch (reply.outcome) {
      case Meeting::Outcome::kAnswered:
        if (const auto card = life::DecodeCard(reply.answer)) {
          voter.ReceiveCard(*card);
          voter.RecordAnswer(place, *card, shown);
        }
        break;
      case Meeting::Outcome::kOver:
        if (!voter.RecordBootstrapped(place.address)) members.push_back(place);
        break;
      case Meeting::Outcome::kNobody:
      case Meeting::Outcome::kNoHandshake:
        break;
    }
  }
  return members;
}

// Requests admission from `members`, and stores the member list of the response.
std::optional<Membership> JoinRunningCluster(disk::Files& files, Meeting& meeting, Voter& voter,
                                             const std::vector<Meeting::Place>& members,
                                             life::Card card, directory::FormatVersion formats,
                                             std::string& refusal) {
  for (const Meeting::Place& place : members) {
    const auto admission =
        RequestFirstAdmission(meeting, place, {card.self, card.shards, formats, {}});
    if (!admission) continue;
    voter.LogError(place, admission->refusal);
    if (!admission->refusal.empty()) refusal = admission->refusal;
    if (!admission->record) continue;
    card.record = admission->record;
    card.complete = true;
    WriteClusterFile(files, card);
    log::Info("joined the cluster", {{"nodes", card.record->founders.size()}});
    return Membership{*card.record, card.self};
  }
  return std::nullopt;
}

// A node that the others cannot dial would be admitted and never serve. So it dials its own port
// first, by the name that they will use.
void AwaitOwnCertificate(Meeting& meeting, const Options& options, const life::Founder& self,
                         const std::function<bool()>& stopped) {
  if (options.tls.ca_file.empty()) return;
  constexpr auto kPatience = std::chrono::seconds(2);
  const Meeting::Place own{options.listen, options.advertise_host};
  for (bool told = false;; std::this_thread::sleep_for(kRetryPause)) {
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

// A standalone node bootstraps a cluster of one with its data; the other nodes join it.
life::Card ConvertStandaloneNode(const Options& options, disk::Files& files) {
  home::Identity identity;
  const Status status = home::ReadIdentity(files, identity);
  if (!status.ok()) RejectDataDirectory(status.sentence());
  life::Card card;
  card.self = {identity.node, identity.directory, options.advertise, {}};
  card.expect = 1;
  card.shards = static_cast<std::uint16_t>(identity.shards);
  std::unique_ptr<Meeting> meeting;
  if (const Status open = Meeting::OpenToAsk(options.tls, meeting); !open.ok()) {
    throw std::runtime_error(open.sentence());
  }
  for (const Meeting::Place& place : ResolveSeeds(options.seeds)) {
    // No card is sent: nodes that are still bootstrapping must not count on this one.
    const Meeting::Reply reply = meeting->Ask(place, Meeting::Subject::kFound, {}, kRequestTimeout);
    if (reply.outcome != Meeting::Outcome::kOver) continue;
    RejectDataDirectory(
        files.Describe("journal") + ": node " + identity.node +
        " has standalone data, but the node at " + place.address +
        " belongs to a cluster with different data; start with an empty node.data_dir, "
        "or without cluster.seeds");
  }
  card.record = life::Record{identity.cluster, card.shards, {card.self}};
  card.complete = true;
  WriteClusterFile(files, card);
  log::Info("converting this standalone node and its data into the first node of a cluster",
            {{"node", identity.node}});
  return card;
}

std::optional<Membership> LoadOrJoin(const Options& options, disk::Files& files,
                                     const std::function<bool()>& stopped,
                                     const ReportPhase& report) {
  std::optional<life::Card> card = ReadClusterFile(files);
  if (options.seeds.empty()) {
    if (!card || !card->record) return std::nullopt;
    RejectDataDirectory(
        files.Describe(kClusterFile) +
        ": the data directory belongs to a cluster node, but cluster.seeds is empty; "
        "set cluster.seeds, or use a different node.data_dir");
  }
  if (card && card->left) {
    report("waiting to rejoin: this node has left its cluster");
    PrepareRejoin(options, files, *card, stopped);
    card.reset();
  }
  if (!peer::IsName(options.node_name)) {
    throw std::runtime_error("node.name: \"" + options.node_name +
                             "\" is not a valid name for a cluster node; use up to 64 letters, "
                             "digits, '.', '-' and '_'");
  }
  std::vector<std::string> names;
  if ((!card || !card->record) && files.List("journal", names).ok() && !names.empty()) {
    card = ConvertStandaloneNode(options, files);
  }
  if (card && card->complete) return Membership{*card->record, card->self};
  if (!card) card.emplace().self.disk = DrawId<directory::DiskId>();
  // Until it has consented, a node keeps only its disk identity and its vote across restarts.
  if (!card->record) {
    card->self.name = options.node_name;
    card->self.address = options.advertise;
    card->expect = options.expect;
    card->shards = options.shards;
    card->sections = 1;
    card->spreads_retained = false;
  }
  const life::Card before = *card;
  const life::Founder self = card->self;
  Voter voter(files, *std::move(card));
  std::unique_ptr<Meeting> meeting;
  const Status status = Meeting::Open(
      options.listen, options.tls,
      [&voter](const Meeting::Bytes& question) { return voter.Answer(question); }, meeting);
  if (!status.ok()) throw std::runtime_error("cluster.listen: " + status.sentence());
  report("checking this node's cluster port and certificate");
  AwaitOwnCertificate(*meeting, options, self, stopped);
  report("waiting for seeds");
  log::Info("bootstrapping the cluster",
            {{"node", self.name}, {"address", self.address}, {"expect", options.expect}});
  auto log_at = std::chrono::steady_clock::now() + kLogInterval;
  while (!voter.Done()) {
    if (stopped()) throw Stopped();
    const life::Card at_start = voter.GetCard();
    std::vector<Meeting::Place> places;
    voter.Advance(ListSeeds(options, places));
    for (Meeting::Place& place : voter.ListFounders()) places.push_back(std::move(place));
    const auto members = ExchangeCards(*meeting, voter, places);
    voter.SetClusterExists(!members.empty());
    std::string refusal;
    if (auto joined =
            JoinRunningCluster(files, *meeting, voter, members, before, options.formats, refusal)) {
      return joined;
    }
    if (voter.Done()) break;
    const std::string missing = members.empty() ? voter.Missing() : "admission to the cluster";
    report("waiting for seeds: " + (refusal.empty() ? "missing: " + missing : refusal));
    if (std::chrono::steady_clock::now() >= log_at) {
      log_at += kLogInterval;
      log::Info("waiting for other nodes", {{"missing", missing}});
    }
    if (voter.GetCard() == at_start) std::this_thread::sleep_for(kRetryPause);
  }
  log::Info("cluster bootstrap complete", {{"nodes", voter.record().founders.size()}});
  return Membership{voter.record(), self};
}

}  // namespace

std::optional<Membership> FindCluster(const Options& options, disk::Files& files,
                                      const std::function<bool()>& stopped,
                                      const ReportPhase& report) {
  std::optional<Membership> membership = LoadOrJoin(options, files, stopped, report);
  if (!membership) return std::nullopt;
  // The data directory has the address of its first start.
  life::Record& record = membership->record;
  membership->self.address = options.advertise;
  record.founders[*record.PlaceOf(membership->self.name)].address = options.advertise;
  return membership;
}

}  // namespace tern::bootstrap
