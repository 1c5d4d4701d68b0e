// Rows of a shard's tables: values to bytes and back, as FORMAT.md lays them down.
//
// Encoders append to nothing: they return a view into `out`, which they clear first. Decoders copy
// what they keep. kCorrupt: this is no such row. kNotSupported: a newer program wrote it. Pure, any
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/state/bodies.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/message_list.h"
#include "broker/store/state/retained_values.h"
#include "broker/store/state/session_records.h"
#include "broker/store/state/shard_outbox.h"
#include "broker/store/state/shard_split.h"
#include "storage/base/fields.h"
#include "storage/base/status.h"

namespace tern::replica {

// What a shard remembers of one source.
struct Taken {
  // A message for which a member of a shared group was picked that has its session here.
  struct Picked {
    std::uint64_t number;
    std::string group;
  };
  // The last numbers, of either kind of entry.
  std::uint64_t enqueued = 0;
  std::uint64_t retained = 0;
  std::deque<Picked> picked;  // of messages that may come again, in the order of the log
  // Numbers up to the last ones whose entries are still to come (DeferEntry).
  std::set<std::uint64_t> deferred_enqueues = {};
  std::set<std::uint64_t> deferred_retains = {};
};

struct ChunkRow {
  std::span<const std::uint8_t> bytes;  // decoded: a view into the row
};

// What a shard counts.
struct ShardCounts {
  std::uint64_t now_ms = 0;
  std::uint64_t last_session = 0;
  std::uint64_t last_outbox = 0;
  std::map<SourceId, Taken> taken;
  std::optional<SessionLimits> limits = std::nullopt;  // of the last LimitsEntry
  std::uint32_t sealed_attempt = 0;                    // of the last SealEntry
};

// Of the LoggedClock, in the table of ShardCounts.
inline constexpr std::string_view kClockRowKey = "c";

std::string_view EncodeRow(FieldWriter& out, const ShardCounts& counts);
std::string_view EncodeRow(FieldWriter& out, const LoggedClock& clock);
std::string_view EncodeRow(FieldWriter& out, const ShardSplit& split);
std::string_view EncodeRow(FieldWriter& out, const SessionRecord& record);
std::string_view EncodeRow(FieldWriter& out, const session::SubscriptionOptions& options);
std::string_view EncodeRow(FieldWriter& out, const QueueHead& head);
// The messages of one block.
std::string_view EncodeRow(FieldWriter& out, std::span<const QueuedMessage> block,
                           const TenantCounts& payers);
// The message itself, which is in memory.
std::string_view EncodeRow(FieldWriter& out, const QueuedMessage& message);
std::string_view EncodeRow(FieldWriter& out, const ReceivedQos2& received);
std::string_view EncodeRow(FieldWriter& out, const KeptReplay& replay);
std::string_view EncodeRow(FieldWriter& out, const ShardOutbox::Item& item);
std::string_view EncodeRow(FieldWriter& out, const RetainedValues::Value& value);
std::string_view EncodeRow(FieldWriter& out, const BodyHead& head);
std::string_view EncodeRow(FieldWriter& out, const ChunkRow& chunk);

Status DecodeRow(std::string_view value, ShardCounts& counts);
Status DecodeRow(std::string_view value, LoggedClock& clock);
Status DecodeRow(std::string_view value, ShardSplit& split);
// All but the client identifier and what has rows of its own.
Status DecodeRow(std::string_view value, SessionRecord& record);
Status DecodeRow(std::string_view value, session::SubscriptionOptions& options);
Status DecodeRow(std::string_view value, QueueHead& head);
// Appends the messages of the block with this number, all away.
Status DecodeRow(std::string_view value, std::uint64_t block, std::vector<QueuedMessage>& messages,
                 TenantCounts& payers);
// The message and its details alone.
Status DecodeRow(std::string_view value, QueuedMessage& message);
Status DecodeRow(std::string_view value, ReceivedQos2& received);
// All but the number.
Status DecodeRow(std::string_view value, KeptReplay& replay);
// All but the number.
Status DecodeRow(std::string_view value, ShardOutbox::Item& item);
// Without the payload if that is a body.
Status DecodeRow(std::string_view value, RetainedValues::Value& value_of_topic);
Status DecodeRow(std::string_view value, BodyHead& head);
Status DecodeRow(std::string_view value, ChunkRow& chunk);

// Of the rows of RetainedSequence and LoggedFloors. Programs before cluster format 10 read them as
// ShardCounts, whose table they share, and refuse this version as too new.
inline constexpr std::uint8_t kOrderRowVersion = 5;
// `read` takes the fields after the version.
Status DecodeOrderRow(const char* what, std::string_view value,
                      const std::function<void(FieldReader&)>& read);

}  // namespace tern::replica
