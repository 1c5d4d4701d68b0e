// The journal's reader on any bytes, twice: as they are, which a checksum stops early, and as
// records whose checksums are put right first, so that what is behind them is reached.
//
// Demands: nothing is read outside the bytes; a record that verifies keeps its fields when it is
// written again; a replay takes or refuses each record and ends in a state that holds together.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"
#include "storage/journal/frame.h"
#include "storage/journal/record.h"
#include "storage/journal/replay.h"
#include "storage/journal/segment.h"
#include "tests/fuzz/expect.h"

using namespace tern;           // NOLINT: a program of its own
using namespace tern::journal;  // NOLINT
using tern::fuzz::Expect;

namespace {

void AsTheyAre(std::span<const std::uint8_t> bytes) {
  const SegmentKey key{SegmentNumber(1), 0};
  if (const auto frame = ParseFrame(key, bytes)) {
    Expect(frame->header.bytes <= bytes.size(), "a frame lies within its bytes");
  }
  SegmentHeader header;
  const Status status = DecodeSegmentHeader(bytes, "fuzz", header);
  Expect(status.ok() == status.sentence().empty(), "a refusal has a sentence");
}

// Cuts the bytes into records: each keeps what it says of itself but for its size, which is cut to
// fit, its padding and its checksum.
std::vector<std::uint8_t> PutRight(std::span<const std::uint8_t> bytes) {
  std::vector<std::uint8_t> out;
  while (bytes.size() >= kRecordHeaderBytes) {
    const std::size_t room = bytes.size() - kRecordHeaderBytes;
    const std::size_t payload = std::min<std::size_t>(GetLittle<std::uint16_t>(&bytes[4]), room);
    const std::size_t at = out.size();
    out.insert(out.end(), bytes.begin(),
               bytes.begin() + static_cast<std::ptrdiff_t>(kRecordHeaderBytes + payload));
    PutLittle(&out[at + 4], static_cast<std::uint32_t>(kRecordHeaderBytes + payload));
    PutLittle(&out[at], Crc32c(std::span(out).subspan(at + 4)));
    out.resize(at + RecordBytes(payload));
    bytes = bytes.subspan(kRecordHeaderBytes + payload);
  }
  return out;
}

void ComesBack(const RecordView& record) {
  RecordBuffer again;
  if (const auto state = DecodeGroupState(record); state && record.kind == 8) {
    again.AddGroupState(record.group, *state);
  } else if (const auto hard = DecodeHardState(record); hard && record.kind == 2) {
    again.AddHardState(record.group, *hard);
  } else if (const auto boots = DecodePeerBoots(record); boots && record.kind == 5) {
    again.AddPeerBoots(record.group, *boots);
  } else {
    return;
  }
  std::span<const std::uint8_t> rest = again.bytes();
  const auto twice = TakeRecord(rest);
  Expect(twice && rest.empty(), "what is written is one record");
  Expect(twice->kind == record.kind && twice->group == record.group &&
             std::equal(twice->payload.begin(), twice->payload.end(), record.payload.begin(),
                        record.payload.end()),
         "a record comes back as it was");
}

void AsRecords(std::span<const std::uint8_t> bytes) {
  const std::vector<std::uint8_t> records = PutRight(bytes);
  Replay replay;
  replay.BeginSegment(SegmentNumber(1), 0);
  std::span<const std::uint8_t> rest(records);
  while (!rest.empty()) {
    const auto record = TakeRecord(rest);
    Expect(record.has_value(), "a checksum that is right is believed");
    ComesBack(*record);
    const Status status = replay.Apply(*record);
    if (!status.ok()) return;
  }
  if (!replay.Finish().ok()) return;
  for (const auto& [id, group] : replay.TakeGroups()) {
    Index expected = group.state.through.Next();
    for (const Entry& entry : group.entries) {
      Expect(entry.index == expected, "entries follow one another from the mark on");
      ++expected;
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  AsTheyAre({data, size});
  AsRecords({data, size});
  return 0;
}
