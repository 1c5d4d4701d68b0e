// Computes a point of the history from two consecutive overviews. Pure.
#pragma once

#include <span>

#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

// Gauges come from `now`. Rates and latencies come from each node's counters since `before`, which
// was taken `elapsed_s` earlier; they are unknown if it has no nodes. `ack_bounds` are the upper
// bounds of NodeReport.ack_buckets. The caller sets the time.
[[nodiscard]] ternmq::admin::v1::HistoryPoint MakeHistoryPoint(
    const ternmq::admin::v1::GetOverviewResponse& before,
    const ternmq::admin::v1::GetOverviewResponse& now, double elapsed_s,
    std::span<const double> ack_bounds);

}  // namespace tern::admin
