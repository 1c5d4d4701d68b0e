#include "broker/bridge/endpoint.h"

#include <algorithm>
#include <utility>

#include "broker/bridge/failure.h"
#include "storage/base/fields.h"

namespace tern::bridge {

namespace {

// The handler of connections that their endpoint has left.
class DiscardingHandler final : public net::Handler {
 public:
  net::InputResult OnBytes(net::Connection& /*connection*/,
                           std::span<const std::uint8_t> bytes) override {
    return {bytes.size(), 0};
  }
  void OnClosed(net::Connection& /*connection*/, net::CloseCause /*cause*/) override {}
};

std::string DescribeClose(const net::Connection& connection, net::CloseCause cause) {
  if (!connection.trouble().empty()) return std::string(connection.trouble());
  if (cause == net::CloseCause::kPeerClosed) return "the remote broker closed the connection";
  if (cause == net::CloseCause::kPeerReset) return "the connection was reset";
  return "the connection ended: " + std::string(net::ToString(cause));
}

std::size_t ReadUint16(std::span<const std::uint8_t> bytes, std::size_t at) {
  return std::size_t{bytes[at]} << 8U | bytes[at + 1];
}

unsigned ReadQos(std::uint8_t first) {
  return (first >> 1U) & 3U;
}

// A lower bound while `body` lacks the topic's length.
std::size_t GetPublishHeaderSize(std::uint8_t first, std::span<const std::uint8_t> body) {
  return 2 + (body.size() < 2 ? 0 : ReadUint16(body, 0)) + (ReadQos(first) == 0 ? 0 : 2);
}

}  // namespace

std::optional<mqtt::Publish> ReadPublishHeader(std::uint8_t first,
                                               std::span<const std::uint8_t> body) {
  const std::size_t size = GetPublishHeaderSize(first, body);
  if (ReadQos(first) == 3 || body.size() < size) return std::nullopt;
  mqtt::Publish header;
  header.qos = static_cast<mqtt::QoS>(ReadQos(first));
  header.topic = AsText(body.subspan(2, ReadUint16(body, 0)));
  if (header.qos == mqtt::QoS::k0) return header;
  header.packet_id = static_cast<mqtt::PacketId>(ReadUint16(body, size - 2));
  if (header.packet_id == 0) return std::nullopt;
  return header;
}

bool Endpoint::Attach(std::unique_ptr<net::Pipe> pipe, const net::PeerAddress& peer) {
  Close();
  return reactor_.Adopt(std::move(pipe), peer, *this) != nullptr;
}

net::Handler* Endpoint::MakeHandler(net::Connection& connection) {
  connection_ = &connection;
  bytes_to_skip_ = 0;
  connection.KeepReadingWhileCongested();
  return this;
}

net::Connection* Endpoint::Detach() {
  static DiscardingHandler discarding;
  if (connection_ == nullptr) return nullptr;
  connection_->SetHandler(discarding);
  for (const auto cause : {net::PauseCause::kUnanswered, net::PauseCause::kAnswer,
                           net::PauseCause::kOverload, net::PauseCause::kRate}) {
    connection_->ResumeReading(cause);
  }
  return std::exchange(connection_, nullptr);
}

void Endpoint::Close() {
  if (net::Connection* left = Detach()) left->CloseAfterFlush(net::CloseCause::kRequested);
}

void Endpoint::Abort() {
  if (net::Connection* left = Detach()) left->Abort(net::CloseCause::kRequested);
}

net::ConnectionHandle Endpoint::Release() {
  const net::Connection* left = Detach();
  return left == nullptr ? net::ConnectionHandle() : left->handle();
}

net::InputResult Endpoint::OnBytes(net::Connection& connection,
                                   std::span<const std::uint8_t> bytes) {
  std::size_t consumed = 0;
  while (connection_ == &connection) {
    const std::size_t skipped = std::min(bytes_to_skip_, bytes.size() - consumed);
    bytes_to_skip_ -= skipped;
    consumed += skipped;
    const auto rest = bytes.subspan(consumed);
    if (rest.empty() || connection.reading_paused()) return {consumed, 0};
    mqtt::Frame frame;
    switch (mqtt::NextFrame(rest, max_packet_size_, &frame)) {
      case mqtt::FrameStatus::kComplete:
        consumed += frame.size;
        delegate_.OnPacket(*this, frame);
        break;
      case mqtt::FrameStatus::kNeedMore:
        return {consumed, frame.size_known ? frame.size : 0};
      case mqtt::FrameStatus::kMalformed:
        Fail(DescribeMalformed(frame.error));
        break;
      case mqtt::FrameStatus::kTooLarge:
        if (!SkipOversized(frame, rest)) return {consumed, 0};
        break;
    }
  }
  return {bytes.size(), 0};
}

// The remote broker would send the message again after each reconnect.
bool Endpoint::SkipOversized(const mqtt::Frame& frame, std::span<const std::uint8_t> bytes) {
  if (static_cast<mqtt::PacketType>(bytes[0] >> 4U) != mqtt::PacketType::kPublish) {
    Fail("received a packet that is larger than mqtt.max_packet_size and is no PUBLISH");
    return true;
  }
  std::size_t body_at = 2;
  while ((bytes[body_at - 1] & 0x80U) != 0) ++body_at;
  const auto body = bytes.first(std::min(bytes.size(), frame.size)).subspan(body_at);
  if (body.size() < std::min(GetPublishHeaderSize(bytes[0], body), frame.size - body_at)) {
    return false;
  }
  if (const auto header = ReadPublishHeader(bytes[0], body)) {
    bytes_to_skip_ = frame.size;
    delegate_.OnOversizedPublish(*this, *header);
  } else {
    Fail("received an oversized PUBLISH without a valid QoS or packet identifier");
  }
  return true;
}

void Endpoint::Fail(std::string why) {
  Close();
  delegate_.OnLost(*this, std::move(why));
}

void Endpoint::OnDrained(net::Connection& /*connection*/) {
  delegate_.OnDrained(*this);
}

void Endpoint::OnClosed(net::Connection& connection, net::CloseCause cause) {
  connection_ = nullptr;
  delegate_.OnLost(*this, DescribeClose(connection, cause));
}

}  // namespace tern::bridge
