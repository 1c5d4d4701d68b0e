#include "cluster/life/survey.h"

#include <algorithm>
#include <set>

#include "cluster/raft/core.h"
#include "storage/base/fields.h"

namespace tern::life {
namespace {

// Join requests and their answers begin with 1.
constexpr std::uint8_t kSurveyTag = 2;

}  // namespace

std::vector<std::uint8_t> EncodeSurveyRequest(const SurveyRequest& request) {
  FieldWriter out;
  out.Put(kSurveyTag);
  out.Append(request.cluster);
  out.Append(request.disk);
  out.Put(request.round);
  return out.Take();
}

std::optional<SurveyRequest> DecodeSurveyRequest(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kSurveyTag);
  SurveyRequest request;
  in.Fill(request.cluster);
  in.Fill(request.disk);
  request.round = in.Get<std::uint64_t>();
  if (!in.Complete()) return std::nullopt;
  return request;
}

std::vector<std::uint8_t> EncodeSurveyReport(const SurveyReport& report) {
  FieldWriter out;
  out.Put(kSurveyTag);
  out.Put(report.boot.number);
  out.Put(report.boot.nonce);
  out.Put(static_cast<std::uint8_t>(report.is_down));
  out.Put(static_cast<std::uint32_t>(report.groups.size()));
  for (const std::uint16_t group : report.groups) out.Put(group);
  if (report.shards != 0) out.Put(report.shards);
  return out.Take();
}

std::optional<SurveyReport> DecodeSurveyReport(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  in.Demand(in.Get<std::uint8_t>() == kSurveyTag);
  SurveyReport report;
  report.boot.number = in.Get<std::uint64_t>();
  report.boot.nonce = in.Get<std::uint64_t>();
  const auto is_down = in.Get<std::uint8_t>();
  in.Demand(is_down <= 1);
  report.is_down = is_down == 1;
  report.groups.resize(in.GetCount(sizeof(std::uint16_t)));
  for (std::uint16_t& group : report.groups) group = in.Get<std::uint16_t>();
  if (in.left() != 0) {
    report.shards = in.Get<std::uint16_t>();
    in.Demand(report.shards != 0 && report.shards <= directory::kShardsMax);
  }
  if (!in.Complete()) return std::nullopt;
  return report;
}

bool HasLiveQuorum(const raft::Core& core,
                   const std::function<bool(std::uint64_t replica)>& is_live) {
  const raft::Status status = core.GetStatus();
  // A leader knows what is committed only after it has committed an entry of its own term.
  if (status.role != raft::Role::kLeader || core.TermAt(status.committed) != status.term) {
    return false;
  }
  const auto& voters = core.LatestMembership().voters;
  const auto complete = std::ranges::count_if(voters, [&](raft::ReplicaId voter) {
    const raft::Progress* const progress = core.tracker().Find(voter);
    return progress != nullptr && progress->match() >= status.committed && is_live(voter.raw());
  });
  return 2 * complete > std::ssize(voters);
}

bool ProvesRollback(const SurveyReport& report, const directory::BootId& own) {
  return report.boot != own && report.boot.number >= own.number;
}

std::string ExplainWhyDataIsNeeded(std::span<const SurveyReport> reports, std::uint16_t shards) {
  if (reports.empty()) return "no other node answers, or the cluster writes a format below 12";
  std::set<std::uint16_t> covered;
  bool is_down = true;
  for (const SurveyReport& report : reports) {
    shards = std::max(shards, report.shards);
    // Otherwise the responder may have counted this node as live.
    if (report.is_down) covered.insert(report.groups.begin(), report.groups.end());
    is_down = is_down && (report.is_down || report.groups.empty());
  }
  if (!is_down) return "the cluster has not declared this node down";
  for (std::uint16_t group = 0; group <= shards; ++group) {
    if (covered.contains(group)) continue;
    return "the other nodes have no quorum for " +
           (group == 0 ? "the cluster directory" : "shard " + std::to_string(group - 1));
  }
  return {};
}

std::vector<std::uint8_t> SurveyDesk::Answer(const SurveyRequest& request) {
  const std::scoped_lock lock(mutex_);
  if (surveys_.size() >= directory::kNodesMax && !surveys_.contains(request.disk)) surveys_.clear();
  Survey& survey = surveys_[request.disk];
  if (survey.request != request) survey = {request};
  return survey.report ? EncodeSurveyReport(*survey.report) : std::vector<std::uint8_t>();
}

void SurveyDesk::Evaluate(
    const std::function<std::optional<SurveyReport>(const SurveyRequest&)>& make_report,
    std::uint32_t loop, std::uint32_t loops) {
  const std::scoped_lock lock(mutex_);
  for (auto& [disk, survey] : surveys_) {
    if (survey.parts.contains(loop)) continue;
    if (const auto part = make_report(survey.request)) survey.parts[loop] = *part;
    if (survey.parts.size() < loops) continue;
    SurveyReport& whole = survey.report.emplace(SurveyReport{survey.parts[loop].boot, true, {}});
    for (const auto& [number, part] : survey.parts) {
      whole.shards = std::max(whole.shards, part.shards);
      whole.is_down = whole.is_down && part.is_down;
      whole.groups.insert(whole.groups.end(), part.groups.begin(), part.groups.end());
    }
  }
}

}  // namespace tern::life
