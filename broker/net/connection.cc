// Output, pausing and closing of a connection; its input side is in connection_input.cc.
#include "broker/net/connection.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/net/reactor.h"

namespace tern::net {
namespace {

constexpr std::size_t kEntriesPerWrite = 64;

std::uint32_t Saturate(std::size_t bytes) {
  return static_cast<std::uint32_t>(std::min<std::size_t>(bytes, UINT32_MAX));
}

}  // namespace

Connection::Connection(Reactor& reactor, ConnectionHandle handle, std::unique_ptr<Pipe> pipe,
                       const PeerAddress& peer, ListenerTicket ticket,
                       std::unique_ptr<const TransportFacts> facts)
    : reactor_(reactor),
      pipe_(std::move(pipe)),
      output_(reactor.chunk_pool()),
      high_water_(Saturate(reactor.limits().output_high_water)),
      ticket_(std::move(ticket)),
      facts_(std::move(facts)),
      handle_(handle),
      last_read_ms_(reactor.now_ms()),
      peer_(peer) {}

Connection::~Connection() {
  // mosquitto_sub and other clients of OpenSSL 3 take an end without close_notify as fatal.
  const bool is_our_end = cause_ != CloseCause::kPeerClosed && cause_ != CloseCause::kPeerReset &&
                          cause_ != CloseCause::kIoError;
  if (is_our_end && (state_ & (kFinSent | kOutputBroken)) == 0 && pipe_->has_goodbye()) {
    pipe_->AbortWrite(cause_);
  }
  SetPartial(nullptr);
  output_.Clear();
  AccountOutput();
  if ((state_ & kCongested) != 0) reactor_.counters_.congested.Add(-1);
}

// Output.

bool Connection::Touch() {
  if ((state_ & (kOutputEnds | kDead)) != 0) return false;
  state_ |= kTouched;
  reactor_.touched_.push_back(handle_);
  return true;
}

// Also for what a layer sends of its own, and for what a peer that has ended its direction may
// still read.
void Connection::WantFlush() {
  if ((state_ & kTouched) != 0) return;
  state_ |= kTouched;
  reactor_.touched_.push_back(handle_);
}

bool Connection::IsRevoked() const {
  if (facts_ == nullptr || facts_->certificate == nullptr || listener() == nullptr) return false;
  return std::ranges::any_of(listener()->options().layers,
                             [this](const PipeLayer* layer) { return layer->IsRevoked(*pipe_); });
}

bool Connection::HasUnsentOutput() const {
  int bytes = 0;
  return congested() || (::ioctl(pipe_->fd(), SIOCOUTQNSD, &bytes) == 0 && bytes > 0);
}

void Connection::KeepOutputShort() {
  constexpr int kShortBytes = 32 << 10;
  high_water_ = std::min<std::uint32_t>(high_water_, kShortBytes);
  // It fails on a Unix socket, whose buffer is small anyway.
  ::setsockopt(pipe_->fd(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kShortBytes, sizeof(kShortBytes));
}

void Connection::AppendShared(SharedBytes bytes) {
  if (!MayAppend()) return;
  const std::size_t size = bytes.size();
  if (size > reactor_.limits().output_bytes_max) state_ |= kOversized;
  output_.AppendShared(std::move(bytes));
  if (output_.pending_bytes() >= high_water_) AboveHighWater(size);
}

void Connection::AboveHighWater(std::size_t appended) {
  // A turn may bring more than a socket takes at once although the peer reads: send now, and only
  // what is left then counts as a backlog.
  if ((state_ & (kWriteBlocked | kDead)) == 0 && reactor_.MayServe()) WriteSome();
  if ((state_ & kDead) != 0 || output_.pending_bytes() < high_water_) return;
  if ((state_ & kCongested) == 0) {
    state_ |= kCongested;
    reactor_.counters_.congested.Add(1);
    if ((state_ & kKeepsReading) == 0) PauseReading(PauseCause::kOutput);
  }
  const std::size_t bytes_max = reactor_.limits().output_bytes_max + appended;
  if (output_.pending_bytes() <= bytes_max) return;
  if ((state_ & kOversized) == 0 ||
      output_.pending_bytes() > bytes_max + output_.FindLargestShared()) {
    Fail(CloseCause::kSlowConsumer);
  }
}

void Connection::WriteSome() {
  std::array<iovec, kEntriesPerWrite> entries;
  std::size_t offered = 0;
  // A peer that reads as fast as TLS encrypts would keep the reactor here for a whole large
  // message.
  std::size_t budget = std::size_t{8} << 20;
  IoResult result;
  do {
    if (budget == 0) return WantFlush();
    const std::size_t gathered = output_.Gather(entries);
    std::size_t count = 0;
    for (offered = 0; count < gathered && offered < budget; ++count) {
      entries[count].iov_len = std::min(entries[count].iov_len, budget - offered);
      offered += entries[count].iov_len;
    }
    budget -= offered;
    reactor_.counters_.writes.Add();
    result = pipe_->Write({entries.data(), count});
  } while (Written(result, offered) && !output_.empty());
}

// True when the pipe took all it was offered.
bool Connection::Written(const IoResult& result, std::size_t offered) {
  switch (result.status) {
    case IoStatus::kOk:
      reactor_.counters_.bytes_out.Add(result.bytes);
      output_.Consume(result.bytes);
      if (result.bytes == offered && !result.more) return true;
      WaitForRoom();
      return false;
    case IoStatus::kWouldBlock:
      WaitForRoom();
      if (result.wait == Readiness::kReadable) state_ |= kWriteNeedsRead;
      return false;
    case IoStatus::kClosed:
    case IoStatus::kReset:
      BreakOutput(CloseCause::kPeerReset);
      return false;
    case IoStatus::kError:
    case IoStatus::kRefused:
      Fail(CloseCause::kIoError);
      return false;
  }
  return false;
}

// A peer that closes with answers unread resets the connection. What it sent before that is still
// in the socket, and is read as if it had closed in good order.
void Connection::BreakOutput(CloseCause cause) {
  if (closing()) return Fail(cause);
  HalfClose(cause, kReadToEndMsMax);
  state_ |= kOutputBroken | kHangUp | kReadable;
  output_.Clear();
  AccountOutput();
  BelowLowWater();
  WantRead();
}

void Connection::WaitForRoom() {
  state_ |= kWriteBlocked;
  WatchWritability();
}

void Connection::WatchWritability() {
  if ((state_ & kTellsRoom) != 0) return;
  state_ |= kTellsRoom;
  if (!reactor_.poller().AddWriting(pipe_->fd(), handle_.raw())) Fail(CloseCause::kIoError);
}

void Connection::Flush() {
  state_ &= ~kTouched;
  // A peer that has ended its direction may still read: what is there is offered to it once.
  const bool lost = (state_ & kDead) != 0 && cause_ != CloseCause::kPeerClosed;
  if (lost || (state_ & kOutputBroken) != 0) return;
  const bool something = !output_.empty() || pipe_->wants_write();
  if (something && (state_ & kWriteBlocked) == 0) WriteSome();
  if ((state_ & kDead) == 0) AfterWrite();
}

void Connection::AfterWrite() {
  if (output_.empty()) output_.Clear();  // Prepare() without Commit() leaves a chunk behind.
  AccountOutput();
  // KeepOutputShort() may have lowered the high-water mark below the low one.
  if (output_.pending_bytes() <=
      std::min<std::size_t>(reactor_.limits().output_low_water, high_water_ - 1))
    BelowLowWater();
  const bool sent = output_.empty() && !pipe_->wants_write();
  if ((state_ & kOutputEnds) == 0 || !sent) return;
  if ((state_ & kFinSent) == 0) {
    state_ |= kFinSent;
    pipe_->ShutdownWrite(cause_);
    if (pipe_->wants_write()) {
      WaitForRoom();  // For the rest of the layer's goodbye.
      return;
    }
  }
  if ((state_ & kPeerDone) != 0) Fail(CloseCause::kPeerClosed);
}

void Connection::BelowLowWater() {
  state_ &= ~kOversized;
  if ((state_ & kCongested) == 0) return;
  state_ &= ~kCongested;
  reactor_.counters_.congested.Add(-1);
  ResumeReading(PauseCause::kOutput);
  if ((state_ & kTellDrained) != 0) return;
  state_ |= kTellDrained;
  reactor_.drained_.push_back(handle_);
}

void Connection::TellDrained() {
  const bool is_first_call = (state_ & kTellDrained) != 0;
  state_ &= ~kTellDrained;
  // The handler may fill the output again, which pauses reading. So input that has waited gets a
  // turn first, or a PINGREQ would not be read until the whole backlog is sent.
  if (is_first_call && (state_ & (kInReady | kInResumed)) != 0) {
    return reactor_.drained_.push_back(handle_);
  }
  if (!closing() && !congested()) handler_->OnDrained(*this);
}

void Connection::AccountOutput() {
  const std::uint32_t pending = Saturate(output_.pending_bytes());
  if (pending == accounted_output_) return;
  reactor_.counters_.output_bytes.Add(static_cast<std::int64_t>(pending) -
                                      static_cast<std::int64_t>(accounted_output_));
  accounted_output_ = pending;
}

// Pausing.

void Connection::PauseReading(PauseCause cause) {
  if ((state_ & PausedBy(cause)) != 0 || (closing() && !AwaitsAnswer(cause))) return;
  state_ |= PausedBy(cause);
  reactor_.counters_.paused[static_cast<std::size_t>(cause)].Add();
}

void Connection::ResumeReading(PauseCause cause) {
  if ((state_ & PausedBy(cause)) == 0) return;
  state_ &= ~PausedBy(cause);
  if (closing()) return RetryClose();
  if (reading_paused()) return;
  // The pause is not the peer's silence: keep alive goes on from here.
  last_read_ms_ = reactor_.now_ms();
  if ((state_ & (kDeliverRest | kInResumed)) == kDeliverRest) {
    state_ |= kInResumed;
    reactor_.resumed_.push_back(handle_);
  } else if ((state_ & kReadable) != 0) {
    WantRead();
  }
}

// Closing.

void Connection::CloseAfterFlush(CloseCause cause, std::uint32_t linger_ms) {
  if (closing()) return;
  WantFlush();  // The end of the turn sends the FIN.
  if (!half_closed() || cause != CloseCause::kTakenOver) cause_ = cause;
  if ((state_ & kOutputBroken) != 0) return Fail(cause);
  state_ |= kFinishing;
  finish_ = std::make_unique<Finish>(*this, linger_ms);
  if ((state_ & kReadable) != 0) WantRead();
  WantClosing();
}

void Connection::CloseBehindPeer(CloseCause cause) {
  if (closing()) return;
  const bool has_goodbye = pipe_->has_goodbye();
  if (!has_goodbye && output_.empty()) return CloseNow(cause);
  CloseAfterFlush(cause);
  if (!has_goodbye) state_ |= kPeerDone;
}

void Connection::HalfClose(CloseCause cause, std::uint32_t linger_ms) {
  if (closing() || half_closed()) return;
  WantFlush();
  cause_ = cause;
  state_ |= kHalfClosed;
  finish_ = std::make_unique<Finish>(*this, linger_ms);
}

void Connection::Stop(std::uint32_t linger_ms) {
  if (closing() || handler_->OnStop(*this)) return;
  CloseAfterFlush(CloseCause::kShutdown, linger_ms);
}

// Drops the output that the pipe has not taken under a lease (G8). The input stays in the socket,
// so a DISCONNECT still counts if the lease returns (G6). To the cluster this is a client that has
// left by itself.
void Connection::Dismiss() {
  if (closing() || (state_ & (kFinSent | kOutputBroken)) != 0) return;
  BreakOutput(CloseCause::kNoLease);
  state_ |= kFinSent;
  pipe_->AbortWrite(cause_);
}

void Connection::CloseNow(CloseCause cause) {
  Fail(cause);
}

void Connection::Abort(CloseCause cause) {
  state_ |= kAborted;
  Fail(cause);
  WantClosing();
}

void Connection::OnDeadline() {
  if ((state_ & kCloseDelayed) != 0) return Abort(CloseCause::kTimeout);
  // The time for reading the remaining input does not pass while nothing may be read.
  if ((state_ & kOutputBroken) != 0 && reactor_.input_suspended()) {
    return finish_->Restart(kReadToEndMsMax);
  }
  Fail(CloseCause::kTimeout);
}

void Connection::Fail(CloseCause cause) {
  if ((state_ & kDead) != 0) return;
  if ((state_ & kOutputEnds) == 0) cause_ = cause;
  state_ |= kDead;
  WantClosing();
}

void Connection::WantClosing() {
  if ((state_ & kInClosing) != 0) return;
  state_ |= kInClosing;
  reactor_.closing_.push_back(handle_);
}

void Connection::TellClosed() {
  if ((state_ & kTold) != 0) return;
  if (handler_ != nullptr && (state_ & kAborted) == 0) {
    DeliverAfterClose();
    if (handler_->DelaysClose(*this)) {
      if ((state_ & kCloseDelayed) == 0)
        finish_ = std::make_unique<Finish>(*this, kCloseDelayMsMax);
      state_ |= kCloseDelayed;
      return;
    }
  }
  state_ |= kTold;
  reactor_.counters_.closed[static_cast<std::size_t>(cause_)].Add();
  if (handler_ != nullptr) std::exchange(handler_, nullptr)->OnClosed(*this, cause_);
  SetPartial(nullptr);
}

}  // namespace tern::net
