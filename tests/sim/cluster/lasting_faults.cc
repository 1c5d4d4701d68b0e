#include "tests/sim/cluster/lasting_faults.h"

#include <algorithm>
#include <utility>

namespace tern::sim::cluster {
namespace {

// Bit 0 of `directions` is the link from `a` to `b`, and bit 1 the reverse.
void AddLinkFaults(std::size_t a, std::size_t b, std::uint64_t directions, LinkFaultKind kind,
                   Rng& rng, LastingFaults& faults) {
  LinkFault fault{a, b, kind};
  if (kind == LinkFaultKind::kLosesLargeFrames) {
    fault.impairment.write_bytes_max = 1400;
  } else if (kind == LinkFaultKind::kSlow && rng.Chance(0.5)) {
    fault.impairment.delay_us = rng.Between(1000, rng.Chance(0.5) ? 2500 : 20'000) * kMillisecond;
  } else if (kind == LinkFaultKind::kSlow) {
    fault.impairment.bytes_per_s = rng.Between(100, 4000);
  } else {
    fault.impairment.write_bytes_max = 0;
    fault.resets = rng.Chance(0.5);
  }
  if (kind == LinkFaultKind::kFlapping) {
    fault.period = rng.Between(300, rng.Chance(0.5) ? 3000 : 10'000) * kMillisecond;
    fault.outage = fault.period * rng.Between(1, 9) / 10;
  }
  if ((directions & 1U) != 0) faults.links.push_back(fault);
  std::swap(fault.from, fault.to);
  if ((directions & 2U) != 0) faults.links.push_back(fault);
}

}  // namespace

bool LastingFaults::DegradesLink() const {
  return std::ranges::any_of(
      links, [](const LinkFault& fault) { return fault.kind != LinkFaultKind::kCut; });
}

LinkPattern::LinkPattern(std::uint64_t number)
    : leader(number / kLinkSets % 3),
      kind(static_cast<LinkFaultKind>(number / kPerKind % kLinkFaultKinds)) {
  for (std::uint64_t left = number % kLinkSets + 1; left > 0;) {
    ++links;
    if ((links & 0b11U) == 0 || (links & 0b1100U) == 0 || (links & 0b110000U) == 0) --left;
  }
  if (const std::size_t offset = number / kLinkSets / 3 % 3; offset != 0)
    arbiter = (leader + offset) % 3;
}

LastingFaults LinkPattern::DrawFaults(Rng& rng) const {
  LastingFaults faults;
  for (std::size_t node = 0; node < 3; ++node) {
    AddLinkFaults(node, (node + 1) % 3, links >> (2 * node), kind, rng, faults);
  }
  return faults;
}

LastingFaults DrawLastingFaults(const std::vector<bool>& is_in_core, Rng& rng) {
  LastingFaults faults;
  const std::uint64_t kinds = rng.Chance(0.6) ? 1 : kLinkFaultKinds;
  const double density = 0.1 * static_cast<double>(rng.Between(1, 8));
  const bool has_outsider = std::ranges::count(is_in_core, false) != 0;
  while (has_outsider && faults.links.empty() && faults.nodes.empty()) {
    for (std::size_t node = 0; node < is_in_core.size(); ++node) {
      if (!is_in_core[node] && rng.Chance(0.3)) {
        faults.nodes.push_back({node, static_cast<NodeFault::Kind>(rng.Below(4))});
      }
      for (std::size_t other = 0; other < node; ++other) {
        if ((is_in_core[node] && is_in_core[other]) || !rng.Chance(density)) continue;
        const auto kind = static_cast<LinkFaultKind>(rng.Below(kinds));
        AddLinkFaults(node, other, rng.Between(1, 3), kind, rng, faults);
      }
    }
  }
  return faults;
}

std::string Describe(const LinkFault& fault) {
  const auto in_ms = [](Micros time) { return std::to_string(time / kMillisecond) + " ms"; };
  const peer::SimulatedNet::Impairment& impairment = fault.impairment;
  if (fault.kind == LinkFaultKind::kLosesLargeFrames) return "loses large frames";
  if (impairment.delay_us != 0) return "takes " + in_ms(impairment.delay_us);
  if (fault.kind == LinkFaultKind::kSlow)
    return "carries " + std::to_string(impairment.bytes_per_s) + " B/s";
  std::string text = fault.resets ? "is reset" : "is silent";
  if (fault.period != 0) text += " for " + in_ms(fault.outage) + " of " + in_ms(fault.period);
  return text;
}

}  // namespace tern::sim::cluster
