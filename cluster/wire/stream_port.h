// Numbered streams over one lane of a channel: opens them when the lane is up, sends as much as the
// lane takes, and hands what comes to whoever takes that stream.
//
//   Outgoing::Push -> stream::Sender -> link ... peer -> stream::Receiver -> Taker::Take
//        Answered() <- ... <- Applied                    <- StreamPort::Applied
//
// A stream needs its lane in both directions, as answers come on the peer's own lane; if either
// breaks it is opened anew. A record that is ahead of this node's directory index waits, and all
// that the same node sent after it: their batches are held, so that node's credit is, too.
//
// Home thread: the owner's loop. Callbacks of the channel only post to it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cluster/peer/channel.h"
#include "cluster/stream/receiver.h"
#include "cluster/stream/sender.h"
#include "storage/base/counter.h"

namespace tern::wire {

inline constexpr peer::FrameKind kStreamFrame{2};

// Who applies the records of a stream. Home thread.
class Taker {
 public:
  virtual ~Taker() = default;
  // In order, each once while the receiver lasts. When it is applied: StreamPort::Applied(), now or
  // later, whatever has become of the lane.
  virtual void Take(const std::string& node, const stream::Record& record) = 0;
};

struct StreamCounters {
  Counter opened;      // streams to others, each time
  Counter refused;     // likewise
  Counter records;     // taken
  Counter duplicates;  //
  Counter waits;       // times that a record was ahead of the directory
  Counter stray;       // frames for streams that are not here
  Counter broken;      // what cannot come
};

class StreamPort : public peer::Owner {
 public:
  // Runs the task on the home loop. Called on the peer thread.
  using Post = std::function<void(std::function<void()>)>;
  // The lane's class has this port as its owner, so before Channel::Start(). `lane` is the only one
  // of its class.
  StreamPort(peer::Channel& channel, peer::Lane lane, Post post);

  // A stream to `node`; its sender is the caller's to push into, and is gone with CloseSender().
  // Nothing moves before SetTerm() has said which office is meant.
  stream::Sender& OpenSender(const std::string& node, stream::StreamId stream,
                             const stream::Writer& writer, const stream::SenderLimits& limits);
  // Whom the stream is for now: another leader's term, another incarnation. Opens it (again).
  void SetTerm(const std::string& node, stream::StreamId stream, stream::Term term);
  void CloseSender(const std::string& node, stream::StreamId stream);

  // Takes a stream from `node`. `taker` outlives it.
  void Listen(const std::string& node, stream::StreamId stream, const stream::Receiver& receiver,
              Taker& taker);
  // The office is lost: tells the sender so.
  void Resign(const std::string& node, stream::StreamId stream);
  // Not `tell`: the node need not hear of it before Tell().
  void Applied(const std::string& node, stream::StreamId stream, stream::Number through,
               bool tell = true);
  void Tell(const std::string& node, stream::StreamId stream);
  // Applied(), for a record whose answer only frees the sender's memory. An answer costs both nodes
  // as much as a small record, so ReleaseDelayedAnswers() sends one for many.
  void AnswerLater(const std::string& node, const stream::Record& record);
  // Once per turn, before Flush().
  void ReleaseDelayedAnswers(std::uint64_t now_ms);

  void SetDirectoryIndex(std::uint64_t index);
  // At the end of each turn. Nothing is sent before, not even an answer.
  void Flush();

  [[nodiscard]] const StreamCounters& counters() const { return counters_; }

  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnDown(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnRoom(const peer::Identity& peer, peer::Lane lane) override;

 private:
  struct Outgoing {
    stream::Sender sender;
    stream::Term term;
  };
  struct Incoming {
    stream::Receiver receiver;
    Taker* taker = nullptr;
    std::deque<stream::Frame> owed;  // an answer to Open; at most one
    bool has_delayed_answer = false;
  };
  struct Node {
    std::shared_ptr<peer::Link> link;
    bool up_to = false;
    bool up_from = false;
    bool may_answer = false;  // false: no incoming stream has anything to send
    bool may_send = false;    // likewise for the outgoing ones
    bool needs_flush = false;
    std::map<stream::StreamId, Outgoing> outgoing;
    std::map<stream::StreamId, Incoming> incoming;
    std::deque<stream::Frame> resigned;  // refusals by nobody in particular; bounded
    std::deque<peer::Batch> inbox;       // bounded by the sender's credit
    std::size_t inbox_at = 0;            // frame of the first batch
    std::size_t delayed_bytes = 0;       // of records that await ReleaseDelayedAnswers()
    std::uint64_t answer_due_ms = 0;
    std::uint64_t closed_attempt = 0;  // the highest of any closed sender
  };

  void Changed(const std::string& name, peer::Direction direction, bool up);
  void Received(const std::shared_ptr<peer::Batch>& batch);
  void Work(const std::string& name, Node& node);
  // False: it has to wait.
  bool Take(const std::string& name, Node& node, const stream::Frame& frame);
  bool TakeRecord(const std::string& name, Node& node, const stream::Record& record);
  void TakeOpen(Node& node, const stream::Open& open);
  template <typename Answer>
  void TakeAnswer(Node& node, const Answer& answer);
  void Connect(Node& node, Outgoing& outgoing);
  void Pump(Node& node);
  void SendAnswers(Node& node);
  void SendRecords(Node& node);
  [[nodiscard]] bool Send(Node& node, const stream::Frame& frame);

  peer::Channel& channel_;
  const peer::Lane lane_;
  const Post post_;
  std::map<std::string, Node> nodes_;
  std::uint64_t directory_index_ = 0;
  StreamCounters counters_;
};

}  // namespace tern::wire
