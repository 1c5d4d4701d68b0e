// One MQTT client's network connection, up to the CONNACK; what comes after is the derived class's.
//
// Life: made once, then Open() and Close() as often as the scenario wants. Home: the thread of its
// scene's loop. Output is gathered in one buffer and sent at the end of the turn.
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string>

#include "tools/ternbench/scene.h"
#include "tools/ternbench/websocket.h"
#include "tools/ternbench/wire.h"

namespace tern::bench {

class Connection {
 public:
  Connection(Scene& scene, const Endpoint& endpoint, ConnectOptions options);
  virtual ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Connects and sends CONNECT. Ends in OnConnected() or OnLost().
  void Open();
  // Gives back the descriptor; nothing is sent any more.
  void Close();
  // Sends DISCONNECT behind what is queued, as far as the socket takes it at once, and closes.
  void Leave();
  // Connects once more only to end a durable session; Erased() tells when that is done.
  void Erase();

  [[nodiscard]] bool IsOpen() const noexcept { return fd_ >= 0; }
  [[nodiscard]] bool Ready() const noexcept { return ready_; }
  [[nodiscard]] bool Erased() const noexcept { return state_ == State::kErased; }
  [[nodiscard]] const ConnectOptions& Options() const noexcept { return options_; }

  // For the loop only.
  void OnEvents(std::uint32_t events);
  void PumpNow() {
    pump_wanted_ = false;
    Pump();
  }
  void Flush();

 protected:
  // CONNACK with success has come.
  virtual void OnConnected() { MarkReady(); }
  // Any packet after it. `packet` is valid during the call only.
  virtual void OnPacket(const Packet& packet) = 0;
  // The connection is gone (already closed), refused or broken; `why` says by whom and the reason
  // code. The default ends the run.
  virtual void OnLost(const std::string& why) { scene_.control.Fail(why); }
  // Sends what may be sent now. Called once per turn after WantPump().
  virtual void Pump() {}

  void MarkReady();
  void WantPump() {
    if (pump_wanted_) return;
    pump_wanted_ = true;
    scene_.loop.WantPump(this);
  }
  // Room for `bytes` more bytes of output, to be filled by the caller at once.
  std::uint8_t* Append(std::size_t bytes) {
    if (frames_ != nullptr && !frame_open_) OpenFrame();
    if (out_size_ + bytes > out_capacity_) GrowOutput(bytes);
    std::uint8_t* at = out_.get() + out_size_;
    out_size_ += bytes;
    if (!flush_wanted_) {
      flush_wanted_ = true;
      scene_.loop.WantFlush(this);
    }
    return at;
  }
  void Append(const Bytes& packet) {
    std::memcpy(Append(packet.size()), packet.data(), packet.size());
  }
  void AppendAck(PacketType type, std::uint16_t packet_id) {
    WriteAck(Append(kAckBytes), type, packet_id);
  }
  [[nodiscard]] std::size_t OutputBytes() const noexcept { return out_size_ - out_sent_; }
  [[nodiscard]] std::uint16_t ReceiveMaximum() const noexcept { return receive_maximum_; }
  // As the last CONNACK said.
  [[nodiscard]] bool SessionPresent() const noexcept { return session_present_; }
  void SetClientId(std::string id) { options_.client_id = std::move(id); }
  // Closes and reports `why` with the client's name and the broker's.
  void Lose(const std::string& why);

  Scene& scene_;

 private:
  enum class State { kClosed, kConnecting, kHandshaking, kAwaitingConnack, kUp, kErased };

  void Connected();
  void Handshake();
  ssize_t Send(const std::uint8_t* bytes, std::size_t size);
  ssize_t Receive(std::uint8_t* into, std::size_t size);

  void OnWritable();
  void OnReadable();
  void OnFirstPacket(const Packet& packet);
  void Dispatch(const Packet& packet);
  void GrowOutput(std::size_t bytes);
  void TakeUpgrade(std::span<std::uint8_t> received);
  void OpenFrame();
  void CloseFrame();

  const Endpoint& endpoint_;
  ConnectOptions options_;
  int fd_ = -1;
  State state_ = State::kClosed;
  bool ready_ = false;
  bool session_present_ = false;
  bool erasing_ = false;
  bool pump_wanted_ = false;
  bool flush_wanted_ = false;
  bool blocked_ = false;  // waits for EPOLLOUT
  std::uint16_t receive_maximum_ = 65535;
  std::unique_ptr<TlsStream> tls_;  // null: plain TCP
  Bytes rest_;                      // the beginning of a packet whose end has not come yet
  std::unique_ptr<std::uint8_t[]> out_;
  std::size_t out_capacity_ = 0;
  std::size_t out_size_ = 0;  // bytes in out_, the first out_sent_ of them sent already
  std::size_t out_sent_ = 0;
  // WebSocket: not null once the handshake is done. What is appended between two flushes is one
  // frame, which begins at out_[frame_at_] with room for its header.
  std::unique_ptr<ServerFrames> frames_;
  std::size_t frame_at_ = 0;
  bool frame_open_ = false;
  bool upgrading_ = false;
};

}  // namespace tern::bench
