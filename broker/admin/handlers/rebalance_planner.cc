#include "broker/admin/handlers/rebalance_planner.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

namespace tern::admin {
namespace {

// A connection's age is known to a second. After this delay, a moved client cannot pass for one
// that was connected before the rebalance.
constexpr auto kFirstBatchDelay = std::chrono::seconds(2);
constexpr std::uint32_t kFirstBatchMin = 10;
constexpr std::uint32_t kBatchStepsMax = 10;
constexpr const char* kClientsReturn =
    "clients return to the same nodes; check that the load balancer reaches every node and does "
    "not pin clients to one";

}  // namespace

std::vector<std::uint32_t> RebalancePlanner::Step(std::chrono::milliseconds elapsed,
                                                  const std::vector<NodeLoad>& nodes) {
  std::vector<std::uint32_t> counts(nodes.size());
  if (nodes.empty()) Stop("no node accepts clients; see ternctl health");
  if (disconnected_ + pending_.size() > 0 &&
      !std::ranges::equal(nodes, nodes_, {}, &NodeLoad::name, &NodeLoad::name)) {
    Stop("the set of serving nodes has changed; rebalance again when it is stable");
  }
  if (!is_running()) return counts;
  nodes_ = nodes;
  if (pending_.empty() && CheckReconnects(elapsed)) PlanBatch(elapsed);
  for (std::uint32_t i = 0; i < options_.rate && !pending_.empty(); ++i) {
    ++counts[pending_.front()];
    pending_.pop_front();
    last_disconnect_ = elapsed;
  }
  return counts;
}

void RebalancePlanner::Stop(std::string reason) {
  if (!is_running()) return;
  state_ = State::kStopped;
  message_ = std::move(reason);
}

void RebalancePlanner::Finish(std::string message) {
  state_ = State::kDone;
  message_ = std::move(message);
}

std::uint32_t RebalancePlanner::CountClients() const {
  std::uint32_t total = 0;
  for (const NodeLoad& node : nodes_) total += node.clients;
  return total;
}

std::vector<std::uint32_t> RebalancePlanner::ListSurpluses() const {
  std::vector<std::uint32_t> surpluses;
  if (nodes_.empty()) return surpluses;
  const auto share = static_cast<std::uint32_t>(CountClients() / nodes_.size());
  std::size_t remainder = CountClients() % nodes_.size();
  for (const NodeLoad& node : nodes_) {
    std::uint32_t& surplus = surpluses.emplace_back(std::max(node.clients, share) - share);
    if (surplus == 0 || remainder == 0) continue;
    --surplus;
    --remainder;
  }
  return surpluses;
}

std::uint32_t RebalancePlanner::CountSurplus() const {
  const std::vector<std::uint32_t> surpluses = ListSurpluses();
  return std::accumulate(surpluses.begin(), surpluses.end(), 0U);
}

bool RebalancePlanner::IsBalanced() const {
  const double mean = CountClients() / static_cast<double>(nodes_.size());
  return std::ranges::all_of(nodes_, [mean](const NodeLoad& node) {
    return std::abs(node.clients - mean) <= std::max(2.0, mean / 20);
  });
}

// Compares totals, because a client may come back with another identifier.
bool RebalancePlanner::CheckReconnects(std::chrono::milliseconds elapsed) {
  const std::uint32_t away = std::min(
      batch_size_, clients_before_batch_ - std::min(clients_before_batch_, CountClients()));
  if (away <= batch_size_ / 20) return true;
  const std::string clients =
      std::to_string(away) + " of the last " + std::to_string(batch_size_) + " clients";
  message_ = "waiting for " + clients + " to reconnect";
  if (elapsed - last_disconnect_ >= options_.reconnect_timeout) {
    Stop(clients + " did not reconnect within " +
         std::to_string(options_.reconnect_timeout.count()) +
         " s; check the clients and the load balancer, or raise the reconnect timeout");
  }
  return false;
}

// A random load balancer sends only one client in N to an empty node. A quarter of that counts as
// progress, over enough clients to rule out bad luck.
bool RebalancePlanner::CheckProgress() {
  const std::size_t expected = (disconnected_ - checked_disconnected_) / nodes_.size();
  if (expected < 10) return true;
  checked_disconnected_ = disconnected_;
  const std::uint32_t before = std::exchange(checked_surplus_, CountSurplus());
  return checked_surplus_ + expected / 4 <= before;
}

void RebalancePlanner::PlanBatch(std::chrono::milliseconds elapsed) {
  if (IsBalanced()) return Finish("the clients are balanced");
  if (elapsed < kFirstBatchDelay) return;
  if (disconnected_ == 0) initial_surplus_ = checked_surplus_ = CountSurplus();
  std::vector<std::uint32_t> quotas = ListSurpluses();
  for (std::size_t i = 0; i < quotas.size(); ++i) {
    quotas[i] = std::min(quotas[i], nodes_[i].movable);
  }
  clients_before_batch_ = CountClients();
  // A batch of 1 % stands out from the clients that come and go anyway.
  batch_size_ =
      std::min({std::max({kFirstBatchMin, clients_before_batch_ / 100, 2 * batch_size_}),
                kBatchStepsMax * options_.rate, std::accumulate(quotas.begin(), quotas.end(), 0U)});
  if (batch_size_ == 0 || !CheckProgress()) {
    // A random load balancer leaves up to about this surplus by chance.
    const auto noise = static_cast<std::uint32_t>(std::sqrt(CountClients() * nodes_.size()));
    const std::uint32_t surplus = CountSurplus();
    if (surplus >= initial_surplus_ || surplus > std::max(initial_surplus_ / 4, noise))
      return Stop(kClientsReturn);
    return Finish("the surplus has shrunk; the load balancer spreads clients no better");
  }
  message_ = "disconnecting clients";
  while (pending_.size() < batch_size_) {
    const auto largest = std::ranges::max_element(quotas);
    --*largest;
    pending_.push_back(static_cast<std::size_t>(largest - quotas.begin()));
  }
}

}  // namespace tern::admin
