// The IDs in a shard's log, and the source of a message.

#pragma once

#include <cstdint>

#include "storage/base/named_type.h"

namespace tern::replica {

// A session (or the will of a client without one) of a shard; a new generation of the same client
// has another number. 0: none.
using SessionId = NamedType<std::uint64_t, struct SessionIdTag>;
// A network connection, named by whoever proposes. 0: none.
using ConnectionId = NamedType<std::uint64_t, struct ConnectionIdTag>;
// One life of a node, from its start to its end: what names its connections means nothing to the
// next. 0: none.
// NOLINTNEXTLINE(bugprone-forward-declaration-namespace): the directory has its own type.
using Incarnation = NamedType<std::uint64_t, struct IncarnationTag>;
// Who may send the same message again after a failover: the outbox of a shard (1 + its number), or
// a node during one of its lives. 0: nobody.
using SourceId = NamedType<std::uint64_t, struct SourceIdTag>;
inline constexpr std::uint64_t kLifeAsSource = std::uint64_t{1} << 63U;
[[nodiscard]] constexpr SourceId SourceOf(Incarnation life) {
  return SourceId(life.raw() | kLifeAsSource);
}
// 0: it is no life of a node.
[[nodiscard]] constexpr Incarnation LifeOf(SourceId source) {
  return Incarnation(source.raw() > kLifeAsSource ? source.raw() - kLifeAsSource : 0);
}

// Where a message comes from that may come again: its source and its number there. A shard takes
// each number once and in order, so that sending again after a failover does no harm.
struct Source {
  SourceId id;
  std::uint64_t number = 0;
  // The lowest number of a message of this source that may come again. 0: not told (version 1), and
  // then another member of a shared group may be picked for a message that comes again.
  std::uint64_t oldest = 0;
};
// An enqueue has the number of its message times this, plus which of the message's entries in its
// shard it is.
inline constexpr std::uint64_t kEntriesOfMessageMax = std::uint64_t{1} << 20;

}  // namespace tern::replica
