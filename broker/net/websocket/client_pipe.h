// MQTT inside WebSocket as the client, over another pipe (a socket, or TLS).
//
// Input is decoded in place, as on the server's side. Output must be masked and the caller's
// buffers may be shared, so it is copied: the pipe holds at most one data frame of 64 KiB that the
// pipe below has not taken yet, and reports it through wants_write().
// Life and home thread: as any Pipe's, see pipe.h.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/net/pipe.h"
#include "broker/net/websocket/client_upgrade.h"
#include "broker/net/websocket/frame_decoder.h"

namespace tern::net::websocket {

class ClientPipe final : public Pipe, private ControlSink {
 public:
  static constexpr std::size_t kFramePayloadMax = std::size_t{64} << 10;

  // See BuildUpgradeRequest() for the arguments.
  ClientPipe(std::unique_ptr<Pipe> below, std::string_view host, std::string_view target,
             std::string key = GenerateKey());

  IoResult Open() override;
  void Describe(TransportFacts& facts) const override { below_->Describe(facts); }
  IoResult Read(std::span<std::uint8_t> into) override;
  IoResult Write(std::span<const iovec> entries) override;
  void ShutdownWrite(CloseCause cause) override;
  void AbortWrite(CloseCause cause) override { below_->AbortWrite(cause); }
  [[nodiscard]] bool wants_write() const override {
    return !output_.empty() || control_.has_value() || below_->wants_write();
  }
  [[nodiscard]] std::string_view trouble() const override;
  [[nodiscard]] int fd() const override { return below_->fd(); }

 private:
  enum class State : std::uint8_t { kOpeningBelow, kUpgrading, kOpen, kFailed };

  // ControlSink
  void OnPing(std::span<const std::uint8_t> payload) override;
  void OnClose(std::span<const std::uint8_t> payload) override;

  [[nodiscard]] IoResult ReadResponse();
  [[nodiscard]] IoResult FailUpgrade(std::string why);
  [[nodiscard]] IoResult ReadBelow(std::span<std::uint8_t> into);
  void QueueControl(Opcode opcode, std::span<const std::uint8_t> payload);
  void AppendFrame(Opcode opcode, std::span<const iovec> entries, std::size_t skip,
                   std::size_t size);
  [[nodiscard]] std::span<const std::uint8_t, 4> TakeMask();
  // kOk once the pipe below has taken all of output_.
  [[nodiscard]] IoResult FlushOutput();

  const std::unique_ptr<Pipe> below_;
  const std::string key_;
  State state_ = State::kOpeningBelow;
  std::string received_;  // the response, then the bytes that arrived behind it
  std::string trouble_;
  FrameDecoder decoder_;
  // The request, then frames. Unchanged until all is sent, because TLS may hold it encrypted.
  std::vector<std::uint8_t> output_;
  std::size_t output_sent_ = 0;
  std::optional<Opcode> control_;  // the control frame that follows output_
  std::vector<std::uint8_t> control_payload_;
  // Generated in bulk: a call to the generator costs more than masking a small frame.
  std::array<std::uint8_t, 256> masks_{};
  std::size_t masks_left_ = 0;          // in bytes
  std::optional<CloseCause> shutdown_;  // not yet passed to the pipe below
  bool close_queued_ = false;
  bool refusal_reported_ = false;
};

}  // namespace tern::net::websocket
