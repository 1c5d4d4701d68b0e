// The record of one durable session: subscriptions, queue, QoS 2 identifiers, retained messages
// that new subscriptions still have to get.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/routing/index.h"
#include "broker/session/publish/packet_id_set.h"
#include "broker/session/store.h"
#include "broker/session/subscription.h"
#include "tests/model/delivery_queue.h"

namespace tern::replica {

struct StoredSubscription {
  session::Subscription asked;
  routing::Slot slot;
  std::uint32_t position = 0;  // in the slot's list of subscribers or members
};

// Retained messages that one new subscription still has to get.
struct StoredReplay {
  std::string filter;
  session::SubscriptionOptions options;
  std::string cursor;
};

struct DurableSession {
  std::map<std::string, StoredSubscription, std::less<>> subscriptions;  // by text
  DeliveryQueue queue;
  session::PacketIdSet received;  // QoS 2 identifiers that the client has not released
  std::deque<StoredReplay> replays;
  // Live QoS 0 messages that wait behind a replay, with their subscription identifiers.
  bool holds_live = false;
  std::vector<std::pair<session::Delivery, std::vector<std::uint32_t>>> held;
  std::int64_t held_until_ms = 0;
  std::string user_name;  // who began it
  std::uint32_t expiry_s = 0;
  std::uint32_t window = 0;
  std::int64_t probed_until_ms = INT64_MAX;  // if it gets one message at a time
  std::int64_t expires_at_ms = INT64_MAX;    // while nobody is connected
  // Where the session stands in the list of copies of the message that `merge_mark` names.
  std::uint32_t merge_mark = 0;
  std::uint32_t merge_place = 0;

  void CancelReplay(std::string_view filter);
};

}  // namespace tern::replica
