// Encodes the values of streams, for log entries, rows and calls. A field's type decides its
// encoding (FORMAT.md), and a struct is the list of fields that ListFields() names.

#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "broker/streams/calls.h"
#include "storage/base/fields.h"

namespace tern::streams {

template <typename Value, typename Type>
concept Is = std::same_as<std::remove_const_t<Value>, Type>;

// clang-format off
auto ListFields(Is<PartitionKey> auto& v) { return std::tie(v.id, v.partition); }
auto ListFields(Is<Position> auto& v) { return std::tie(v.offset, v.bytes, v.time_us, v.shard_ms); }
auto ListFields(Is<RecordDetails> auto& v) {
  return std::tie(v.lead_us, v.original_lead_us, v.original_expires_at_ms, v.attempts);
}
auto ListFields(Is<Job> auto& v) { return std::tie(v.offset, v.failures); }
auto ListFields(Is<SinkPosition> auto& v) {
  return std::tie(v.generation, v.start_offset, v.rewound_offset, v.rewound_end, v.buried_offset);
}
auto ListFields(Is<SinkMark> auto& v) { return std::tie(v.generation, v.offset); }
auto ListFields(Is<SinkHistory::Fork> auto& v) {
  return std::tie(v.generation, v.offset, v.time_us);
}
auto ListFields(Is<SinkHistory> auto& v) {
  return std::tie(v.cursor, v.is_rewind, v.unrevoked_end, v.skipped, v.forks);
}
namespace call {
auto ListFields(Is<RewindSink> auto& v) {
  return std::tie(v.key, v.generation, v.next_offset, v.time_us, v.cursor, v.dead_letters,
                  v.has_diverged);
}
}  // namespace call
// clang-format on

void PutFields(FieldWriter& out, const auto&... fields);
void GetFields(FieldReader& in, auto&... fields);

template <typename Field>
void PutField(FieldWriter& out, const Field& field) {
  if constexpr (std::is_same_v<Field, bool> || std::is_enum_v<Field>) {
    out.Put(static_cast<std::uint8_t>(field));
  } else if constexpr (std::unsigned_integral<Field>) {
    out.Put(field);
  } else if constexpr (std::is_convertible_v<Field, std::string_view>) {
    out.PutBytes(AsBytes(field));
  } else if constexpr (std::is_same_v<Field, SharedBytes>) {
    out.PutBytes(field.bytes());
  } else if constexpr (requires { field.size(); }) {
    out.Put(static_cast<std::uint32_t>(field.size()));
    for (const auto& item : field) PutField(out, item);
  } else {
    std::apply([&](const auto&... parts) { PutFields(out, parts...); }, ListFields(field));
  }
}

// An enum names its highest value kLast.
template <typename Field>
void GetField(FieldReader& in, Field& field) {
  if constexpr (std::is_same_v<Field, bool>) {
    const auto byte = in.Get<std::uint8_t>();
    in.Demand(byte <= 1);
    field = byte == 1;
  } else if constexpr (std::is_enum_v<Field>) {
    field = static_cast<Field>(in.Get<std::uint8_t>());
    in.Demand(field <= Field::kLast);
  } else if constexpr (std::unsigned_integral<Field>) {
    field = in.Get<Field>();
  } else if constexpr (std::is_convertible_v<Field, std::string_view>) {
    field = AsText(in.GetBytes());
  } else if constexpr (std::is_same_v<Field, SharedBytes>) {
    field = SharedBytes::Copy(in.GetBytes());
  } else if constexpr (requires { field.size(); }) {
    field.resize(in.GetCount(8));  // No item is smaller.
    for (auto& item : field) GetField(in, item);
  } else {
    std::apply([&](auto&... parts) { GetFields(in, parts...); }, ListFields(field));
  }
}

void PutFields([[maybe_unused]] FieldWriter& out, const auto&... fields) {
  (PutField(out, fields), ...);
}

void GetFields([[maybe_unused]] FieldReader& in, auto&... fields) {
  (GetField(in, fields), ...);
}

}  // namespace tern::streams
