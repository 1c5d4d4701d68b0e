#include "broker/admin/handlers/split_check.h"

#include <algorithm>
#include <vector>

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include "cluster/directory/types.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;

void CheckRoom(const v1::SplitNode& node, std::vector<std::string>& shortages) {
  const auto check = [&](std::string_view resource, std::uint64_t needed, std::uint64_t spare,
                         const std::string& remedy) {
    if (spare != 0 && needed <= spare) return;
    shortages.push_back(absl::StrCat("node ", node.node(), " needs ", needed / kMiB + 1, " MiB of ",
                                     std::string(resource), " for the split, and has ",
                                     spare / kMiB, " MiB to spare; ", remedy));
  };
  const std::uint64_t needed = node.memory_needed_bytes();
  // Memory use varies, and a node keeps more in its caches once it has a larger budget.
  const std::uint64_t margin = std::max(needed / 4, 16 * kMiB);
  const std::uint64_t missing = needed - std::min(needed, node.memory_spare_bytes()) + margin;
  // Only four fifths of the budget count as spare, because publishers are slowed down above that.
  check("memory", needed, node.memory_spare_bytes(),
        absl::StrCat("raise its node.memory by ", missing * 5 / 4 / kMiB + 1,
                     " MiB, which needs only a reload"));
  check("disk space", node.disk_needed_bytes(), node.disk_spare_bytes(),
        "free some, or enlarge the disk");
}

std::string CheckSettings(const v1::SplitShardsResponse& plan) {
  const auto all_have = [&plan](std::uint32_t shards) {
    return std::all_of(plan.nodes().begin(), plan.nodes().end(),
                       [shards](const auto& node) { return node.configured_shards() == shards; });
  };
  if (all_have(plan.target_shards())) return {};
  const std::string remedy = absl::StrCat("set it to ", plan.target_shards(),
                                          " on every node, and restart them one by one");
  if (all_have(plan.shards())) {
    return absl::StrCat("the cluster already has the ", plan.shards(),
                        " shards of cluster.shards; to double them, ", remedy);
  }
  const std::string settings =
      absl::StrJoin(plan.nodes(), ", ", [](std::string* out, const v1::SplitNode& node) {
        absl::StrAppend(out, node.configured_shards(), " on ", node.node());
      });
  return absl::StrCat("a split doubles the cluster's ", plan.shards(),
                      " shards, but cluster.shards is ", settings, "; to split them, ", remedy,
                      "; to keep them, set it to ", plan.shards());
}

}  // namespace

std::string CheckSplit(const v1::SplitShardsRequest& request, v1::SplitShardsResponse& plan) {
  for (const v1::SplitNode& node : plan.nodes()) {
    if (node.target_shards() > node.shards()) {
      return absl::StrCat("a split is in progress, with ", node.shards(), " of ",
                          node.target_shards(), " shards; see ternctl cluster shards");
    }
    plan.set_shards(std::max(plan.shards(), node.shards()));
  }
  plan.set_target_shards(2 * plan.shards());
  if (request.has_shards() && request.shards() != plan.shards())
    return absl::StrCat("the cluster has ", plan.shards(), " shards, not ", request.shards());
  if (plan.target_shards() > directory::kShardsMax) {
    return absl::StrCat("a cluster has at most ", directory::kShardsMax, " shards, so its ",
                        plan.shards(), " cannot be doubled");
  }
  if (std::string obstacle = CheckSettings(plan); !obstacle.empty()) return obstacle;
  std::vector<std::string> shortages;
  for (const v1::SplitNode& node : plan.nodes()) CheckRoom(node, shortages);
  return absl::StrJoin(shortages, "; ");
}

}  // namespace tern::admin
