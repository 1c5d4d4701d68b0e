// Resolves seeds and sends join requests.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/bootstrap/options.h"
#include "cluster/life/admission.h"
#include "cluster/peer/meeting.h"

namespace tern::bootstrap {

// A starting node contacts its seeds in rounds.
inline constexpr auto kRequestTimeout = std::chrono::milliseconds(500);
inline constexpr auto kRetryPause = std::chrono::milliseconds(100);
inline constexpr auto kLogInterval = std::chrono::seconds(5);

// One name may resolve to many nodes, or to none.
[[nodiscard]] std::vector<peer::Meeting::Place> ResolveSeeds(const std::vector<SeedAddress>& seeds);

// `address` is host:port, as a node advertises it.
[[nodiscard]] peer::Meeting::Place MakePlace(const std::string& address);

// Nothing if the node is unreachable or its response cannot be decoded. Sets `handshake_failed` if
// the node listens but the handshake fails.
[[nodiscard]] std::optional<life::Admission> RequestAdmission(peer::Meeting& meeting,
                                                              const peer::Meeting::Place& place,
                                                              const life::Newcomer& newcomer,
                                                              bool* handshake_failed = nullptr);

// The same for a node that is no member yet. A cluster of an older format would admit it, although
// it could never serve there, so that cluster is not asked and the result is a refusal.
[[nodiscard]] std::optional<life::Admission> RequestFirstAdmission(
    peer::Meeting& meeting, const peer::Meeting::Place& place, const life::Newcomer& newcomer);

// Nothing if the node is unreachable, or has not evaluated `request` yet.
[[nodiscard]] std::optional<life::SurveyReport> RequestSurvey(peer::Meeting& meeting,
                                                              const peer::Meeting::Place& place,
                                                              const life::SurveyRequest& request);

// Requests are retried, so this logs a peer's error only when it changes.
class PeerErrorLog {
 public:
  // Ignores an empty error.
  void Log(const peer::Meeting::Place& place, const std::string& error);

 private:
  std::map<std::string, std::string> logged_;  // by address
};

}  // namespace tern::bootstrap
