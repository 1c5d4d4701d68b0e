#include "cluster/life/departure.h"

namespace tern::life {

void Departure::Advance(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (member_.over() && deregistered_ms_ == 0) deregistered_ms_ = now_ms;
  if (!member_.leads()) return member_.Deregister();
  if (first_led_term_ == raft::Term(0)) first_led_term_ = member_.term();
  // Two stopping nodes would otherwise pass the leadership back and forth.
  if (first_led_term_ != member_.term()) member_.Deregister();
  member_.TransferLeadership();
  has_no_successor_ = !member_.view().has_successor;
}

bool Departure::IsComplete() const {
  constexpr std::uint64_t kTransferMsMax = 1000;
  if (has_no_successor_) return true;
  return deregistered_ms_ != 0 &&
         (!balancer_.HasLeadershipToTransfer() || now_ms_ >= deregistered_ms_ + kTransferMsMax);
}

}  // namespace tern::life
