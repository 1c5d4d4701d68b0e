#include "cluster/peer/outgoing.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::peer {
namespace {

// A peer that refuses us will most likely do so again.
constexpr std::uint32_t kRefusalFailures = 6;
constexpr std::uint32_t kFailuresMax = 16;

std::chrono::milliseconds Pause(const ChannelOptions& options, std::uint32_t failures,
                                std::minstd_rand& random) {
  const std::uint32_t doublings = std::min(failures, kFailuresMax);
  const auto whole = std::min(options.redial_last, options.redial_first * (1U << doublings));
  const std::int64_t half = whole.count() / 2;
  return std::chrono::milliseconds(whole.count() - half +
                                   static_cast<std::int64_t>(random()) % (half + 1));
}

}  // namespace

Outgoing::Outgoing(std::shared_ptr<Board> board, std::string node, Lane lane)
    : board_(std::move(board)),
      node_(std::move(node)),
      lane_(lane),
      queue_(board_->options.limits.Of(lane.kind), board_->options.limits.batch_bytes),
      timer_(board_->rpc->NewTimer()),
      deadline_timer_(board_->rpc->NewTimer()),
      random_(
          static_cast<std::uint32_t>(std::hash<std::string>{}(board_->options.self.node + node_) +
                                     static_cast<std::size_t>(lane.kind))) {}

SendResult Outgoing::Send(FrameKind kind, SharedBytes bytes) {
  const std::scoped_lock lock(mutex_);
  const SendResult result = queue_.Add(kind, std::move(bytes));
  if (result == SendResult::kFull) ++totals_.full;
  return result;
}

void Outgoing::Flush() {
  const std::scoped_lock lock(mutex_);
  WriteNext();
  // Told by the event that ends a write, if there is one.
  if (!writing_ && queue_.TakeRoom()) {
    board_->rpc->Post([self = shared_from_this()] { self->TellRoom(); });
  }
}

std::optional<Boot> Outgoing::FindPeerBoot() const {
  const std::scoped_lock lock(mutex_);
  if (!queue_.open() || reverse_broken_) return std::nullopt;
  return peer_.boot;
}

void Outgoing::SetReverseBroken(bool broken) {
  const std::scoped_lock lock(mutex_);
  reverse_broken_ = broken;
}

bool Outgoing::Closed() const {
  const std::scoped_lock lock(mutex_);
  return state_ == State::kClosed;
}

LaneReport Outgoing::Report() const {
  const std::scoped_lock lock(mutex_);
  return {node_, lane_, Direction::kTo, queue_.open(), queue_.Frames(), queue_.Bytes(), totals_};
}

void Outgoing::Dial(std::shared_ptr<Line> line) {
  line_ = std::move(line);
  bool idle = false;
  {
    const std::scoped_lock lock(mutex_);
    idle = state_ == State::kWaiting && !waiting_;
  }
  if (idle) {
    OnTimer(true);
  } else {
    Hurry();
    End();
  }
}

void Outgoing::Hurry() {
  failures_ = 0;
  timer_->Cancel();
}

void Outgoing::Close() {
  {
    const std::scoped_lock lock(mutex_);
    closing_ = true;
    if (state_ == State::kWaiting && !waiting_) state_ = State::kClosed;
  }
  timer_->Cancel();
  End();
}

void Outgoing::Drop() {
  const std::scoped_lock lock(mutex_);
  state_ = State::kClosed;
  queue_.Close();
  call_.reset();
  line_.reset();
  timer_event_.Disarm();
  deadline_event_.Disarm();
  started_event_.Disarm();
  read_event_.Disarm();
  write_event_.Disarm();
  finish_event_.Disarm();
}

void Outgoing::WaitToDial() {
  const auto pause = Pause(board_->options, failures_++, random_);
  const std::scoped_lock lock(mutex_);
  state_ = State::kWaiting;
  waiting_ = true;
  timer_->After(pause, timer_event_.Arm(shared_from_this()));
}

// A pause that was cut short is over, too.
void Outgoing::OnTimer(bool) {
  bool closing = false;
  {
    const std::scoped_lock lock(mutex_);
    waiting_ = true;
    closing = closing_ || board_->stopping;
  }
  if (closing) return OpenStream();
  line_->AwaitTurn(lane_.kind, [self = shared_from_this()] { self->OpenStream(); });
}

void Outgoing::OpenStream() {
  const std::scoped_lock lock(mutex_);
  waiting_ = false;
  if (closing_ || board_->stopping) {
    state_ = State::kClosed;
    return;
  }
  state_ = State::kDialling;
  told_why_ = false;
  starting_ = true;
  deadline_ = true;
  call_ = line_->Open(started_event_.Arm(shared_from_this()));
  deadline_timer_->After(board_->options.dial_max, deadline_event_.Arm(shared_from_this()));
}

void Outgoing::OnDeadline(bool ok) {
  bool late = false;
  {
    const std::scoped_lock lock(mutex_);
    deadline_ = false;
    late = ok && (state_ == State::kDialling || state_ == State::kGreeting);
  }
  if (late) {
    Complain("the handshake timed out");
    End();
  } else {
    FinishIfIdle();
  }
}

void Outgoing::OnStarted(bool ok) {
  Hello hello;
  {
    const std::scoped_lock lock(board_->mutex);
    hello = board_->doorkeeper.Introduce(node_, lane_);
  }
  {
    const std::scoped_lock lock(mutex_);
    starting_ = false;
    if (ok && state_ == State::kDialling) {
      state_ = State::kGreeting;
      StartWrite({EncodeHello(hello)});
      StartRead();
      return;
    }
  }
  End();
}

void Outgoing::OnRead(bool ok) {
  State state{};
  {
    const std::scoped_lock lock(mutex_);
    reading_ = false;
    state = state_;
  }
  if (!ok || (state != State::kGreeting && state != State::kUp)) return End();
  const SharedBytes message = call_->TakeMessage();
  if (state == State::kGreeting) {
    Greeted(message);
  } else {
    Granted(message);
  }
}

void Outgoing::Greeted(const SharedBytes& message) {
  const std::optional<Answer> answer = DecodeAnswer(message.bytes());
  if (!answer) {
    board_->CountGarbage();
    Complain("the address is not served by a TernMQ node");
    return End();
  }
  if (const auto* refusal = std::get_if<Refusal>(&*answer)) {
    board_->CountRefusedUs(refusal->reason);
    Refused(*refusal);
    return End();
  }
  const Welcome& welcome = std::get<Welcome>(*answer);
  std::optional<Refusal> ours;
  {
    const std::scoped_lock lock(board_->mutex);
    ours = board_->doorkeeper.JudgeWelcome(node_, welcome);
  }
  if (ours) {
    board_->CountRefused(ours->reason);
    Refused(*ours);
    return End();
  }
  GoUp(welcome);
}

void Outgoing::Refused(const Refusal& refusal) {
  failures_ = std::max(failures_, kRefusalFailures);
  Complain(refusal.sentence);
}

void Outgoing::GoUp(const Welcome& welcome) {
  failures_ = 0;
  last_complaint_.clear();
  deadline_timer_->Cancel();
  {
    const std::scoped_lock lock(mutex_);
    peer_ = welcome.from;
    if (state_ != State::kGreeting) return;
    state_ = State::kUp;
    reverse_broken_ = false;
    ++totals_.ups;
    queue_.Open(welcome.credit,
                std::min(welcome.frame_bytes_max, board_->options.limits.frame_bytes));
    StartRead();
  }
  told_up_ = true;
  if (lane_.kind == LaneClass::kConfirm) {
    log::Info("connected to peer", {{"node", board_->options.self.node},
                                    {"peer", node_},
                                    {"incarnation", peer_.incarnation.raw()}});
  }
  if (Owner* owner = board_->OwnerOf(lane_)) owner->OnUp(peer_, lane_, Direction::kTo);
}

void Outgoing::Granted(const SharedBytes& message) {
  const std::optional<Grant> grant = DecodeGrant(message.bytes());
  bool fine = false;
  bool room = false;
  {
    const std::scoped_lock lock(mutex_);
    fine = grant && queue_.Granted(*grant);
    if (fine) {
      StartRead();
      WriteNext();
      room = queue_.TakeRoom();
    }
  }
  if (!fine) {
    board_->CountBroken();
    Complain("it granted invalid flow-control credit");
    return End();
  }
  if (room) TellRoom();
}

void Outgoing::OnWritten(bool ok) {
  bool room = false;
  bool end = !ok;
  {
    const std::scoped_lock lock(mutex_);
    writing_ = false;
    end = end || state_ == State::kEnding;
    if (!end) {
      WriteNext();
      room = queue_.TakeRoom();
    }
  }
  if (end) return End();
  if (room) TellRoom();
}

// Peer thread. Whoever waits for room on a lane that has gone hears of its end instead.
void Outgoing::TellRoom() {
  Owner* const owner = board_->OwnerOf(lane_);
  if (told_up_ && owner != nullptr) owner->OnRoom(peer_, lane_);
}

// Under the mutex, as the three that follow.
void Outgoing::StartWrite(std::vector<SharedBytes> pieces) {
  writing_ = !call_->Write(std::move(pieces), write_event_.Arm(shared_from_this()));
  if (!writing_) write_event_.Disarm();
}

void Outgoing::StartRead() {
  reading_ = true;
  call_->Read(read_event_.Arm(shared_from_this()));
}

void Outgoing::WriteNext() {
  while (state_ == State::kUp && !writing_) {
    std::vector<SharedBytes> pieces = queue_.TakeBatch(totals_);
    if (pieces.empty()) return;
    StartWrite(std::move(pieces));
  }
}

bool Outgoing::Idle() const {
  return !starting_ && !writing_ && !reading_ && !deadline_ && !finishing_;
}

// Peer thread. The stream is over, or shall be.
void Outgoing::End() {
  {
    const std::scoped_lock lock(mutex_);
    if (state_ == State::kDialling || state_ == State::kGreeting || state_ == State::kUp) {
      state_ = State::kEnding;
      totals_.dropped += queue_.Close();
      call_->Cancel();
      deadline_timer_->Cancel();
    }
  }
  if (std::exchange(told_up_, false)) {
    if (Owner* owner = board_->OwnerOf(lane_)) owner->OnDown(peer_, lane_, Direction::kTo);
  }
  FinishIfIdle();
}

void Outgoing::FinishIfIdle() {
  const std::scoped_lock lock(mutex_);
  if (state_ != State::kEnding || !Idle()) return;
  finishing_ = true;
  call_->Finish(finish_event_.Arm(shared_from_this()));
}

void Outgoing::OnFinished(bool) {
  bool closed = false;
  std::string error;
  {
    const std::scoped_lock lock(mutex_);
    finishing_ = false;
    error = call_->Error();
    call_.reset();
    closed = closing_ || board_->stopping;
    if (closed) state_ = State::kClosed;
  }
  if (closed) return;
  if (!told_why_) Complain(error);
  WaitToDial();
}

// Says the same thing once; a peer that is away for a day is one line.
void Outgoing::Complain(const std::string& why) {
  told_why_ = true;
  if (why == last_complaint_) return;
  last_complaint_ = why;
  if (lane_.kind == LaneClass::kConfirm) {
    log::Warn("no connection to peer",
              {{"node", board_->options.self.node}, {"peer", node_}, {"reason", why}});
  } else {
    log::Debug(
        "no stream to peer",
        {{"peer", node_}, {"lane", Name(lane_.kind)}, {"number", lane_.number}, {"reason", why}});
  }
}

}  // namespace tern::peer
