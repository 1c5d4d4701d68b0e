// Keys of rows, as FORMAT.md describes them: what the state machines put into tables is found again
// in the order of these bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/base/named_type.h"

namespace tern::table {

using ShardId = NamedType<std::uint32_t, struct ShardIdTag>;
using SessionNumber = NamedType<std::uint64_t, struct SessionNumberTag>;

// Values are part of the format; zero is reserved.
enum class Table : std::uint8_t {
  kSessions = 1,
  kSubscriptions = 2,
  kQueues = 3,
  kReceived = 4,
  kBodies = 5,
  kOutbox = 6,
  kRetained = 7,
  kRoutes = 8,
  kQueueIndex = 9,
  kReplays = 10,
  kShard = 11,
  kStreamHeads = 12,
  kStreamBlocks = 13,
};

// Numbers in keys sort as numbers.
void AppendBig(std::string& key, std::uint64_t number);
void AppendBig(std::string& key, std::uint16_t number);
// At `offset` of a key; nothing if it is too short.
[[nodiscard]] std::optional<std::uint64_t> BigAt(std::string_view key, std::size_t offset);

// Keys within a table. Sessions, retained messages and routes have their text as the key.
[[nodiscard]] std::string SubscriptionKey(SessionNumber session, std::string_view filter);
[[nodiscard]] std::string QueueKey(SessionNumber session, std::uint64_t sequence);
[[nodiscard]] std::string ReceivedKey(SessionNumber session, std::uint16_t packet_id);
[[nodiscard]] std::string NumberKey(std::uint64_t number);  // bodies, outbox
// What belongs to a session and has one row, and a part of what has more (blocks of a queue's
// index, replays).
[[nodiscard]] std::string SessionKey(SessionNumber session);
[[nodiscard]] std::string SessionPartKey(SessionNumber session, std::uint64_t part);

// The least string that is greater than all that begin with `prefix`; empty: there is none.
[[nodiscard]] std::string AfterPrefix(std::string_view prefix);

}  // namespace tern::table
