#include "broker/admin/handlers/session_problems.h"

#include "broker/admin/overview/problem_kinds.h"
#include "broker/store/leader/stuck_sessions.h"

namespace tern::admin {

ternmq::admin::v1::NodeFindings FindSessionProblems(const replica::StoreView& shards) {
  constexpr int kListedMax = 10;
  ternmq::admin::v1::NodeFindings findings;
  for (const replica::ShardView& shard : shards.own()) {
    for (const replica::StuckSession& stuck : shard.ListStuckSessions()) {
      if (findings.items_size() == kListedMax) return findings;
      *findings.add_items() =
          MakeProblem(problem::kSessionStuck, stuck.client_id,
                      "the client keeps disconnecting without acknowledging the same message" +
                          (stuck.topic.empty() ? "" : ", on topic " + stuck.topic));
    }
  }
  return findings;
}

}  // namespace tern::admin
