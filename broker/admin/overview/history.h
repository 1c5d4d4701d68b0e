// The cluster's figures of the last hour: a ring with one point per step. Pure; times are seconds
// since the Unix epoch.
#pragma once

#include <cstdint>
#include <map>

#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

class History {
 public:
  static constexpr std::uint32_t kStepSeconds = 10;
  static constexpr std::uint32_t kSpanSeconds = 3600;

  [[nodiscard]] static std::int64_t RoundDownToStep(std::int64_t time_s) {
    return time_s - time_s % kStepSeconds;
  }

  // Keeps the point unless its step has one that is at least as complete. Discards every point
  // outside the hour before `now_s`, so that no clock can make the ring grow.
  void Add(const ternmq::admin::v1::HistoryPoint& point, std::int64_t now_s);

  // Appends a point for each step of the last `duration_s`, with gaps. The current step is left
  // out until it has been sampled.
  void Read(std::int64_t now_s, std::uint32_t duration_s,
            ternmq::admin::v1::GetHistoryResponse& response) const;

 private:
  std::map<std::int64_t, ternmq::admin::v1::HistoryPoint> points_;  // by time
};

}  // namespace tern::admin
