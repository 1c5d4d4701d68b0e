// MQTT inside WebSocket as a pipe over another pipe (a socket, or TLS): the opening handshake, then
// frames both ways, then the closing handshake.
//
// What is read is taken apart where it was read to; what is written goes out as one binary frame
// per call, its header in front of the caller's own buffers. So the layer holds no payload, and an
// open connection costs the object alone. Control frames go between data frames: the newest Ping is
// answered (RFC 6455, section 5.5.3, lets older ones go), a Close is answered and ends the stream.
// Life and home thread: as any Pipe's, see pipe.h and pipe_layer.h.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/net/network.h"
#include "broker/net/pipe.h"
#include "broker/net/pipe_layer.h"
#include "broker/net/transport_facts.h"
#include "broker/net/websocket/frame_decoder.h"
#include "broker/net/websocket/upgrade.h"

namespace tern::net::websocket {

struct Options {
  UpgradeRules upgrade;
  // Of one message, all its frames together; a larger one ends the connection. Nothing is
  // allocated for it. The default is MQTT's own largest packet: a frame may hold many packets, so
  // it says little about them, and they have their own limit.
  std::uint64_t message_bytes_max = (std::uint64_t{256} << 20) + 16;
  // Proxies whose X-Forwarded-For header is trusted.
  std::vector<Network> forwarded_for_from = {};
};

// The layer of one listener.
class Layer final : public PipeLayer {
 public:
  explicit Layer(Options options) : options_(std::move(options)) {}
  [[nodiscard]] std::unique_ptr<Pipe> Wrap(std::unique_ptr<Pipe> below) override;

 private:
  const Options options_;
};

class WebSocketPipe final : public Pipe, private ControlSink {
 public:
  // `options` outlives the pipe.
  WebSocketPipe(std::unique_ptr<Pipe> below, const Options& options);
  ~WebSocketPipe() override;

  IoResult Open() override;
  void Describe(TransportFacts& facts) const override;
  IoResult Read(std::span<std::uint8_t> into) override;
  IoResult Write(std::span<const iovec> entries) override;
  void ShutdownWrite(CloseCause cause) override;
  void AbortWrite(CloseCause cause) override { below_->AbortWrite(cause); }
  [[nodiscard]] bool wants_write() const override {
    return sending_ != nullptr || next_ != nullptr || below_->wants_write();
  }
  // After Open() failed: a view into this pipe.
  [[nodiscard]] std::string_view trouble() const override;
  [[nodiscard]] const ssl_st* GetSsl() const override { return below_->GetSsl(); }
  [[nodiscard]] int fd() const override { return below_->fd(); }

 private:
  // What is needed until the first frame: the request, the response, what came behind the request.
  struct Opening {
    std::string head;
    std::string response;
    std::size_t sent = 0;
    std::string failure;
    std::string origin;
    std::string early;
    bool below_open = false;
    bool answered = false;
    bool accepted = false;
  };
  struct ControlFrame {
    std::array<std::uint8_t, 2 + kControlPayloadMax> bytes;
    std::uint8_t size = 0;
    std::uint8_t sent = 0;
    bool close = false;
  };

  // ControlSink
  void OnPing(std::span<const std::uint8_t> payload) override;
  void OnClose(std::span<const std::uint8_t> payload) override;

  [[nodiscard]] IoResult ReadHead();
  void TakeHead(std::size_t scanned);
  void Answer(UpgradeAnswer answer);
  [[nodiscard]] IoResult SendResponse();
  [[nodiscard]] IoResult ReadBelow(std::span<std::uint8_t> into);
  void SendControl(Opcode opcode, std::span<const std::uint8_t> payload);
  void SendClose(CloseCode code);
  void BeginFrame(std::uint64_t payload_bytes);
  void Sent(std::size_t bytes, std::size_t& payload_sent);
  void EndIfClosed();

  const std::unique_ptr<Pipe> below_;
  const Options& options_;
  std::unique_ptr<Opening> opening_;  // null once the stream flows
  FrameDecoder decoder_;
  // Output in its order: the rest of `sending_`, the rest of the header, `frame_left_` bytes of
  // payload that the caller still holds, then `next_`.
  std::unique_ptr<ControlFrame> sending_;
  std::unique_ptr<ControlFrame> next_;
  std::uint64_t frame_left_ = 0;
  std::array<std::uint8_t, kServerHeaderMax> header_{};
  std::uint8_t header_size_ = 0;
  std::uint8_t header_sent_ = 0;
  bool close_begun_ = false;   // A Close frame is in sending_ or next_, or has been sent.
  bool shutdown_due_ = false;  // ShutdownWrite() was called; the pipe below is not told yet.
  bool refused_told_ = false;  // Read() has said kRefused.
  CloseCause cause_ = CloseCause::kPeerClosed;
};

}  // namespace tern::net::websocket
