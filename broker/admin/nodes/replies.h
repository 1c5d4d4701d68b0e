// What several nodes have responded to one method.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "broker/admin/api/outcome.h"
#include "broker/admin/nodes/node_list.h"

namespace tern::admin {

template <typename Request, typename Response>
struct NodeCall {
  std::string node;
  Request request;
  Response response = {};  // empty unless it is done
  Outcome outcome = {};

  [[nodiscard]] bool done() const { return outcome.done(); }
};

// Adds a row to the response's field `missing`.
void AddMissing(const std::string& node, const Outcome& outcome, auto& response) {
  auto& missing = *response.add_missing();
  missing.set_node(node);
  missing.set_reason(outcome.sentence());
}

template <typename Request, typename Response>
struct Replies : std::vector<NodeCall<Request, Response>> {
  using Reply = NodeCall<Request, Response>;

  Outcome listing;                     // If the nodes could not be listed, none was called.
  std::vector<NodeList::Member> down;  // These were not called.

  // Succeeds if any node did. What is wrong with the request says more than an unreachable node.
  Outcome RequireAny() const {
    Outcome failure = listing;
    for (const Reply& reply : *this) {
      if (reply.done()) return {};
      const Outcome::Kind kind = failure.kind();
      if (kind != Outcome::Kind::kInvalid && kind != Outcome::Kind::kConflict) {
        failure = reply.outcome;
      }
    }
    return failure;
  }

  // Null if every node that was called has succeeded.
  [[nodiscard]] const Reply* FindFailure() const {
    const auto found = std::ranges::find_if_not(*this, &Reply::done);
    return found == this->end() ? nullptr : &*found;
  }

  void AddMissing(auto& response) const {
    for (const Reply& reply : *this) {
      if (!reply.done()) admin::AddMissing(reply.node, reply.outcome, response);
    }
  }

  // For a lookup that has succeeded nowhere: `subject` may be on a node that did not respond.
  Outcome ExplainNotFound(const std::string& subject) const {
    for (const Reply& reply : *this) {
      if (this->size() == 1 || reply.outcome.kind() == Outcome::Kind::kNotFound) continue;
      return {reply.outcome.kind(), subject + " was not found, but node " + reply.node +
                                        " could not be queried: " + reply.outcome.sentence()};
    }
    return RequireAny();
  }
};

}  // namespace tern::admin
