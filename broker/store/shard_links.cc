#include "broker/store/shard_links.h"

#include <variant>

namespace tern::replica {

void ShardLinks::Deliver(std::uint32_t loop, Event&& event) {
  if (auto* const page = std::get_if<event::RetainedPage>(&event.body)) page->UnshareMessages();
  batches_[loop].events.push_back(std::move(event));
}

void ShardLinks::WakeOthers() {
  for (std::uint32_t loop = 0; loop < range_.loops; ++loop) Call(loop, [](Store& /*store*/) {});
}

void ShardLinks::Flush(std::uint64_t generation, const Post& post) {
  for (std::uint32_t loop = 0; loop < range_.loops; ++loop) {
    if (batches_[loop].size() == 0) continue;
    batches_[loop].generation = generation;
    post(loop, std::exchange(batches_[loop], {}));
  }
}

}  // namespace tern::replica
