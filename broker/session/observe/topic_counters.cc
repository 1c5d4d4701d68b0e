#include "broker/session/observe/topic_counters.h"

#include "broker/mqtt/topic.h"

namespace tern::session {

void TopicCounters::Count(const mqtt::MessageView& message) {
  for (const std::shared_ptr<Row>& row : rows_) {
    if (!mqtt::Matches(row->filter, message.topic)) continue;
    row->messages.Add();
    row->payload_bytes.Add(message.payload.size());
  }
}

}  // namespace tern::session
