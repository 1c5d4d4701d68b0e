// Merges the pages that several shards return for one filter and cursor into the page that a
// single tree of all their topics could have returned.
//
// The result ends at the lowest cursor that any shard has returned: beyond it that shard may have
// topics that were not seen yet. It never holds more than one page. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "broker/store/retained/retained_store.h"

namespace tern::replica {

class PageMerger {
 public:
  // The page has at most `count` messages, and at most `bytes_max` unless it has only one.
  PageMerger(std::uint32_t count, std::size_t bytes_max) : count_(count), bytes_max_(bytes_max) {}

  // `messages`: in the order of routing::RetainedTree.
  void Add(std::span<const session::MessageRef> messages, const std::optional<std::string>& next);
  // Valid once every shard's page has been added.
  [[nodiscard]] const RetainedStore::Page& page() const { return page_; }

 private:
  void Trim();

  std::uint32_t count_;
  std::size_t bytes_max_;
  RetainedStore::Page page_;
};

}  // namespace tern::replica
