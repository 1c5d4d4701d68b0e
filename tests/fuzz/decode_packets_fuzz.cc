// A connection's bytes, in chunks, of any version and from either side.
//
// Input: one byte with version, side and the manner of the first packet, one byte that seeds the
// sizes of the chunks, then the stream. Demands: framing does not depend on the chunks; the fast
// and the slow decoder accept the same packets and read the same in them; an accepted packet
// encodes to one that decodes to the same; an accepted PUBLISH can be forwarded in every variant.
#include <algorithm>
#include <cstring>
#include <memory>
#include <random>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "tests/fuzz/expect.h"
#include "tests/mqtt/any_packet.h"
#include "tests/mqtt/damage.h"
#include "tests/mqtt/slow_decoder.h"

using namespace tern::mqtt;           // NOLINT: a program of its own
using namespace tern::mqtt::testing;  // NOLINT
using tern::fuzz::Expect;

namespace {

using ByteSpan = std::span<const std::uint8_t>;

struct Manner {
  Version version;
  Sender sender;
  bool first_is_connect;
  unsigned chunk_seed;
};

constexpr std::size_t kHeader = 2;

Manner MannerOf(const std::uint8_t* data) {
  constexpr Version kVersions[] = {Version::k31, Version::k311, Version::k5, Version::k5};
  return {kVersions[data[0] & 3], (data[0] & 4) != 0 ? Sender::kServer : Sender::kClient,
          (data[0] & 8) != 0, data[1]};
}

// The packets of a stream, each in a block of exactly its size, and how it ended.
struct Stream {
  std::vector<std::vector<std::uint8_t>> packets;
  FrameStatus end = FrameStatus::kNeedMore;
};

FrameStatus Next(ByteSpan in, const Manner& manner, bool first, Frame* frame) {
  constexpr std::uint32_t kLimit = 1 << 20;
  return first && manner.first_is_connect ? NextConnectFrame(in, kLimit, frame)
                                          : NextFrame(in, kLimit, frame);
}

// Takes all complete packets off `in`; false when the stream is over.
bool Drain(ByteSpan* in, const Manner& manner, Stream* out) {
  Frame frame;
  for (;;) {
    out->end = Next(*in, manner, out->packets.empty(), &frame);
    if (out->end != FrameStatus::kComplete) break;
    Expect(frame.size <= in->size(), "a complete packet is there");
    out->packets.emplace_back(in->begin(), in->begin() + static_cast<std::ptrdiff_t>(frame.size));
    *in = in->subspan(frame.size);
  }
  if (out->end == FrameStatus::kNeedMore) {
    Expect(frame.size > in->size(), "more is asked for than is there");
    return true;
  }
  Expect(frame.error.rule != nullptr, "a refusal names its rule");
  return false;
}

Stream AtOnce(ByteSpan bytes, const Manner& manner) {
  Stream stream;
  Drain(&bytes, manner, &stream);
  return stream;
}

Stream InChunks(ByteSpan bytes, const Manner& manner) {
  Stream stream;
  std::minstd_rand random(manner.chunk_seed + 1);
  std::vector<std::uint8_t> kept;
  while (!bytes.empty()) {
    const std::size_t size = std::min<std::size_t>(bytes.size(), 1 + random() % 9);
    kept.insert(kept.end(), bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(size));
    bytes = bytes.subspan(size);
    ByteSpan in(kept);
    const bool open = Drain(&in, manner, &stream);
    kept = std::vector<std::uint8_t>(in.begin(), in.end());
    if (!open) break;
  }
  return stream;
}

void CheckStable(const Outcome& outcome, const Manner& manner,
                 const std::vector<std::uint8_t>& packet) {
  const auto bytes = [&packet] { return Hex(packet); };
  const Outcome again = DecodeAny(outcome.encoded, manner.version, manner.sender);
  Expect(again.accepted, "what was encoded decodes", bytes);
  Expect(again.fields == outcome.fields, "what was encoded decodes to the same", bytes);
  Expect(again.encoded == outcome.encoded, "encoding is stable", bytes);
}

void CheckForwarding(const std::vector<std::uint8_t>& bytes, const Manner& manner) {
  Frame frame;
  Expect(NextFrame(bytes, kMaxPacketSize, &frame) == FrameStatus::kComplete, "a packet stays one");
  const auto publish = DecodePublish(frame, manner.version, manner.sender);
  if (!publish.ok()) return;
  std::vector<std::uint8_t> properties(ForwardedSize(publish->properties));
  Expect(EncodeForwarded(publish->properties, properties.data()) ==
             properties.data() + properties.size(),
         "forwarded properties have the size that was told");
  Expect(DecodeForwarded(properties).ok(), "forwarded properties decode",
         [&] { return Hex(bytes); });
  MessageView message;
  message.topic = publish->topic.empty() ? std::string_view("alias") : publish->topic;
  message.payload = publish->payload;
  message.properties = properties;
  message.expiry_s = publish->properties.message_expiry_s.value_or(kNoExpiry);
  FrameBuilder builder;
  builder.Start(message);
  for (const Version version : {Version::k311, Version::k5}) {
    for (const QoS qos : {QoS::k0, QoS::k2}) {
      const FrameBuilder::Encoded& encoded = builder.Get(version, qos);
      std::vector<std::uint8_t> out(encoded.head.begin(), encoded.head.end());
      out.insert(out.end(), message.payload.begin(), message.payload.end());
      Expect(out.size() == builder.Size(version, qos), "a frame has the size that was told");
      PatchFirstByte(out.data(), qos, false, true);
      if (qos != QoS::k0) PatchPacketId(out.data(), encoded.packet_id_at, 9);
      const Outcome outcome = DecodeAny(out, version, Sender::kServer);
      Expect(outcome.accepted, "a forwarded message decodes", [&] { return Hex(out); });
      Expect(outcome.fields.at("payload") ==
                 Escaped(std::string_view(reinterpret_cast<const char*>(message.payload.data()),
                                          message.payload.size())),
             "a forwarded message keeps its payload", [&] { return Hex(out); });
    }
  }
}

void CheckPacket(const std::vector<std::uint8_t>& bytes, const Manner& manner) {
  const Outcome fast = DecodeAny(bytes, manner.version, manner.sender);
  std::string why;
  const auto slow =
      SlowDecode(bytes, static_cast<int>(manner.version), manner.sender == Sender::kClient, &why);
  Expect(fast.accepted == slow.has_value(), "both decoders agree", [&] {
    return Hex(bytes) + "\nfast: " + (fast.accepted ? "accepts" : fast.error.rule) +
           "\nslow: " + why;
  });
  if (!fast.accepted) {
    Expect(fast.error.rule != nullptr && IsError(fast.error.reason), "a refusal names its rule");
    return;
  }
  Expect(fast.fields == *slow, "both decoders read the same",
         [&] { return Hex(bytes) + "\n" + Printed(fast.fields) + "\n" + Printed(*slow); });
  CheckStable(fast, manner, bytes);
  if (bytes[0] >> 4 == 3) CheckForwarding(bytes, manner);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < kHeader) return 0;
  const Manner manner = MannerOf(data);
  const ByteSpan bytes(data + kHeader, size - kHeader);
  const Stream stream = AtOnce(bytes, manner);
  const Stream chunked = InChunks(bytes, manner);
  Expect(stream.packets == chunked.packets && (stream.end == chunked.end || bytes.empty()),
         "framing does not depend on the chunks", [&] { return Hex(bytes); });
  // The lenient framing of clients takes whatever the strict one does.
  Frame strict;
  Frame lenient;
  const FrameStatus status = manner.first_is_connect
                                 ? NextClientConnectFrame(bytes, 1 << 20, &lenient)
                                 : NextClientFrame(bytes, manner.version, 1 << 20, &lenient);
  if (Next(bytes, manner, true, &strict) == FrameStatus::kComplete) {
    Expect(status == FrameStatus::kComplete && lenient.size == strict.size,
           "lenient framing cuts a valid packet alike", [&] { return Hex(bytes); });
  }
  for (const auto& packet : stream.packets) CheckPacket(packet, manner);
  return 0;
}

#ifdef TERN_FUZZ
extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t max_size);

// Plain mutations, and ones that keep the length of the first packet right: without these hardly an
// input would get past the framing.
extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t max_size, unsigned seed) {
  std::mt19937_64 random(seed);
  if (size <= kHeader || random() % 3 == 0) return LLVMFuzzerMutate(data, size, max_size);
  std::vector<std::uint8_t> bytes(data + kHeader, data + size);
  if (random() % 2 == 0) {
    bytes.resize(max_size - kHeader);
    bytes.resize(LLVMFuzzerMutate(bytes.data(), size - kHeader, bytes.size()));
    if (!bytes.empty()) RepairLength(&bytes);
  } else {
    Damage(&bytes, random);
  }
  if (bytes.size() + kHeader > max_size) return LLVMFuzzerMutate(data, size, max_size);
  std::copy(bytes.begin(), bytes.end(), data + kHeader);
  return kHeader + bytes.size();
}
#endif
