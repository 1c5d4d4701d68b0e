#include "cluster/bootstrap/discovery.h"

#include <netdb.h>
#include <sys/socket.h>

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "storage/base/log.h"

namespace tern::bootstrap {

using peer::Meeting;

std::vector<Meeting::Place> ResolveSeeds(const std::vector<SeedAddress>& seeds) {
  std::vector<Meeting::Place> places;
  std::set<std::pair<std::string, std::uint16_t>> seen;
  for (const SeedAddress& seed : seeds) {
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
      const bool is_ipv6 = each->ai_family == AF_INET6;
      places.push_back(
          {(is_ipv6 ? "[" + std::string(host) + "]" : std::string(host)) + ":" + port, seed.host});
    }
    freeaddrinfo(found);
  }
  return places;
}

Meeting::Place MakePlace(const std::string& address) {
  return {address, address.substr(0, address.rfind(':'))};
}

std::optional<life::Admission> RequestAdmission(Meeting& meeting, const Meeting::Place& place,
                                                const life::Newcomer& newcomer,
                                                bool* handshake_failed) {
  const Meeting::Reply reply =
      meeting.Ask(place, Meeting::Subject::kJoin, life::EncodeNewcomer(newcomer), kRequestTimeout);
  if (reply.outcome == Meeting::Outcome::kAnswered) return life::DecodeAdmission(reply.answer);
  if (reply.outcome == Meeting::Outcome::kNoHandshake && handshake_failed != nullptr) {
    *handshake_failed = true;
  }
  if (reply.outcome != Meeting::Outcome::kOver) return std::nullopt;
  // A member also asks nodes that are still bootstrapping, which know no such question.
  if (newcomer.cluster != directory::ClusterId()) return std::nullopt;
  return life::Admission{Text(newcomer.self) + " cannot join: the service at " + place.address +
                             " does not answer join requests; check that cluster.seeds names the "
                             "cluster ports of TernMQ nodes",
                         life::Loss::kNone, std::nullopt};
}

std::optional<life::Admission> RequestFirstAdmission(Meeting& meeting, const Meeting::Place& place,
                                                     const life::Newcomer& newcomer) {
  // Released versions name their format only when they refuse a node that lacks it. They keep one
  // response per disk, for 32 disks at most, so the probes of all nodes share one.
  life::Newcomer probe = newcomer;
  probe.version = directory::FormatVersion(0);
  probe.self.disk = {};
  std::optional<life::Admission> response = RequestAdmission(meeting, place, probe);
  const auto format = response ? life::FindWrittenFormat(response->refusal) : std::nullopt;
  if (!format) return response;
  if (*format >= directory::kOldestWrittenFormat) return RequestAdmission(meeting, place, newcomer);
  response->refusal = Text(newcomer.self) + " cannot join: the cluster writes data format " +
                      std::to_string(format->raw()) + ", but this release needs " +
                      std::to_string(directory::kOldestWrittenFormat.raw()) +
                      "; upgrade the cluster first (upgrade.md in the manual)";
  return response;
}

std::optional<life::SurveyReport> RequestSurvey(Meeting& meeting, const Meeting::Place& place,
                                                const life::SurveyRequest& request) {
  return life::DecodeSurveyReport(
      meeting
          .Ask(place, Meeting::Subject::kJoin, life::EncodeSurveyRequest(request), kRequestTimeout)
          .answer);
}

void PeerErrorLog::Log(const Meeting::Place& place, const std::string& error) {
  // An undecided node sends no error between two rejections.
  if (error.empty() || std::exchange(logged_[place.address], error) == error) return;
  log::Error(error, {{"other", place.address}});
}

}  // namespace tern::bootstrap
