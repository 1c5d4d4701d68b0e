// What a node that doubts its own data asks the other members: which of its boots they know, and
// whether they can do without it. It travels like a join request (FORMAT.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/directory/types.h"

namespace tern::raft {
class Core;
}  // namespace tern::raft

namespace tern::life {

struct SurveyRequest {
  directory::ClusterId cluster{};
  directory::DiskId disk{};
  // Random. A report describes a moment after the first request with this number arrived.
  std::uint64_t round = 0;

  friend bool operator==(const SurveyRequest&, const SurveyRequest&) = default;
};

struct SurveyReport {
  directory::BootId boot;  // the last one that registered with that disk
  bool is_down = false;    // that disk's node, in the responder's directory
  // Raft groups that the responder leads, and for which HasLiveQuorum() holds.
  std::vector<std::uint16_t> groups;
  std::uint16_t shards = 0;  // 0 if none has split

  friend bool operator==(const SurveyReport&, const SurveyReport&) = default;
};

[[nodiscard]] std::vector<std::uint8_t> EncodeSurveyRequest(const SurveyRequest& request);
[[nodiscard]] std::optional<SurveyRequest> DecodeSurveyRequest(std::span<const std::uint8_t> bytes);
[[nodiscard]] std::vector<std::uint8_t> EncodeSurveyReport(const SurveyReport& report);
[[nodiscard]] std::optional<SurveyReport> DecodeSurveyReport(std::span<const std::uint8_t> bytes);

// Whether `core` leads, and a majority of its voters is live and has stored every committed entry.
[[nodiscard]] bool HasLiveQuorum(const raft::Core& core,
                                 const std::function<bool(std::uint64_t replica)>& is_live);

// Whether the report proves that the process `own` runs on an older copy of its disk.
[[nodiscard]] bool ProvesRollback(const SurveyReport& report, const directory::BootId& own);

// Why the node that received `reports` must keep its data. Empty if the directory and each of
// `shards` shards have a quorum without it.
[[nodiscard]] std::string ExplainWhyDataIsNeeded(std::span<const SurveyReport> reports,
                                                 std::uint16_t shards);

// Holds requests until all shard threads have evaluated them. Thread-safe.
class SurveyDesk {
 public:
  // Empty until Evaluate() has seen this request, so it has to be repeated.
  [[nodiscard]] std::vector<std::uint8_t> Answer(const SurveyRequest& request);
  // Calls `make_report` for each request that has no report of this loop yet.
  void Evaluate(const std::function<std::optional<SurveyReport>(const SurveyRequest&)>& make_report,
                std::uint32_t loop = 0, std::uint32_t loops = 1);

 private:
  struct Survey {
    SurveyRequest request;
    std::map<std::uint32_t, SurveyReport> parts = {};  // by loop
    std::optional<SurveyReport> report = {};
  };

  std::mutex mutex_;
  std::map<directory::DiskId, Survey> surveys_;  // kNodesMax at most
};

}  // namespace tern::life
