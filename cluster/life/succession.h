// Fences the members of a cluster that ternmq --force-new-cluster has replaced. The new cluster's
// ID is derived from the old one's (FORMAT.md), so each of its nodes recognises them.
#pragma once

#include <optional>

#include "cluster/life/admission.h"

namespace tern::life {

// The ID of a cluster that replaces `old`. `random` is a freshly drawn ID.
[[nodiscard]] directory::ClusterId DeriveSuccessorId(const directory::ClusterId& old,
                                                     const directory::ClusterId& random);

// The final rejection of `asker`, if `own` has replaced its cluster by one or more recoveries.
[[nodiscard]] std::optional<Admission> FenceOldMember(const directory::ClusterId& own,
                                                      const Newcomer& asker);

}  // namespace tern::life
