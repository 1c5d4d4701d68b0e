// An owner that writes down what it is told, and two kinds of network to put it on.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "cluster/peer/channel.h"
#include "tests/base/text.h"
#include "tests/peer/simulated_net.h"

namespace tern::peer {

inline constexpr Lane kAppend{LaneClass::kAppend};

inline constexpr Lane kConfirm{LaneClass::kConfirm};

inline std::string ToText(const SharedBytes& bytes) {
  return {bytes.bytes().begin(), bytes.bytes().end()};
}

// "up from tern-1 append 0", "tern-1 append 0: 7 text", in order.
class Recorder : public Owner {
 public:
  void OnFrames(Batch batch) override {
    const std::scoped_lock lock(mutex_);
    for (const Frame& frame : batch.frames()) {
      frames_[batch.from().node].push_back(ToText(frame.bytes));
      events_.push_back(Where(batch.from(), batch.lane()) + ": " +
                        std::to_string(frame.kind.raw()) + " " + ToText(frame.bytes));
    }
    if (hold_) held_.push_back(std::move(batch));
  }
  void OnUp(const Identity& peer, Lane lane, Direction direction) override {
    Add(direction == Direction::kTo ? "up to " : "up from ", peer, lane);
  }
  void OnDown(const Identity& peer, Lane lane, Direction direction) override {
    Add(direction == Direction::kTo ? "down to " : "down from ", peer, lane);
  }
  void OnRoom(const Identity& peer, Lane lane) override { Add("room to ", peer, lane); }

  // Batches are kept, and with them the sender's credit.
  void Hold(bool hold) {
    const std::scoped_lock lock(mutex_);
    hold_ = hold;
  }
  void Release() {
    std::vector<Batch> held;
    {
      const std::scoped_lock lock(mutex_);
      held.swap(held_);
    }
  }
  std::vector<std::string> Events() const {
    const std::scoped_lock lock(mutex_);
    return events_;
  }
  std::size_t Count(const std::string& event) const {
    const std::scoped_lock lock(mutex_);
    std::size_t count = 0;
    for (const std::string& seen : events_) count += seen == event ? 1 : 0;
    return count;
  }
  bool Has(const std::string& event) const { return Count(event) > 0; }
  std::vector<std::string> Frames(const std::string& from) const {
    const std::scoped_lock lock(mutex_);
    const auto found = frames_.find(from);
    return found == frames_.end() ? std::vector<std::string>{} : found->second;
  }

 private:
  static std::string Where(const Identity& peer, Lane lane) {
    return peer.node + " " + std::string(Name(lane.kind)) + " " + std::to_string(lane.number);
  }
  void Add(const char* what, const Identity& peer, Lane lane) {
    const std::scoped_lock lock(mutex_);
    events_.push_back(what + Where(peer, lane));
  }

  mutable std::mutex mutex_;
  bool hold_ = false;
  std::vector<std::string> events_;
  std::map<std::string, std::vector<std::string>> frames_;
  std::vector<Batch> held_;
};

// Where channels live.
class Network {
 public:
  virtual ~Network() = default;
  // `address` is set to where it listens.
  virtual std::unique_ptr<Channel> NewChannel(ChannelOptions options, std::string& address) = 0;
  // Lets something happen.
  virtual void Step() = 0;

  // False if it has not come true in a long time.
  template <typename Condition>
  bool Eventually(Condition condition) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!condition()) {
      if (std::chrono::steady_clock::now() > until) return false;
      Step();
    }
    return true;
  }
};

class GrpcNetwork : public Network {
 public:
  std::unique_ptr<Channel> NewChannel(ChannelOptions options, std::string& address) override {
    std::unique_ptr<Channel> channel;
    int port = 0;
    const Status status = OpenChannel(options, channel, port);
    if (!status.ok()) return nullptr;
    address = "127.0.0.1:" + std::to_string(port);
    return channel;
  }
  void Step() override { std::this_thread::sleep_for(std::chrono::milliseconds(1)); }
};

class SimulatedNetwork : public Network {
 public:
  std::unique_ptr<Channel> NewChannel(ChannelOptions options, std::string& address) override {
    options.listen = address = "sim-" + std::to_string(++channels_);
    return net_.NewChannel(options);
  }
  void Step() override { net_.Step(); }

 private:
  SimulatedNet net_{1};
  int channels_ = 0;
};

}  // namespace tern::peer
