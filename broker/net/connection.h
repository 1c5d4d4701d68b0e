// One network connection: its pipe, its unsent output, its partial input, and the rules of pausing
// and closing.
//
// Life: made by its reactor, which owns it; ended by CloseNow(), CloseAfterFlush(), the peer or a
// limit. Home thread: its reactor's, for every call; other threads keep a ConnectionHandle and
// post. An idle connection holds no buffer.
//
//   open --CloseAfterFlush--> finishing (handler told; flush, FIN, discard input, wait for the
//   peer) open, finishing --CloseNow, error, deadline--> dead (handler told; destroyed in the same
//   turn)
//   open --HalfClose--> half closed (flush, FIN; as open for input and for closing)
//   open --reset by the peer--> half closed (output dropped; what the peer had sent is still read)
//   open --reactor frozen for too long--> half closed (the same, but the peer gets a FIN)
//
// Input that was read before the end is delivered before the handler is told, see
// Handler::DelaysClose().
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <string_view>

#include "broker/net/address.h"
#include "broker/net/causes.h"
#include "broker/net/connection_handle.h"
#include "broker/net/finish.h"
#include "broker/net/handler.h"
#include "broker/net/listener_state.h"
#include "broker/net/output.h"
#include "broker/net/partial_input.h"
#include "broker/net/pipe.h"
#include "broker/net/transport_facts.h"
#include "storage/base/shared_bytes.h"

namespace tern::net {

class Reactor;

// Bounds of one connection. They apply to all connections of a reactor.
struct ConnectionLimits {
  // Output above high: reading from this connection pauses and congested() is true. At low it ends.
  std::size_t output_high_water = std::size_t{512} << 10;
  std::size_t output_low_water = std::size_t{128} << 10;
  // Output that is appended beyond this closes the connection (kSlowConsumer). One piece that is
  // itself larger is let through when it is appended below the limit.
  std::size_t output_bytes_max = std::size_t{8} << 20;
  // The largest unit that a handler may ask for; 256 MiB is MQTT's own limit, with its header.
  std::size_t unit_bytes_max = (std::size_t{256} << 20) + 16;
};

class Connection {
 public:
  Connection(Reactor& reactor, ConnectionHandle handle, std::unique_ptr<Pipe> pipe,
             const PeerAddress& peer, ListenerTicket ticket,
             std::unique_ptr<const TransportFacts> facts);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  [[nodiscard]] Reactor& reactor() const noexcept { return reactor_; }
  [[nodiscard]] ConnectionHandle handle() const noexcept { return handle_; }
  // The real client's, also behind a proxy that speaks the PROXY protocol.
  [[nodiscard]] const PeerAddress& peer() const noexcept { return peer_; }
  // Null for a plain connection.
  [[nodiscard]] const TransportFacts* facts() const noexcept { return facts_.get(); }
  // Whether a CRL that its listener has now revokes the client's certificate.
  [[nodiscard]] bool IsRevoked() const;
  // Null where no listener accepted it (tests).
  [[nodiscard]] const ListenerState* listener() const noexcept { return ticket_.listener(); }
  // The reactor's time when bytes last arrived (at first: when the connection was made).
  [[nodiscard]] std::uint64_t last_read_ms() const noexcept { return last_read_ms_; }
  // The handler that is called from now on; for handing a connection over, e.g. after CONNECT.
  void SetHandler(Handler& handler) noexcept { handler_ = &handler; }

  // Output: see Output. What is appended is sent at the end of the turn, in order; after closing it
  // is dropped.
  [[nodiscard]] std::uint8_t* Prepare(std::size_t n) { return output_.Prepare(n); }
  void Commit(std::size_t n) {
    if (!MayAppend()) return;
    output_.Commit(n);
    if (output_.pending_bytes() >= high_water_) [[unlikely]] {
      AboveHighWater(n);
    }
  }
  void Append(std::span<const std::uint8_t> bytes) {
    std::uint8_t* to = Prepare(bytes.size());
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
    Commit(bytes.size());
  }
  void AppendShared(SharedBytes bytes);
  [[nodiscard]] std::size_t output_bytes() const noexcept { return output_.pending_bytes(); }
  [[nodiscard]] std::size_t EstimateOutputMemory() const noexcept {
    return output_.EstimateMemory();
  }
  // Above the high-water mark: do not add what can wait; OnDrained() follows.
  [[nodiscard]] bool congested() const noexcept { return (state_ & kCongested) != 0; }
  // It is congested, or its socket has bytes that the peer has no room for yet. A system call.
  [[nodiscard]] bool HasUnsentOutput() const;
  // From now on the output and the socket take little more than can be sent at once, so that a
  // backlog waits where its order can still be chosen.
  void KeepOutputShort();

  // Input. Reading stops at once and leaves the rest to TCP's own window; a cause counts once.
  void PauseReading(PauseCause cause);
  // When no cause is left, bytes that wait are delivered (in this turn or the next) and reading
  // goes on. Does nothing when the cause is not set.
  void ResumeReading(PauseCause cause);
  // Congested output does not pause reading. One of two peers that both send a lot needs this, or
  // each may wait for the other to read.
  void KeepReadingWhileCongested() noexcept { state_ |= kKeepsReading; }
  [[nodiscard]] bool reading_paused() const noexcept { return (state_ & kPaused) != 0; }
  // Inside OnBytes(): `part` of the delivered bytes as something to keep. Takes the buffer of a
  // large unit over, copies otherwise.
  [[nodiscard]] SharedBytes ShareInput(std::span<const std::uint8_t> part);

  // Ends the connection when what was appended so far is sent and the peer has closed its side,
  // after `linger_ms` at the latest. The peer reads the last packet even if it is still sending:
  // input is read and discarded, because closing with unread input would reset the connection and
  // destroy what is on its way. The handler's OnClosed() does not wait for this.
  void CloseAfterFlush(CloseCause cause, std::uint32_t linger_ms = kDefaultLingerMs);
  // The same for a peer that has said that it goes and sends nothing more: it is not waited for,
  // unless a layer of the pipe has a goodbye of its own.
  void CloseBehindPeer(CloseCause cause);
  // Ends this direction only, behind what was appended so far; later output is dropped. The handler
  // gets input as before, and OnClosed() with `cause` when the peer has closed, after `linger_ms`
  // at the latest.
  void HalfClose(CloseCause cause, std::uint32_t linger_ms);
  [[nodiscard]] bool half_closed() const noexcept { return (state_ & kHalfClosed) != 0; }
  // Ends the connection in this turn; unsent output is lost.
  void CloseNow(CloseCause cause);
  // The same, and no more input is delivered: the handler cannot delay OnClosed().
  void Abort(CloseCause cause);
  // Asks a handler that has delayed the close again, later in this turn or in the next.
  void RetryClose() {
    if ((state_ & (kCloseDelayed | kTold)) == kCloseDelayed) WantClosing();
  }
  // Input that was read is waiting for a pause to end.
  [[nodiscard]] bool input_waits() const noexcept { return (state_ & kDeliverRest) != 0; }
  // Bytes that were read and that the handler has not consumed.
  [[nodiscard]] std::span<const std::uint8_t> undelivered_input() const noexcept {
    return partial_ == nullptr ? std::span<const std::uint8_t>() : partial_->bytes();
  }
  // The size of the unit that those bytes begin, if the handler has told it.
  [[nodiscard]] std::size_t awaited_unit_bytes() const noexcept {
    return partial_ == nullptr ? 0 : partial_->unit_bytes();
  }
  // Polls the socket and reads once, ahead of the next turn. A task from another thread can
  // overtake input that arrived before it. Not for calls from the handler's OnBytes().
  void ReadArrivedInput();
  // The peer has ended its direction, so the input that is still unread is finite.
  [[nodiscard]] bool peer_hung_up() const noexcept { return (state_ & kHangUp) != 0; }
  // Whatever is appended from now on is dropped.
  [[nodiscard]] bool output_ended() const noexcept { return (state_ & (kOutputEnds | kDead)) != 0; }
  // Why a layer of the pipe refused the peer: a static sentence; empty when none did.
  [[nodiscard]] std::string_view trouble() const { return pipe_->trouble(); }
  // It was closed, by a call, the peer or a limit: no more input, and nothing new will be sent.
  [[nodiscard]] bool closing() const noexcept { return (state_ & (kFinishing | kDead)) != 0; }

  static constexpr std::uint32_t kDefaultLingerMs = 2000;
  // How long the remaining input of a peer that has gone is read.
  static constexpr std::uint32_t kReadToEndMsMax = 5000;
  static constexpr std::uint32_t kCloseDelayMsMax = 10'000;

 private:
  friend class Reactor;
  friend class Finish;

  // Bits of state_.
  enum : std::uint32_t {
    kTouched = 1U << 0,         // In the reactor's list of outputs to flush.
    kInReady = 1U << 1,         // In the reactor's list of connections to read.
    kInResumed = 1U << 2,       // In the reactor's list of inputs to deliver again.
    kInClosing = 1U << 3,       // In the reactor's list of connections to tell or destroy.
    kReadable = 1U << 4,        // A read may bring something.
    kHangUp = 1U << 5,          // The peer's direction ends or is broken: read up to the end.
    kWriteBlocked = 1U << 6,    // The pipe is full; an event will tell.
    kReadNeedsWrite = 1U << 7,  // A layer reads on when it has become writable.
    kWriteNeedsRead = 1U << 8,  // A layer writes on when it has become readable.
    kCongested = 1U << 9,       // Above the high-water mark and not yet back at the low one.
    kTellDrained = 1U << 10,    // OnDrained() is due.
    kDeliverRest = 1U << 11,    // Input waits for a delivery that needs no new bytes.
    kFinishing = 1U << 12,      // CloseAfterFlush() was called.
    kFinSent = 1U << 13,        // Our direction is shut down.
    kPeerDone = 1U << 14,       // The peer's direction is at its end.
    kDead = 1U << 15,           // To be destroyed.
    kTold = 1U << 16,           // OnClosed() was called.
    kTellsRoom = 1U << 17,      // Events tell when there is room to write.
    kHalfClosed = 1U << 18,     // HalfClose() was called.
    kOutputBroken = 1U << 19,   // Reset by the peer, or dismissed; nothing more is written.
    kCloseDelayed = 1U << 20,   // The handler has delayed OnClosed().
    kAborted = 1U << 21,        // It may not, or no longer.
    kKeepsReading = 1U << 22,   // KeepReadingWhileCongested() was called.
    kOversized = 1U << 23,      // A piece above the hard limit was appended, and does not count.
    kFirstPause = 1U << 24,     // From here on: one bit per PauseCause.
    kOutputEnds = kFinishing | kHalfClosed,
    kPaused = ((1U << kPauseCauses) - 1) * kFirstPause,
  };
  static constexpr std::uint32_t PausedBy(PauseCause cause) noexcept {
    return kFirstPause << static_cast<unsigned>(cause);
  }

  // False when the output has ended; otherwise it is (now) in the list of those to flush.
  bool MayAppend() {
    if ((state_ & (kTouched | kOutputEnds | kDead)) == kTouched) [[likely]] {
      return true;
    }
    return Touch();
  }
  bool Touch();
  void WantFlush();
  // `appended`: the size of the piece that led here.
  void AboveHighWater(std::size_t appended);
  void BelowLowWater();

  // What the reactor calls.
  void OnEvent(std::uint32_t events);
  void ReadOnce();
  void DeliverResumed();
  void Flush();
  void TellDrained();
  void TellClosed();
  void OnDeadline();
  void Stop(std::uint32_t linger_ms);
  void Dismiss();

  void WriteSome();
  bool Written(const IoResult& result, std::size_t offered);
  void WaitForRoom();
  void WatchWritability();
  void AfterWrite();
  void AccountOutput();
  void BreakOutput(CloseCause cause);

  bool Succeeded(const IoResult& result);
  bool GathersUnit() const noexcept;
  bool MayRead() const noexcept;
  void DeliverAfterClose();
  void ReadBehindRest();
  void ReadIntoPartial();
  void DiscardInput();
  void Deliver(std::span<const std::uint8_t> bytes);
  void DeliverPartial();
  void KeepRest(std::span<const std::uint8_t> rest, std::size_t unit_bytes);
  void WaitForResume();
  void SetPartial(std::unique_ptr<PartialInput> partial);

  void Fail(CloseCause cause);
  void WantRead();
  void WantClosing();

  Reactor& reactor_;
  std::unique_ptr<Pipe> pipe_;
  Handler* handler_ = nullptr;
  Output output_;
  // These two stop at 4 GiB.
  std::uint32_t high_water_;
  std::uint32_t accounted_output_ = 0;
  std::unique_ptr<PartialInput> partial_;
  std::unique_ptr<Finish> finish_;
  ListenerTicket ticket_;
  std::unique_ptr<const TransportFacts> facts_;
  ConnectionHandle handle_;
  std::uint64_t last_read_ms_;
  [[no_unique_address]] PeerAddress peer_;  // Its last byte is free for the next member.
  CloseCause cause_ = CloseCause::kPeerClosed;
  std::uint32_t state_ = 0;
};
// Of an idle connection it is a good part.
static_assert(sizeof(Connection) == 128);

}  // namespace tern::net
