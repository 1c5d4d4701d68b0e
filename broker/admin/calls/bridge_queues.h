// Reads the queues of bridges at their store leader, for the admin API and the metrics.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/api/outcome.h"
#include "broker/admin/calls/queue_reader.h"
#include "broker/store/loop/shard_loop.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

[[nodiscard]] std::string GetBridgeSessionId(std::string_view name);
[[nodiscard]] Outcome ReportUnknownBridge(const std::string& name);
// The refusal to delete a bridge that `nodes` have configured.
[[nodiscard]] Outcome ReportConfiguredBridge(const std::string& name, const std::string& nodes);

struct BridgeQueueState {
  std::string name;
  ternmq::admin::v1::BridgeQueue queue;
  bool claimed = false;  // a node runs the bridge
};
// On `loop`. Covers those of its shards that this node leads.
[[nodiscard]] std::vector<BridgeQueueState> ReadBridgeQueues(const replica::ShardLoop& loop);

struct FirstBridgeMessage {
  replica::SessionId session;
  std::uint64_t sequence = 0;
  ternmq::admin::v1::BridgeMessage message;
};
// Waits for `store`, the loop of the session. Leaves `first` empty if no message is
// undelivered. kNotFound: this node leads no queue of that name.
Outcome ReadFirstMessage(replica::ShardLoop& store, const std::string& client_id,
                         std::optional<FirstBridgeMessage>& first);

}  // namespace tern::admin
