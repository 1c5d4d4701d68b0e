// One step of a scan over the sessions of all shards, on the leader of the cursor's shard.
#pragma once

#include <optional>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/record_pages.h"
#include "ternmq/admin/v1/tenants.pb.h"

namespace tern::admin {

[[nodiscard]] inline Outcome ReportShardLeaderChange() {
  return {Outcome::Kind::kUnavailable, "the leader of a shard is changing; retry later"};
}

// `step` takes the cursor as a RecordPlace, and advances it.
template <typename Step>
Outcome AdvanceShardScan(NodeCalls& node, ternmq::admin::v1::TenantScan& scan, const Step& step) {
  const std::uint32_t shards = node.store().shards();
  std::optional<RecordPlace> place = ParseRecordPlace(scan.cursor());
  if (!place || place->shard >= shards) return {Outcome::Kind::kInvalid, "cursor: invalid"};
  Outcome outcome = step(*place);
  scan.set_cursor(place->shard < shards ? TextOf(*place) : "");
  return outcome;
}

}  // namespace tern::admin
