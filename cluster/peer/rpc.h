// The door to gRPC: streams of bytes and timers, as events on one thread.
//
// Every operation names an Event, which runs on the peer thread when the operation has ended. Only
// grpc_rpc.cc knows what is behind this; all that decides is written against it.
//
// Home thread: Poll()'s. Operations of a Call may be started by any thread if the caller sees to it
// that none starts after Quit() and none overlaps with one of its kind.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/channel.h"
#include "storage/base/shared_bytes.h"
#include "storage/base/status.h"

namespace tern::peer {

class Event {
 public:
  virtual ~Event() = default;
  // Whether the operation did what it was to do.
  virtual void Run(bool ok) = 0;
};

// An event that is a method of `Object`, which it keeps alive while the operation is under way.
template <typename Object, void (Object::*kMethod)(bool)>
class EventOf : public Event {
 public:
  // Before the operation starts.
  Event& Arm(std::shared_ptr<Object> object) {
    object_ = std::move(object);
    armed_.store(true, std::memory_order_release);
    return *this;
  }
  // Its operation will never end.
  void Disarm() { object_.reset(); }
  void Run(bool ok) override {
    // Whoever armed it may be another thread.
    armed_.exchange(false, std::memory_order_acquire);
    const std::shared_ptr<Object> object = std::move(object_);
    (object.get()->*kMethod)(ok);
  }

 private:
  std::shared_ptr<Object> object_;
  std::atomic<bool> armed_{false};
};

// What somebody wants who has opened a stream.
enum class Purpose : std::uint8_t {
  kLane,      // to introduce himself, and then a lane
  kQuestion,  // one answer to one question (ChannelOptions::answer)
  kOther,     // nothing that there is here
};

// One stream of messages, seen from either end.
class Call {
 public:
  virtual ~Call() = default;
  // `pieces`, one behind the other, are one message. True: it is written already, as most are, and
  // `done` does not run: no thread has to be woken for that.
  [[nodiscard]] virtual bool Write(std::vector<SharedBytes> pieces, Event& done) = 0;
  // Once it has run, TakeMessage() has what was read. Not ok: the other end will send no more.
  virtual void Read(Event& done) = 0;
  virtual SharedBytes TakeMessage() = 0;
  // Everything under way ends soon, not ok.
  virtual void Cancel() = 0;
  // The last operation, when no other is under way.
  virtual void Finish(Event& done) = 0;
  // After Finish(): why the other end is gone, for people.
  [[nodiscard]] virtual std::string Error() const = 0;
};

class Timer {
 public:
  virtual ~Timer() = default;
  // Not while one is under way. Not ok: it was cancelled.
  virtual void After(std::chrono::milliseconds delay, Event& done) = 0;
  virtual void Cancel() = 0;
};

// A way to one address, used by the streams of one class.
class Line {
 public:
  virtual ~Line() = default;
  // Calls `open` when a stream may be opened: at once, unless that takes a TLS handshake, which
  // waits for its turn (HandshakePacer). Peer thread.
  virtual void AwaitTurn(LaneClass kind, std::function<void()> open) = 0;
  // Nothing else makes a line connect. `started` runs when the other end is reached or cannot be.
  virtual std::unique_ptr<Call> Open(Event& started) = 0;
};

class Rpc {
 public:
  virtual ~Rpc() = default;
  [[nodiscard]] virtual int port() const = 0;
  // Any thread.
  [[nodiscard]] virtual HandshakeTotals GetHandshakeTotals() const = 0;

  // The body of the peer thread; returns some time after Quit().
  virtual void Poll() = 0;
  // Runs `task` on the peer thread. Any thread, not after Quit().
  virtual void Post(std::function<void()> task) = 0;
  // `arrived` runs when somebody has opened a stream, or not ok when the port is closed.
  virtual std::unique_ptr<Call> Listen(Event& arrived) = 0;
  // Of `call`, which has arrived.
  [[nodiscard]] virtual Purpose PurposeOf(const Call& call) const = 0;
  virtual std::shared_ptr<Line> NewLine(const std::string& address) = 0;
  virtual std::unique_ptr<Timer> NewTimer() = 0;

  // Nobody is let in any more; what is open ends. Waits while another thread is in Poll().
  virtual void ClosePort() = 0;
  // On the peer thread. Operations that are started from now on never end.
  virtual void Quit() = 0;

  static Status Open(const ChannelOptions& options, std::unique_ptr<Rpc>& rpc);
};

}  // namespace tern::peer
