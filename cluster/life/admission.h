// How a node that comes to a cluster which is there already is received, and what both sides say.
//
//   newcomer --Newcomer--> any member: Receive() -> asks the directory's leader for its number
//   newcomer <--Admission-- (asked again until it is admitted or refused)
//
// Values, and the desk where questions wait for the member's thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/life/record.h"
#include "cluster/life/survey.h"

namespace tern::life {

// The newest cluster format that this program supports. A feature below is used once all nodes
// support its format.
inline constexpr directory::FormatVersion kUnderstood(13);
// A cluster's only shard elects its leader like any other shard.
inline constexpr directory::FormatVersion kOnlyShardElects(13);
// From this format on, nodes probe their links (LinkMonitor).
inline constexpr directory::FormatVersion kProbesLinks(13);
// Leaders advertise route templates.
inline constexpr directory::FormatVersion kHasRouteTemplates(13);
// Shards can be split.
inline constexpr directory::FormatVersion kSplitsShards(13);
// A queue may have a prefetch, and the node of each member times its jobs.
inline constexpr directory::FormatVersion kMembersTimeJobs(13);
// Shards upgrade their streams (UpgradeStreamsEntry), and readers save offsets.
inline constexpr directory::FormatVersion kUpgradesStreams(13);
// Copies in global sessions are charged to tenants, and nodes report stored bytes by kind.
inline constexpr directory::FormatVersion kChargesTenants(13);
// A scan of retained messages carries its subscription's floor.
inline constexpr directory::FormatVersion kScansWithFloor(13);

// Whether the directory's leader leads the cluster's only shard, as nodes of release 0.8 expect.
[[nodiscard]] inline bool ShardFollowsDirectory(std::uint32_t shards,
                                                directory::FormatVersion format) {
  return shards == 1 && format < kOnlyShardElects;
}

// Who would like to be a node, or asks whether it still is one, and what it takes the cluster to
// be.
struct Newcomer {
  Founder self;
  std::uint16_t shards = 0;
  directory::FormatVersion version;
  directory::ClusterId cluster{};  // that it belongs to already; zeros: to none

  friend bool operator==(const Newcomer&, const Newcomer&) = default;
};

// Whether a disk that was a node's has lost its place, which no waiting changes.
enum class Loss : std::uint8_t {
  kNone = 0,
  kReplaced = 1,  // another one has its name; or nothing more is known
  kLeft = 2,      // its node has left the cluster
};

// Neither refused nor admitted: it waits and asks again.
struct Admission {
  std::string refusal;  // a sentence that names both sides
  Loss loss = Loss::kNone;
  std::optional<Record> record;  // admitted: the nodes as they are, the newcomer among them

  friend bool operator==(const Admission&, const Admission&) = default;
};

[[nodiscard]] std::vector<std::uint8_t> EncodeNewcomer(const Newcomer& newcomer);
[[nodiscard]] std::optional<Newcomer> DecodeNewcomer(std::span<const std::uint8_t> bytes);
[[nodiscard]] std::vector<std::uint8_t> EncodeAdmission(const Admission& admission);
[[nodiscard]] std::optional<Admission> DecodeAdmission(std::span<const std::uint8_t> bytes);

// The cluster's format, if `refusal` says that the newcomer does not support it.
[[nodiscard]] std::optional<directory::FormatVersion> FindWrittenFormat(std::string_view refusal);

// What a member whose directory is this one says. `sections`: of the store, as the founders agreed,
// and so is `spreads_retained`.
[[nodiscard]] Admission Receive(const directory::Directory& directory, std::uint16_t sections,
                                const Newcomer& newcomer, bool spreads_retained = false);

// Questions come on any thread and are answered with what the member has said of them last.
class FrontDesk {
 public:
  // Any thread. Empty for bytes that are no question.
  [[nodiscard]] std::vector<std::uint8_t> Answer(std::span<const std::uint8_t> question);
  // The member's thread: those who have asked since the last call; and what to tell one of them.
  [[nodiscard]] std::vector<Newcomer> TakeAsked();
  void Tell(const Newcomer& newcomer, Admission admission);
  // Any thread. While it is not empty, it is the answer to new nodes: what the member says rests on
  // a directory that cannot change.
  void SetQuorumProblem(std::string problem);
  [[nodiscard]] SurveyDesk& surveys() { return surveys_; }

 private:
  SurveyDesk surveys_;
  std::mutex mutex_;
  std::string quorum_problem_;
  std::map<directory::DiskId, Newcomer> asked_;     // kNodesMax at most, as the other
  std::map<directory::DiskId, Admission> answers_;  // to disks that may ask again
};

}  // namespace tern::life
