// PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK and UNSUBACK.
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/property_reader.h"
#include "broker/mqtt/wire.h"

namespace tern::mqtt {
namespace {

// The sentences of one packet type.
struct AckRules {
  PacketType type;
  const char* flags;
  const char* reason;
};

constexpr AckRules kAckRules[] = {
    {PacketType::kPuback, "reserved flags of PUBACK must be 0000 [MQTT-2.1.3-1]",
     "invalid reason code for PUBACK [MQTT-3.4.2-1]"},
    {PacketType::kPubrec, "reserved flags of PUBREC must be 0000 [MQTT-2.1.3-1]",
     "invalid reason code for PUBREC [MQTT-3.5.2-1]"},
    {PacketType::kPubrel, "reserved flags of PUBREL must be 0010 [MQTT-3.6.1-1]",
     "invalid reason code for PUBREL [MQTT-3.6.2-1]"},
    {PacketType::kPubcomp, "reserved flags of PUBCOMP must be 0000 [MQTT-2.1.3-1]",
     "invalid reason code for PUBCOMP [MQTT-3.7.2-1]"},
    {PacketType::kSuback, "reserved flags of SUBACK must be 0000 [MQTT-2.1.3-1]",
     "invalid reason code for SUBACK [MQTT-3.9.3-2]"},
    {PacketType::kUnsuback, "reserved flags of UNSUBACK must be 0000 [MQTT-2.1.3-1]",
     "invalid reason code for UNSUBACK [MQTT-3.11.3-2]"},
};

const AckRules& RulesOf(PacketType type) noexcept {
  for (const AckRules& rules : kAckRules) {
    if (rules.type == type) return rules;
  }
  return kAckRules[0];
}

bool AckFlagsAllowed(const Frame& frame, Version version) noexcept {
  if (frame.type() != PacketType::kPubrel) return frame.flags() == 0;
  // 3.1 lets a client set DUP when it sends PUBREL again.
  return frame.flags() == 0x02 || (version == Version::k31 && frame.flags() == 0x0A);
}

// What all six begin with.
PacketId ReadPacketId(Reader& in, const Frame& frame, Version version) noexcept {
  if (!AckFlagsAllowed(frame, version)) {
    in.Fail(Reason::kMalformedPacket, RulesOf(frame.type()).flags);
  }
  const PacketId id = in.U16();
  if (id == 0) in.Fail(Reason::kProtocolError, "a packet identifier must not be 0 [MQTT-2.2.1-3]");
  return id;
}

void ReadAckProperties(Reader& in, AckProperties* out) noexcept {
  out->user_properties =
      ReadProperties(in, {Property::kReasonString}, {},
                     [out](const RawProperty& property) { out->reason_string = property.text; });
}

// Is `code` one that a SUBACK of `version` may have?
bool SubackCodeAllowed(Version version, std::uint8_t code) noexcept {
  if (version == Version::k5) return ReasonAllowed(PacketType::kSuback, Sender::kServer, code);
  return code <= 2 || code == 0x80;
}

void CheckCodes(Reader& in, PacketType type, Version version,
                std::span<const std::uint8_t> codes) noexcept {
  if (codes.empty()) {
    in.Fail(Reason::kProtocolError,
            "there must be a reason code for each topic filter [MQTT-3.8.4-6] [MQTT-3.11.3-1]");
  }
  for (const std::uint8_t code : codes) {
    const bool allowed = type == PacketType::kSuback ? SubackCodeAllowed(version, code)
                                                     : ReasonAllowed(type, Sender::kServer, code);
    if (!allowed) return in.Fail(Reason::kProtocolError, RulesOf(type).reason);
  }
}

}  // namespace

Result<Ack> DecodeAck(const Frame& frame, Version version) noexcept {
  Result<Ack> result;
  Ack& ack = result.value();
  Reader in(frame.body);
  ack.type = frame.type();
  ack.packet_id = ReadPacketId(in, frame, version);
  // The reason code may be left out for success, then the properties when there are none.
  if (version == Version::k5 && in.left() > 0) {
    const std::uint8_t code = in.Byte();
    ack.reason = static_cast<Reason>(code);
    if (!ReasonAllowed(ack.type, Sender::kClient, code)) {
      in.Fail(Reason::kProtocolError, RulesOf(ack.type).reason);
    }
    if (in.left() > 0) ReadAckProperties(in, &ack.properties);
  }
  in.ExpectEnd();
  if (!in.ok()) result.Fail(in.error());
  return result;
}

Result<Suback> DecodeSuback(const Frame& frame, Version version) noexcept {
  Result<Suback> result;
  Suback& suback = result.value();
  Reader in(frame.body);
  suback.packet_id = ReadPacketId(in, frame, version);
  if (version == Version::k5) ReadAckProperties(in, &suback.properties);
  suback.codes = in.Rest();
  CheckCodes(in, PacketType::kSuback, version, suback.codes);
  if (!in.ok()) result.Fail(in.error());
  return result;
}

Result<Unsuback> DecodeUnsuback(const Frame& frame, Version version) noexcept {
  Result<Unsuback> result;
  Unsuback& unsuback = result.value();
  Reader in(frame.body);
  unsuback.packet_id = ReadPacketId(in, frame, version);
  if (version == Version::k5) {
    ReadAckProperties(in, &unsuback.properties);
    unsuback.codes = in.Rest();
    CheckCodes(in, PacketType::kUnsuback, version, unsuback.codes);
  }
  in.ExpectEnd();
  if (!in.ok()) result.Fail(in.error());
  return result;
}

}  // namespace tern::mqtt
