// Fields that entries of the log and rows of the tables have in common (FORMAT.md).
#pragma once

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/session/subscription.h"
#include "broker/store/state/limits.h"
#include "storage/base/fields.h"

namespace tern::replica {

// Bits 0-1 QoS, bit 2 RETAIN, bit 3 charged.
[[nodiscard]] std::uint8_t PackTargetFlags(mqtt::QoS qos, bool retain, bool is_charged);
void ReadTargetFlags(FieldReader& in, mqtt::QoS& qos, bool& retain, bool& is_charged);

void Write(FieldWriter& out, const mqtt::MessageView& message);
// Views into the bytes that are read.
void Read(FieldReader& in, mqtt::MessageView& message);

// Without the subscription identifier.
[[nodiscard]] std::uint8_t PackOptions(const session::SubscriptionOptions& options);
void UnpackOptions(FieldReader& in, std::uint8_t packed, session::SubscriptionOptions& options);

void Write(FieldWriter& out, const SessionLimits& limits);
void Read(FieldReader& in, SessionLimits& limits);

}  // namespace tern::replica
