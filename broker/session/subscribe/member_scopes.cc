#include "broker/session/subscribe/member_scopes.h"

#include <utility>

#include "broker/mqtt/topic.h"
#include "storage/base/fields.h"

namespace tern::session {
namespace {

// In front of the rules.
constexpr char kLockedOut = 2;

bool IsScopeValid(std::span<const std::uint8_t> scope) {
  FieldReader in(scope.subspan(AsText(scope).starts_with(kLockedOut) ? 1 : 0));
  do {
    in.Demand(in.Get<std::uint8_t>() <= 1);
    in.Demand(!in.GetBytes().empty());
  } while (in.left() > 0);
  return in.Complete();
}

}  // namespace

bool ScopeAllows(std::string_view scope, std::string_view topic, Readers readers) {
  if (scope.starts_with(kLockedOut)) {
    if (readers == Readers::kActive) return false;
    scope.remove_prefix(1);
  }
  FieldReader in(AsBytes(scope));
  while (in.left() > 0) {
    const bool allows = in.Get<std::uint8_t>() != 0;
    if (mqtt::Matches(AsText(in.GetBytes()), topic)) return allows;
  }
  return false;
}

std::string EncodeScope(std::span<const auth::ReadRule> rules) {
  FieldWriter out;
  for (const auth::ReadRule& rule : rules) {
    out.Put(static_cast<std::uint8_t>(rule.allows));
    out.PutBytes(AsBytes(rule.filter));
  }
  return std::string(out.text());
}

std::string MarkLockedOut(std::string_view scope, std::string_view filter) {
  const auth::ReadRule everything{true, std::string(filter)};
  return kLockedOut + (scope.empty() ? EncodeScope({&everything, 1}) : std::string(scope));
}

bool AreScopesValid(std::string_view scopes, routing::MemberCounts counts) {
  FieldReader in(AsBytes(scopes));
  while (in.left() > 0) {
    const auto connected = in.Get<std::uint32_t>();
    const auto total = in.Get<std::uint32_t>();
    in.Demand(connected <= total && connected <= counts.connected &&
              total - connected <= counts.total - counts.connected);
    in.Demand(IsScopeValid(in.GetBytes()));
    counts.connected -= connected;
    counts.total -= total;
  }
  return in.Complete();
}

routing::SharedDestination CountReaders(routing::SharedDestination members, std::string_view topic,
                                        Readers readers) {
  FieldReader in(AsBytes(members.scopes));
  while (in.left() > 0) {
    const auto connected = in.Get<std::uint32_t>();
    const auto total = in.Get<std::uint32_t>();
    if (ScopeAllows(AsText(in.GetBytes()), topic, readers)) continue;
    members.connected -= connected;
    members.total -= total;
  }
  return members;
}

bool MemberScopes::Set(routing::Slot group, const void* member, std::string scope, bool connected) {
  if (scope.empty() && !groups_.contains(group)) return false;
  Group& scopes = groups_[group];
  const auto old = scopes.members.find(member);
  if (old != scopes.members.end()) {
    const auto [counts, was_connected] = old->second;
    if (counts->first == scope && was_connected == connected) return false;
    counts->second.connected -= was_connected ? 1 : 0;
    if (--counts->second.total == 0) scopes.counts.erase(counts);
    scopes.members.erase(old);
  } else if (scope.empty()) {
    return false;
  }
  if (!scope.empty()) {
    const auto counts = scopes.counts.try_emplace(std::move(scope)).first;
    counts->second.connected += connected ? 1 : 0;
    ++counts->second.total;
    scopes.members.emplace(member, Member{counts, connected});
  }
  if (scopes.members.empty()) groups_.erase(group);
  return true;
}

std::string MemberScopes::Encode(routing::Slot group) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return {};
  FieldWriter out;
  for (const auto& [scope, counts] : found->second.counts) {
    out.Put(counts.connected);
    out.Put(counts.total);
    out.PutBytes(AsBytes(scope));
  }
  return std::string(out.text());
}

bool MemberScopes::MayRead(routing::Slot group, const void* member, std::string_view topic,
                           Readers readers) const {
  const auto scopes = groups_.find(group);
  if (scopes == groups_.end()) return true;
  const auto found = scopes->second.members.find(member);
  return found == scopes->second.members.end() ||
         ScopeAllows(found->second.scope->first, topic, readers);
}

routing::MemberCounts MemberScopes::CountLocalReaders(routing::Slot group,
                                                      routing::MemberCounts all,
                                                      std::string_view topic,
                                                      Readers readers) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return all;
  for (const auto& [scope, counts] : found->second.counts) {
    if (ScopeAllows(scope, topic, readers)) continue;
    all.connected -= counts.connected;
    all.total -= counts.total;
  }
  return all;
}

}  // namespace tern::session
