// All that a node decodes of what another sends, on any bytes: introductions, frames, grants,
// numbered streams, messages of consensus cores. The first byte says which.
//
// Demands: nothing is read outside the bytes; what is taken is written again as it was read, or for
// introductions means the same; a message of a core is well formed.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "cluster/peer/frame.h"
#include "cluster/peer/hello.h"
#include "cluster/stream/frame.h"
#include "cluster/wire/raft_message.h"
#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"
#include "storage/journal/record.h"
#include "tests/fuzz/expect.h"

using namespace tern;  // NOLINT: a program of its own
using tern::fuzz::Expect;

namespace {

constexpr std::size_t kFrameBytesMax = 1000;

bool Same(const SharedBytes& a, const SharedBytes& b) {
  return std::equal(a.bytes().begin(), a.bytes().end(), b.bytes().begin(), b.bytes().end());
}

void Introductions(const SharedBytes& bytes) {
  if (const auto hello = peer::DecodeHello(bytes.bytes())) {
    Expect(peer::IsName(hello->from.node) && peer::IsName(hello->from.cluster) &&
               (hello->IsNotice() || peer::IsName(hello->to)),
           "names are names");
    const auto again = peer::DecodeHello(peer::EncodeHello(*hello).bytes());
    Expect(again && again->from == hello->from && again->address == hello->address &&
               again->lane == hello->lane,
           "an introduction comes back");
  }
  if (const auto answer = peer::DecodeAnswer(bytes.bytes())) {
    const auto again = peer::DecodeAnswer(peer::EncodeAnswer(*answer).bytes());
    Expect(again && again->index() == answer->index(), "an answer comes back");
  }
}

void Frames(const SharedBytes& bytes) {
  if (const auto frames = peer::CutFrames(bytes, kFrameBytesMax)) {
    std::size_t size = 0;
    for (const peer::Frame& frame : *frames) {
      Expect(frame.bytes.size() <= kFrameBytesMax, "a frame has a bound");
      size += peer::kFrameHeaderBytes + frame.bytes.size();
    }
    Expect(size == bytes.size(), "frames fill the batch");
  }
  if (const auto grant = peer::DecodeGrant(bytes.bytes())) {
    Expect(Same(peer::EncodeGrant(*grant), bytes), "a grant comes back");
  }
}

void Streams(const SharedBytes& bytes) {
  if (const auto frame = stream::Decode(bytes)) {
    Expect(Same(stream::Encode(*frame), bytes), "a frame of a stream comes back");
  }
}

void Message(const SharedBytes& bytes) {
  if (const auto message = wire::DecodeMessage(bytes)) {
    Expect(raft::IsWellFormed(*message), "a message that is taken is well formed");
    Expect(Same(wire::EncodeMessage(*message), bytes), "a message comes back");
  }
}

// The same with sizes and checksums of the entries put right, so that what is behind them is
// reached.
void PutRight(const SharedBytes& bytes) {
  std::vector<std::uint8_t> out(bytes.bytes().begin(), bytes.bytes().end());
  if (out.size() < wire::kEmptyMessageBytes) return;
  std::size_t at = wire::kEmptyMessageBytes + (GetLittle<std::uint16_t>(&out[6]) + 7U) / 8 * 8;
  std::uint32_t entries = 0;
  for (; at < out.size() && out.size() - at >= journal::kRecordHeaderBytes; ++entries) {
    const std::size_t room = out.size() - at - journal::kRecordHeaderBytes;
    const std::size_t payload = std::min<std::size_t>(out[at + 4], room / 8 * 8);
    const std::size_t size = journal::kRecordHeaderBytes + payload;
    PutLittle(&out[at + 4], static_cast<std::uint32_t>(size));
    out[at + 8] = 1;
    out[at + 9] = journal::kRecordVersion;
    std::copy_n(&out[8], 4, &out[at + 12]);
    PutLittle(&out[at], Crc32c(std::span(out).subspan(at + 4, size - 4)));
    at += journal::RecordBytes(payload);
  }
  if (at > out.size()) return;
  out.resize(at);
  PutLittle(&out[12], entries);
  Message(SharedBytes::Copy(out));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const SharedBytes bytes = SharedBytes::Copy({data + 1, size - 1});
  switch (data[0] % 4) {
    case 0:
      Introductions(bytes);
      break;
    case 1:
      Frames(bytes);
      break;
    case 2:
      Streams(bytes);
      break;
    default:
      Message(bytes);
      PutRight(bytes);
  }
  return 0;
}
