#include "cluster/life/seed_quorum.h"

#include <algorithm>
#include <array>
#include <utility>

namespace tern::life {

void SeedQuorum::SetSeeds(std::vector<Seed> seeds) {
  seeds_ = std::move(seeds);
}

void SeedQuorum::RecordAnswer(const std::string& address, const std::string& node) {
  node_at_[address] = node;
}

SeedQuorum::Coverage SeedQuorum::CountSeeds(std::span<const Founder> nodes) const {
  const auto is_covered = [&](const std::string& address) {
    const auto answered = node_at_.find(address);
    return std::ranges::any_of(nodes, [&](const Founder& node) {
      return node.address == address ||
             (answered != node_at_.end() && answered->second == node.name);
    });
  };
  Coverage coverage;
  for (const Seed& seed : seeds_) {
    std::array<std::size_t, 2> total{1, 0};  // IPv4, IPv6
    std::array<std::size_t, 2> covered{};
    if (std::ranges::find(nodes, seed.name, &Founder::address) != nodes.end()) {
      covered = total;
    } else if (!seed.addresses.empty()) {
      total = {};
      for (const std::string& address : seed.addresses) {
        const std::size_t family = address.starts_with('[') ? 1 : 0;
        ++total[family];
        if (is_covered(address)) ++covered[family];
      }
    }
    const std::size_t weight = std::ranges::max(total);
    const std::size_t answers = std::ranges::max(covered);
    coverage.total += weight;
    coverage.covered += answers;
    if (answers == weight) continue;
    if (&*std::ranges::find(seeds_, seed.name, &Seed::name) != &seed) continue;  // named already
    coverage.silent += (coverage.silent.empty() ? "" : ", ") + seed.name;
    if (weight == 1) continue;
    coverage.silent +=
        " (" + std::to_string(weight - answers) + " of " + std::to_string(weight) + " addresses)";
  }
  return coverage;
}

std::size_t SeedQuorum::CountRequired(std::size_t total) const {
  return std::max(total / 2, total - std::min(total, expect_)) + 1;
}

bool SeedQuorum::IsQuorum(std::span<const Founder> nodes) const {
  const Coverage coverage = CountSeeds(nodes);
  return nodes.size() >= expect_ && coverage.covered >= CountRequired(coverage.total);
}

bool SeedQuorum::CoversAllSeeds(std::span<const Founder> nodes) const {
  return CountSeeds(nodes).silent.empty();
}

std::string SeedQuorum::DescribeMissing(std::span<const Founder> nodes) const {
  if (IsQuorum(nodes)) return {};
  const Coverage coverage = CountSeeds(nodes);
  const std::size_t required = CountRequired(coverage.total);
  std::string text;
  if (nodes.size() < expect_) text = std::to_string(expect_ - nodes.size()) + " more nodes";
  if (coverage.covered >= required) return text;
  return text + (text.empty() ? "" : "; ") + std::to_string(required) + " of " +
         std::to_string(coverage.total) +
         " seeds must answer; start these or remove them from cluster.seeds on every node: " +
         coverage.silent;
}

}  // namespace tern::life
