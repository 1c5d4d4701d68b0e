#include "tests/sim/linearizability.h"

#include <algorithm>
#include <limits>

namespace tern::sim {
namespace {

constexpr std::uint64_t kForever = std::numeric_limits<std::uint64_t>::max();

struct ValueCluster {
  std::optional<std::uint64_t> write_start;
  std::uint64_t first_end = kForever;
  std::uint64_t last_start = 0;
  std::uint64_t earliest_read_end = kForever;
  bool read = false;

  void Add(const Operation& operation) {
    first_end = std::min(first_end, operation.end.value_or(kForever));
    last_start = std::max(last_start, operation.start);
  }
  // The value was certainly there in between.
  [[nodiscard]] bool Certain() const { return first_end < last_start; }
};

std::string Text(std::uint32_t key, std::uint64_t value) {
  return "key " + std::to_string(key) + " value " + std::to_string(value);
}

std::optional<std::string> FindInRegister(std::uint32_t key,
                                          const std::map<std::uint64_t, ValueCluster>& clusters) {
  struct Stretch {
    std::uint64_t low, high, value;
  };
  std::vector<Stretch> certain;
  std::vector<Stretch> loose;
  for (const auto& [value, cluster] : clusters) {
    if (!cluster.write_start) return Text(key, value) + " was read and never written";
    if (cluster.earliest_read_end < *cluster.write_start) {
      return Text(key, value) + " was read before it was written";
    }
    // A write that may not have happened and was never seen says nothing.
    if (!cluster.read && cluster.first_end == kForever) continue;
    if (cluster.Certain()) {
      certain.push_back({cluster.first_end, cluster.last_start, value});
    } else {
      loose.push_back({cluster.last_start, cluster.first_end, value});
    }
  }
  std::sort(certain.begin(), certain.end(),
            [](const Stretch& a, const Stretch& b) { return a.low < b.low; });
  for (std::size_t i = 1; i < certain.size(); ++i) {
    if (certain[i].low < certain[i - 1].high) {
      return Text(key, certain[i - 1].value) + " and value " + std::to_string(certain[i].value) +
             " were both there at one time: one read is stale";
    }
  }
  for (const Stretch& place : loose) {
    for (const Stretch& other : certain) {
      if (place.low > other.low && place.high < other.high) {
        return Text(key, place.value) + " was seen while value " + std::to_string(other.value) +
               " was there before and after";
      }
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> FindAnomaly(const std::vector<Operation>& history) {
  std::map<std::uint32_t, std::map<std::uint64_t, ValueCluster>> registers;
  for (const Operation& operation : history) {
    auto& clusters = registers[operation.key];
    if (clusters.empty()) {
      // The initial value, written before everything.
      clusters[0].write_start = 0;
      clusters[0].first_end = 0;
    }
    if (operation.is_write) {
      ValueCluster& cluster = clusters[operation.value];
      cluster.write_start = operation.start;
      cluster.Add(operation);
    } else if (operation.end) {
      ValueCluster& cluster = clusters[operation.value];
      cluster.read = true;
      cluster.earliest_read_end = std::min(cluster.earliest_read_end, *operation.end);
      cluster.Add(operation);
    }
  }
  for (const auto& [key, clusters] : registers) {
    if (auto anomaly = FindInRegister(key, clusters)) return anomaly;
  }
  return std::nullopt;
}

}  // namespace tern::sim
