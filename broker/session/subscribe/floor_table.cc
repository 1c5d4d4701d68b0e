#include "broker/session/subscribe/floor_table.h"

#include <functional>
#include <utility>

namespace tern::session {

std::size_t FloorTable::HashKey::operator()(const Key& key) const noexcept {
  constexpr std::size_t kGoldenRatio = 0x9E3779B97F4A7C15ULL;
  return std::hash<const void*>{}(key.subscriber) + kGoldenRatio * key.slot.raw();
}

void FloorTable::Set(const Key& key, const std::shared_ptr<const RetainedFloor>& floor) {
  if (floor == nullptr || floor->empty()) return;
  current_[key] = floor;
  for (const RetainedVersion& version : *floor) {
    if (version.shard >= highest_.size()) highest_.resize(version.shard + std::size_t{1});
    if (version.IsAfter(highest_[version.shard])) highest_[version.shard] = version;
  }
}

const RetainedFloor& FloorTable::Get(const Key& key) const {
  static const RetainedFloor kNone;
  for (const Floors* floors : {&current_, &previous_}) {
    const auto found = floors->find(key);
    if (found != floors->end()) return *found->second;
  }
  return kNone;
}

void FloorTable::Erase(const Key& key) {
  if (!pending_.empty()) pending_.erase(key);
  if (!current_.empty()) current_.erase(key);
  if (!previous_.empty()) previous_.erase(key);
}

bool FloorTable::Admit(const Key& key, const RetainedVersion& version) {
  if (!version.known()) {
    Erase(key);
    return true;
  }
  if (!pending_.empty() && pending_.contains(key)) return false;
  return !IsBelowHighest(version) || !IsCovered(version, Get(key));
}

void FloorTable::Rotate(std::uint64_t now_ms) {
  expired_ = std::exchange(previous_, std::exchange(current_, {}));
  rotate_at_ms_ = now_ms + kFloorKeepMs;
}

void FloorTable::FreeSomeExpired() {
  constexpr int kFreedPerTurn = 1024;
  for (int i = 0; i < kFreedPerTurn && !expired_.empty(); ++i) expired_.erase(expired_.begin());
}

}  // namespace tern::session
