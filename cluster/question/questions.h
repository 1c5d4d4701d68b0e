// Questions between nodes: bytes there, bytes back, for things that may take their time.
//
//   Ask() -> number, question -> a thread of the other node answers -> number, answer -> Ask() ends
//
// They have a lane class of their own, so nothing that keeps the cluster alive waits for them. Its
// credit is the bound: a node holds as many questions as its window lets in, and who asks more is
// told at once. An answer is made by the node that was asked, which asks nobody in turn; so nothing
// goes round in circles, and no two nodes wait for each other. A question is not taken up before
// the lane back is open: its answer would be lost, and who asked would not learn what was done.
//
// Life: made before the channel starts, ended after it has stopped. Threads: Ask() blocks its
// caller, which may be any thread but the peer's; answers are made on kThreads threads of this.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "cluster/peer/channel.h"

namespace tern::question {

using Bytes = std::vector<std::uint8_t>;

// The longest question or answer that every node takes, with what is around it in its frame.
inline constexpr std::size_t kBytesMax = (std::size_t{4} << 20) - 64;

struct Question {
  std::string node;
  Bytes bytes;
};

struct Reply {
  enum class Kind : std::uint8_t {
    kAnswered,
    kUnreached,  // there is no way to the node, or too many questions are on it
    kLate,       // it may have done what it was asked for all the same
  };
  Kind kind = Kind::kLate;
  Bytes bytes;        // of kAnswered
  bool lost = false;  // of kUnreached: the link broke after the question was sent
};

class Questions final : private peer::Owner {
 public:
  // One that waits for something holds up no other.
  static constexpr std::size_t kThreads = 2;
  // What this node says; called by several threads at once. At most bytes_max().
  using Answer = std::function<Bytes(std::span<const std::uint8_t> question)>;

  // The channel has not started. `bytes_max`: of a question or an answer, where nodes take more
  // than all must.
  explicit Questions(peer::Channel& channel, std::size_t bytes_max = kBytesMax);
  ~Questions() override;
  Questions(const Questions&) = delete;
  Questions& operator=(const Questions&) = delete;

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }

  // From now on; what came before is answered, too, if somebody still waits.
  void BeginAnswering(Answer answer);
  // Returns when no answer is being made any more, and none will be.
  void EndAnswering();

  // Asks all of them at once. Returns the replies in the order of the questions when all have come
  // or `patience` is over. A question has at most bytes_max().
  [[nodiscard]] std::vector<Reply> Ask(const std::vector<Question>& questions,
                                       std::chrono::milliseconds patience);

 private:
  using Clock = std::chrono::steady_clock;
  struct Awaited {
    std::string node;
    Reply* reply;  // of the caller, who waits
  };
  struct Received {
    std::shared_ptr<const peer::Batch> batch;  // its credit is given back with the last frame
    std::size_t frame;
    Clock::time_point at;
  };

  // peer::Owner
  void OnFrames(peer::Batch batch) override;
  void OnUp(const peer::Identity&, peer::Lane, peer::Direction) override;
  void OnDown(const peer::Identity& peer, peer::Lane lane, peer::Direction direction) override;
  void OnRoom(const peer::Identity&, peer::Lane) override {}

  // False: no way there.
  bool Send(const std::string& node, peer::FrameKind kind, Bytes frame);
  void TakeAnswer(const std::string& node, std::span<const std::uint8_t> frame);
  // The first one whose answer has a way back. Under the mutex.
  [[nodiscard]] std::deque<Received>::iterator NextToServe();
  void Work(const Answer& answer);
  void Serve(const Received& received, const Answer& answer);

  peer::Channel& channel_;
  const std::size_t bytes_max_;
  std::mutex mutex_;  // of what follows
  std::condition_variable replied_;
  std::map<std::uint64_t, Awaited> awaited_;  // by number
  std::uint64_t last_number_;
  std::condition_variable arrived_;
  std::deque<Received> received_;
  bool ending_ = false;
  std::vector<std::thread> threads_;  // of whoever begins and ends answering
};

}  // namespace tern::question
