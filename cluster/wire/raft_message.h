// Messages of consensus cores as bytes.
//
//   fixed part (96 bytes) | snapshot's membership | padding to 8 | entries
//
// An entry looks as it does in the journal, checksum included (storage/journal/FORMAT.md): encoded
// once, it can go to the disk and to any number of followers, and what a follower gets is checked
// from end to end. FORMAT.md of this folder has the fixed part.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "cluster/raft/message.h"
#include "storage/base/shared_bytes.h"

namespace tern::wire {

// What a message without entries and snapshot takes.
inline constexpr std::size_t kEmptyMessageBytes = 96;

// `message` is one of ours: well formed, its group's number below 2^32.
[[nodiscard]] SharedBytes EncodeMessage(const raft::Message& message);

// Nothing if the bytes are damaged, of a newer format, or not well formed as raft::IsWellFormed()
// says. The data of entries is part of `bytes` and shares its buffer.
[[nodiscard]] std::optional<raft::Message> DecodeMessage(const SharedBytes& bytes);

// The group that DecodeMessage() would return, if it accepts the bytes.
[[nodiscard]] raft::GroupId PeekGroup(const SharedBytes& bytes);

}  // namespace tern::wire
