// Entries of a shard's log and rows of its tables: bytes that another program wrote. What is taken
// is written again as the same bytes, and whatever entries come, applying them is safe.
//
// The first byte says which decoder; 0: entries, each with 2 bytes of length, applied to one shard.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/state/batch.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/rows.h"
#include "broker/store/state/shard.h"
#include "broker/store/state/will_owner.h"
#include "tests/fuzz/expect.h"

namespace {

using namespace tern;           // NOLINT
using namespace tern::replica;  // NOLINT
using tern::fuzz::Expect;

constexpr char kSame[] = "what is taken is written again as the same bytes";

std::span<const std::uint8_t> Bytes(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

void Entries(std::string_view in) {
  ShardLimits limits;
  limits.queue = {8, 10'000, config::QueueFull::kDropOldest};
  limits.subscriptions = 4;
  Shard shard(limits);
  Applied applied;
  while (in.size() >= 2) {
    const auto size = static_cast<std::size_t>(static_cast<std::uint8_t>(in[0]) |
                                               static_cast<std::uint8_t>(in[1]) << 8U);
    // A block of its own, so that a sanitizer sees one byte too far.
    const std::string one(in.substr(2, size));
    in.remove_prefix(std::min(in.size(), 2 + one.size()));
    ShardEntry entry;
    if (!DecodeEntry(Bytes(one), entry).ok()) continue;
    Expect(EncodeEntry(entry) == std::vector<std::uint8_t>(one.begin(), one.end()), kSame);
    // A resident body takes its declared size at once.
    const auto* chunk = std::get_if<ChunkEntry>(&entry.fields);
    if (chunk != nullptr && chunk->resident && chunk->size > UINT16_MAX) continue;
    Expect(shard.Apply(Bytes(one), applied).ok(), "an entry can be applied");
  }
  (void)shard.Hash();
}

// Rows that are taken are written as they were.
template <typename Record>
void Row(std::string_view in, Record& record) {
  if (!DecodeRow(in, record).ok()) return;
  FieldWriter out;
  Expect(EncodeRow(out, record) == in, kSame);
}
template <typename Record>
void Row(std::string_view in) {
  Record record;
  Row(in, record);
}

void Block(std::string_view in) {
  std::vector<QueuedMessage> messages;
  TenantCounts payers;
  if (!DecodeRow(in, 3, messages, payers).ok()) return;
  FieldWriter out;
  Expect(EncodeRow(out, messages, payers) == in, kSame);
}

void Batch(std::string_view in) {
  const BatchReader batch(Bytes(in));
  if (!batch.status().ok() || batch[0].size() == in.size()) return;
  FieldWriter out;
  std::vector<std::size_t> ends;
  WriteBatchHeader(out);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    out.Append(batch[i]);
    ends.push_back(out.text().size());
  }
  WriteBatchTrailer(out, ends);
  Expect(out.text() == in, kSame);
}

void Session(std::string_view in) {
  YoungRows young;
  SessionRecord record(young);
  Row(in, record);
}

void Owner(std::string_view in) {
  std::shared_ptr<const auth::Identity> identity;
  if (!DecodeOwner(Bytes(in), "client", identity).ok()) return;
  std::shared_ptr<const auth::Identity> again;
  Expect(DecodeOwner(EncodeOwner(*identity), "client", again).ok(), "an owner is taken again");
  Expect(again->user_name == identity->user_name, "an owner keeps his name");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string whole(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::string_view in = whole;
  switch (data[0]) {
    case 0:
      Entries(in);
      break;
    case 1:
      Row<ShardCounts>(in);
      break;
    case 2:
      Session(in);
      break;
    case 3:
      Row<session::SubscriptionOptions>(in);
      break;
    case 4:
      Row<QueueHead>(in);
      break;
    case 5:
      Block(in);
      break;
    case 6:
      Row<QueuedMessage>(in);
      break;
    case 7:
      Row<ReceivedQos2>(in);
      break;
    case 8:
      Row<KeptReplay>(in);
      break;
    case 9:
      Row<ShardOutbox::Item>(in);
      break;
    case 10:
      Row<RetainedValues::Value>(in);
      break;
    case 11:
      Owner(in);
      break;
    case 12:
      Row<BodyHead>(in);
      break;
    case 13:
      Row<ChunkRow>(in);
      break;
    case 14:
      Batch(in);
      break;
    case 15:
      Row<LoggedClock>(in);
      break;
    default:
      break;
  }
  return 0;
}
