// What replicates the shards of a worker, as their leaders see it: group::Host in the product, and
// something that commits at once in tests.
#pragma once

#include <cstdint>
#include <span>

#include "broker/store/state/message_page.h"
#include "cluster/group/hosted_group.h"
#include "cluster/raft/ready.h"
#include "storage/base/shared_bytes.h"
#include "storage/base/status.h"

namespace tern::replica {

// Who asks for pages and gets them.
class PageTaker {
 public:
  // Anything but ok: the page could not be read.
  virtual void TakePage(const Status& status, const MessagePage& page) = 0;

 protected:
  ~PageTaker() = default;
};

class ShardHost {
 public:
  virtual ~ShardHost() = default;

  // Appends `commands` to the log of a shard, all or none. The first tag is for the first command,
  // the next one for the second, and so on. What becomes of them comes back by group::Machine's
  // Apply() or Dropped(), never from within this call.
  virtual raft::Refusal Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                                group::Tag first_tag, group::Urgency urgency) = 0;

  // Reads queued messages of a shard from its tables, beside the worker, and gives them to `taker`
  // in one of the next turns, before Store::Run() and never from within this call. Few are
  // read at once, the others wait in their order; whoever asks does so for one page at a time.
  virtual void ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) = 0;

  // Asks for a read index of a shard, which comes back through group::Machine::Confirmed(). Only
  // the host of a cluster node is asked.
  virtual raft::Refusal RequestReadIndex(std::uint32_t /*shard*/, raft::ReadId /*read*/) {
    return raft::Refusal::kWrongGroup;
  }

  // Asks for a checkpoint of all shards soon. False if this host makes none on request.
  virtual bool RequestCheckpoint() { return false; }
};

}  // namespace tern::replica
