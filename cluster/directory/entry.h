// The entries of the directory's log: one struct for each kind, and their bytes (FORMAT.md).
//
// Views only: a decoded entry lives as long as the bytes it came from. No state, any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/directory/nodes.h"
#include "cluster/directory/placement.h"
#include "cluster/directory/types.h"
#include "cluster/raft/types.h"
#include "storage/base/fields.h"
#include "storage/base/status.h"

namespace tern::directory {

struct FoundEntry {
  struct Founder {
    std::string_view name;
    DiskId disk{};
    std::string_view address;
    FormatVersion version;
  };
  ClusterId cluster{};
  std::uint16_t shards = 0;
  std::uint8_t replicas = 0;
  std::vector<Founder> founders;
};

struct RegisterEntry {
  Registration registration;
};

struct UpEntry {
  NodeId node;
  Incarnation incarnation;
};

struct DownEntry {
  enum class Why : std::uint8_t { kLease = 1, kFarewell = 2, kNotLinked = 3 };
  NodeId node;
  Incarnation incarnation;
  Why why = Why::kLease;
};

struct DrainEntry {
  NodeId node;
  Node::Duty duty = Node::Duty::kFull;
};

struct LeaveEntry {
  NodeId node;
};

struct PlaceEntry {
  PlaceChange change;
};

struct SettingEntry {
  std::string_view key;
  std::string_view value;
};

// A disk that was not there at the founding gets its number. Since version 2.
struct AdmitEntry {
  Registration newcomer;  // without a boot
};

// Since version 5.
struct SectionEntry {
  SectionChange change;
};

// Since version 10. Owns its text: it is also the message that asks the leader for the entry.
struct ProfileEntry {
  NodeId node;
  Incarnation incarnation;
  Profile profile;
};

// In the order of their kinds, from 1. Kinds 8 and 9 are reserved, 13 belongs to broker/accounts,
// and 15 to broker/streams.
using Entry =
    std::variant<FoundEntry, RegisterEntry, UpEntry, DownEntry, DrainEntry, LeaveEntry, PlaceEntry,
                 SettingEntry, AdmitEntry, SectionEntry, ProfileEntry, SplitStep>;

// The newest that this program reads. Each entry is written in the oldest version that has it, and
// proposed only when every node understands that one (Nodes::CommonVersion).
inline constexpr std::uint8_t kEntryVersion = 13;
// Older cluster formats are read and converted, but never written.
inline constexpr FormatVersion kOldestWrittenFormat(12);
[[nodiscard]] std::uint8_t VersionOf(const Entry& entry);

[[nodiscard]] std::vector<std::uint8_t> EncodeEntry(const Entry& entry);

// kCorrupt: these bytes are no entry. kNotSupported: a newer program wrote them; the sentence names
// version and kind. `entry` means something only when the status is ok.
Status DecodeEntry(std::span<const std::uint8_t> bytes, Entry& entry);

// Shared by the entry and the membership message.
void PutSplitStep(FieldWriter& out, const SplitStep& step);
[[nodiscard]] SplitStep GetSplitStep(FieldReader& in);

// Shared by the entry, the directory's state and the membership message.
void PutProfile(FieldWriter& out, const Profile& profile);
[[nodiscard]] Profile GetProfile(FieldReader& in);

}  // namespace tern::directory
