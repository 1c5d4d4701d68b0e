// A lane to a peer: dials, introduces itself, writes what is queued, and dials again.
//
//   waiting --timer--> dialling --> greeting --welcome--> up
//      ^                  |            |                   |
//      +----- pause ------+------------+---- ending <------+
//
// The state is under the mutex, because senders come from any thread and start the write themselves
// if none is under way: that saves a wake-up of the peer thread. Everything else happens on the
// peer thread. Owners are called without the mutex.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "cluster/peer/board.h"
#include "cluster/peer/lane_queue.h"

namespace tern::peer {

class Outgoing : public std::enable_shared_from_this<Outgoing> {
 public:
  Outgoing(std::shared_ptr<Board> board, std::string node, Lane lane);

  // Dials from now on; again: what is open ends, and the new line is dialled. Peer thread.
  void Dial(std::shared_ptr<Line> line);
  // The peer has been heard of: a pause ends now, and the next ones are short again. Peer thread.
  void Hurry();
  // Whether the peer's stream of this lane has broken. With TLS that is the first sign of a broken
  // network, so Link::Up() is false until either stream is opened again. Peer thread.
  void SetReverseBroken(bool broken);
  // Ends for good. Peer thread.
  void Close();
  // When the peer thread has ended: lets go of gRPC.
  void Drop();

  // Any thread.
  SendResult Send(FrameKind kind, SharedBytes bytes);
  void Flush();
  [[nodiscard]] std::optional<Boot> FindPeerBoot() const;
  [[nodiscard]] bool Closed() const;
  [[nodiscard]] LaneReport Report() const;

 private:
  enum class State : std::uint8_t { kWaiting, kDialling, kGreeting, kUp, kEnding, kClosed };

  void OnTimer(bool ok);
  void OnDeadline(bool ok);
  void OnStarted(bool ok);
  void OnRead(bool ok);
  void OnWritten(bool ok);
  void OnFinished(bool ok);

  void OpenStream();
  void Greeted(const SharedBytes& message);
  void Refused(const Refusal& refusal);
  void Granted(const SharedBytes& message);
  void GoUp(const Welcome& welcome);
  void End();
  void StartWrite(std::vector<SharedBytes> pieces);
  void StartRead();
  void WriteNext();
  void TellRoom();
  [[nodiscard]] bool Idle() const;
  void FinishIfIdle();
  void WaitToDial();
  void Complain(const std::string& why);

  const std::shared_ptr<Board> board_;
  const std::string node_;
  const Lane lane_;

  mutable std::mutex mutex_;
  // Under mutex_.
  State state_ = State::kWaiting;
  bool closing_ = false;
  LaneQueue queue_;
  LaneTotals totals_;
  std::unique_ptr<Call> call_;
  bool writing_ = false;
  bool reading_ = false;
  bool starting_ = false;
  bool deadline_ = false;
  bool finishing_ = false;
  bool waiting_ = false;
  bool reverse_broken_ = false;

  // The peer thread's.
  std::shared_ptr<Line> line_;
  std::unique_ptr<Timer> timer_;
  std::unique_ptr<Timer> deadline_timer_;
  Identity peer_;  // while up; written under mutex_
  bool told_up_ = false;
  bool told_why_ = false;  // this stream's end is explained
  std::uint32_t failures_ = 0;
  std::string last_complaint_;
  std::minstd_rand random_;

  EventOf<Outgoing, &Outgoing::OnTimer> timer_event_;
  EventOf<Outgoing, &Outgoing::OnDeadline> deadline_event_;
  EventOf<Outgoing, &Outgoing::OnStarted> started_event_;
  EventOf<Outgoing, &Outgoing::OnRead> read_event_;
  EventOf<Outgoing, &Outgoing::OnWritten> write_event_;
  EventOf<Outgoing, &Outgoing::OnFinished> finish_event_;
};

}  // namespace tern::peer
