// A network of channels in one thread: every step is one thing that could happen next, drawn from a
// seed. The double of the channel over gRPC; both pass the tests in channel_contract_test.cc.
//
// Owners are called within Step(). Addresses are the names that channels listen on.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/peer/channel.h"

namespace tern::peer {

class SimulatedChannel;
class SimulatedLane;

class SimulatedNet {
 public:
  explicit SimulatedNet(std::uint64_t seed) : random_(seed) {}
  ~SimulatedNet();

  // `options.listen` is its address. The net outlives it.
  std::unique_ptr<Channel> NewChannel(const ChannelOptions& options);

  // One event somewhere. False if nothing can happen.
  bool Step();

  // Streams from one node to another end, and none begins until Heal().
  void Cut(const std::string& from, const std::string& to);
  void Heal(const std::string& from, const std::string& to);
  // Streams from one node to another end; they may begin again at once.
  void Break(const std::string& from, const std::string& to);
  // A process that stands still: nothing moves on streams to and from it, and none ends by itself.
  void Pause(const std::string& node) { paused_.insert(node); }
  void Resume(const std::string& node);
  // A slow connection: nothing moves on the lanes of this class from one node to another.
  void Hold(const std::string& from, const std::string& to, LaneClass kind) {
    held_.emplace(from, to, kind);
  }
  void Release(const std::string& from, const std::string& to, LaneClass kind);
  // What a network does to the writes from one node to another. It needs SetTime().
  struct Impairment {
    std::uint64_t delay_us = 0;
    std::uint64_t bytes_per_s = UINT64_MAX;  // of all lanes together
    // A larger write never arrives, and its stream ends 2 s later. With 0, no stream begins either.
    std::size_t write_bytes_max = SIZE_MAX;
  };
  void Impair(const std::string& from, const std::string& to, const Impairment& impairment);
  void Repair(const std::string& from, const std::string& to);
  void SetTime(std::uint64_t now_us);
  // Sees each frame before its receiver does and may change it. No real lane does that.
  using Tamper = std::function<void(const Identity& from, Lane lane, Frame& frame)>;
  void SetTamper(Tamper tamper) { tamper_ = std::move(tamper); }
  // Sees each frame that is delivered, with the names of both nodes.
  using Observer =
      std::function<void(const std::string& from, const std::string& to, const Frame& frame)>;
  void SetObserver(Observer observer) { observer_ = std::move(observer); }

 private:
  friend class SimulatedChannel;
  friend class SimulatedLane;

  struct ImpairedPath : Impairment {
    std::uint64_t busy_until_us = 0;
  };

  [[nodiscard]] bool IsCut(const std::string& from, const std::string& to) const {
    const auto path = impaired_.find({from, to});
    return cut_.contains({from, to}) ||
           (path != impaired_.end() && path->second.write_bytes_max == 0);
  }
  void StirAll();

  std::mt19937_64 random_;
  std::map<std::string, SimulatedChannel*> listening_;  // by address
  std::vector<std::shared_ptr<SimulatedLane>> lanes_;
  std::vector<std::shared_ptr<SimulatedLane>> stirred_;  // on the others nothing can happen
  std::set<std::pair<std::string, std::string>> cut_;
  std::set<std::string> paused_;
  std::set<std::tuple<std::string, std::string, LaneClass>> held_;
  std::map<std::pair<std::string, std::string>, ImpairedPath> impaired_;
  std::multimap<std::uint64_t, std::shared_ptr<SimulatedLane>> arrivals_;  // of delayed writes
  std::uint64_t now_us_ = 0;
  Tamper tamper_;
  Observer observer_;
};

}  // namespace tern::peer
