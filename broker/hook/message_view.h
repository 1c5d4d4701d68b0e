// Conversions between a hook's Message, which owns its bytes, and the broker's view of one.
#pragma once

#include <string>

#include "broker/hook/backend.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/wire.h"

namespace tern::hook {

[[nodiscard]] inline Message CopyMessage(const mqtt::MessageView& view) {
  return {std::string(view.topic),
          std::string(mqtt::AsText(view.payload)),
          std::string(mqtt::AsText(view.properties)),
          view.expiry_s,
          view.qos,
          view.retain};
}

[[nodiscard]] inline mqtt::MessageView ViewMessage(const Message& message) noexcept {
  mqtt::MessageView view;
  view.topic = message.topic;
  view.payload = mqtt::AsBytes(message.payload);
  view.properties = mqtt::AsBytes(message.properties);
  view.expiry_s = message.expiry_s;
  view.qos = message.qos;
  view.retain = message.retain;
  return view;
}

}  // namespace tern::hook
