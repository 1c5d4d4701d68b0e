// What a client asked for with one topic filter of a SUBSCRIBE, checked and ready to store.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/mqtt/protocol.h"
#include "broker/session/retained_version.h"

namespace tern::session {

enum class RetainHandling : std::uint8_t { kSend = 0, kSendIfNew = 1, kDoNotSend = 2 };

struct SubscriptionOptions {
  mqtt::QoS qos = mqtt::QoS::k0;
  bool no_local = false;
  bool retain_as_published = false;
  RetainHandling retain_handling = RetainHandling::kSend;
  std::uint32_t identifier = 0;  // subscription identifier; 0 = none
};

struct Subscription {
  // The filter as the client wrote it ("$share/workers/jobs/#"), which is also its key.
  std::string text;
  // Parts of `text`: the share name (empty when not shared) and the filter to match with.
  std::string share_name;
  std::string filter;
  SubscriptionOptions options;
  // Set by the store, the same for all subscriptions of a request; null: empty.
  std::shared_ptr<const RetainedFloor> floor = {};
  // The same for all of a request: how many of them may be new, by their tenant's quota.
  static constexpr std::uint32_t kAnyRoom = UINT32_MAX;
  std::uint32_t room = kAnyRoom;

  [[nodiscard]] bool shared() const { return !share_name.empty(); }
  // If it is new.
  [[nodiscard]] bool wants_replay() const {
    return !shared() && options.retain_handling != RetainHandling::kDoNotSend;
  }
};

}  // namespace tern::session
