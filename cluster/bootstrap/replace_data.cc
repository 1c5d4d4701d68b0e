#include "cluster/bootstrap/replace_data.h"

#include <map>
#include <memory>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "cluster/bootstrap/cluster_file.h"
#include "cluster/bootstrap/discovery.h"
#include "storage/base/log.h"
#include "storage/home/set_aside.h"

namespace tern::bootstrap {
namespace {

// Earlier data is never deleted, so a failing disk must not go on producing more.
constexpr std::size_t kDamagedCopiesMax = 2;
// Time for the other nodes to evaluate a survey request.
constexpr auto kSurveyPause = std::chrono::milliseconds(500);
constexpr auto kSurveyReminderInterval = std::chrono::minutes(1);

class QuorumSurvey {
 public:
  QuorumSurvey(const Options& options, const life::Card& card) : options_(options), card_(card) {
    if (const Status open = peer::Meeting::OpenToAsk(options.tls, meeting_); !open.ok()) {
      throw std::runtime_error(open.sentence());
    }
    AddMembers(*card.record);
  }

  // Blocks for one round. Returns why the data is still needed, or an empty string.
  [[nodiscard]] std::string RunRound() {
    const std::vector<peer::Meeting::Place> seeds = ResolveSeeds(options_.seeds);
    std::map<std::string, peer::Meeting::Place> places = members_;
    for (const peer::Meeting::Place& seed : seeds) places[seed.address] = seed;
    const life::SurveyRequest request{card_.record->cluster, card_.self.disk, random_()};
    // The first request starts the evaluation, and the second fetches its result.
    std::erase_if(places, [&](const auto& place) { return !RefreshMembers(place.second); });
    for (const auto& [address, place] : places) {
      static_cast<void>(RequestSurvey(*meeting_, place, request));
    }
    std::this_thread::sleep_for(kSurveyPause);
    std::vector<life::SurveyReport> reports;
    for (const auto& [address, place] : places) {
      if (auto report = RequestSurvey(*meeting_, place, request)) reports.push_back(*report);
    }
    std::string obstacle = life::ExplainWhyDataIsNeeded(reports, card_.record->shards);
    if (!obstacle.empty()) return obstacle;
    // An empty node finds its cluster through the seeds alone, or bootstraps a second one.
    for (const peer::Meeting::Place& seed : seeds) {
      if (places.contains(seed.address)) return {};
    }
    return "no node in cluster.seeds answers";
  }

 private:
  void AddMembers(const life::Record& record) {
    for (const life::Founder& node : record.founders) {
      if (node.disk != card_.self.disk) members_[node.name] = MakePlace(node.address);
    }
  }

  // Learns the current members, which may lead shards. False if the node does not answer.
  bool RefreshMembers(const peer::Meeting::Place& place) {
    const life::Record& record = *card_.record;
    const std::optional<life::Admission> admission = RequestAdmission(
        *meeting_, place, {card_.self, record.shards, options_.formats, record.cluster});
    if (!admission) return false;
    if (admission->loss != life::Loss::kNone) RejectDataDirectory(admission->refusal);
    if (admission->record) AddMembers(*admission->record);
    return true;
  }

  const Options& options_;
  const life::Card& card_;
  std::unique_ptr<peer::Meeting> meeting_;
  std::map<std::string, peer::Meeting::Place> members_;  // by name
  std::mt19937_64 random_{std::random_device()()};
};

std::string ExplainWhyMoveIsRefused(disk::Files& files, const life::Card& card) {
  std::size_t copies = 0;
  const Status status = home::CountDamagedCopies(files, card.self.disk, copies);
  if (!status.ok()) return status.sentence();
  if (copies < kDamagedCopiesMax) return {};
  return std::to_string(copies) + " earlier copies are in " + files.Describe("damaged-*") +
         "; check the disk, and move them out of the data directory";
}

}  // namespace

std::string ReplaceDamagedData(const Options& options, disk::Files& files,
                               const DamagedMember& member, const std::function<bool()>& stopped,
                               const ReportPhase& report) {
  using Clock = std::chrono::steady_clock;
  std::string obstacle = ExplainWhyMoveIsRefused(files, member.card);
  if (!obstacle.empty()) return obstacle;
  log::Error(member.problem + ". The node rejoins empty once the other nodes hold everything");
  report("waiting to replace damaged data");
  QuorumSurvey survey(options, member.card);
  const Clock::time_point begun = Clock::now();
  Clock::time_point remind_at;
  for (std::string logged; !(obstacle = survey.RunRound()).empty();) {
    if (stopped()) throw Stopped();
    const Clock::time_point now = Clock::now();
    if (member.wait_max && now - begun >= *member.wait_max) return obstacle;
    if (std::exchange(logged, obstacle) == obstacle && now < remind_at) continue;
    remind_at = now + kSurveyReminderInterval;
    report("waiting to replace damaged data: " + obstacle);
    log::Warn("keeping the damaged data for now: " + obstacle);
  }
  const std::string folder = home::NameDamagedCopy(member.card.self.disk);
  const Status status = home::SetAside(files, folder, kClusterFile);
  if (!status.ok()) RejectDataDirectory(status.sentence());
  log::Warn("moved the damaged data aside; rejoining as a new, empty node",
            {{"folder", files.Describe(folder)}});
  return {};
}

}  // namespace tern::bootstrap
