// Whether a cluster can double its shards. Pure.

#pragma once

#include <string>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// Sets the numbers of shards in `plan` from its nodes. Returns why the split is refused; empty if
// it is not.
[[nodiscard]] std::string CheckSplit(const ternmq::admin::v1::SplitShardsRequest& request,
                                     ternmq::admin::v1::SplitShardsResponse& plan);

}  // namespace tern::admin
