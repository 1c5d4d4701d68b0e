// The message of a PublishRequest (publish_calls.cc).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/admin/calls/node_calls.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// The error for the first field that no message could have, or empty.
[[nodiscard]] std::string CheckMessageFields(const ternmq::admin::v1::PublishRequest& request,
                                             const NodeCalls& node);
// For mqtt::MessageView::properties, after that check.
[[nodiscard]] std::vector<std::uint8_t> EncodeMessageProperties(
    const ternmq::admin::v1::PublishRequest& request);

}  // namespace tern::admin
