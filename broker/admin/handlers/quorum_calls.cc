#include "broker/admin/handlers/quorum_calls.h"

#include <algorithm>
#include <string>

#include "broker/admin/calls/ask.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

void CorrectMembers(const QuorumStatus& status, ternmq::admin::v1::ListMembersResponse& response) {
  response.set_quorum_problem(status.problem);
  if (!status.lost) return;
  for (ternmq::admin::v1::Member& member : *response.mutable_members()) {
    member.set_leads(false);
    const bool alive = member.state() == "up" || member.state() == "joining";
    if (alive && std::ranges::count(status.unreachable, member.name()) != 0) {
      member.set_state("down");
    }
  }
}

}  // namespace

Outcome RunAndReportQuorum(const QuorumWatch& quorum, const Call& call,
                           google::protobuf::Message& response,
                           const std::function<Outcome()>& run) {
  using Kind = Outcome::Kind;
  namespace api = ternmq::admin::v1;
  // A change of membership would be judged by an outdated directory, and then time out.
  if (call.changes() && call.path.front() == "cluster") {
    const QuorumStatus before = quorum.GetStatus();
    if (before.lost) return {Kind::kUnavailable, before.problem};
  }
  Outcome outcome = run();
  if (outcome.kind() == Kind::kTimeout || outcome.kind() == Kind::kUnavailable) {
    const std::string problem = quorum.GetStatus().problem;
    if (problem.empty()) return outcome;
    const bool guesses = outcome.sentence() == TooSlow().sentence();
    return {outcome.kind(), (guesses ? "the call timed out" : outcome.sentence()) + "; " + problem};
  }
  if (call.method->output_type() == api::ListMembersResponse::descriptor()) {
    CorrectMembers(quorum.GetStatus(), static_cast<api::ListMembersResponse&>(response));
  } else if (call.method->output_type() == api::GetClusterStatusResponse::descriptor()) {
    static_cast<api::GetClusterStatusResponse&>(response).set_quorum_problem(
        quorum.GetStatus().problem);
  }
  return outcome;
}

}  // namespace tern::admin
