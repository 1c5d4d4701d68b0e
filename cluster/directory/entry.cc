#include "cluster/directory/entry.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/raft/membership.h"
#include "storage/base/fields.h"

namespace tern::directory {
namespace {

constexpr std::size_t GetKindAt(std::size_t index) {
  constexpr std::size_t kKinds[std::variant_size_v<Entry>] = {1, 2,  3,  4,  5,  6,
                                                              7, 10, 11, 12, 14, 16};
  return kKinds[index];
}

// ---- writing ----

void PutFields(FieldWriter& out, const FoundEntry& found) {
  out.Append(found.cluster);
  out.Put(found.shards);
  out.Put(found.replicas);
  out.Put(static_cast<std::uint32_t>(found.founders.size()));
  for (const FoundEntry::Founder& founder : found.founders) {
    out.PutText(founder.name);
    out.Append(founder.disk);
    out.PutText(founder.address);
    out.Put(founder.version.raw());
  }
}

void PutFields(FieldWriter& out, const RegisterEntry& entry) {
  const Registration& registration = entry.registration;
  out.PutText(registration.name);
  out.Append(registration.disk);
  out.PutText(registration.address);
  out.Put(registration.boot.number);
  out.Put(registration.boot.nonce);
  out.Put(registration.version.raw());
}

void PutFields(FieldWriter& out, const UpEntry& up) {
  out.Put(up.node.raw());
  out.Put(up.incarnation.raw());
}

void PutFields(FieldWriter& out, const DownEntry& down) {
  out.Put(down.node.raw());
  out.Put(down.incarnation.raw());
  out.Put(static_cast<std::uint8_t>(down.why));
}

void PutFields(FieldWriter& out, const DrainEntry& drain) {
  out.Put(drain.node.raw());
  out.Put(static_cast<std::uint8_t>(drain.duty));
}

void PutFields(FieldWriter& out, const LeaveEntry& leave) {
  out.Put(leave.node.raw());
}

void PutFields(FieldWriter& out, const PlaceEntry& place) {
  out.Put(static_cast<std::uint8_t>(place.change.kind));
  out.Put(place.change.shard.raw());
  out.Put(place.change.node.raw());
  out.Put(place.change.replica.raw());
}

void PutFields(FieldWriter& out, const SettingEntry& setting) {
  out.PutText(setting.key);
  out.PutText(setting.value);
}

void PutFields(FieldWriter& out, const AdmitEntry& admit) {
  out.PutText(admit.newcomer.name);
  out.Append(admit.newcomer.disk);
  out.PutText(admit.newcomer.address);
  out.Put(admit.newcomer.version.raw());
}

void PutFields(FieldWriter& out, const SectionEntry& entry) {
  out.Put(entry.change.section.number);
  out.Put(entry.change.section.count);
  out.Put(entry.change.node.raw());
  out.Put(static_cast<std::uint8_t>(entry.change.keeps));
}

void PutFields(FieldWriter& out, const ProfileEntry& entry) {
  out.Put(entry.node.raw());
  out.Put(entry.incarnation.raw());
  PutProfile(out, entry.profile);
}

void PutFields(FieldWriter& out, const SplitStep& step) {
  PutSplitStep(out, step);
}

// ---- reading ----

template <typename Number>
Number GetNumber(FieldReader& in) {
  return Number(in.Get<typename Number::raw_type>());
}

// A value of an enumeration whose values are 1 to `last`.
template <typename Value>
Value GetValue(FieldReader& in, Value last) {
  const auto raw = in.Get<std::uint8_t>();
  in.Demand(raw >= 1 && raw <= static_cast<std::uint8_t>(last));
  return static_cast<Value>(raw);
}

void GetFields(FieldReader& in, FoundEntry& found) {
  constexpr std::size_t kFounderBytesMin = 2 + 16 + 2 + 2;
  in.Fill(found.cluster);
  found.shards = in.Get<std::uint16_t>();
  found.replicas = in.Get<std::uint8_t>();
  found.founders.resize(in.GetCount(kFounderBytesMin));
  for (FoundEntry::Founder& founder : found.founders) {
    founder.name = in.GetText();
    in.Fill(founder.disk);
    founder.address = in.GetText();
    founder.version = GetNumber<FormatVersion>(in);
  }
  in.Demand(found.shards >= 1 && found.shards <= kShardsMax);
  in.Demand(found.replicas >= 1 && found.replicas <= Profile::kReplicationFactorMax);
  in.Demand(!found.founders.empty() && found.founders.size() <= kNodesMax);
}

void GetFields(FieldReader& in, RegisterEntry& entry) {
  Registration& registration = entry.registration;
  registration.name = in.GetText();
  in.Fill(registration.disk);
  registration.address = in.GetText();
  registration.boot.number = in.Get<std::uint64_t>();
  registration.boot.nonce = in.Get<std::uint64_t>();
  registration.version = GetNumber<FormatVersion>(in);
}

void GetFields(FieldReader& in, UpEntry& up) {
  up.node = GetNumber<NodeId>(in);
  up.incarnation = GetNumber<Incarnation>(in);
}

void GetFields(FieldReader& in, DownEntry& down) {
  down.node = GetNumber<NodeId>(in);
  down.incarnation = GetNumber<Incarnation>(in);
  down.why = GetValue(in, DownEntry::Why::kNotLinked);
}

void GetFields(FieldReader& in, DrainEntry& drain) {
  drain.node = GetNumber<NodeId>(in);
  drain.duty = static_cast<Node::Duty>(in.Get<std::uint8_t>());
  in.Demand(drain.duty <= Node::Duty::kLeaving);
}

void GetFields(FieldReader& in, LeaveEntry& leave) {
  leave.node = GetNumber<NodeId>(in);
}

void GetFields(FieldReader& in, PlaceEntry& place) {
  place.change.kind = GetValue(in, PlaceChange::Kind::kWithdraw);
  place.change.shard = GetNumber<ShardNumber>(in);
  place.change.node = GetNumber<NodeId>(in);
  place.change.replica = GetNumber<raft::ReplicaId>(in);
}

void GetFields(FieldReader& in, SettingEntry& setting) {
  setting.key = in.GetText();
  setting.value = in.GetText();
  in.Demand(!setting.key.empty());
}

void GetFields(FieldReader& in, AdmitEntry& admit) {
  admit.newcomer.name = in.GetText();
  in.Fill(admit.newcomer.disk);
  admit.newcomer.address = in.GetText();
  admit.newcomer.version = GetNumber<FormatVersion>(in);
}

void GetFields(FieldReader& in, SectionEntry& entry) {
  entry.change.section.number = in.Get<std::uint16_t>();
  entry.change.section.count = in.Get<std::uint16_t>();
  entry.change.node = GetNumber<NodeId>(in);
  const auto keeps = in.Get<std::uint8_t>();
  in.Demand(keeps <= 1);
  entry.change.keeps = keeps != 0;
}

void GetFields(FieldReader& in, ProfileEntry& entry) {
  entry.node = GetNumber<NodeId>(in);
  entry.incarnation = GetNumber<Incarnation>(in);
  entry.profile = GetProfile(in);
}

void GetFields(FieldReader& in, SplitStep& step) {
  step = GetSplitStep(in);
}

template <std::size_t kIndex = 0>
bool GetKind(FieldReader& in, std::size_t kind, Entry& entry) {
  if constexpr (kIndex < std::variant_size_v<Entry>) {
    if (kind != GetKindAt(kIndex)) return GetKind<kIndex + 1>(in, kind, entry);
    GetFields(in, entry.emplace<kIndex>());
    return true;
  } else {
    return false;
  }
}

}  // namespace

void PutProfile(FieldWriter& out, const Profile& profile) {
  out.PutText(profile.zone);
  out.Put(static_cast<std::uint8_t>(profile.arbiter));
  out.Put(profile.replication_factor);
}

Profile GetProfile(FieldReader& in) {
  Profile profile;
  profile.zone = in.GetText();
  const auto role = in.Get<std::uint8_t>();
  profile.arbiter = role != 0;
  profile.replication_factor = in.Get<std::uint8_t>();
  in.Demand(profile.zone.size() <= Profile::kZoneBytesMax && role <= 1);
  in.Demand(profile.IsReported() && profile.replication_factor <= Profile::kReplicationFactorMax);
  return profile;
}

void PutSplitStep(FieldWriter& out, const SplitStep& step) {
  out.Put(step.child.raw());
  out.Put(static_cast<std::uint8_t>(step.finishes));
}

SplitStep GetSplitStep(FieldReader& in) {
  const ShardNumber child(in.Get<std::uint16_t>());
  const auto finishes = in.Get<std::uint8_t>();
  in.Demand(finishes <= 1);
  return {child, finishes != 0};
}

std::uint8_t VersionOf(const Entry& entry) {
  if (std::holds_alternative<SplitStep>(entry)) return 13;
  if (std::holds_alternative<ProfileEntry>(entry)) return 10;
  if (std::holds_alternative<SectionEntry>(entry)) return 5;
  const auto* const drain = std::get_if<DrainEntry>(&entry);
  const bool leaves = drain != nullptr && drain->duty == Node::Duty::kLeaving;
  return leaves || std::holds_alternative<AdmitEntry>(entry) ? 2 : 1;
}

std::vector<std::uint8_t> EncodeEntry(const Entry& entry) {
  FieldWriter out;
  out.Put(VersionOf(entry));
  out.Put(static_cast<std::uint8_t>(GetKindAt(entry.index())));
  std::visit([&](const auto& fields) { PutFields(out, fields); }, entry);
  return out.Take();
}

Status DecodeEntry(std::span<const std::uint8_t> bytes, Entry& entry) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  const auto kind = in.Get<std::uint8_t>();
  const bool newer_kind =
      version == kEntryVersion && kind > GetKindAt(std::variant_size_v<Entry> - 1);
  if (in.ok() && (version > kEntryVersion || newer_kind)) {
    return {Status::Kind::kNotSupported,
            "a cluster directory entry has version " + std::to_string(version) + " and kind " +
                std::to_string(kind) + ", written by a newer TernMQ; upgrade this node"};
  }
  const bool known = GetKind(in, kind, entry);
  if (known && in.Complete() && version == VersionOf(entry)) return {};
  return {Status::Kind::kCorrupt, "a cluster directory entry of kind " + std::to_string(kind) +
                                      " with " + std::to_string(bytes.size()) +
                                      " bytes is corrupted"};
}

}  // namespace tern::directory
