// What all streams of a channel have in common: the door, the owners, counts, the log.
//
// Lives as long as any stream or link. Under its mutex: the doorkeeper and the counts, which are
// touched at handshakes only.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "cluster/peer/channel.h"
#include "cluster/peer/doorkeeper.h"
#include "cluster/peer/rpc.h"

namespace tern::peer {

struct Board {
  Board(ChannelOptions channel_options, std::unique_ptr<Rpc> channel_rpc)
      : options(std::move(channel_options)),
        rpc(std::move(channel_rpc)),
        doorkeeper(options.self, options.limits, options.advertise) {}

  // nullptr if nobody wants the frames of that class.
  [[nodiscard]] Owner* OwnerOf(Lane lane) const {
    return owners[static_cast<std::size_t>(lane.kind) - 1];
  }
  void CountRefused(RefusalReason reason) {
    const std::scoped_lock lock(mutex);
    ++refused[static_cast<std::size_t>(reason)];
  }
  // A refused peer dials again several times a second, on each lane.
  [[nodiscard]] bool ShouldLog(const std::string& refusal) {
    constexpr auto kInterval = std::chrono::seconds(10);
    constexpr std::size_t kLoggedMax = 64;
    const auto now = std::chrono::steady_clock::now();
    const std::scoped_lock lock(mutex);
    std::erase_if(logged, [&](const auto& entry) { return now >= entry.second + kInterval; });
    return logged.size() < kLoggedMax && logged.emplace(refusal, now).second;
  }
  void CountRefusedUs(RefusalReason reason) {
    const std::scoped_lock lock(mutex);
    ++refused_us[static_cast<std::size_t>(reason)];
  }
  void CountGarbage() {
    const std::scoped_lock lock(mutex);
    ++garbage;
  }
  void CountBroken() {
    const std::scoped_lock lock(mutex);
    ++broken;
  }

  const ChannelOptions options;
  const std::unique_ptr<Rpc> rpc;
  std::array<Owner*, kLaneClasses> owners{};  // set before the peer thread starts
  bool stopping = false;                      // the peer thread's

  mutable std::mutex mutex;
  Doorkeeper doorkeeper;
  RefusalCounts refused{};
  RefusalCounts refused_us{};
  std::uint64_t garbage = 0;
  std::uint64_t broken = 0;
  std::map<std::string, std::chrono::steady_clock::time_point> logged;  // recent refusals
};

}  // namespace tern::peer
