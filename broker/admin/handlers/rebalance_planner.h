// Decides how many clients each node disconnects during one rebalance, and when it ends.
//
// The load balancer chooses where a client reconnects, so the planner works in growing batches and
// checks the effect of each on the nodes' client counts. Pure logic, for one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace tern::admin {

class RebalancePlanner {
 public:
  struct Options {
    std::uint32_t rate = 100;  // disconnects per step
    std::chrono::seconds reconnect_timeout{30};
  };
  struct NodeLoad {
    std::string name;
    std::uint32_t clients = 0;
    std::uint32_t movable = 0;  // connected since before the rebalance, so none is moved twice
  };
  enum class State : std::uint8_t { kRunning, kDone, kStopped };

  explicit RebalancePlanner(const Options& options) : options_(options) {}

  // Call at most once a second, with the serving nodes in a stable order. Returns how many clients
  // each of them is to disconnect now.
  [[nodiscard]] std::vector<std::uint32_t> Step(std::chrono::milliseconds elapsed,
                                                const std::vector<NodeLoad>& nodes);
  void RecordDisconnected(std::uint32_t count) { disconnected_ += count; }
  // Does nothing if the rebalance has ended.
  void Stop(std::string reason);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_running() const { return state_ == State::kRunning; }
  [[nodiscard]] const std::string& message() const { return message_; }
  [[nodiscard]] std::uint32_t disconnected() const { return disconnected_; }
  [[nodiscard]] const std::vector<NodeLoad>& nodes() const { return nodes_; }
  [[nodiscard]] std::uint32_t CountSurplus() const;

 private:
  [[nodiscard]] std::uint32_t CountClients() const;
  [[nodiscard]] std::vector<std::uint32_t> ListSurpluses() const;
  [[nodiscard]] bool IsBalanced() const;
  // These two return whether the next batch may start.
  [[nodiscard]] bool CheckReconnects(std::chrono::milliseconds elapsed);
  [[nodiscard]] bool CheckProgress();
  void PlanBatch(std::chrono::milliseconds elapsed);
  void Finish(std::string message);

  const Options options_;
  State state_ = State::kRunning;
  std::string message_ = "counting clients";
  std::vector<NodeLoad> nodes_;
  std::uint32_t disconnected_ = 0;
  std::uint32_t initial_surplus_ = 0;

  std::deque<std::size_t> pending_;  // the node of each disconnect that is left of the batch
  std::uint32_t batch_size_ = 0;
  std::uint32_t clients_before_batch_ = 0;
  std::chrono::milliseconds last_disconnect_{0};

  // At the last check for progress.
  std::uint32_t checked_disconnected_ = 0;
  std::uint32_t checked_surplus_ = 0;
};

}  // namespace tern::admin
