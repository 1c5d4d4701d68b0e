// The RPCs of messages without sessions, on three nodes. Subscribers must be on the node after
// their publisher's, as with ternbench --cross.
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "tools/ternfloor/clients.h"
#include "tools/ternfloor/peers.h"

namespace tern::floor {

class Forwarder {
 public:
  Forwarder(Peers& peers, Clients& clients) : peers_(peers), clients_(clients) {}

  void Propose(std::string_view records) {
    const std::uint32_t next = (peers_.node() + 1) % 3;
    peers_.Send(next, kRecords, unacknowledged_.emplace_back(CopyText(records)));
    peers_.Flush(next);
  }

  void Receive(std::string& /*records*/) {
    const std::uint32_t previous = (peers_.node() + 2) % 3;
    for (const peer::Batch& batch : peers_.TakeBatches()) {
      for (const peer::Frame& frame : batch.frames()) {
        if (frame.kind.raw() == kRecords) {
          clients_.Apply(ViewText(frame.bytes));
          peers_.Send(previous, kAcknowledge);
        } else {
          clients_.Apply(ViewText(unacknowledged_.front()));
          unacknowledged_.pop_front();
        }
      }
    }
    peers_.Flush(previous);
  }

 private:
  Peers& peers_;
  Clients& clients_;
  std::deque<SharedBytes> unacknowledged_;
};

}  // namespace tern::floor
