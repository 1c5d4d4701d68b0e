#include "cluster/peer/incoming.h"

#include <utility>

#include "storage/base/log.h"

namespace tern::peer {

Incoming::Incoming(std::shared_ptr<Board> board, Arrivals& arrivals)
    : board_(std::move(board)), arrivals_(arrivals), deadline_timer_(board_->rpc->NewTimer()) {}

void Incoming::Listen() {
  call_ = board_->rpc->Listen(arrived_event_.Arm(shared_from_this()));
}

void Incoming::Drop() {
  const std::scoped_lock lock(mutex_);
  state_ = State::kClosed;
  call_.reset();
  arrived_event_.Disarm();
  deadline_event_.Disarm();
  read_event_.Disarm();
  write_event_.Disarm();
  finish_event_.Disarm();
}

LaneReport Incoming::Report() const {
  const std::scoped_lock lock(mutex_);
  return {
      peer_->node,          lane_,  Direction::kFrom, state_ == State::kUp, window_->HeldFrames(),
      window_->HeldBytes(), totals_};
}

void Incoming::OnArrived(bool ok) {
  if (!ok) {
    const std::scoped_lock lock(mutex_);
    state_ = State::kClosed;
    call_.reset();
    return arrivals_.Gone(shared_from_this());
  }
  const bool admitted = arrivals_.Arrived();
  greeting_ = admitted;
  const Purpose purpose = board_->rpc->PurposeOf(*call_);
  asks_ = purpose == Purpose::kQuestion;
  const bool ours = purpose == Purpose::kLane || (asks_ && board_->options.answer);
  if (!admitted || !ours) board_->CountGarbage();
  {
    const std::scoped_lock lock(mutex_);
    state_ = State::kGreeting;
    if (admitted && ours && !board_->stopping) {
      deadline_ = true;
      deadline_timer_->After(board_->options.handshake_max,
                             deadline_event_.Arm(shared_from_this()));
      StartRead();
      return;
    }
  }
  End();
}

void Incoming::OnDeadline(bool ok) {
  bool late = false;
  {
    const std::scoped_lock lock(mutex_);
    deadline_ = false;
    late = ok && state_ == State::kGreeting;
  }
  if (late) {
    board_->CountGarbage();
    End();
  } else {
    FinishIfIdle();
  }
}

void Incoming::OnRead(bool ok) {
  State state{};
  {
    const std::scoped_lock lock(mutex_);
    reading_ = false;
    state = state_;
  }
  if (!ok || (state != State::kGreeting && state != State::kUp)) return End();
  const SharedBytes message = call_->TakeMessage();
  if (state == State::kGreeting) {
    Greet(message);
  } else {
    Receive(message);
  }
}

void Incoming::Greet(const SharedBytes& message) {
  deadline_timer_->Cancel();
  DoneGreeting();
  if (asks_) return AnswerQuestion(message);
  const std::optional<Hello> hello = DecodeHello(message.bytes());
  if (!hello) {
    board_->CountGarbage();
    return End();
  }
  if (hello->IsNotice()) return TakeNotice(*hello);
  Answer answer;
  {
    const std::scoped_lock lock(board_->mutex);
    answer = board_->doorkeeper.Judge(*hello);
  }
  const auto* refusal = std::get_if<Refusal>(&answer);
  if (refusal != nullptr) {
    board_->CountRefused(refusal->reason);
    if (board_->ShouldLog(refusal->sentence))
      log::Info("rejected a peer", {{"reason", refusal->sentence}});
  } else {
    peer_ = std::make_shared<const Identity>(hello->from);
    lane_ = hello->lane;
    window_.emplace(board_->options.limits.Of(lane_.kind));  // Report() may come from now on.
    arrivals_.Introduced(shared_from_this());
  }
  if (refusal != nullptr) return Refuse(EncodeAnswer(answer));
  {
    const std::scoped_lock lock(mutex_);
    state_ = State::kUp;
    StartWrite(EncodeAnswer(answer));
    ++totals_.ups;
    StartRead();
  }
  told_up_ = true;
  if (Owner* owner = board_->OwnerOf(lane_)) owner->OnUp(*peer_, lane_, Direction::kFrom);
  arrivals_.Heard();
}

void Incoming::TakeNotice(const Hello& notice) {
  {
    const std::scoped_lock lock(board_->mutex);
    board_->doorkeeper.TakeNotice(notice);
  }
  End();
  arrivals_.Heard();
}

void Incoming::AnswerQuestion(const SharedBytes& question) {
  const std::vector<std::uint8_t> answer = board_->options.answer(question.bytes());
  if (answer.empty()) {
    board_->CountGarbage();
    return End();
  }
  Refuse(SharedBytes::Copy(answer));
}

// Says `last` and ends.
void Incoming::Refuse(SharedBytes last) {
  {
    const std::scoped_lock lock(mutex_);
    state_ = State::kRefusing;
    StartWrite(std::move(last));
    if (writing_) return;
  }
  End();
}

void Incoming::DoneGreeting() {
  if (std::exchange(greeting_, false)) arrivals_.Greeted();
}

void Incoming::Receive(const SharedBytes& message) {
  std::optional<std::vector<Frame>> frames = CutFrames(message, board_->options.limits.frame_bytes);
  if (!frames) return Broken("it sent malformed frames");
  {
    const std::scoped_lock lock(mutex_);
    if (window_->Take(*frames)) {
      totals_.frames += frames->size();
      ++totals_.batches;
      reading_ = true;
      for (const Frame& frame : *frames) totals_.bytes += frame.bytes.size();
    } else {
      frames.reset();
    }
  }
  if (!frames) return Broken("it exceeded its flow-control credit");
  Batch batch(peer_, lane_, *std::move(frames), shared_from_this());
  if (Owner* owner = board_->OwnerOf(lane_)) owner->OnFrames(std::move(batch));
  // Last, because gRPC sends a window update for it, which the owner need not wait for. Without
  // the mutex, which the owner takes when it drops the batch; only this thread replaces call_.
  call_->Read(read_event_.Arm(shared_from_this()));
}

void Incoming::Broken(const char* why) {
  board_->CountBroken();
  log::Warn("closed a stream from a peer", {{"node", board_->options.self.node},
                                            {"peer", peer_->node},
                                            {"lane", Name(lane_.kind)},
                                            {"reason", why}});
  End();
}

void Incoming::Return(std::size_t frames, std::size_t bytes) {
  const std::scoped_lock lock(mutex_);
  window_->Return(frames, bytes);
  WriteGrant();
}

void Incoming::OnWritten(bool ok) {
  bool end = !ok;
  {
    const std::scoped_lock lock(mutex_);
    writing_ = false;
    end = end || state_ != State::kUp;
    if (!end) WriteGrant();
  }
  if (end) End();
}

// Under the mutex, as the two that follow.
void Incoming::StartWrite(SharedBytes message) {
  std::vector<SharedBytes> pieces;
  pieces.push_back(std::move(message));
  writing_ = !call_->Write(std::move(pieces), write_event_.Arm(shared_from_this()));
  if (!writing_) write_event_.Disarm();
}

void Incoming::StartRead() {
  reading_ = true;
  call_->Read(read_event_.Arm(shared_from_this()));
}

void Incoming::WriteGrant() {
  if (state_ != State::kUp || writing_) return;
  if (const auto grant = window_->TakeGrant()) StartWrite(EncodeGrant(*grant));
}

// The stream is over, or shall be. What was refused has been told so.
void Incoming::End() {
  DoneGreeting();
  {
    const std::scoped_lock lock(mutex_);
    if (state_ == State::kGreeting || state_ == State::kUp) call_->Cancel();
    if (state_ == State::kGreeting || state_ == State::kUp || state_ == State::kRefusing) {
      state_ = State::kEnding;
      deadline_timer_->Cancel();
    }
  }
  if (std::exchange(told_up_, false)) {
    if (Owner* owner = board_->OwnerOf(lane_)) owner->OnDown(*peer_, lane_, Direction::kFrom);
  }
  FinishIfIdle();
}

void Incoming::FinishIfIdle() {
  const std::scoped_lock lock(mutex_);
  if (state_ != State::kEnding || writing_ || reading_ || deadline_ || finishing_) return;
  finishing_ = true;
  call_->Finish(finish_event_.Arm(shared_from_this()));
}

void Incoming::OnFinished(bool) {
  {
    const std::scoped_lock lock(mutex_);
    finishing_ = false;
    state_ = State::kClosed;
    call_.reset();
  }
  arrivals_.Gone(shared_from_this());
}

}  // namespace tern::peer
