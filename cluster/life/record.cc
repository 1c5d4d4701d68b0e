#include "cluster/life/record.h"

#include <algorithm>

#include "storage/base/fields.h"

namespace tern::life {
namespace {

constexpr std::uint8_t kRecordVersion = 1;
constexpr std::uint8_t kVoteVersion = 2;
constexpr std::uint8_t kHasRecord = 1;
constexpr std::uint8_t kComplete = 2;
constexpr std::uint8_t kCameLater = 4;  // the record has numbers of nodes
constexpr std::uint8_t kLeft = 8;
// Repeats Record::spreads_retained, so that an older program refuses the data directory.
constexpr std::uint8_t kSpreadRecord = 16;

// Shards and sections are one number. An older program takes it for an impossible number of shards.
constexpr std::uint16_t kShardsBits = 12;
// So it does with this bit of the shards.
constexpr std::uint16_t kSpreadsRetainedBit = 1U << 11U;

template <typename Of>
void PutShards(FieldWriter& out, const Of& of) {
  const unsigned spreads = of.spreads_retained ? kSpreadsRetainedBit : 0U;
  out.Put(static_cast<std::uint16_t>(of.shards | spreads | (of.sections - 1U) << kShardsBits));
}

template <typename Of>
void GetShards(FieldReader& in, Of& of) {
  const auto both = in.Get<std::uint16_t>();
  of.shards = both & (kSpreadsRetainedBit - 1U);
  of.spreads_retained = (both & kSpreadsRetainedBit) != 0;
  of.sections = static_cast<std::uint16_t>((both >> kShardsBits) + 1U);
}

void Put(FieldWriter& out, const Founder& founder) {
  out.PutText(founder.name);
  out.Append(founder.disk);
  out.PutText(founder.address);
}

Founder GetFounder(FieldReader& in) {
  Founder founder;
  founder.name = in.GetText();
  in.Fill(founder.disk);
  founder.address = in.GetText();
  in.Demand(!founder.name.empty() && !founder.address.empty());
  return founder;
}

void PutVote(FieldWriter& out, const Vote& vote) {
  for (const Ballot* ballot : {&vote.promised, &vote.accepted}) {
    out.Put(ballot->round);
    out.Append(ballot->proposer);
  }
  out.Put(static_cast<std::uint8_t>(vote.decided));
  if (vote.proposal) PutRecord(out, *vote.proposal);
}

Vote GetVote(FieldReader& in) {
  Vote vote;
  for (Ballot* ballot : {&vote.promised, &vote.accepted}) {
    ballot->round = in.Get<std::uint64_t>();
    in.Fill(ballot->proposer);
    in.Demand(ballot->round != 0 || *ballot == Ballot());
  }
  const auto decided = in.Get<std::uint8_t>();
  in.Demand(decided <= 1 && vote.accepted <= vote.promised);
  vote.decided = decided == 1;
  if (vote.decided || vote.accepted.round != 0) vote.proposal = GetRecord(in, false);
  return vote;
}

}  // namespace

std::optional<std::size_t> Record::PlaceOf(const std::string& name) const {
  const auto found = std::ranges::find(founders, name, &Founder::name);
  if (found == founders.end()) return std::nullopt;
  return static_cast<std::size_t>(found - founders.begin());
}

directory::NodeId Record::IdAt(std::size_t place) const {
  const directory::NodeId id = founders[place].id;
  return id.raw() != 0 ? id : directory::NodeId(place + 1);
}

void PutRecord(FieldWriter& out, const Record& record) {
  out.Append(record.cluster);
  PutShards(out, record);
  out.Put(static_cast<std::uint32_t>(record.founders.size()));
  for (const Founder& founder : record.founders) Put(out, founder);
  if (record.OfFounders()) return;
  for (const Founder& founder : record.founders) out.Put(founder.id.raw());
}

std::vector<std::uint8_t> EncodeCard(const Card& card) {
  FieldWriter out;
  out.Put(card.vote ? kVoteVersion : kRecordVersion);
  Put(out, card.self);
  out.Put(card.expect);
  PutShards(out, card);
  const bool came_later = card.record && !card.record->OfFounders();
  const bool spreads = card.record && card.record->spreads_retained;
  out.Put(static_cast<std::uint8_t>((card.record ? kHasRecord : 0U) |
                                    (spreads ? kSpreadRecord : 0U) |
                                    (card.complete ? kComplete : 0U) |
                                    (came_later ? kCameLater : 0U) | (card.left ? kLeft : 0U)));
  if (card.record) PutRecord(out, *card.record);
  if (card.left) out.PutText(*card.left);
  if (card.vote) PutVote(out, *card.vote);
  return out.Take();
}

Record GetRecord(FieldReader& in, bool numbered) {
  Record record;
  in.Fill(record.cluster);
  GetShards(in, record);
  in.Demand(record.sections <= record.shards);
  for (std::uint32_t left = in.GetCount(22); left > 0 && in.ok(); --left) {
    record.founders.push_back(GetFounder(in));
  }
  in.Demand(!record.founders.empty() && record.founders.size() <= directory::kNodesMax &&
            std::ranges::is_sorted(record.founders, {}, &Founder::name));
  if (!numbered) return record;
  for (Founder& founder : record.founders) {
    founder.id = directory::NodeId(in.Get<std::uint64_t>());
    in.Demand(founder.id.raw() != 0);
  }
  return record;
}

std::optional<Card> DecodeCard(std::span<const std::uint8_t> bytes) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  in.Demand(version == kRecordVersion || version == kVoteVersion);
  Card card;
  card.self = GetFounder(in);
  card.expect = in.Get<std::uint16_t>();
  GetShards(in, card);
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(flags <= (kHasRecord | kComplete | kCameLater | kLeft | kSpreadRecord));
  in.Demand((flags & kHasRecord) != 0 || flags == 0);
  card.complete = (flags & kComplete) != 0;
  if ((flags & kHasRecord) != 0) card.record = GetRecord(in, (flags & kCameLater) != 0);
  in.Demand(((flags & kSpreadRecord) != 0) == (card.record && card.record->spreads_retained));
  if ((flags & kLeft) != 0) card.left = in.GetText();
  if (version == kVoteVersion) card.vote = GetVote(in);
  if (!in.Complete()) return std::nullopt;
  return card;
}

}  // namespace tern::life
