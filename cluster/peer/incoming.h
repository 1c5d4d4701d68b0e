// A lane from a peer: listens for one stream, asks who it is, reads its frames, grants credit.
//
//   listening --> greeting --welcome--> up --> ending --> closed
//                    |                            ^
//                    +--> refusing --------------+
//
// Somebody with a question is told the answer instead, in the state in which others are refused.
//
// Peer thread, but for Return(): batches may be dropped anywhere, so what a grant needs is under
// the mutex.
#pragma once

#include <memory>
#include <mutex>

#include "cluster/peer/board.h"
#include "cluster/peer/lane_queue.h"

namespace tern::peer {

class Incoming;

// Who keeps the streams of others. Peer thread.
class Arrivals {
 public:
  virtual ~Arrivals() = default;
  // Somebody opened a stream. False: there are too many who have not said who they are.
  virtual bool Arrived() = 0;
  // It has said so, or never will.
  virtual void Greeted() = 0;
  // It may have told a new address.
  virtual void Heard() = 0;
  // It is welcome; an older stream of the same peer and lane ends.
  virtual void Introduced(const std::shared_ptr<Incoming>& incoming) = 0;
  virtual void Gone(const std::shared_ptr<Incoming>& incoming) = 0;
};

class Incoming : public CreditHome, public std::enable_shared_from_this<Incoming> {
 public:
  Incoming(std::shared_ptr<Board> board, Arrivals& arrivals);

  void Listen();
  void Close() { End(); }
  // When the peer thread has ended: lets go of gRPC.
  void Drop();

  // Set by Introduced().
  [[nodiscard]] const Identity& peer() const { return *peer_; }
  [[nodiscard]] Lane lane() const { return lane_; }
  [[nodiscard]] LaneReport Report() const;  // any thread, once introduced

  void Return(std::size_t frames, std::size_t bytes) override;

 private:
  enum class State : std::uint8_t { kListening, kGreeting, kRefusing, kUp, kEnding, kClosed };

  void OnArrived(bool ok);
  void OnDeadline(bool ok);
  void OnRead(bool ok);
  void OnWritten(bool ok);
  void OnFinished(bool ok);

  void Greet(const SharedBytes& message);
  void AnswerQuestion(const SharedBytes& question);
  void TakeNotice(const Hello& notice);
  void Refuse(SharedBytes last);
  void Receive(const SharedBytes& message);
  void Broken(const char* why);
  void DoneGreeting();
  void End();
  void StartWrite(SharedBytes message);
  void StartRead();
  void WriteGrant();
  void FinishIfIdle();

  const std::shared_ptr<Board> board_;
  Arrivals& arrivals_;

  mutable std::mutex mutex_;
  // Under mutex_.
  State state_ = State::kListening;
  std::unique_ptr<Call> call_;
  std::optional<LaneWindow> window_;
  LaneTotals totals_;
  bool writing_ = false;
  bool reading_ = false;
  bool deadline_ = false;
  bool finishing_ = false;

  // Written once, before anybody else knows of the stream.
  std::shared_ptr<const Identity> peer_;
  Lane lane_;

  // The peer thread's.
  std::unique_ptr<Timer> deadline_timer_;
  bool greeting_ = false;
  bool asks_ = false;  // a question
  bool told_up_ = false;

  EventOf<Incoming, &Incoming::OnArrived> arrived_event_;
  EventOf<Incoming, &Incoming::OnDeadline> deadline_event_;
  EventOf<Incoming, &Incoming::OnRead> read_event_;
  EventOf<Incoming, &Incoming::OnWritten> write_event_;
  EventOf<Incoming, &Incoming::OnFinished> finish_event_;
};

}  // namespace tern::peer
