// The input side of a connection: one read per turn, delivery in place, and what is kept of it.
#include <sys/epoll.h>

#include <utility>

#include "broker/net/connection.h"
#include "broker/net/reactor.h"
#include "storage/base/check.h"

namespace tern::net {
namespace {

// A rest up to this size is copied in front of the next read; a larger one grows where it is. So a
// peer that sends byte by byte costs at most this many copied bytes per read.
constexpr std::size_t kRestCopiedMax = 4096;

bool IsPart(std::span<const std::uint8_t> part, std::span<const std::uint8_t> whole) noexcept {
  return part.data() >= whole.data() && part.data() + part.size() <= whole.data() + whole.size();
}

}  // namespace

void Connection::OnEvent(std::uint32_t events) {
  constexpr std::uint32_t kEnds = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
  if ((events & kEnds) != 0) state_ |= kHangUp;
  bool readable = (events & (EPOLLIN | kEnds)) != 0;
  bool writable = (events & EPOLLOUT) != 0;
  // A layer may wait for the other direction.
  if (writable && (state_ & kReadNeedsWrite) != 0) readable = true;
  if (readable && (state_ & kWriteNeedsRead) != 0) writable = true;

  if (writable && (state_ & kWriteBlocked) != 0) {
    state_ &= ~(kWriteBlocked | kWriteNeedsRead);
    if ((state_ & kDead) == 0) WantFlush();
  }
  if (!readable) return;
  state_ |= kReadable;
  state_ &= ~kReadNeedsWrite;
  // Nobody reads a paused connection, so its breaking must be seen here.
  // Behind a FIN of ours EPOLLHUP only says that the peer's has come, perhaps with input before it.
  const bool broken = (events & EPOLLERR) != 0 || ((events & EPOLLHUP) != 0 && !half_closed());
  if (broken && reading_paused() && !closing()) BreakOutput(CloseCause::kPeerReset);
  WantRead();
}

void Connection::ReadArrivedInput() {
  if (closing()) return;
  OnEvent(Poller::PollInput(pipe_->fd()));
  if (reactor_.MayServe()) ReadOnce();
}

// A broken connection is read in spite of a pause until input waits. So one that has nothing left
// ends at once.
bool Connection::MayRead() const noexcept {
  return !reading_paused() || (state_ & (kOutputBroken | kDeliverRest)) == kOutputBroken;
}

void Connection::WantRead() {
  if ((state_ & (kInReady | kDead)) != 0) return;
  if (!MayRead() && (state_ & kFinishing) == 0) return;
  state_ |= kInReady;
  reactor_.ready_.push_back(handle_);
}

void Connection::ReadOnce() {
  state_ &= ~kInReady;
  if ((state_ & kReadable) == 0 || (state_ & kDead) != 0) return;
  if ((state_ & kFinishing) != 0) {
    DiscardInput();
  } else if (!MayRead() || (state_ & kDeliverRest) != 0) {
    return;  // Paused since it was enlisted, or older input is to be delivered first.
  } else if (GathersUnit()) {
    ReadIntoPartial();
  } else {
    ReadBehindRest();
  }
  if ((state_ & kReadable) != 0) WantRead();
}

// Takes a read's result in. True when bytes arrived.
bool Connection::Succeeded(const IoResult& result) {
  reactor_.counters_.reads.Add();
  state_ &= ~kReadable;
  if (pipe_->wants_write()) WantFlush();
  switch (result.status) {
    case IoStatus::kOk:
      reactor_.counters_.bytes_in.Add(result.bytes);
      last_read_ms_ = reactor_.now_ms();
      if (result.more || (state_ & kHangUp) != 0) state_ |= kReadable;
      return true;
    case IoStatus::kWouldBlock:
      if (result.heard) last_read_ms_ = reactor_.now_ms();
      if (result.wait == Readiness::kWritable) {
        state_ |= kReadNeedsWrite;
        WatchWritability();
      }
      // The layer has used up what came; there may be more behind it, and no event tells.
      if (result.more) state_ |= kReadable;
      return false;
    case IoStatus::kRefused:
      if ((state_ & kFinishing) == 0) {
        CloseAfterFlush(CloseCause::kProtocol);
        state_ |= kReadable;
        return false;
      }
      [[fallthrough]];
    case IoStatus::kClosed:
      state_ |= kPeerDone;
      // When finishing, what is left is still sent; AfterWrite() ends it.
      if ((state_ & kFinishing) == 0 || (state_ & kFinSent) != 0) Fail(CloseCause::kPeerClosed);
      return false;
    case IoStatus::kReset:
      Fail(CloseCause::kPeerReset);
      return false;
    case IoStatus::kError:
      Fail(CloseCause::kIoError);
      return false;
  }
  return false;
}

bool Connection::GathersUnit() const noexcept {
  if (partial_ == nullptr) return false;
  return partial_->size() > kRestCopiedMax ||
         partial_->unit_bytes() > reactor_.options_.read_buffer_bytes;
}

void Connection::ReadBehindRest() {
  std::uint8_t* buffer = reactor_.read_buffer_.get();
  std::size_t in_front = 0;
  if (partial_ != nullptr) {
    in_front = partial_->size();
    std::memcpy(buffer, partial_->bytes().data(), in_front);
  }
  const std::size_t room = reactor_.options_.read_buffer_bytes - in_front;
  const IoResult result = pipe_->Read({buffer + in_front, room});
  if (!Succeeded(result)) return;
  const std::span<const std::uint8_t> bytes{buffer, in_front + result.bytes};
  const std::size_t unit_bytes = partial_ == nullptr ? 0 : partial_->unit_bytes();
  if (bytes.size() < unit_bytes || reading_paused()) {
    KeepRest(bytes, unit_bytes);
    return;
  }
  SetPartial(nullptr);
  Deliver(bytes);
}

void Connection::ReadIntoPartial() {
  const auto before = static_cast<std::int64_t>(partial_->capacity());
  const std::span<std::uint8_t> room = partial_->Room();
  reactor_.counters_.partial_input_bytes.Add(static_cast<std::int64_t>(partial_->capacity()) -
                                             before);
  const IoResult result = pipe_->Read(room.first(room.size() < reactor_.options_.read_buffer_bytes
                                                     ? room.size()
                                                     : reactor_.options_.read_buffer_bytes));
  if (!Succeeded(result)) return;
  partial_->Arrived(result.bytes);
  if (reading_paused()) return WaitForResume();
  if (!partial_->incomplete()) DeliverPartial();
}

void Connection::DiscardInput() {
  Succeeded(pipe_->Read({reactor_.read_buffer_.get(), reactor_.options_.read_buffer_bytes}));
}

void Connection::DeliverResumed() {
  state_ &= ~kInResumed;
  if (closing() || reading_paused() || (state_ & kDeliverRest) == 0) return;
  state_ &= ~kDeliverRest;
  if (partial_ != nullptr && !partial_->incomplete()) DeliverPartial();
  if ((state_ & kReadable) != 0) WantRead();
}

void Connection::DeliverAfterClose() {
  for (std::size_t i = 0; i < kPauseCauses; ++i) {
    const auto cause = static_cast<PauseCause>(i);
    if (!AwaitsAnswer(cause)) state_ &= ~PausedBy(cause);
  }
  if (reading_paused() || (state_ & kDeliverRest) == 0) return;
  state_ &= ~kDeliverRest;
  if (partial_ != nullptr && !partial_->incomplete()) DeliverPartial();
}

// Bytes in the shared buffer.
void Connection::Deliver(std::span<const std::uint8_t> bytes) {
  const InputResult result = handler_->OnBytes(*this, bytes);
  TERN_CHECK(result.consumed <= bytes.size(), "a handler consumes no more than it was given");
  KeepRest(bytes.subspan(result.consumed), result.next_unit_bytes);
}

// Bytes in this connection's own buffer.
void Connection::DeliverPartial() {
  const std::span<const std::uint8_t> bytes = partial_->bytes();
  const InputResult result = handler_->OnBytes(*this, bytes);
  TERN_CHECK(result.consumed <= bytes.size(), "a handler consumes no more than it was given");
  const std::span<const std::uint8_t> rest = bytes.subspan(result.consumed);
  const SharedBytes taken = std::exchange(reactor_.taken_input_, {});
  // A small rest does not go on holding a large buffer.
  if (taken || rest.size() * 2 < partial_->capacity()) {
    KeepRest(rest, result.next_unit_bytes);
    return;
  }
  partial_->Consume(result.consumed, result.next_unit_bytes);
  WaitForResume();
}

void Connection::KeepRest(std::span<const std::uint8_t> rest, std::size_t unit_bytes) {
  if (rest.empty()) {
    SetPartial(nullptr);
    return;
  }
  SetPartial(std::make_unique<PartialInput>(rest, unit_bytes));
  WaitForResume();
}

void Connection::WaitForResume() {
  const std::size_t bytes_max = reactor_.limits().unit_bytes_max;
  // Behind a pause, the complete units of one read wait as well.
  const std::size_t waiting_max = reading_paused() ? reactor_.options_.read_buffer_bytes : 0;
  if (partial_->unit_bytes() > bytes_max || partial_->size() > bytes_max + waiting_max) {
    Fail(CloseCause::kUnitTooLarge);
  } else if (reading_paused()) {
    state_ |= kDeliverRest;
  }
}

void Connection::SetPartial(std::unique_ptr<PartialInput> partial) {
  const std::size_t before = partial_ == nullptr ? 0 : partial_->capacity();
  partial_ = std::move(partial);
  const std::size_t after = partial_ == nullptr ? 0 : partial_->capacity();
  if (before == after) return;
  reactor_.counters_.partial_input_bytes.Add(static_cast<std::int64_t>(after) -
                                             static_cast<std::int64_t>(before));
}

SharedBytes Connection::ShareInput(std::span<const std::uint8_t> part) {
  SharedBytes& taken = reactor_.taken_input_;
  if (!taken && partial_ != nullptr && IsPart(part, partial_->bytes()) &&
      part.size() * 2 >= partial_->size()) {
    reactor_.counters_.partial_input_bytes.Add(-static_cast<std::int64_t>(partial_->capacity()));
    taken = partial_->Release();
  }
  if (taken && IsPart(part, taken.bytes()) && part.size() * 2 >= taken.size()) {
    return taken.Slice(static_cast<std::size_t>(part.data() - taken.bytes().data()), part.size());
  }
  return SharedBytes::Copy(part);
}

}  // namespace tern::net
