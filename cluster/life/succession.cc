#include "cluster/life/succession.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace tern::life {
namespace {

constexpr std::ptrdiff_t kGenerationOffset = 7;
constexpr std::ptrdiff_t kLineageOffset = 8;
// The generation starts at a random value and wraps around.
constexpr std::uint8_t kGenerationsAheadMax = 127;

}  // namespace

directory::ClusterId DeriveSuccessorId(const directory::ClusterId& old,
                                       const directory::ClusterId& random) {
  directory::ClusterId id = old;
  std::copy_n(random.begin(), kGenerationOffset, id.begin());
  ++id[kGenerationOffset];
  return id;
}

std::optional<Admission> FenceOldMember(const directory::ClusterId& own, const Newcomer& asker) {
  const directory::ClusterId& old = asker.cluster;
  const auto ahead = static_cast<std::uint8_t>(own[kGenerationOffset] - old[kGenerationOffset]);
  if (old == directory::ClusterId() || ahead == 0 || ahead > kGenerationsAheadMax ||
      !std::equal(own.begin() + kLineageOffset, own.end(), old.begin() + kLineageOffset)) {
    return std::nullopt;
  }
  return Admission{Text(asker.self) +
                       " is fenced: its cluster was replaced with --force-new-cluster. Move its "
                       "data directory away, so that it joins as a new node",
                   Loss::kReplaced, std::nullopt};
}

}  // namespace tern::life
