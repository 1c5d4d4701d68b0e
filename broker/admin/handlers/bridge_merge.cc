#include "broker/admin/handlers/bridge_merge.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// As Node::WhyBridgesAreBlocked() words them, in every release.
constexpr std::string_view kBlockedByDrain = "this node is drained";
constexpr std::string_view kBlockedAsArbiter = "this node is an arbiter";

// A state that only a newer node knows ranks highest.
std::ptrdiff_t RankBridgeState(std::string_view state) {
  constexpr std::array<std::string_view, 7> kOrder{
      "", "unconfigured", "blocked", "standby", "disconnected", "connecting", "connected"};
  return std::ranges::find(kOrder, state) - kOrder.begin();
}

void AddBridgeTraffic(const v1::BridgeTraffic& part, v1::BridgeTraffic& sum) {
  sum.set_messages(sum.messages() + part.messages());
  sum.set_bytes(sum.bytes() + part.bytes());
  for (const v1::BridgeTraffic::Drop& drop : part.drops()) {
    auto& drops = *sum.mutable_drops();
    const auto same = std::find_if(drops.begin(), drops.end(), [&drop](const auto& known) {
      return known.reason() == drop.reason();
    });
    if (same == drops.end()) {
      *sum.add_drops() = drop;
    } else {
      same->set_count(same->count() + drop.count());
    }
  }
}

}  // namespace

void MergeBridge(const v1::Bridge& report, v1::Bridge& merged) {
  if (RankBridgeState(report.state()) > RankBridgeState(merged.state())) {
    merged.set_name(report.name());
    merged.set_state(report.state());
    merged.set_node(report.node());
    merged.set_address(report.address());
    merged.set_protocol(report.protocol());
    merged.clear_since();
    if (report.has_since()) *merged.mutable_since() = report.since();
    merged.set_last_error(report.last_error());
    merged.set_client_id(report.client_id());
    merged.set_state_topic(report.state_topic());
    merged.set_tenant(report.tenant());
    *merged.mutable_rules() = report.rules();
  }
  if (report.state() == "blocked" && merged.last_error() == kBlockedAsArbiter) {
    merged.set_last_error(report.last_error());
  }
  if (report.has_queue()) *merged.mutable_queue() = report.queue();
  if (report.has_first_message()) *merged.mutable_first_message() = report.first_message();
  AddBridgeTraffic(report.outgoing(), *merged.mutable_outgoing());
  AddBridgeTraffic(report.incoming(), *merged.mutable_incoming());
  merged.set_connects(merged.connects() + report.connects());
  merged.set_failures(merged.failures() + report.failures());
  merged.mutable_configured_on()->MergeFrom(report.configured_on());
  merged.mutable_differs_on()->MergeFrom(report.differs_on());
}

void DescribeClusterBlockage(std::size_t nodes, v1::Bridge& merged) {
  const std::string subject = std::cmp_equal(merged.configured_on_size(), nodes)
                                  ? "all nodes"
                                  : "all nodes with this bridge";
  if (merged.last_error() == kBlockedByDrain) merged.set_last_error(subject + " are drained");
  if (merged.last_error() == kBlockedAsArbiter) merged.set_last_error(subject + " are arbiters");
}

}  // namespace tern::admin
