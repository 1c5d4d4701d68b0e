#include "tools/ternctl/mosquitto/findings.h"

#include <fmt/format.h>

#include <algorithm>

namespace tern::ctl::mosquitto {
namespace {

constexpr std::size_t kSubjectsShown = 20;

}  // namespace

void Findings::Add(std::string_view cause, std::string_view subject, std::uint64_t needed) {
  Group& group = groups_[cause];
  ++group.count;
  group.needed = std::max(group.needed, needed);
  std::vector<std::string>& shown = group.subjects;
  if (std::find(shown.begin(), shown.end(), subject) != shown.end()) return;
  if (shown.size() < kSubjectsShown) {
    shown.emplace_back(subject);
  } else {
    group.has_more = true;
  }
}

std::vector<std::string> Findings::Format() const {
  std::vector<std::string> lines;
  lines.reserve(groups_.size());
  for (const auto& [cause, group] : groups_) {
    const std::string advice =
        group.needed == 0 ? "" : fmt::format("; raise it to {}", group.needed);
    lines.push_back(fmt::format("{}{} ({}: {}{})", cause, advice, group.count,
                                fmt::join(group.subjects, ", "), group.has_more ? ", ..." : ""));
  }
  return lines;
}

}  // namespace tern::ctl::mosquitto
