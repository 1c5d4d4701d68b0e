// PINGREQ, PINGRESP, DISCONNECT and AUTH.
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/property_reader.h"
#include "broker/mqtt/wire.h"

namespace tern::mqtt {
namespace {

// The two packets that are a fixed header and nothing else.
template <typename Ping>
Result<Ping> DecodeEmpty(const Frame& frame, const char* flags_rule) noexcept {
  Reader in(frame.body);
  if (frame.flags() != 0) in.Fail(Reason::kMalformedPacket, flags_rule);
  in.ExpectEnd();
  return in.ok() ? Result<Ping>() : Result<Ping>(in.error());
}

void CheckReason(Reader& in, PacketType type, Sender sender, std::uint8_t code,
                 const char* rule) noexcept {
  if (!ReasonAllowed(type, sender, code)) in.Fail(Reason::kProtocolError, rule);
}

constexpr PropertySet kDisconnectSet{Property::kSessionExpiryInterval, Property::kReasonString,
                                     Property::kServerReference};

void ReadDisconnectProperties(Reader& in, Sender sender, DisconnectProperties* out) noexcept {
  out->user_properties = ReadProperties(in, kDisconnectSet, {}, [out](const RawProperty& property) {
    if (property.id == Property::kSessionExpiryInterval) {
      out->session_expiry_s = property.number;
    } else if (property.id == Property::kReasonString) {
      out->reason_string = property.text;
    } else {
      out->server_reference = property.text;
    }
  });
  if (sender == Sender::kServer && out->session_expiry_s) {
    in.Fail(Reason::kProtocolError,
            "a server must not send a session expiry interval in DISCONNECT [MQTT-3.14.2-2]");
  }
  if (sender == Sender::kClient && out->server_reference) {
    in.Fail(Reason::kProtocolError,
            "only a server sends a server reference in DISCONNECT (section 3.14.2.2.5)");
  }
}

constexpr PropertySet kAuthSet{Property::kAuthenticationMethod, Property::kAuthenticationData,
                               Property::kReasonString};

void ReadAuthProperties(Reader& in, AuthProperties* out) noexcept {
  out->user_properties = ReadProperties(in, kAuthSet, {}, [out](const RawProperty& property) {
    if (property.id == Property::kAuthenticationMethod) {
      out->authentication_method = property.text;
    } else if (property.id == Property::kAuthenticationData) {
      out->authentication_data = property.bytes;
    } else {
      out->reason_string = property.text;
    }
  });
  if (!out->authentication_method) {
    in.Fail(Reason::kProtocolError, "AUTH must have an authentication method (section 3.15.2.2.2)");
  }
}

}  // namespace

Result<Pingreq> DecodePingreq(const Frame& frame) noexcept {
  return DecodeEmpty<Pingreq>(frame, "reserved flags of PINGREQ must be 0000 [MQTT-2.1.3-1]");
}

Result<Pingresp> DecodePingresp(const Frame& frame) noexcept {
  return DecodeEmpty<Pingresp>(frame, "reserved flags of PINGRESP must be 0000 [MQTT-2.1.3-1]");
}

Result<Disconnect> DecodeDisconnect(const Frame& frame, Version version, Sender sender) noexcept {
  Result<Disconnect> result;
  Disconnect& disconnect = result.value();
  Reader in(frame.body);
  if (frame.flags() != 0) {
    in.Fail(Reason::kMalformedPacket, "reserved flags of DISCONNECT must be 0000 [MQTT-3.14.1-1]");
  }
  if (version != Version::k5 && sender == Sender::kServer) {
    in.Fail(Reason::kProtocolError, "a server must not send DISCONNECT before 5.0 (section 3.14)");
  }
  // The reason code may be left out for a normal end, then the properties when there are none.
  if (version == Version::k5 && in.left() > 0) {
    const std::uint8_t code = in.Byte();
    disconnect.reason = static_cast<Reason>(code);
    CheckReason(in, PacketType::kDisconnect, sender, code,
                "invalid reason code for DISCONNECT from this sender [MQTT-3.14.2-1]");
    if (in.left() > 0) ReadDisconnectProperties(in, sender, &disconnect.properties);
  }
  in.ExpectEnd();
  if (!in.ok()) result.Fail(in.error());
  return result;
}

Result<Auth> DecodeAuth(const Frame& frame, Version version, Sender sender) noexcept {
  Result<Auth> result;
  Auth& auth = result.value();
  Reader in(frame.body);
  if (version != Version::k5) {
    in.Fail(Reason::kProtocolError,
            "packet type 15 is reserved before 5.0 (section 2.2.1 of 3.1.1)");
  }
  if (frame.flags() != 0) {
    in.Fail(Reason::kMalformedPacket, "reserved flags of AUTH must be 0000 [MQTT-3.15.1-1]");
  }
  // An empty AUTH is success without properties (section 3.15.2.1), which only a server may say.
  const bool empty = in.left() == 0;
  const std::uint8_t code = empty ? std::uint8_t{0} : in.Byte();
  auth.reason = static_cast<Reason>(code);
  CheckReason(in, PacketType::kAuth, sender, code,
              "invalid reason code for AUTH from this sender [MQTT-3.15.2-1]");
  if (!empty) ReadAuthProperties(in, &auth.properties);
  in.ExpectEnd();
  if (!in.ok()) result.Fail(in.error());
  return result;
}

}  // namespace tern::mqtt
