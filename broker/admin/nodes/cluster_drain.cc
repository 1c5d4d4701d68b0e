// Sends every drain through the directory's leader, which takes them one at a time. Drains through
// different nodes would each see the other node still serving.
#include "broker/admin/nodes/cluster_drain.h"

#include <algorithm>

#include "broker/admin/calls/ask.h"

namespace tern::admin {

void AddClusterWideDrain(Nodes& nodes, CallTable& table) {
  namespace v1 = ternmq::admin::v1;
  constexpr char kMethod[] = "DrainMember";
  table.Add<v1::DrainMemberRequest, v1::DrainMemberResponse>(
      kMethod,
      [&nodes, drain_here = table.FindMethod(kMethod)->run](
          v1::DrainMemberRequest request, v1::DrainMemberResponse& response) -> Outcome {
        const auto members = nodes.Up();
        if (!members) return TooSlow();
        const auto leader = std::ranges::find_if(*members, &Nodes::Place::leads);
        if (request.force() || leader == members->end()) return drain_here(request, response);
        Outcome outcome = nodes.RunOn(leader->name, "DrainMember", request, response);
        if (outcome.kind() == Outcome::Kind::kConflict) return outcome;
        // Returns when this node's directory has it too. If the leader has failed, this node checks
        // by itself and waits for the next one.
        request.set_force(outcome.done());
        return drain_here(request, response);
      });
}

}  // namespace tern::admin
