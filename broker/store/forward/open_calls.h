// The calls for streams that a ShardProxy has to repeat to a new leader, and the jobs that the
// members of queues hold.
//
// They may stay open for long, so they do not count among the proxy's unanswered requests. Each
// subscription has one per partition.

#pragma once

#include <absl/container/btree_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/store/protocol/request.h"
#include "broker/streams/calls.h"

namespace tern::replica {

class OpenCalls {
 public:
  // `is_sent`: a leader gets the request now.
  void Add(const request::StreamCall& request, bool is_sent);
  // False if the call is not open.
  [[nodiscard]] bool Accept(net::ConnectionHandle connection, const streams::Reply& reply);
  // For a new leader, who must get them.
  [[nodiscard]] std::vector<request::StreamCall> TakeRepeats();
  // Those for the sessions of these connections go to the calls of another shard.
  void MoveSessionCalls(absl::FunctionRef<bool(net::ConnectionHandle)> is_moved, OpenCalls& to);
  void Clear() { calls_.clear(); }

 private:
  struct Open {
    std::shared_ptr<const streams::Call> last;
    // Of a member.
    std::uint32_t room = 0;  // that has no reply yet
    absl::btree_set<streams::Job> held;
    std::vector<streams::call::Work::Result> unsent;
  };

  std::map<std::pair<std::uint64_t, std::uint64_t>, Open> calls_;  // by connection and ID
};

}  // namespace tern::replica
