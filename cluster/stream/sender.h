// The end of a numbered stream that numbers: keeps each record until it is answered, and sends
// everything unanswered again, in order, before anything new, whenever the stream is opened.
//
//   idle --Connected()--> opening --Opened--> open --Disconnected()--> idle
//                            |                 (records, answers)
//                            +--Refused--> idle (other term), gap, or dead
//
// Pure: the owner moves frames. It takes them with Next() and Sent(), so that a channel which takes
// no more stops the stream where it is. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "cluster/stream/frame.h"

namespace tern::stream {

struct SenderLimits {
  // Records that are not answered yet, sent or not; more are refused. The one that passes the limit
  // in bytes is the last.
  std::size_t records = 16384;
  std::size_t bytes = 16U << 20U;
};

class Sender {
 public:
  enum class State : std::uint8_t {
    kIdle,     // nobody is at the other end
    kOpening,  // the answer to Open is awaited
    kOpen,
    kGap,   // what the receiver lacks has been answered before: Restart() with all that matters
    kDead,  // the writer's incarnation is over, and with it this stream
  };

  Sender(StreamId stream, Writer writer, const SenderLimits& limits)
      : stream_(stream), writer_(writer), limits_(limits) {}

  // The record's number; nothing, and it is not kept, if too much waits for answers, or the stream
  // is dead.
  std::optional<Number> Push(SharedBytes bytes);
  // Each Push() sets `flag`, so that an owner of many senders need not poll them.
  void ReportPushes(bool& flag) { push_flag_ = &flag; }
  // For records that go stale once a receiver has acted on them. A receiver that has none of those
  // sent may be a new one, so that is a gap even if none was answered.
  void ForbidFullRepeat() { may_repeat_all_ = false; }
  // How far this node has applied the directory; never goes back.
  void SetDirectoryIndex(std::uint64_t index) { directory_index_ = index; }

  // Frames go to whoever holds the office `term` from now on. Nothing from before arrives there
  // after what comes now.
  void Connected(Term term);
  // Frames that were sent may or may not have arrived; nothing more goes to that receiver.
  void Disconnected();

  // Answers to a closed sender may still be in flight, so its successor goes on from its attempt.
  [[nodiscard]] std::uint64_t attempt() const { return attempt_; }
  void SkipAttempts(std::uint64_t through) { attempt_ = through; }

  // False: the receiver says what cannot be; break the connection. Frames of other streams and of
  // earlier attempts change nothing.
  [[nodiscard]] bool Receive(const Opened& opened);
  [[nodiscard]] bool Receive(const Refused& refused);
  [[nodiscard]] bool Receive(const Applied& applied);

  // What to send next, the same until Sent() says that it is on its way. Nothing: wait.
  [[nodiscard]] std::optional<Frame> Next() const;
  void Sent();

  // A new numbering with nothing in it. How many unanswered records were dropped with the old one.
  // Then Connected() again.
  std::size_t Restart();

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] const Writer& writer() const { return writer_; }
  // Everything up to here is done.
  [[nodiscard]] Number Answered() const { return answered_; }
  // The last number given away.
  [[nodiscard]] Number Last() const { return Number(answered_.raw() + kept_.size()); }
  // After a refusal for another term: the receiver's, 0 for none. The owner asks the directory
  // before it believes that.
  [[nodiscard]] Term refused_term() const { return refused_term_; }
  [[nodiscard]] std::size_t KeptRecords() const { return kept_.size(); }
  [[nodiscard]] std::size_t KeptBytes() const { return kept_bytes_; }

 private:
  void AnsweredThrough(Number through);

  const StreamId stream_;
  Writer writer_;
  const SenderLimits limits_;

  bool* push_flag_ = nullptr;
  State state_ = State::kIdle;
  Term term_;
  Term refused_term_;
  std::uint64_t attempt_ = 0;
  bool open_sent_ = false;
  bool may_repeat_all_ = true;
  Number answered_;
  Number sent_;                   // in this attempt; at least answered_
  std::deque<SharedBytes> kept_;  // answered_ + 1, and so on
  std::size_t kept_bytes_ = 0;
  std::uint64_t directory_index_ = 0;
};

}  // namespace tern::stream
