// The members of shared groups that may read only some of their group's topics.
//
// A member's *scope* is its read rules, encoded; an empty scope allows everything. A reactor or a
// store leader puts the scopes of its members into the index (SharedDestination::scopes), and
// routes carry them to other nodes. A publisher therefore picks a member that may read the message
// at the first try, which keeps the order (G4). broker/store/forward/FORMAT.md has the bytes.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "broker/auth/read_rules.h"
#include "broker/routing/destination.h"
#include "broker/routing/local_members.h"

namespace tern::session {

// The session of a disabled or banned user is *locked out*. It is picked only if no other member
// may read the message, and keeps it until the user is let in again.
enum class Readers : std::uint8_t { kActive, kLockedOutToo };

[[nodiscard]] std::string EncodeScope(std::span<const auth::ReadRule> rules);
// `scope` is not empty.
[[nodiscard]] bool ScopeAllows(std::string_view scope, std::string_view topic,
                               Readers readers = Readers::kActive);
// `scope` is the result of EncodeScope() for a group with that filter.
[[nodiscard]] std::string MarkLockedOut(std::string_view scope, std::string_view filter);

// Whether bytes from another node can be the scopes of a destination with these counts.
[[nodiscard]] bool AreScopesValid(std::string_view scopes, routing::MemberCounts counts);

// Returns `members` without those that may not read the topic. The total may be 0.
[[nodiscard]] routing::SharedDestination CountReaders(routing::SharedDestination members,
                                                      std::string_view topic,
                                                      Readers readers = Readers::kActive);

// The scopes of one destination's members, each named by its address. Home: the destination's loop.
class MemberScopes {
 public:
  // Returns whether the result of Encode() has changed. An empty scope forgets the member.
  bool Set(routing::Slot group, const void* member, std::string scope, bool connected);
  // For SharedDestination::scopes.
  [[nodiscard]] std::string Encode(routing::Slot group) const;
  [[nodiscard]] bool MayRead(routing::Slot group, const void* member, std::string_view topic,
                             Readers readers = Readers::kActive) const;
  [[nodiscard]] bool empty() const noexcept { return groups_.empty(); }

  // LocalMembers::Pick() among the members that may read the topic. `get_address` takes a T.
  template <typename T, typename GetAddress>
  [[nodiscard]] T* PickReader(routing::LocalMembers<T>& members, routing::Slot group,
                              routing::Stamp stamp, std::uint32_t ordinal, bool connected,
                              std::string_view topic, const GetAddress& get_address,
                              Readers which = Readers::kActive) const {
    T* const any = members.Pick(group, stamp, ordinal, connected);
    if (any == nullptr || empty()) [[likely]] {
      return any;
    }
    const routing::MemberCounts all = members.Counts(group);
    const routing::MemberCounts readers = CountLocalReaders(group, all, topic, which);
    if (readers == all) return any;
    if (readers.total == 0) return nullptr;
    const std::uint32_t offline = readers.total - readers.connected;
    const bool takes_connected = connected ? readers.connected != 0 : offline == 0;
    std::uint32_t skipped = ordinal % (takes_connected ? readers.connected : offline);
    for (T& member : members.Find(group).subspan(takes_connected ? 0 : all.connected)) {
      if (MayRead(group, get_address(member), topic, which) && skipped-- == 0) return &member;
    }
    return nullptr;
  }

 private:
  using CountsByScope = std::map<std::string, routing::MemberCounts>;
  struct Member {
    CountsByScope::iterator scope;
    bool connected = false;
  };
  struct Group {
    CountsByScope counts;
    std::unordered_map<const void*, Member> members;
  };

  [[nodiscard]] routing::MemberCounts CountLocalReaders(routing::Slot group,
                                                        routing::MemberCounts all,
                                                        std::string_view topic,
                                                        Readers readers) const;

  std::unordered_map<routing::Slot, Group> groups_;  // only those with a scope that is not empty
};

}  // namespace tern::session
