#include "cluster/stream/sender.h"

#include <utility>

#include "storage/base/check.h"

namespace tern::stream {

std::optional<Number> Sender::Push(SharedBytes bytes) {
  if (state_ == State::kDead) return std::nullopt;
  if (kept_.size() >= limits_.records || kept_bytes_ >= limits_.bytes) return std::nullopt;
  kept_bytes_ += bytes.size();
  kept_.push_back(std::move(bytes));
  if (push_flag_ != nullptr) *push_flag_ = true;
  return Last();
}

void Sender::Connected(Term term) {
  if (state_ == State::kDead || state_ == State::kGap) return;
  state_ = State::kOpening;
  term_ = term;
  refused_term_ = Term(0);
  ++attempt_;
  open_sent_ = false;
}

void Sender::Disconnected() {
  if (state_ == State::kOpening || state_ == State::kOpen) state_ = State::kIdle;
}

bool Sender::Receive(const Opened& opened) {
  if (opened.stream != stream_ || opened.attempt != attempt_ || state_ != State::kOpening) {
    return true;
  }
  if (!open_sent_ || opened.last < answered_ || opened.last > Last()) return false;
  const bool repeats_all = opened.last == Number(0) && sent_ > Number(0);
  state_ = repeats_all && !may_repeat_all_ ? State::kGap : State::kOpen;
  AnsweredThrough(opened.last);
  sent_ = answered_;
  return true;
}

bool Sender::Receive(const Refused& refused) {
  if (refused.stream != stream_ || refused.attempt != attempt_) return true;
  if (state_ != State::kOpening && state_ != State::kOpen) return true;
  if (!open_sent_) return false;
  switch (refused.reason) {
    case Reason::kOtherTerm:
      state_ = State::kIdle;
      refused_term_ = refused.term;
      return true;
    case Reason::kGap:
      state_ = State::kGap;
      return true;
    case Reason::kDead:
    case Reason::kOlder:
      state_ = State::kDead;
      return true;
  }
  return false;
}

bool Sender::Receive(const Applied& applied) {
  if (applied.stream != stream_ || applied.attempt != attempt_ || state_ != State::kOpen) {
    return true;
  }
  if (applied.through > sent_) return false;
  if (applied.through > answered_) AnsweredThrough(applied.through);
  return true;
}

void Sender::AnsweredThrough(Number through) {
  while (answered_ < through) {
    kept_bytes_ -= kept_.front().size();
    kept_.pop_front();
    ++answered_;
  }
}

std::optional<Frame> Sender::Next() const {
  if (state_ == State::kOpening && !open_sent_) {
    return Open{stream_, attempt_, writer_, term_, answered_.Next()};
  }
  if (state_ != State::kOpen || sent_ == Last()) return std::nullopt;
  return Record{stream_, sent_.Next(), directory_index_, kept_[sent_.Since(answered_)]};
}

void Sender::Sent() {
  if (state_ == State::kOpening) {
    open_sent_ = true;
    return;
  }
  TERN_CHECK(state_ == State::kOpen && sent_ < Last(), "what was sent came from Next()");
  ++sent_;
}

std::size_t Sender::Restart() {
  TERN_CHECK(state_ != State::kDead, "a dead stream stays dead");
  const std::size_t dropped = kept_.size();
  kept_.clear();
  kept_bytes_ = 0;
  answered_ = sent_ = Number(0);
  ++writer_.epoch;
  state_ = State::kIdle;
  return dropped;
}

}  // namespace tern::stream
