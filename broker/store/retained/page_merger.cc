#include "broker/store/retained/page_merger.h"

#include <algorithm>
#include <string_view>

#include "broker/routing/filter_pattern.h"

namespace tern::replica {
namespace {

// Compares topics and cursors as the tree does, where the separator is below every other byte.
bool PrecedesInTree(std::string_view left, std::string_view right) {
  const auto rank = [](char c) { return c == '/' ? 0 : static_cast<unsigned char>(c); };
  return std::ranges::lexicographical_compare(left, right, {}, rank, rank);
}

}  // namespace

void PageMerger::Add(std::span<const session::MessageRef> messages,
                     const std::optional<std::string>& next) {
  if (next && (!page_.next || *next < *page_.next)) page_.next = next;
  auto& merged = page_.messages;
  const auto added = merged.insert(merged.end(), messages.begin(), messages.end());
  std::inplace_merge(merged.begin(), added, merged.end(),
                     [](const session::MessageRef& left, const session::MessageRef& right) {
                       return PrecedesInTree(left->view().topic, right->view().topic);
                     });
  Trim();
}

void PageMerger::Trim() {
  std::size_t kept = 0;
  std::size_t bytes = 0;
  for (const session::MessageRef& message : page_.messages) {
    const std::string_view topic = message->view().topic;
    if (page_.next && !PrecedesInTree(topic, *page_.next)) break;
    bytes += message->cost();
    if (kept == count_ || (kept > 0 && bytes > bytes_max_)) {
      routing::ToInnerSpelling(page_.next.emplace(topic));
      break;
    }
    ++kept;
  }
  page_.messages.resize(kept);
}

}  // namespace tern::replica
