#include "tests/sim/mqtt/wire.h"

#include "broker/mqtt/encoder.h"
#include "broker/mqtt/packets.h"
#include "tests/sim/mqtt/sockets.h"

namespace tern::sim::mqtt {

template <typename Packet>
void Wire::Send(const Packet& packet, tern::mqtt::Version version) {
  tern::mqtt::Append(&out_, packet, version);
}

template void Wire::Send(const tern::mqtt::Connect&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Publish&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Ack&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Subscribe&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Unsubscribe&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Disconnect&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Connack&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Suback&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Pingreq&, tern::mqtt::Version);
template void Wire::Send(const tern::mqtt::Pingresp&, tern::mqtt::Version);

void Wire::Pump() {
  if (fd_ < 0) return;
  if (!out_.empty() && sockets::Send(fd_, out_)) out_.clear();
  over_ = !sockets::Receive(fd_, in_);
}

bool Wire::Take(tern::mqtt::Frame& frame) {
  if (tern::mqtt::NextFrame(in_, tern::mqtt::kMaxPacketSize, &frame) !=
      tern::mqtt::FrameStatus::kComplete) {
    return false;
  }
  const auto end = in_.begin() + static_cast<std::ptrdiff_t>(frame.size);
  taken_.assign(in_.begin(), end);
  in_.erase(in_.begin(), end);
  return tern::mqtt::NextFrame(taken_, tern::mqtt::kMaxPacketSize, &frame) ==
         tern::mqtt::FrameStatus::kComplete;
}

void Wire::Close() {
  if (fd_ < 0) return;
  sockets::Close(fd_);
  fd_ = -1;
}

}  // namespace tern::sim::mqtt
