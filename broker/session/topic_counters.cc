#include "broker/session/topic_counters.h"

#include "broker/mqtt/topic.h"

namespace tern::session {

TopicCounters::TopicCounters(std::span<const std::string> filters) : rows_(filters.size()) {
  for (std::size_t i = 0; i < filters.size(); ++i) rows_[i].filter = filters[i];
}

void TopicCounters::Count(const mqtt::MessageView& message) {
  for (Row& row : rows_) {
    if (!mqtt::Matches(row.filter, message.topic)) continue;
    row.messages.Add();
    row.payload_bytes.Add(message.payload.size());
  }
}

}  // namespace tern::session
