// The sentences that answer an explain call, made from the rest of its response. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

[[nodiscard]] std::string SummarizeMessage(
    const ternmq::admin::v1::ExplainMessageResponse& response,
    std::uint32_t dropped_outside_tenant = 0);
[[nodiscard]] std::string SummarizeClient(const ternmq::admin::v1::ExplainClientResponse& response);

// "1 member", "2 members".
[[nodiscard]] std::string CountNoun(std::uint64_t count, std::string_view noun);

}  // namespace tern::admin
