// The problems of subscribers that only their store leader sees.
#pragma once

#include "broker/store/store_view.h"
#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

// On the thread of `shards`.
[[nodiscard]] ternmq::admin::v1::NodeFindings FindSessionProblems(const replica::StoreView& shards);

}  // namespace tern::admin
