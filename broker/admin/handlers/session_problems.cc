#include "broker/admin/handlers/session_problems.h"

#include <algorithm>
#include "broker/admin/overview/problem_kinds.h"
#include "broker/mqtt/utf8.h"
#include "broker/store/leader/stuck_sessions.h"

namespace tern::admin {

ternmq::admin::v1::NodeFindings FindSessionProblems(const replica::StoreView& shards) {
  constexpr std::size_t kTopicBytesMax = 256;
  ternmq::admin::v1::NodeFindings findings;
  std::string topic;
  for (const replica::ShardView& shard : shards.own()) {
    if (topic.empty()) topic = mqtt::TruncateUtf8(shard.FindJammingTopic(), kTopicBytesMax);
    for (const replica::StuckSession& stuck : shard.ListStuckSessions()) {
      *findings.add_items() =
          MakeProblem(problem::kSessionStuck, stuck.client_id,
                      "the client keeps disconnecting without acknowledging the same message" +
                          (stuck.topic.empty() ? "" : ", on topic " + stuck.topic));
    }
  }
  // Its failover takes about a second, and its split about two.
  constexpr std::uint64_t kLargeShardSessions = 250'000;
  if (std::ranges::any_of(shards.own(), [](const replica::ShardView& shard) {
        return shard.leads() && shard.state().totals().sessions > kLargeShardSessions;
      })) {
    *findings.add_items() = MakeProblem(
        problem::kShardLarge, {},
        "a shard has more than 250,000 sessions, so its failovers are slow; split the shards");
  }
  if (!topic.empty()) {
    *findings.add_items() =
        MakeProblem(problem::kRetainedControlCharacter, topic,
                    "the retained topic " + topic +
                        " has a character at which libmosquitto disconnects; there may be more");
  }
  return findings;
}

}  // namespace tern::admin
