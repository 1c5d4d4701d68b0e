// The figures that one node sends to another, and their bytes (broker/store/forward/FORMAT.md).
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/tenancy/usage/figures.h"

namespace tern::tenancy {

struct Report {
  struct Row {
    std::string_view tenant;
    std::uint64_t tenant_id = 0;
    std::uint64_t version = 0;       // of `figures`
    std::uint64_t acknowledged = 0;  // the newest version of the receiver's that the sender has
    bool wants_reply = false;
    Figures figures = {};
  };

  // Incarnations, which are unique in the cluster.
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::vector<Row> rows = {};
};

[[nodiscard]] std::vector<std::uint8_t> EncodeReport(const Report& report);
// Nothing if the bytes are no report. The names point into them.
[[nodiscard]] std::optional<Report> DecodeReport(std::span<const std::uint8_t> bytes);

}  // namespace tern::tenancy
