#include "broker/replica/leader/paging.h"

#include "broker/replica/leader/fatal.h"

namespace tern::replica {

void Paging::TakePage(const Status& status, const MessagePage& page) {
  if (page.covered.state != state_) return;
  const Status taken = status.ok() ? shard_->TakePage(page) : status;
  if (!taken.ok()) EndProcess("cannot read queued messages; exiting", taken);
  worker_.store_counters.pages.Add();
  fetched_(page.covered);
}

}  // namespace tern::replica
