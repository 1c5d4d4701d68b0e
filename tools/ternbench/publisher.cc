#include "tools/ternbench/publisher.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace tern::bench {
namespace {

// More output than this waits for the socket instead of growing the buffer (open loop).
constexpr std::size_t kOutputBytesMax = 1 << 20;

// An open loop is bounded by identifiers, not by the window.
std::size_t RingSize(const Settings& settings) {
  if (settings.qos == 0) return 1;
  return settings.rate > 0 ? 32768 : settings.window;
}

}  // namespace

Publisher::Publisher(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
                     const std::vector<std::string>& topics, std::uint32_t first_stream,
                     unsigned copies)
    : Sender(scene, endpoint, std::move(options)),
      qos_(scene.settings.qos),
      copies_(copies),
      window_(scene.settings.window),
      ping_every_(std::max(1u, scene.settings.window / 2)),
      first_stream_(first_stream),
      topics_(topics),
      ids_(RingSize(scene.settings)) {
  for (const std::string& topic : topics) {
    streams_.push_back({MakePublish(Options().version, topic, static_cast<std::uint8_t>(qos_),
                                    scene.settings.retain, scene.payload.Blank()),
                        0});
  }
}

bool Publisher::CanSend() const noexcept {
  if (!Ready()) return false;
  if (qos_ > 0 && (!ids_.Available() || ids_.Outstanding() >= ReceiveMaximum())) return false;
  if (OpenLoop()) return OutputBytes() < kOutputBytesMax;
  if (qos_ > 0 && ids_.Outstanding() >= window_) return false;
  if (UsesPings()) return sent_ - ponged_ < window_;
  return (sent_ + 1) * copies_ <= delivered_ + window_ * copies_;
}

void Publisher::Send(std::uint64_t intended_ns) {
  Stream& stream = streams_[next_stream_];
  const auto number = first_stream_ + static_cast<std::uint32_t>(next_stream_);
  if (++next_stream_ == streams_.size()) next_stream_ = 0;
  const PublishTemplate& form = stream.form;
  std::uint8_t* at = Append(form.packet.size());
  std::memcpy(at, form.packet.data(), form.packet.size());
  if (qos_ > 0) WriteU16(at + form.packet_id_at, ids_.Take(intended_ns));
  scene_.payload.Write(at + form.payload_at, {number, stream.sequence++, intended_ns});
  ++sent_;
  scene_.counters.published.Add();
  if (UsesPings() && sent_ - pinged_ >= ping_every_) {
    std::memcpy(Append(sizeof kPingreqPacket), kPingreqPacket, sizeof kPingreqPacket);
    pinged_ = sent_;
  }
}

void Publisher::AssumeSent() {
  for (; sent_ < Budget(); ++sent_) ++streams_[sent_ % streams_.size()].sequence;
  SetBudget(0);
}

void Publisher::OnPacket(const Packet& packet) {
  const auto type = static_cast<PacketType>(packet.Type());
  if (type == kPingresp) {
    OnPingresp();
  } else if ((type == kPuback || type == kPubrec || type == kPubcomp) && packet.body.size() >= 2) {
    OnAck(type, ReadU16(packet.body.data()), AckReason(packet));
  } else {
    Lose("unexpected packet type " + std::to_string(packet.Type()) + " for a publisher");
  }
}

void Publisher::OnAck(PacketType type, std::uint16_t id, std::uint8_t reason) {
  const PacketIds::State expected =
      type == kPubcomp ? PacketIds::State::kAwaitsSecond : PacketIds::State::kAwaitsFirst;
  if (ids_.StateOf(id) != expected || (type == kPuback) != (qos_ == 1)) {
    ++stray_acks_;
    return;
  }
  scene_.progress_ns = scene_.loop.Now();
  if (reason >= 0x80) {
    scene_.control.Note("PUBLISH refused: " + ReasonText(Options().version, reason));
  } else if (type == kPubrec) {
    ids_.FirstDone(id);
    AppendAck(kPubrel, id);
    return;
  }
  const std::uint64_t intended_ns = ids_.Free(id);
  ++acked_;
  scene_.counters.acknowledged.Add();
  if (copies_ == 0) scene_.RecordLatency(intended_ns);
  WantPump();
}

void Publisher::OnPingresp() {
  scene_.progress_ns = scene_.loop.Now();
  const std::uint64_t read = std::min(ping_every_, pinged_ - ponged_);
  ponged_ += read;
  scene_.counters.acknowledged.Add(read);
  WantPump();
}

bool Publisher::Settled() const noexcept {
  if (Backlog() > 0 || OutputBytes() > 0 || ids_.Outstanding() > 0) return false;
  return UsesPings() ? pinged_ == ponged_ : delivered_ >= sent_ * copies_;
}

void Publisher::LookForStall(std::uint64_t now_ns) {
  const std::uint64_t mark = delivered_ + ponged_ + acked_;
  const bool waiting = Ready() && !OpenLoop() && Budget() > 0 && !CanSend();
  if (mark != stall_mark_ || !waiting) {
    stall_mark_ = mark;
    stall_since_ns_ = now_ns;
    return;
  }
  if (now_ns - stall_since_ns_ < ToNs(scene_.settings.stall_s)) return;
  ++stalls_;
  const bool may_lose = std::min(qos_, scene_.settings.subscriber_qos) == 0;
  if (UsesPings() || !may_lose || ids_.Outstanding() > 0) {
    scene_.control.Fail("no answer for " + std::to_string(scene_.settings.stall_s) +
                        " s to messages of " + Options().client_id);
    return;
  }
  // QoS 0 may get lost: forget what is on its way. The subscribers' checks count it.
  delivered_ = sent_ * copies_;
  stall_since_ns_ = now_ns;
  WantPump();
}

void Publisher::ClearRetained() {
  if (!Ready()) return;
  for (const std::string& topic : topics_) {
    Append(MakePublish(Options().version, topic, 0, true, {}).packet);
  }
}

}  // namespace tern::bench
