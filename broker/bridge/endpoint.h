// A bridge's end of one MQTT connection: cuts its input into packets, and writes packets.
//
// An endpoint is attached to one connection after another. Any of its methods may be called from
// within the delegate.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/mqtt/encoder.h"
#include "broker/mqtt/frame.h"
#include "broker/mqtt/packets.h"
#include "broker/net/connection.h"
#include "broker/net/handler.h"
#include "broker/net/reactor.h"

namespace tern::bridge {

// The flags, topic and packet identifier of a PUBLISH, which are enough to drop it. The topic is
// not validated. Nothing if `body` ends before them, or the packet cannot be acknowledged.
[[nodiscard]] std::optional<mqtt::Publish> ReadPublishHeader(std::uint8_t first,
                                                             std::span<const std::uint8_t> body);

class Endpoint final : private net::Handler, private net::HandlerFactory {
 public:
  class Delegate {
   public:
    virtual void OnPacket(Endpoint& endpoint, const mqtt::Frame& frame) = 0;
    // A PUBLISH above the size limit; its bytes are discarded.
    virtual void OnOversizedPublish(Endpoint& endpoint, const mqtt::Publish& header) = 0;
    virtual void OnDrained(Endpoint& endpoint) = 0;
    // The endpoint is detached by now.
    virtual void OnLost(Endpoint& endpoint, std::string why) = 0;

   protected:
    ~Delegate() = default;
  };

  Endpoint(net::Reactor& reactor, Delegate& delegate, std::uint32_t max_packet_size)
      : reactor_(reactor), delegate_(delegate), max_packet_size_(max_packet_size) {}
  ~Endpoint() { Close(); }
  Endpoint(const Endpoint&) = delete;
  Endpoint& operator=(const Endpoint&) = delete;

  // False if the reactor takes no more connections.
  [[nodiscard]] bool Attach(std::unique_ptr<net::Pipe> pipe, const net::PeerAddress& peer);
  // Each of the three detaches, and the delegate hears no more of the connection.
  void Close();                     // after the output is sent
  void Abort();                     // without another byte
  net::ConnectionHandle Release();  // stays open; its input is discarded

  // The rest needs a connection.
  [[nodiscard]] net::Connection& connection() const { return *connection_; }

  // False if the packet exceeds `max_size`.
  template <typename Packet>
  bool Send(const Packet& packet, mqtt::Version version,
            std::uint32_t max_size = mqtt::kMaxPacketSize) {
    const std::size_t size = mqtt::EncodedSize(packet, version, max_size);
    if (size == 0) return false;
    mqtt::Encode(packet, version, max_size, std::span(connection_->Prepare(size), size));
    connection_->Commit(size);
    return true;
  }
  void SendAck(mqtt::PacketType type, mqtt::PacketId id) {
    connection_->Append(mqtt::ShortAck(type, id));
  }

 private:
  net::Handler* MakeHandler(net::Connection& connection) override;
  net::InputResult OnBytes(net::Connection& connection,
                           std::span<const std::uint8_t> bytes) override;
  void OnDrained(net::Connection& connection) override;
  void OnClosed(net::Connection& connection, net::CloseCause cause) override;

  // False: the start of the packet is not complete yet.
  bool SkipOversized(const mqtt::Frame& frame, std::span<const std::uint8_t> bytes);
  void Fail(std::string why);
  net::Connection* Detach();

  net::Reactor& reactor_;
  Delegate& delegate_;
  const std::uint32_t max_packet_size_;
  net::Connection* connection_ = nullptr;
  std::size_t bytes_to_skip_ = 0;
};

}  // namespace tern::bridge
