#include "broker/node/joining_of.h"

#include <netdb.h>
#include <sys/socket.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "cluster/peer/hello.h"
#include "storage/base/log.h"
#include "storage/disk/data_dir_lock.h"

namespace tern::node {
namespace {

using peer::Meeting;

}  // namespace

std::vector<Meeting::Place> Resolve(const std::vector<config::HostPort>& seeds) {
  std::vector<Meeting::Place> places;
  std::set<std::pair<std::string, std::uint16_t>> seen;
  for (const config::HostPort& seed : seeds) {
    if (!seen.emplace(seed.host, seed.port).second) continue;
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const std::string port = std::to_string(seed.port);
    if (getaddrinfo(seed.host.c_str(), port.c_str(), &hints, &found) != 0) continue;
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
      char host[NI_MAXHOST];
      if (getnameinfo(each->ai_addr, each->ai_addrlen, host, sizeof(host), nullptr, 0,
                      NI_NUMERICHOST) != 0) {
        continue;
      }
      const bool six = each->ai_family == AF_INET6;
      places.push_back(
          {(six ? "[" + std::string(host) + "]" : std::string(host)) + ":" + port, seed.host});
    }
    freeaddrinfo(found);
  }
  return places;
}

Meeting::Place PlaceAt(const std::string& address) {
  return {address, address.substr(0, address.rfind(':'))};
}

std::optional<life::Admission> AskToJoin(Meeting& meeting, const Meeting::Place& place,
                                         const life::Newcomer& newcomer) {
  const Meeting::Reply reply =
      meeting.Ask(place, Meeting::Subject::kJoin, life::EncodeNewcomer(newcomer), kMeetingPatience);
  if (reply.outcome == Meeting::Outcome::kAnswered) return life::DecodeAdmission(reply.answer);
  if (reply.outcome != Meeting::Outcome::kOver) return std::nullopt;
  // A member also asks nodes that are still bootstrapping, which know no such question.
  if (newcomer.cluster != directory::ClusterId()) return std::nullopt;
  return life::Admission{Text(newcomer.self) + " cannot join: the service at " + place.address +
                             " does not answer join requests; check that cluster.seeds names the "
                             "cluster ports of TernMQ nodes",
                         life::Loss::kNone, std::nullopt};
}

directory::FormatVersion FormatsOf(const config::Cluster& cluster) {
  return cluster.formats == 0 ? life::kUnderstood : directory::FormatVersion(cluster.formats);
}

void Complaints::Tell(const Meeting::Place& place, const std::string& sentence) {
  // A node that has not made up its mind yet says nothing between two refusals.
  if (sentence.empty() || std::exchange(told_[place.address], sentence) == sentence) return;
  log::Error(sentence, {{"other", place.address}});
}

PlaceWatch::PlaceWatch(const config::Cluster& cluster, const Membership& membership,
                       peer::Boot boot)
    : cluster_(cluster), membership_(membership) {
  peer::Hello notice;
  notice.from = IdentityOf(membership, boot);
  notice.address = membership.self.address;
  const SharedBytes bytes = peer::EncodeHello(notice);
  notice_.assign(bytes.bytes().begin(), bytes.bytes().end());
}

void PlaceWatch::RequireNotFenced(const std::vector<std::string>& addresses) const {
  std::unique_ptr<Meeting> meeting;
  if (!Meeting::OpenToAsk(TlsFilesOf(cluster_), meeting).ok()) return;
  const life::Record& record = membership_.record;
  const life::Newcomer self{membership_.self, record.shards, FormatsOf(cluster_), record.cluster};
  std::vector<Meeting::Place> places = Resolve(cluster_.seeds);
  for (const std::string& address : addresses) places.push_back(PlaceAt(address));
  for (const Meeting::Place& place : places) {
    const std::optional<life::Admission> admission = AskToJoin(*meeting, place, self);
    if (admission && admission->loss == life::Loss::kReplaced) {
      throw disk::DataDirError(disk::DataDirError::Kind::kOther, admission->refusal);
    }
  }
}

std::vector<life::Record> PlaceWatch::Look() {
  if (std::chrono::steady_clock::now() < next_) return {};
  std::unique_ptr<Meeting> meeting;
  if (!Meeting::OpenToAsk(TlsFilesOf(cluster_), meeting).ok()) return {};
  const life::Record& record = membership_.record;
  const life::Newcomer self{membership_.self, record.shards, FormatsOf(cluster_), record.cluster};
  std::vector<Meeting::Place> places = Resolve(cluster_.seeds);
  for (const life::Founder& other : record.founders) places.push_back(PlaceAt(other.address));
  std::vector<life::Record> records;
  rejection_.clear();
  for (const Meeting::Place& place : places) {
    const std::optional<life::Admission> admission = AskToJoin(*meeting, place, self);
    if (!admission) continue;
    if (admission->loss != life::Loss::kNone) {
      throw disk::DataDirError(disk::DataDirError::Kind::kOther, admission->refusal);
    }
    complaints_.Tell(place, admission->refusal);
    if (!admission->refusal.empty()) rejection_ = admission->refusal;
    // Answers are cached by disk, and a disk keeps its ID when it forces a new cluster.
    if (admission->record && admission->record->cluster == record.cluster) {
      records.push_back(*admission->record);
    }
    meeting->Ask(place, Meeting::Subject::kNotice, notice_, kMeetingPatience);
  }
  next_ = std::chrono::steady_clock::now() + kPause;
  return records;
}

}  // namespace tern::node
