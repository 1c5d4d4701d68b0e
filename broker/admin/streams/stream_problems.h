// Finds the problems of the streams and queues in the shards that a node leads. Pure. Several nodes
// may find the same problem, so its message has no figures.
#pragma once

#include <cstdint>
#include <map>

#include "broker/admin/streams/stream_info.h"
#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

class StreamProblems {
 public:
  void Check(const StreamStatus& status, ternmq::admin::v1::NodeFindings& findings);

 private:
  struct Loss {
    std::uint64_t count = 0;
    std::uint64_t listed_until_us = 0;
  };
  using Losses = std::map<streams::PartitionKey, Loss>;

  struct Progress {
    std::uint64_t finished = 0;
    std::uint64_t since_us = 0;  // when that count was first seen
  };

  // Returns whether the queue has lost a message lately.
  bool TrackLosses(const StreamStatus& status, const streams::Queue& queue, const Losses& before);

  // Returns for how many seconds the queue has had a backlog and finished nothing.
  double TrackProgress(const StreamStatus& status, streams::Id id,
                       const ternmq::admin::v1::QueueInfo& info);

  Losses losses_;
  std::map<streams::Id, Progress> progress_;
  streams::Id last_id_ = streams::kNever;  // at the previous check
};

}  // namespace tern::admin
