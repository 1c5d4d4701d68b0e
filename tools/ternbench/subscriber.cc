#include "tools/ternbench/subscriber.h"

#include <algorithm>
#include <utility>

#include "tools/ternbench/flow.h"

namespace tern::bench {
namespace {

// Filters in one SUBSCRIBE; far below any broker's packet size.
constexpr std::size_t kFiltersPerPacket = 100;

}  // namespace

Subscriber::Subscriber(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
                       std::vector<std::string> filters, Flow& flow)
    : Connection(scene, endpoint, std::move(options)),
      flow_(flow),
      first_stream_(flow.FirstStream()),
      streams_(flow.Streams()),
      shared_checks_(flow.SharedChecks()),
      filters_(std::move(filters)) {
  if (shared_checks_ == nullptr) {
    checks_.resize(streams_);
  } else {
    member_next_.resize(streams_, 0);
  }
}

void Subscriber::OnConnected() {
  if (scene_.settings.replay.empty()) {
    Subscribe();
  } else {
    MarkReady();
  }
}

void Subscriber::Subscribe() {
  const std::span<const std::string> all = filters_;
  std::uint16_t packet_id = 0;
  for (std::size_t at = 0; at < all.size(); at += kFiltersPerPacket) {
    const auto some = all.subspan(at, std::min(kFiltersPerPacket, all.size() - at));
    Append(EncodeSubscribe(Options().version, ++packet_id,
                           static_cast<std::uint8_t>(scene_.settings.subscriber_qos), some));
    ++subacks_awaited_;
  }
}

void Subscriber::OnPacket(const Packet& packet) {
  switch (packet.Type()) {
    case kPublish:
      OnPublish(packet);
      return;
    case kPubrel:
      if (packet.body.size() >= 2) AppendAck(kPubcomp, ReadU16(packet.body.data()));
      return;
    case kSuback:
      OnSuback(packet);
      return;
    default:
      Lose("unexpected packet type " + std::to_string(packet.Type()) + " for a subscriber");
  }
}

void Subscriber::OnSuback(const Packet& packet) {
  std::size_t at = 2;
  if (Options().version == Version::k5) {
    const std::uint8_t* properties = packet.body.data() + at;
    std::uint32_t length = 0;
    if (packet.body.size() < 3 ||
        ReadVarint(properties, packet.body.data() + packet.body.size(), length) != Split::kPacket) {
      Lose("malformed SUBACK");
      return;
    }
    at = static_cast<std::size_t>(properties - packet.body.data()) + length;
  }
  for (; at < packet.body.size(); ++at) {
    if (packet.body[at] >= 0x80) {
      Lose("SUBSCRIBE refused: " + ReasonText(Version::k5, packet.body[at]));
      return;
    }
    if (packet.body[at] < scene_.settings.subscriber_qos) {
      scene_.control.Note("SUBSCRIBE granted QoS " + std::to_string(packet.body[at]) + " only");
    }
  }
  if (--subacks_awaited_ == 0 && !Ready()) MarkReady();
}

void Subscriber::OnPublish(const Packet& packet) {
  Delivery delivery;
  if (!ReadDelivery(Options().version, packet, delivery)) {
    Lose("malformed PUBLISH");
    return;
  }
  scene_.counters.delivered.Add();
  scene_.progress_ns = scene_.loop.Now();
  const std::optional<Stamp> stamp = scene_.payload.Read(delivery.payload);
  if (stamp && stamp->stream - first_stream_ < streams_) [[likely]] {
    Check(*stamp);
  } else {
    ++wrong_payloads_;
  }
  if (delivery.qos == 1) {
    AppendAck(kPuback, delivery.packet_id);
  } else if (delivery.qos == 2) {
    AppendAck(kPubrec, delivery.packet_id);
  }
}

void Subscriber::Check(const Stamp& stamp) {
  const std::size_t index = stamp.stream - first_stream_;
  SequenceCheck& check = shared_checks_ == nullptr ? checks_[index] : (*shared_checks_)[index];
  // Members of a group overtake each other, so a gap is a message that the broker still holds.
  const bool awaits_gaps = shared_checks_ != nullptr &&
                           std::min(scene_.settings.qos, scene_.settings.subscriber_qos) > 0;
  switch (check.Arrived(stamp.sequence)) {
    case SequenceCheck::Verdict::kInOrder:
      flow_.Delivered(index, 1);
      break;
    case SequenceCheck::Verdict::kAfterGap:
      // Otherwise skipped messages may never come, and must not block the window.
      flow_.Delivered(index, awaits_gaps ? 1 : 1 + check.Skipped());
      break;
    case SequenceCheck::Verdict::kLate:
      if (awaits_gaps) flow_.Delivered(index, 1);
      break;
    case SequenceCheck::Verdict::kRepeated:
      break;
  }
  if (shared_checks_ != nullptr) CheckMember(index, stamp.sequence);
  if (scene_.settings.replay.empty()) scene_.RecordLatency(stamp.intended_ns);
}

void Subscriber::CheckMember(std::size_t index, std::uint64_t sequence) {
  if (sequence < member_next_[index]) {
    ++out_of_order_;
  } else {
    member_next_[index] = sequence + 1;
  }
}

}  // namespace tern::bench
