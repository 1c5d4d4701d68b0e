// Entries at random that fit a shard's state most of the time: few clients that come and go,
// subscribe, are sent to, acknowledge, leave wills; and time that passes.
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "broker/store/state/shard.h"

namespace tern::replica {

class LikelyEntry {
 public:
  explicit LikelyEntry(std::uint64_t seed, bool bodies = false) : random_(seed), bodies_(bodies) {}

  // The bytes of an entry for a shard in this state.
  std::vector<std::uint8_t> Make(const Shard& shard);
  // In [0, n).
  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  // Clients and topics are spread over these.
  void UsePrefixes(const std::vector<std::string>& prefixes) { prefixes_ = prefixes; }

 private:
  EntryFields Fields(const Shard& shard);
  EntryFields MakeFieldsWithBodies(const Shard& shard);
  EntryFields Open();
  EntryFields Close(const Shard& shard);
  EntryFields Subscribe(const Shard& shard);
  EntryFields Enqueue(const Shard& shard);
  EntryFields Acknowledge(const Shard& shard);
  EntryFields Replay(const Shard& shard);
  Source AnySource();

  std::string_view Client();
  std::string_view Filter();
  std::string_view Keep(std::string text);
  mqtt::MessageView Message();
  // Null when there is none.
  const SessionRecord* AnyRecord(const Shard& shard);
  SessionId AnySession(const Shard& shard);

  std::mt19937_64 random_;
  const bool bodies_;
  std::vector<std::string> prefixes_{""};
  std::vector<std::unique_ptr<std::string>> texts_;  // of the entry that is being made
  std::uint64_t connections_ = 0;
  std::uint64_t numbers_ = 0;
  std::uint64_t now_ms_ = 1000;
};

}  // namespace tern::replica
