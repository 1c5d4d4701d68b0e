// Versions of retained writes and floors as bytes, in entries, rows and requests (FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/session/retained_version.h"
#include "storage/base/fields.h"

namespace tern::replica {

inline constexpr std::size_t kRetainedVersionBytes = 16;

inline void WriteVersion(FieldWriter& out, const session::RetainedVersion& version) {
  out.Put(version.shard);
  out.Put(version.sequence);
  out.Put(version.term);
  out.Put(version.step);
}

[[nodiscard]] inline session::RetainedVersion ReadVersion(FieldReader& in) {
  session::RetainedVersion version;
  version.shard = in.Get<std::uint16_t>();
  version.sequence = in.Get<std::uint64_t>();
  version.term = in.Get<std::uint32_t>();
  version.step = in.Get<std::uint16_t>();
  in.Demand(version.known());
  return version;
}

inline void WriteFloor(FieldWriter& out, const session::RetainedFloor& floor) {
  out.Put(static_cast<std::uint32_t>(floor.size()));
  for (const session::RetainedVersion& version : floor) WriteVersion(out, version);
}

[[nodiscard]] inline session::RetainedFloor ReadFloor(FieldReader& in) {
  session::RetainedFloor floor(in.GetCount(kRetainedVersionBytes));
  for (std::size_t i = 0; i < floor.size(); ++i) {
    floor[i] = ReadVersion(in);
    in.Demand(i == 0 || floor[i - 1].shard < floor[i].shard);
  }
  return floor;
}

}  // namespace tern::replica
