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

  // Returns whether the queue has lost a message lately.
  bool TrackLosses(const StreamStatus& status, const streams::Queue& queue, const Losses& before);

  Losses losses_;
  streams::Id last_id_ = streams::kNever;  // at the previous check
};

}  // namespace tern::admin
