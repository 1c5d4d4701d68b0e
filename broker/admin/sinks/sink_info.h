// Sinks as the API and the problem list show them. Pure.
#pragma once

#include <map>
#include <string>

#include "broker/admin/streams/stream_info.h"
#include "ternmq/admin/v1/problems.pb.h"
#include "ternmq/admin/v1/sinks.pb.h"

namespace tern::admin {

// By node.
using SinkReports = std::map<std::string, ternmq::admin::v1::SinkReport>;

[[nodiscard]] ternmq::admin::v1::SinkInfo ShowSink(const StreamStatus& status,
                                                   const SinkReports& reports,
                                                   const streams::Queue& sink);

// Of the partitions that `node` leads. StreamProblems finds those that queues have too.
void FindSinkProblems(const StreamStatus& status, const std::string& node,
                      const ternmq::admin::v1::SinkReport& report,
                      ternmq::admin::v1::NodeFindings& findings);

}  // namespace tern::admin
