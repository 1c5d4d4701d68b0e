#include "broker/session/observe/message_tap.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/session/observe/topic_counters.h"

namespace tern::session {
namespace {

std::uint64_t RefillAllowance(std::uint64_t left, std::uint64_t per_s, std::uint64_t elapsed_ms) {
  return std::min(per_s, left + per_s * elapsed_ms / 1000);
}

}  // namespace

void MessageTaps::Offer(const mqtt::MessageView& message, net::ConnectionHandle publisher) {
  if (counters_ != nullptr) counters_->Count(message);
  const std::string_view client_id =
      taps_.empty() || !name_publisher_ ? std::string_view() : name_publisher_(publisher);
  for (Tap& tap : taps_) {
    if (mqtt::Matches(tap.options.filter, message.topic) && !TryCopy(tap, message, client_id)) {
      ++tap.batch.skipped;
    }
  }
}

bool MessageTaps::TryCopy(Tap& tap, const mqtt::MessageView& message, std::string_view publisher) {
  if (tap.messages_left == 0) return false;
  const TapOptions& options = tap.options;
  const bool withheld = options.only_retained_payloads && !message.retain;
  const std::size_t limit = withheld ? 0 : options.max_payload_bytes;
  const auto payload = message.payload.first(std::min(message.payload.size(), limit));
  const auto properties =
      message.properties.first(message.properties.size() <= limit ? message.properties.size() : 0);
  const std::size_t bytes =
      message.topic.size() + publisher.size() + payload.size() + properties.size();
  if (bytes > tap.bytes_left) return false;

  const std::size_t hash = std::hash<std::string_view>()(message.topic) % kTopicHashes;
  const bool scarce =
      tap.messages_left <= options.messages_per_s / 2 || tap.bytes_left <= options.bytes_per_s / 2;
  if (scarce && tap.seen_topics[hash]) return false;
  tap.seen_topics[hash] = true;
  --tap.messages_left;
  tap.bytes_left -= bytes;

  TappedMessage& copy = tap.batch.messages.emplace_back();
  copy.time = std::chrono::system_clock::now();
  copy.topic = message.topic;
  copy.publisher = publisher;
  copy.payload.assign(payload.begin(), payload.end());
  copy.properties.assign(properties.begin(), properties.end());
  copy.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
  copy.qos = message.qos;
  copy.retain = message.retain;
  copy.withheld = withheld;
  return true;
}

TapBatch MessageTaps::Drain(const std::string& id, const TapOptions& options,
                            std::uint64_t now_ms) {
  const auto tap = std::ranges::find(taps_, id, &Tap::id);
  if (tap == taps_.end() || tap->options != options) {
    Close(id);
    taps_.push_back({id, options, {}, {}, options.messages_per_s, options.bytes_per_s, now_ms});
    return {};
  }
  const std::uint64_t elapsed_ms = now_ms - std::exchange(tap->refilled_ms, now_ms);
  tap->messages_left = RefillAllowance(tap->messages_left, options.messages_per_s, elapsed_ms);
  tap->bytes_left = RefillAllowance(tap->bytes_left, options.bytes_per_s, elapsed_ms);
  tap->seen_topics.reset();
  return std::exchange(tap->batch, {});
}

void MessageTaps::Close(const std::string& id) {
  std::erase_if(taps_, [&id](const Tap& tap) { return tap.id == id; });
}

}  // namespace tern::session
