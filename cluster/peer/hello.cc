#include "cluster/peer/hello.h"

#include <limits>
#include <memory>
#include <utility>

#include "ternmq/link/v1/link.pb.h"

namespace tern::peer {
namespace {

constexpr std::size_t kSentenceBytesMax = 1024;

template <typename Message>
SharedBytes Encode(const Message& message) {
  const std::size_t size = message.ByteSizeLong();
  auto buffer = std::make_unique<std::uint8_t[]>(size);
  message.SerializeWithCachedSizesToArray(buffer.get());
  return SharedBytes::Adopt(std::move(buffer), size);
}

template <typename Message>
bool Decode(std::span<const std::uint8_t> bytes, Message& message) {
  return bytes.size() <= kHelloBytesMax &&
         message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

template <typename Message>
void PutIdentity(const Identity& from, Message& out) {
  out.set_cluster(from.cluster);
  out.set_node(from.node);
  out.set_incarnation(from.incarnation.raw());
  out.set_boot_number(from.boot.number);
  out.set_boot_nonce(from.boot.nonce);
}

template <typename Message>
std::optional<Identity> TakeIdentity(const Message& in) {
  if (!IsName(in.cluster()) || !IsName(in.node())) return std::nullopt;
  return Identity{
      in.cluster(), in.node(), Incarnation(in.incarnation()), {in.boot_number(), in.boot_nonce()}};
}

// What a person reads and we did not write: printable ASCII, or nothing.
std::string Readable(const std::string& text) {
  if (text.size() > kSentenceBytesMax) return {};
  for (const char c : text) {
    if (c < ' ' || c > '~') return {};
  }
  return text;
}

}  // namespace

SharedBytes EncodeHello(const Hello& hello) {
  ternmq::link::v1::Hello out;
  out.set_version_min(hello.version_min);
  out.set_version_max(hello.version_max);
  PutIdentity(hello.from, out);
  out.set_address(hello.address);
  out.set_to(hello.to);
  out.set_lane_class(static_cast<std::uint32_t>(hello.lane.kind));
  out.set_lane_number(hello.lane.number);
  return Encode(out);
}

std::optional<Hello> DecodeHello(std::span<const std::uint8_t> bytes) {
  ternmq::link::v1::Hello in;
  if (!Decode(bytes, in)) return std::nullopt;
  constexpr std::uint32_t kByteMax = std::numeric_limits<std::uint8_t>::max();
  std::optional<Identity> from = TakeIdentity(in);
  if (!from || in.lane_class() > kByteMax || in.lane_number() > kByteMax) return std::nullopt;
  if (!in.to().empty() && !IsName(in.to())) return std::nullopt;
  if (Readable(in.address()) != in.address()) return std::nullopt;
  Hello hello;
  hello.version_min = in.version_min();
  hello.version_max = in.version_max();
  hello.from = *std::move(from);
  hello.address = in.address();
  hello.to = in.to();
  hello.lane = {static_cast<LaneClass>(in.lane_class()),
                static_cast<std::uint8_t>(in.lane_number())};
  return hello;
}

SharedBytes EncodeAnswer(const Answer& answer) {
  ternmq::link::v1::Answer out;
  if (const auto* welcome = std::get_if<Welcome>(&answer)) {
    ternmq::link::v1::Welcome& part = *out.mutable_welcome();
    part.set_version(welcome->version);
    PutIdentity(welcome->from, part);
    part.set_credit_frames(welcome->credit.frames);
    part.set_credit_bytes(welcome->credit.bytes);
    part.set_frame_bytes_max(static_cast<std::uint32_t>(welcome->frame_bytes_max));
  } else {
    const Refusal& refusal = std::get<Refusal>(answer);
    out.mutable_refusal()->set_reason(static_cast<std::uint32_t>(refusal.reason));
    out.mutable_refusal()->set_sentence(refusal.sentence);
  }
  return Encode(out);
}

std::optional<Answer> DecodeAnswer(std::span<const std::uint8_t> bytes) {
  ternmq::link::v1::Answer in;
  if (!Decode(bytes, in)) return std::nullopt;
  if (in.has_refusal()) {
    const std::uint32_t reason = in.refusal().reason();
    if (reason == 0 || reason > kRefusalReasons) return std::nullopt;
    return Refusal{static_cast<RefusalReason>(reason), Readable(in.refusal().sentence())};
  }
  if (!in.has_welcome()) return std::nullopt;
  std::optional<Identity> from = TakeIdentity(in.welcome());
  if (!from) return std::nullopt;
  Welcome welcome;
  welcome.version = in.welcome().version();
  welcome.from = *std::move(from);
  welcome.credit = {in.welcome().credit_frames(), in.welcome().credit_bytes()};
  welcome.frame_bytes_max = in.welcome().frame_bytes_max();
  return welcome;
}

}  // namespace tern::peer
