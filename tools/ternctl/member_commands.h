// The commands on cluster members that need more than one API call.
#pragma once

#include <optional>
#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct MemberArguments {
  std::string node;
  bool force = false;
  std::optional<bool> wait;  // unset: only on a terminal
};

// The response of GET /cluster/members. A standalone node is reported as the only member.
[[nodiscard]] Json ListMembers(const AdminPort& port);

[[nodiscard]] Answer DrainMember(const AdminPort& port, const MemberArguments& arguments,
                                 Output output);
// Refuses to reduce fault tolerance unless forced.
[[nodiscard]] Answer RemoveMember(const AdminPort& port, const MemberArguments& arguments,
                                  Output output);

}  // namespace tern::ctl
