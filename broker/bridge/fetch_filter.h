// Recognises the retained values that the remote broker sends again at each SUBSCRIBE. One that the
// local broker already retains is no new message: published again, it would be a second reading in
// every stream and sink.
//
// A live message may repeat its topic's value too. So only a topic's first message after SUBSCRIBE
// counts as fetched, and only if it cannot have waited in the remote session's queue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>

#include "broker/routing/keyed_hash.h"
#include "storage/base/fields.h"

namespace tern::bridge {

class FetchFilter {
 public:
  static constexpr std::size_t kTopicsMax = 262'144;

  [[nodiscard]] bool is_full() const { return values_.size() >= kTopicsMax; }
  // Of the local retained store, before Begin().
  void AddStored(std::string_view topic, std::span<const std::uint8_t> payload) {
    if (!is_full()) values_.try_emplace(Hash(topic), Hash(AsText(payload)));
  }
  // SUBSCRIBE is sent.
  void Begin(std::uint64_t now_ms) { end_ms_ = now_ms + kFirstValueMs; }

  // For each incoming retained message. True if it must not be published.
  [[nodiscard]] bool IsUnchanged(std::string_view topic, std::span<const std::uint8_t> payload,
                                 bool may_be_queued, std::uint64_t now_ms) {
    const bool has_begun = end_ms_ != 0;
    if (has_begun && now_ms >= end_ms_ && !values_.empty()) values_ = Values();
    if (has_begun && now_ms >= end_ms_) return false;
    const std::uint64_t value = Hash(AsText(payload));
    if (has_begun && !may_be_queued) {
      const auto known = values_.extract(Hash(topic));
      if (known) end_ms_ = now_ms + kQuietMs;
      return known && known.mapped() == value;
    }
    // The fetched values come after the queue.
    if (has_begun) end_ms_ = now_ms + kFirstValueMs;
    if (!is_full()) values_[Hash(topic)] = value;
    return false;
  }

 private:
  using Values = std::unordered_map<std::uint64_t, std::uint64_t>;

  // No broker says when its retained values end.
  static constexpr std::uint64_t kFirstValueMs = 5000;
  static constexpr std::uint64_t kQuietMs = 2000;

  [[nodiscard]] std::uint64_t Hash(std::string_view text) const {
    return routing::SipHash(key_, text);
  }

  routing::HashKey key_ = routing::HashKey::Random();
  Values values_;
  std::uint64_t end_ms_ = 0;
};

}  // namespace tern::bridge
