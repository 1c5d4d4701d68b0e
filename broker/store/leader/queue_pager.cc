#include "broker/store/leader/queue_pager.h"

#include "storage/base/damage.h"

namespace tern::replica {

CachedBody QueuePager::FetchBody(BodyId id) {
  LeaderBodies& bodies = context_.bodies;
  if (CachedBody cached = bodies.cache.Find(id)) return cached;
  if (bodies.reading.insert(id).second) {
    PageWanted wanted;
    wanted.body = std::make_shared<const BodyRead>(shard_->bodies().PrepareRead(id));
    Fetch(std::move(wanted));
  }
  return nullptr;
}

void QueuePager::TakeBody(const BodyRead& read, const Status& status, const SharedBytes& payload) {
  if (!status.ok())
    ExitOnError(ExitCode::kFailure, "cannot read a stored payload; exiting", status);
  if (payload) {
    context_.bodies.cache.Insert(read.id, payload);
  } else if (shard_->bodies().StillHas(read)) {
    ExitOnError(ExitCode::kFailure, "cannot read a stored payload; exiting",
                {Status::Kind::kCorrupt, "a chunk of the payload is missing"});
  }
  context_.bodies.reading.erase(read.id);
  context_.bodies.finished_reads.push_back(read.id);
  // It may have been freed during the read.
  if (shard_->bodies().Find(read.id) == nullptr) context_.bodies.freed.push_back(read.id);
  context_.store_counters.pages.Add();
}

bool QueuePager::TakePage(const Status& status, const MessagePage& page) {
  if (page.covered.state != state_) return false;
  if (page.covered.body != nullptr) {
    TakeBody(*page.covered.body, status, page.payload);
    return false;
  }
  const Status taken = status.ok() ? shard_->TakePage(page) : status;
  if (!taken.ok()) ExitOnError(ExitCode::kFailure, "cannot read queued messages; exiting", taken);
  context_.store_counters.pages.Add();
  return true;
}

}  // namespace tern::replica
