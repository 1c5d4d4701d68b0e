// What a packet says as named texts, so that packets can be compared and printed whoever decoded
// them. Absent optional members have no entry; bytes are printed as text with \xNN escapes.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "broker/mqtt/packets.h"

namespace tern::mqtt::testing {

using Fields = std::map<std::string, std::string>;

// Letters, digits and most signs as they are, everything else (blanks too) as \xNN.
std::string Escaped(std::string_view text);
std::string Escaped(std::span<const std::uint8_t> bytes);
std::string Printed(const Fields& fields);

Fields FieldsOf(const Connect& packet);
Fields FieldsOf(const Connack& packet);
Fields FieldsOf(const Publish& packet);
Fields FieldsOf(const Ack& packet);
Fields FieldsOf(const Subscribe& packet);
Fields FieldsOf(const Suback& packet);
Fields FieldsOf(const Unsubscribe& packet);
Fields FieldsOf(const Unsuback& packet);
Fields FieldsOf(const Pingreq& packet);
Fields FieldsOf(const Pingresp& packet);
Fields FieldsOf(const Disconnect& packet);
Fields FieldsOf(const Auth& packet);

// With `prefix` in front of each name.
void AddMessageFields(const MessageProperties& properties, const std::string& prefix, Fields* out);

}  // namespace tern::mqtt::testing
