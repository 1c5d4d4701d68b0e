#include "broker/admin/overview/history.h"

#include <algorithm>

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// 0 for a gap.
int RankCompleteness(const v1::HistoryPoint& point) {
  return static_cast<int>(!point.partial()) + static_cast<int>(point.has_connections()) +
         static_cast<int>(point.has_durable_sessions()) + static_cast<int>(point.has_queued()) +
         static_cast<int>(point.has_received_per_s());
}

}  // namespace

void History::Add(const v1::HistoryPoint& point, std::int64_t now_s) {
  const std::int64_t time_s = RoundDownToStep(point.time().seconds());
  const auto kept = points_.find(time_s);
  if (RankCompleteness(point) > (kept == points_.end() ? 0 : RankCompleteness(kept->second))) {
    v1::HistoryPoint& added = points_[time_s] = point;
    added.mutable_time()->Clear();
    added.mutable_time()->set_seconds(time_s);
  }
  points_.erase(points_.begin(), points_.upper_bound(now_s - kSpanSeconds));
  points_.erase(points_.upper_bound(now_s), points_.end());
}

void History::Read(std::int64_t now_s, std::uint32_t duration_s,
                   v1::GetHistoryResponse& response) const {
  response.set_step_s(kStepSeconds);
  const std::int64_t first_s =
      RoundDownToStep(now_s - std::min(duration_s, kSpanSeconds)) + kStepSeconds;
  for (std::int64_t time_s = first_s; time_s <= now_s; time_s += kStepSeconds) {
    if (const auto kept = points_.find(time_s); kept != points_.end()) {
      *response.add_points() = kept->second;
    } else if (time_s != RoundDownToStep(now_s)) {
      v1::HistoryPoint& gap = *response.add_points();
      gap.mutable_time()->set_seconds(time_s);
      gap.set_partial(true);
    }
  }
}

}  // namespace tern::admin
